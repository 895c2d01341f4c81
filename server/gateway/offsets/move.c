/* Moves a group between Kafka and Roster: R32 (moves). Each step leaves the group with one
 * coordinator that has all its offsets. Only an empty group changes sides, so a running one is
 * emptied first (core/gateway/leaving_group.h). Its route is in turn:
 *
 *   KAFKA  -> LEAVING_KAFKA  -> MOVING_IN -> ROSTER
 *   ROSTER -> LEAVING_ROSTER -> KAFKA
 *
 * A move that fails restores the first route. */
#include <inttypes.h>
#include <stdio.h>

#include "rpc/kafka/errors.h"
#include "server/core/gateway/group_move.h"
#include "server/gateway/offsets/kafka_group.h"

enum { NODES_POLL_MS = 20, MEMBERS_POLL_MS = 200 };

static bool finish_leaving(struct sync_task *task);

static bool reject_open_transaction(struct sync_task *task)
{
    return move_reject(task, "open-transaction", "wait until Kafka has ended the transaction");
}

static enum group_route_kind route_of(const struct sync_task *task)
{
    return group_routes_kind(offset_sync_state(task->sync), task->group_sync->name);
}

/* [index] is as in record group_routed. */
static bool set_route(struct sync_task *task, enum group_route_kind kind, uint64_t index)
{
    struct offset_sync_request request = {
        .group_id = task->group_sync->name, .index = (int64_t)index, .route = (int8_t)kind};
    int16_t error = sync_task_call(task, REQUEST_OFFSET_SYNC_ROUTE, &request).error_code;
    if (error == KAFKA_POLICY_VIOLATION) {
        return move_reject(
            task, "over-limit",
            "too many groups are exceptions to gateway.groups; make the list agree with "
            "some, and repeat their moves");
    }
    return error == KAFKA_NONE;
}

/* A proposal that has timed out may still be applied, and the group must not stay stopped then. */
static bool begin_leaving(struct sync_task *task, enum group_route_kind kind)
{
    buf_close(&task->group_sync->move_rejection);
    set_route(task, kind, 0);
    while (sync_task_read_barrier(task) < 0 && sync_task_sleep(task, MEMBERS_POLL_MS)) {
    }
    return route_of(task) == kind && finish_leaving(task);
}

/* ---- To Roster ---- */

/* Returns another node that has not reported [index] as applied, or 0. */
static uint64_t find_lagging(const struct driver *driver, uint64_t index)
{
    struct raftlog_node nodes[RAFTLOG_NODES_MAX];
    struct raftlog_progress progress;
    for (size_t i = 0, count = raftlog_nodes(driver->log, nodes); i < count; i++) {
        if (nodes[i].is_member && nodes[i].id != driver->node_id &&
            (!raftlog_progress(driver->log, nodes[i].id, &progress) ||
             progress.applied_index < index)) {
            return nodes[i].id;
        }
    }
    return 0;
}

/* Waits until every node has the present state. One that lacks a route passes the group's requests
 * on to Kafka. */
static bool await_nodes(struct sync_task *task)
{
    const struct driver *driver = &task->sync->server->driver;
    uint64_t index = state_totals(driver_state(driver))->index;
    int64_t until_ms = sync_tasks_now_ms(task->sync) + OFFSET_SYNC_NODES_MS;
    while (sync_task_sleep(task, NODES_POLL_MS) && driver->log != NULL) {
        uint64_t node = find_lagging(driver, index);
        if (node == 0) {
            return true;
        }
        if (sync_tasks_now_ms(task->sync) >= until_ms) {
            char why[64];
            snprintf(why, sizeof why, "node-behind node=%" PRIu64, node);
            return move_reject(task, why, "start this node, let it catch up, or remove it");
        }
    }
    return false;
}

bool move_import(struct sync_task *task)
{
    if (route_of(task) != GROUP_ROUTE_MOVING_IN) {
        return import_group(task, true);
    }
    /* Kafka's offsets are final only when no node passes commits on any more, and Kafka has handled
     * those already passed on. An earlier import would lose them. */
    if (await_nodes(task) && sync_task_sleep(task, OFFSET_SYNC_DRAIN_MS) &&
        import_is_stable(task, NULL) && import_group(task, true)) {
        return true;
    }
    /* Roster has accepted nothing for the group, so Kafka's offsets are still complete. */
    set_route(task, GROUP_ROUTE_KAFKA, 0);
    return false;
}

/* Ends a successful dry run. */
static bool warn_if_unknown(struct sync_task *task)
{
    struct kafka_group_offsets offsets = {0};
    bool ok = kafka_group_fetch(task, NULL, false, &offsets);
    const struct group *group = sync_task_group(task);
    if (ok && offsets.topics_count == 0 && (group == NULL || group->offsets.count == 0)) {
        task->caveat = GROUP_MOVE_NO_OFFSETS;
    }
    kafka_group_offsets_close(&offsets);
    return ok;
}

bool move_in(struct sync_task *task, bool is_dry_run)
{
    if (sync_task_owned_group(task) != NULL) {
        return is_dry_run || set_route(task, GROUP_ROUTE_ROSTER, 0);
    }
    if (!task->sync->server->config->gateway.imports) {
        return move_reject(task, "import-off", "set gateway.offsets.import to true");
    }
    if (route_of(task) == GROUP_ROUTE_LEAVING_KAFKA) {
        return is_dry_run || finish_leaving(task);
    }
    if (!is_dry_run && !sync_task_is_upstream(task)) {
        return (route_of(task) == GROUP_ROUTE_MOVING_IN || import_is_stable(task, NULL)) &&
               move_import(task);
    }
    /* Checked first, so that a rejected move does not disturb the group's clients. */
    if (!import_is_possible(task) || !import_is_stable(task, NULL) || !await_nodes(task)) {
        return false;
    }
    if (task->group_sync->direct_members > 0) {
        return move_check_in_kafka(task) &&
               (is_dry_run || begin_leaving(task, GROUP_ROUTE_LEAVING_KAFKA));
    }
    return is_dry_run ? warn_if_unknown(task)
                      : set_route(task, GROUP_ROUTE_MOVING_IN, 0) && move_import(task);
}

/* ---- To Kafka ---- */

static bool is_pending(const void *ctx, const struct group *group, const struct offset_row *row)
{
    (void)ctx;
    (void)group;
    return offset_row_authority(row) == AUTHORITY_PENDING;
}

static bool can_mirror_all(struct sync_task *task)
{
    struct offset_batch_cursor cursor = {.filter = is_pending};
    struct offset_batch pending;
    offset_batch_init(&pending);
    do {
        offset_batch_fill(&pending, task, &cursor);
    } while (!cursor.has_ended && pending.count == 0 && sync_task_sleep(task, 1));
    bool is_open = pending.count > 0 && sync_task_owned_group(task) != NULL;
    offset_batch_close(&pending);
    if (cursor.has_own) {
        return move_reject(task, "own-topics",
                           "delete the group's offsets for Roster's own topics");
    }
    return !is_open || reject_open_transaction(task);
}

static bool check_move_out(struct sync_task *task)
{
    if (sync_task_owned_group(task) == NULL) {
        return can_mirror_all(task);
    }
    if (!task->sync->server->config->gateway.mirrors) {
        return move_reject(task, "mirror-off", "set gateway.offsets.mirror to true");
    }
    if (!txn_outcome_resolve(task, TXN_OUTCOME_ALL) || !kafka_group_describe(task)) {
        return task->group_sync->error != NULL &&
               move_reject(task, task->group_sync->error, "check that the gateway can reach Kafka");
    }
    return can_mirror_all(task);
}

/* The merge after a restore advances [since], but leaves nothing to mirror. [group] may be NULL. */
static uint64_t mirrored_index(const struct group *group)
{
    if (group == NULL) {
        return 0;
    }
    const struct group_cutover *cutover = group_cutover_of(group);
    return group_cutover_is_mirrored(cutover) && cutover->since > cutover->mirrored
               ? cutover->since
               : cutover->mirrored;
}

static bool hand_over(struct sync_task *task, enum group_route_kind kind)
{
    if (sync_task_owned_group(task) == NULL) {
        return set_route(task, kind, 0);
    }
    /* All offsets are written again, after any delayed write that could have lowered them. The
     * mirror skips the offsets of a transaction that has begun meanwhile. */
    if (sync_tasks_now_ms(task->sync) < task->sync->writes_settle_ms ||
        !conflict_check_run(task, true)) {
        return false;
    }
    /* Apply rejects the route if a commit follows this index, since Kafka would not have it. */
    uint64_t index = mirrored_index(sync_task_owned_group(task));
    return task->group_sync->direct_members == 0 && can_mirror_all(task) &&
           set_route(task, kind, index);
}

static const struct member *first_member(const struct sync_task *task)
{
    const struct group *group = sync_task_group(task);
    return group == NULL || group->members_count == 0 ? NULL : group->members[0];
}

static bool move_out_running(struct sync_task *task, bool is_dry_run)
{
    if (task->group_sync->direct_members > 0) {
        return group_sync_warn_of_direct_members(task, "move_rejected",
                                                 "stop the members that bypass the gateway");
    }
    /* The members stop only once Kafka has shown that it accepts their offsets. */
    return is_dry_run ||
           (sync_tasks_now_ms(task->sync) >= task->sync->writes_settle_ms &&
            mirror_write(task, MIRROR_ALL) && begin_leaving(task, GROUP_ROUTE_LEAVING_ROSTER));
}

bool move_out(struct sync_task *task, enum group_route_kind kind, bool is_dry_run)
{
    if (kind == GROUP_ROUTE_KAFKA && route_of(task) == GROUP_ROUTE_LEAVING_ROSTER) {
        return is_dry_run || finish_leaving(task);
    }
    if (kind == GROUP_ROUTE_KAFKA && first_member(task) != NULL) {
        return move_check_in_roster(task) && check_move_out(task) &&
               move_out_running(task, is_dry_run);
    }
    return check_move_out(task) && (is_dry_run || hand_over(task, kind));
}

/* A mark routes a share or streams group to Kafka. It stays while Kafka has anything under that
 * name, since dropping it may move the name to Roster. */
void move_unmark(struct sync_task *task)
{
    struct kafka_group_offsets offsets = {0};
    if (route_of(task) == GROUP_ROUTE_MARKED && kafka_group_find_type(task) &&
        !task->is_share_or_streams && kafka_group_describe(task) &&
        task->group_sync->direct_members == 0 && kafka_group_fetch(task, NULL, true, &offsets) &&
        offsets.topics_count == 0) {
        set_route(task, GROUP_ROUTE_NONE, 0);
    }
    kafka_group_offsets_close(&offsets);
}

/* ---- A group that is leaving ---- */

static bool reject_late(struct sync_task *task, struct span client_id, struct span client_host)
{
    return move_reject_member(task, "member-timeout", client_id, client_host,
                              "this member has not released its partitions; restart it, or raise "
                              "gateway.move.timeout.ms");
}

static bool try_leave_kafka(struct sync_task *task, bool is_late)
{
    struct group_sync *group_sync = task->group_sync;
    if (!kafka_group_describe(task)) {
        return false;
    }
    if (group_sync->direct_members == 0) {
        return set_route(task, GROUP_ROUTE_MOVING_IN, 0) && move_import(task);
    }
    if (is_late) {
        reject_late(task, group_sync_text(&group_sync->client_id),
                    group_sync_text(&group_sync->client_host));
    }
    /* Monitoring would report them as bypassing the gateway. */
    group_sync_set_direct_members(task->sync, group_sync, 0, SPAN_EMPTY, SPAN_EMPTY);
    return false;
}

static bool try_leave_roster(struct sync_task *task, bool is_late)
{
    const struct member *member = first_member(task);
    return move_check_features(task) &&
           (member == NULL ? check_move_out(task) && hand_over(task, GROUP_ROUTE_KAFKA)
                           : is_late && reject_late(task, member->client_id, member->client_host));
}

/* Returns false only on cancellation. */
static bool sleep_and_lock(struct sync_task *task)
{
    while (sync_task_sleep(task, MEMBERS_POLL_MS) && !group_sync_lock(task)) {
    }
    return !task->is_cancelled;
}

/* Runs until the group has moved or is restored, whether or not a request still waits. The lock is
 * free between attempts, for the mirror and for other moves: a repeated one runs this too, and the
 * opposite one restores the route. */
static bool finish_leaving(struct sync_task *task)
{
    enum group_route_kind route = route_of(task);
    bool is_inbound = route == GROUP_ROUTE_LEAVING_KAFKA;
    int64_t until_ms = sync_tasks_now_ms(task->sync) + task->sync->server->config->gateway_move_ms;
    struct buf *rejection = &task->group_sync->move_rejection;
    sync_task_mark_stalled(task);
    do {
        bool is_late = sync_tasks_now_ms(task->sync) >= until_ms;
        if (task->warning.len > 0) {
            set_route(task, is_inbound ? GROUP_ROUTE_KAFKA : GROUP_ROUTE_ROSTER, 0);
        } else if (is_inbound ? try_leave_kafka(task, is_late) : try_leave_roster(task, is_late)) {
            return true;
        } else if (is_late && task->warning.len == 0) {
            move_reject(task, "timeout",
                        "check that Kafka responds, and that only members commit to the group");
        }
        if (rejection->len == 0 && task->warning.len > 0) {
            buf_append(rejection, task->warning.data, task->warning.len);
        }
        task->group_sync->is_locked = false;
    } while (sleep_and_lock(task) && route_of(task) == route);
    if (is_inbound ? sync_task_owned_group(task) != NULL : sync_task_is_upstream(task)) {
        return true;
    }
    if (rejection->len > 0) {
        task->warning = arena_copy(&task->arena, buf_span(rejection));
    }
    return !task->is_cancelled && task->warning.len == 0 &&
           route_of(task) != GROUP_ROUTE_MOVING_IN &&
           move_reject(task, "cancelled",
                       "another move of the group has ended this one; see the leader's log");
}

static void resume(struct sync_task *task)
{
    if (sleep_and_lock(task)) {
        if (group_routes_is_leaving(offset_sync_state(task->sync), task->group_sync->name)) {
            finish_leaving(task);
        }
        task->group_sync->is_locked = false;
    }
}

/* R1 (state implies action). A group that is moving in needs no task: its next join imports it. */
void move_resume_all(struct offset_sync *sync)
{
    const struct state *state = offset_sync_state(sync);
    uint64_t at = 0;
    for (const struct group_route *route; (route = group_routes_next(state, &at)) != NULL;) {
        if (group_routes_is_leaving(state, route->name)) {
            sync_task_new(sync, group_sync_hold(sync, route->name), resume);
        }
    }
}
