#include "server/gateway/offsets/move.h"

#include <inttypes.h>
#include <stdio.h>

#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/gateway/group_move.h"
#include "server/gateway/offsets/kafka_group.h"
#include "server/gateway/offsets/move_check.h"

enum { NODES_POLL_MS = 20, MEMBERS_POLL_MS = 200 };

/* ---- Routes ---- */

static enum group_route_kind route_of(const struct sync_task *task)
{
    return group_routes_kind(offset_sync_state(task->sync), task->group_sync->name);
}

/* [index] is as in record group_routed. After MOVE_RETRY the route may or may not be set. */
static enum move_result set_route(struct sync_task *task,
                                  enum group_route_kind kind,
                                  uint64_t index)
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
    return error == KAFKA_NONE ? MOVE_OK : MOVE_RETRY;
}

/* Returns another node that has not reported [index] as applied, or 0. */
static uint64_t find_lagging(const struct driver *driver, uint64_t index)
{
    struct raftlog_node nodes[RAFTLOG_NODES_MAX];
    size_t count = raftlog_nodes(driver->log, nodes);
    for (size_t i = 0; i < count; i++) {
        if (!nodes[i].is_member || nodes[i].id == driver->node_id) {
            continue;
        }
        struct raftlog_progress progress;
        bool has_reported = raftlog_progress(driver->log, nodes[i].id, &progress);
        if (!has_reported || progress.applied_index < index) {
            return nodes[i].id;
        }
    }
    return 0;
}

/* Waits until every node has the present state. One that lacks a route passes the group's requests
 * on to Kafka. */
static enum move_result await_nodes(struct sync_task *task)
{
    const struct driver *driver = &task->sync->server->driver;
    uint64_t index = state_totals(driver_state(driver))->index;
    int64_t until_ms = sync_tasks_now_ms(task->sync) + OFFSET_SYNC_NODES_MS;
    while (sync_task_sleep(task, NODES_POLL_MS)) {
        bool is_stopping = driver->log == NULL;
        if (is_stopping) {
            break;
        }
        uint64_t node = find_lagging(driver, index);
        if (node == 0) {
            return MOVE_OK;
        }
        if (sync_tasks_now_ms(task->sync) >= until_ms) {
            char why[64];
            snprintf(why, sizeof why, "node-behind node=%" PRIu64, node);
            return move_reject(task, why, "start this node, let it catch up, or remove it");
        }
    }
    return MOVE_RETRY;
}

/* ---- Handing an empty group over to Roster ---- */

static enum move_result import_offsets(struct sync_task *task)
{
    if (!import_group(task, true)) {
        return move_failure(task);
    }
    return MOVE_OK;
}

/* Kafka's offsets are final only when no node passes commits on any more, and Kafka has handled
 * those already passed on. An earlier import would lose them. */
static enum move_result import_final_offsets(struct sync_task *task)
{
    enum move_result nodes = await_nodes(task);
    if (nodes != MOVE_OK) {
        return nodes;
    }
    if (!sync_task_sleep(task, OFFSET_SYNC_DRAIN_MS)) {
        return MOVE_RETRY;
    }
    if (!import_is_stable(task, NULL)) {
        return move_failure(task);
    }
    return import_offsets(task);
}

enum move_result move_import(struct sync_task *task)
{
    if (route_of(task) != GROUP_ROUTE_MOVING_IN) {
        return import_offsets(task);
    }
    enum move_result result = import_final_offsets(task);
    if (result != MOVE_OK) {
        /* Roster has accepted nothing for the group, so Kafka's offsets are still complete. */
        set_route(task, GROUP_ROUTE_KAFKA, 0);
    }
    return result;
}

static enum move_result hand_over_to_roster(struct sync_task *task)
{
    enum move_result result = set_route(task, GROUP_ROUTE_MOVING_IN, 0);
    if (result != MOVE_OK) {
        return result;
    }
    return move_import(task);
}

/* ---- Handing an empty group over to Kafka ---- */

static bool is_pending(const void *ctx, const struct group *group, const struct offset_row *row)
{
    (void)ctx;
    (void)group;
    return offset_row_authority(row) == AUTHORITY_PENDING;
}

/* Rejects a group with offsets that the mirror leaves out. */
static enum move_result check_mirror_covers(struct sync_task *task)
{
    struct offset_batch_cursor cursor = {.filter = is_pending};
    struct offset_batch pending;
    offset_batch_init(&pending);
    offset_batch_fill(&pending, task, &cursor);
    while (!cursor.has_ended && pending.count == 0) {
        /* Yield, so that a long scan does not delay heartbeats. */
        if (!sync_task_sleep(task, 1)) {
            break;
        }
        offset_batch_fill(&pending, task, &cursor);
    }
    bool has_open_transaction = pending.count > 0 && sync_task_owned_group(task) != NULL;
    offset_batch_close(&pending);
    if (cursor.has_own) {
        return move_reject(task, "own-topics",
                           "delete the group's offsets for Roster's own topics");
    }
    if (has_open_transaction) {
        return move_reject(task, "open-transaction", "wait until Kafka has ended the transaction");
    }
    return MOVE_OK;
}

static enum move_result reject_if_kafka_failed(struct sync_task *task)
{
    if (task->group_sync->error == NULL) {
        return move_failure(task);
    }
    return move_reject(task, task->group_sync->error, "check that the gateway can reach Kafka");
}

/* Whether Kafka can get all the group's offsets. Also updates group_sync.direct_members. */
static enum move_result check_move_out(struct sync_task *task)
{
    if (sync_task_owned_group(task) == NULL) {
        return check_mirror_covers(task);
    }
    if (!task->sync->server->config->gateway.mirrors) {
        return move_reject(task, "mirror-off", "set gateway.offsets.mirror to true");
    }
    /* A transaction that has ended counts as open until its outcome is read. */
    if (!txn_outcome_resolve(task, TXN_OUTCOME_ALL)) {
        return reject_if_kafka_failed(task);
    }
    if (!kafka_group_describe(task)) {
        return reject_if_kafka_failed(task);
    }
    return check_mirror_covers(task);
}

/* The log index up to which Kafka has the group's offsets. [group] may be NULL. */
static uint64_t mirrored_index(const struct group *group)
{
    if (group == NULL) {
        return 0;
    }
    const struct group_cutover *cutover = group_cutover_of(group);
    if (!group_cutover_is_mirrored(cutover)) {
        return cutover->mirrored;
    }
    /* The merge after a restore advances [since], but leaves nothing to mirror. */
    return max(cutover->since, cutover->mirrored);
}

/* Whether a mirror write without a response may still reach Kafka, and lower an offset there. */
static bool has_outstanding_write(const struct sync_task *task)
{
    return sync_tasks_now_ms(task->sync) < task->sync->writes_settle_ms;
}

/* [kind] is GROUP_ROUTE_KAFKA or GROUP_ROUTE_MARKED. */
static enum move_result hand_over_to_kafka(struct sync_task *task, enum group_route_kind kind)
{
    enum move_result result = check_move_out(task);
    if (result != MOVE_OK) {
        return result;
    }
    if (sync_task_owned_group(task) == NULL) {
        return set_route(task, kind, 0);
    }
    if (has_outstanding_write(task)) {
        return MOVE_RETRY;
    }
    /* This writes all offsets again, which repairs what a delayed write has lowered. */
    if (!conflict_check_run(task, true)) {
        return move_failure(task);
    }
    /* With members in Kafka, the check has written nothing. */
    if (task->group_sync->direct_members > 0) {
        return move_failure(task);
    }
    /* Apply rejects the route if a commit follows this index, since Kafka would not have it. */
    uint64_t index = mirrored_index(sync_task_owned_group(task));
    /* The mirror has skipped the offsets of a transaction that began meanwhile. */
    result = check_mirror_covers(task);
    if (result != MOVE_OK) {
        return result;
    }
    return set_route(task, kind, index);
}

/* ---- Waiting for a running group to become empty ---- */

static const struct member *first_member(const struct sync_task *task)
{
    const struct group *group = sync_task_group(task);
    if (group == NULL || group->members_count == 0) {
        return NULL;
    }
    return group->members[0];
}

static enum move_result reject_late(struct sync_task *task,
                                    struct span client_id,
                                    struct span client_host)
{
    return move_reject_member(task, "member-timeout", client_id, client_host,
                              "this member has not released its partitions; restart it, or raise "
                              "gateway.move.timeout.ms");
}

static enum move_result try_leave_kafka(struct sync_task *task, bool is_late)
{
    struct group_sync *group_sync = task->group_sync;
    if (!kafka_group_describe(task)) {
        return MOVE_RETRY;
    }
    if (group_sync->direct_members == 0) {
        return hand_over_to_roster(task);
    }
    enum move_result result = MOVE_RETRY;
    if (is_late) {
        result = reject_late(task, group_sync_text(&group_sync->client_id),
                             group_sync_text(&group_sync->client_host));
    }
    /* Monitoring would report them as bypassing the gateway. */
    group_sync_set_direct_members(task->sync, group_sync, 0, SPAN_EMPTY, SPAN_EMPTY);
    return result;
}

static enum move_result try_leave_roster(struct sync_task *task, bool is_late)
{
    /* A worker, a pause or a transaction may have appeared since the move began. */
    enum move_result result = move_check_features(task);
    if (result != MOVE_OK) {
        return result;
    }
    const struct member *member = first_member(task);
    if (member == NULL) {
        return hand_over_to_kafka(task, GROUP_ROUTE_KAFKA);
    }
    if (is_late) {
        return reject_late(task, member->client_id, member->client_host);
    }
    /* Kafka would assign this member's partitions while it still reads them. */
    return MOVE_RETRY;
}

/* Hands the group over if it is empty by now. From [until_ms] on, anything else is a rejection. */
static enum move_result try_leave(struct sync_task *task, int64_t until_ms)
{
    bool is_late = sync_tasks_now_ms(task->sync) >= until_ms;
    enum move_result result;
    if (route_of(task) == GROUP_ROUTE_LEAVING_KAFKA) {
        result = try_leave_kafka(task, is_late);
    } else {
        result = try_leave_roster(task, is_late);
    }
    if (result == MOVE_RETRY && is_late) {
        return move_reject(task, "timeout",
                           "check that Kafka responds, and that only members commit to the group");
    }
    return result;
}

/* Returns false only if the task is cancelled. */
static bool sleep_and_lock(struct sync_task *task)
{
    while (sync_task_sleep(task, MEMBERS_POLL_MS)) {
        if (group_sync_lock(task)) {
            return true;
        }
    }
    return false;
}

/* Frees the lock for a moment, for the mirror and for other moves: a repeated move also runs
 * finish_leaving(), and the opposite one restores the route. Returns whether the task goes on, and
 * the group still has the route [leaving]. */
static bool pause_leaving(struct sync_task *task, enum group_route_kind leaving)
{
    task->group_sync->is_locked = false;
    if (!sleep_and_lock(task)) {
        return false;
    }
    return route_of(task) == leaving;
}

/* Lets the members of a rejected move resume. It does not give up, since they read nothing until
 * the route is restored. */
static void restore_route(struct sync_task *task, enum group_route_kind leaving)
{
    /* The operator's request may be waiting in another task, which needs the reason too. */
    struct buf *rejection = &task->group_sync->move_rejection;
    if (rejection->len == 0) {
        buf_append(rejection, task->warning.data, task->warning.len);
    }
    bool is_inbound = leaving == GROUP_ROUTE_LEAVING_KAFKA;
    while (pause_leaving(task, leaving)) {
        set_route(task, is_inbound ? GROUP_ROUTE_KAFKA : GROUP_ROUTE_ROSTER, 0);
    }
}

/* How the move has ended, which may have happened in another task. */
static enum move_result find_outcome(struct sync_task *task, enum group_route_kind leaving)
{
    if (leaving == GROUP_ROUTE_LEAVING_KAFKA && sync_task_owned_group(task) != NULL) {
        return MOVE_OK;
    }
    if (leaving == GROUP_ROUTE_LEAVING_ROSTER && sync_task_is_upstream(task)) {
        return MOVE_OK;
    }
    const struct buf *rejection = &task->group_sync->move_rejection;
    if (rejection->len > 0) {
        task->warning = arena_copy(&task->arena, buf_span(rejection));
        return MOVE_REJECTED;
    }
    /* The next leader or the next request continues the move. */
    if (task->is_cancelled || route_of(task) == GROUP_ROUTE_MOVING_IN) {
        return MOVE_RETRY;
    }
    return move_reject(task, "cancelled",
                       "another move of the group has ended this one; see the leader's log");
}

/* Runs until the leaving group has moved or is restored, whether or not a request still waits. */
static enum move_result finish_leaving(struct sync_task *task)
{
    enum group_route_kind leaving = route_of(task);
    int64_t until_ms = sync_tasks_now_ms(task->sync) + task->sync->server->config->gateway_move_ms;
    sync_task_mark_stalled(task);
    enum move_result result = try_leave(task, until_ms);
    while (result == MOVE_RETRY) {
        if (!pause_leaving(task, leaving)) {
            break;
        }
        result = try_leave(task, until_ms);
    }
    if (result == MOVE_OK) {
        return MOVE_OK;
    }
    if (result == MOVE_REJECTED) {
        restore_route(task, leaving);
    }
    return find_outcome(task, leaving);
}

static enum move_result begin_leaving(struct sync_task *task, enum group_route_kind leaving)
{
    buf_close(&task->group_sync->move_rejection);
    if (set_route(task, leaving, 0) == MOVE_REJECTED) {
        return MOVE_REJECTED;
    }
    /* A proposal that has timed out may still be applied, and the group must not stay stopped
     * then. After a barrier, the state shows whether it was. */
    while (sync_task_read_barrier(task) < 0) {
        if (!sync_task_sleep(task, MEMBERS_POLL_MS)) {
            return MOVE_RETRY;
        }
    }
    if (route_of(task) != leaving) {
        return MOVE_RETRY;
    }
    return finish_leaving(task);
}

static void resume(struct sync_task *task)
{
    if (!sleep_and_lock(task)) {
        return;
    }
    if (group_routes_is_leaving(offset_sync_state(task->sync), task->group_sync->name)) {
        finish_leaving(task);
    }
    task->group_sync->is_locked = false;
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

/* ---- An operator's move to Roster ---- */

/* A name that Kafka does not know moves like any other, which would hide a typo. */
static enum move_result warn_if_unknown(struct sync_task *task)
{
    struct kafka_group_offsets offsets = {0};
    bool is_fetched = kafka_group_fetch(task, NULL, false, &offsets);
    bool kafka_has_offsets = offsets.topics_count > 0;
    kafka_group_offsets_close(&offsets);
    if (!is_fetched) {
        return MOVE_RETRY;
    }
    const struct group *group = sync_task_group(task);
    bool roster_has_offsets = group != NULL && group->offsets.count > 0;
    if (!kafka_has_offsets && !roster_has_offsets) {
        task->caveat = GROUP_MOVE_NO_OFFSETS;
    }
    return MOVE_OK;
}

/* Whether an import would succeed once the group is empty. Also updates
 * group_sync.direct_members. */
static enum move_result check_move_in(struct sync_task *task)
{
    if (!import_is_possible(task)) {
        return move_failure(task);
    }
    if (!import_is_stable(task, NULL)) {
        return move_failure(task);
    }
    return await_nodes(task);
}

/* For a group whose clients are sent to Roster already, by gateway.groups or an unfinished move. */
static enum move_result move_in_routed(struct sync_task *task)
{
    if (route_of(task) == GROUP_ROUTE_MOVING_IN) {
        return move_import(task);
    }
    if (!import_is_stable(task, NULL)) {
        return move_failure(task);
    }
    return move_import(task);
}

static enum move_result move_in_running(struct sync_task *task, bool is_dry_run)
{
    enum move_result result = move_check_in_kafka(task);
    if (result != MOVE_OK || is_dry_run) {
        return result;
    }
    return begin_leaving(task, GROUP_ROUTE_LEAVING_KAFKA);
}

enum move_result move_in(struct sync_task *task, bool is_dry_run)
{
    if (sync_task_owned_group(task) != NULL) {
        if (is_dry_run) {
            return MOVE_OK;
        }
        return set_route(task, GROUP_ROUTE_ROSTER, 0);
    }
    if (!task->sync->server->config->gateway.imports) {
        return move_reject(task, "import-off", "set gateway.offsets.import to true");
    }
    if (route_of(task) == GROUP_ROUTE_LEAVING_KAFKA) {
        if (is_dry_run) {
            return MOVE_OK;
        }
        return finish_leaving(task);
    }
    if (!is_dry_run && !sync_task_is_upstream(task)) {
        return move_in_routed(task);
    }
    /* Checked first, so that a rejected move does not disturb the group's clients. */
    enum move_result result = check_move_in(task);
    if (result != MOVE_OK) {
        return result;
    }
    if (task->group_sync->direct_members > 0) {
        return move_in_running(task, is_dry_run);
    }
    if (is_dry_run) {
        return warn_if_unknown(task);
    }
    return hand_over_to_roster(task);
}

/* ---- An operator's move to Kafka ---- */

static enum move_result move_out_running(struct sync_task *task, bool is_dry_run)
{
    enum move_result result = move_check_in_roster(task);
    if (result != MOVE_OK) {
        return result;
    }
    result = check_move_out(task);
    if (result != MOVE_OK) {
        return result;
    }
    if (task->group_sync->direct_members > 0) {
        group_sync_warn_of_direct_members(task, "move_rejected",
                                          "stop the members that bypass the gateway");
        return MOVE_REJECTED;
    }
    if (is_dry_run) {
        return MOVE_OK;
    }
    /* The handover would have to wait for it, with the members stopped. */
    if (has_outstanding_write(task)) {
        return MOVE_RETRY;
    }
    /* The members stop only once Kafka has shown that it accepts their offsets. */
    if (!mirror_write(task, MIRROR_ALL)) {
        return move_failure(task);
    }
    return begin_leaving(task, GROUP_ROUTE_LEAVING_ROSTER);
}

enum move_result move_out(struct sync_task *task, bool is_dry_run)
{
    if (route_of(task) == GROUP_ROUTE_LEAVING_ROSTER) {
        if (is_dry_run) {
            return MOVE_OK;
        }
        return finish_leaving(task);
    }
    if (first_member(task) != NULL) {
        return move_out_running(task, is_dry_run);
    }
    if (is_dry_run) {
        return check_move_out(task);
    }
    return hand_over_to_kafka(task, GROUP_ROUTE_KAFKA);
}

/* ---- Share groups and streams groups ---- */

enum move_result move_mark(struct sync_task *task)
{
    return hand_over_to_kafka(task, GROUP_ROUTE_MARKED);
}

/* Asks Kafka whether it has nothing under the group's name. False if it does not respond. */
static bool is_unused_in_kafka(struct sync_task *task)
{
    if (!kafka_group_find_type(task)) {
        return false;
    }
    if (task->is_share_or_streams) {
        return false;
    }
    if (!kafka_group_describe(task)) {
        return false;
    }
    if (task->group_sync->direct_members > 0) {
        return false;
    }
    struct kafka_group_offsets offsets = {0};
    bool is_fetched = kafka_group_fetch(task, NULL, true, &offsets);
    bool has_offsets = offsets.topics_count > 0;
    kafka_group_offsets_close(&offsets);
    return is_fetched && !has_offsets;
}

void move_unmark(struct sync_task *task)
{
    if (route_of(task) != GROUP_ROUTE_MARKED) {
        return;
    }
    /* Without the mark, gateway.groups may send the name to Roster. */
    if (is_unused_in_kafka(task)) {
        set_route(task, GROUP_ROUTE_NONE, 0);
    }
}
