#include "server/gateway/offsets/move.h"

#include <inttypes.h>
#include <stdio.h>

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/gateway/group_move.h"
#include "server/gateway/offsets/kafka_group.h"
#include "server/gateway/offsets/move_check.h"
#include "server/gateway/offsets/move_recovery.h"
#include "server/gateway/offsets/move_starts.h"
#include "server/gateway/rewrite/rewrite_heartbeat.h"

enum { NODES_POLL_MS = 20, MEMBERS_POLL_MS = 200 };

/* ---- Routes ---- */

static enum group_route_kind route_of(const struct sync_task *task)
{
    return group_routes_kind(offset_sync_state(task->sync), task->group_sync->name);
}

/* After MOVE_RETRY the route may or may not be set. */
static enum move_result propose_route(struct sync_task *task, struct offset_sync_request request)
{
    request.group_id = task->group_sync->name;
    int16_t error = sync_task_call(task, REQUEST_OFFSET_SYNC_ROUTE, &request).error_code;
    if (error == KAFKA_POLICY_VIOLATION) {
        return move_reject(
            task, "over-limit",
            "too many groups are exceptions to gateway.groups; make the list agree with "
            "some and repeat their moves, or complete moves that were cancelled");
    }
    return error == KAFKA_NONE ? MOVE_OK : MOVE_RETRY;
}

static enum move_result set_route(struct sync_task *task, enum group_route_kind kind)
{
    return propose_route(task, (struct offset_sync_request){.route = (int8_t)kind});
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
    if (!import_group(task)) {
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
    enum move_result starts = move_starts_commit(task);
    if (starts != MOVE_OK) {
        return starts;
    }
    move_recovery_dismiss(task);
    return import_offsets(task);
}

enum move_result move_import(struct sync_task *task)
{
    if (route_of(task) != GROUP_ROUTE_MOVING_IN) {
        return import_offsets(task);
    }
    move_recovery_prepare(task);
    enum move_result result = import_final_offsets(task);
    task->group_sync->has_move_import_failed = result != MOVE_OK;
    if (result != MOVE_OK) {
        move_recovery_log(task);
        /* Roster has accepted nothing for the group, so Kafka's offsets are still complete. If
         * this fails too, the route stays MOVING_IN, and the next request or leader tries again. */
        set_route(task, GROUP_ROUTE_KAFKA);
    }
    return result;
}

static enum move_result hand_over_to_roster(struct sync_task *task)
{
    struct offset_sync_request route = {.route = GROUP_ROUTE_MOVING_IN,
                                        .starts = move_starts_of_route(task)};
    enum move_result result = propose_route(task, route);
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
        if (!sync_task_yield(task)) {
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

/* Whether a write without a response may still reach Kafka. It could lower an offset there. */
static bool has_outstanding_write(const struct sync_task *task)
{
    return sync_tasks_now_ms(task->sync) < task->sync->writes_settle_ms;
}

static enum move_result hand_over_to_kafka(struct sync_task *task, enum group_route_kind kind)
{
    ensure(kind == GROUP_ROUTE_KAFKA || kind == GROUP_ROUTE_MARKED);
    enum move_result result = check_move_out(task);
    if (result != MOVE_OK) {
        return result;
    }
    /* Roster has accepted no offsets for a group that it has not imported. */
    if (sync_task_owned_group(task) == NULL) {
        return set_route(task, kind);
    }
    if (has_outstanding_write(task)) {
        return MOVE_RETRY;
    }

    /* This writes all offsets again, which repairs what a delayed write has lowered. */
    if (!conflict_check_run(task, CONFLICT_CHECK_AND_REPAIR)) {
        return move_failure(task);
    }
    /* With members in Kafka, the check has written nothing. Either it has released the group to
     * them and cleared this count, and the move goes on, or its warning rejects the move. */
    if (task->group_sync->direct_members > 0) {
        return move_failure(task);
    }

    /* Apply rejects the route if a commit follows this index, since Kafka would not have it. */
    uint64_t index = mirrored_index(sync_task_owned_group(task));
    /* Only now does Kafka show where the members have committed. */
    result = move_starts_commit(task);
    if (result != MOVE_OK) {
        return result;
    }
    /* The mirror has skipped the offsets of a transaction that began meanwhile. */
    result = check_mirror_covers(task);
    if (result != MOVE_OK) {
        return result;
    }
    return propose_route(
        task, (struct offset_sync_request){.route = (int8_t)kind, .index = (int64_t)index});
}

/* ---- Waiting for a running group to become empty ---- */

static bool has_members_in_roster(const struct sync_task *task)
{
    const struct group *group = sync_task_group(task);
    return group != NULL && group->members_count > 0;
}

/* The other side would assign this member's partitions while it still reads them. */
static enum move_result await_member(struct sync_task *task,
                                     bool is_late,
                                     struct span client_id,
                                     struct span client_host)
{
    if (!is_late) {
        return MOVE_RETRY;
    }
    return move_reject_member(task, "member-timeout", client_id, client_host,
                              "this member has not released its partitions; restart it, or raise "
                              "gateway.move.timeout.ms");
}

/* One look at the members that a leaving group still has in Kafka. */
struct kafka_members {
    struct sync_task *task;
    bool is_late;
    enum move_result result; /* MOVE_OK: there are none */
};

/* The endpoints remove classic members, each when it rejoins. */
static bool await_classic(void *ctx, const struct describe_groups_response_group *group)
{
    struct kafka_members *members = ctx;
    members->result = await_member(members->task, members->is_late, group->members->client_id,
                                   group->members->client_host);
    return true;
}

static bool has_released(const struct consumer_group_describe_response_group *group,
                         const struct consumer_group_describe_response_member *member)
{
    enum { STATIC_MEMBER_LEFT_EPOCH = -2 };
    if (member->member_epoch == STATIC_MEMBER_LEFT_EPOCH) {
        return true;
    }
    /* An endpoint substitutes this id once the member owns nothing (rewrite_heartbeat.h). */
    if (span_equal(member->client_id, HEARTBEAT_RELEASED_CLIENT_ID)) {
        return true;
    }
    /* At an older epoch it may still be revoking partitions, which Kafka does not list. */
    bool is_reconciled = member->member_epoch == group->assignment_epoch;
    return is_reconciled && member->assignment.topic_partitions_count == 0;
}

/* Returns MOVE_RETRY also after a success: the next description shows whether they are gone. */
static enum move_result remove_consumers(struct sync_task *task,
                                         const struct consumer_group_describe_response_group *group)
{
    /* A successor may have cancelled the move, and given the members their partitions back. */
    if (!sync_task_confirm_leadership(task)) {
        return MOVE_RETRY;
    }
    if (kafka_group_remove_members(task, group)) {
        return MOVE_RETRY;
    }
    /* A request without a response may still remove them. Keep the lock until it no longer can, so
     * that no cancellation returns their partitions first. */
    if (has_outstanding_write(task)) {
        sync_task_sleep(task, task->sync->writes_settle_ms - sync_tasks_now_ms(task->sync));
        return MOVE_RETRY;
    }
    return move_reject(task, task->group_sync->error,
                       "check that the gateway has Read on the group");
}

/* KIP-848 members are removed together, when the last has released its partitions. */
static bool await_consumers(void *ctx, const struct consumer_group_describe_response_group *group)
{
    struct kafka_members *members = ctx;
    for (int32_t i = 0; i < group->members_count; i++) {
        const struct consumer_group_describe_response_member *member = &group->members[i];
        if (!has_released(group, member)) {
            members->result = await_member(members->task, members->is_late, member->client_id,
                                           member->client_host);
            return true;
        }
    }
    members->result = remove_consumers(members->task, group);
    return true;
}

static enum move_result try_leave_kafka(struct sync_task *task, bool is_late)
{
    struct kafka_members members = {.task = task, .is_late = is_late, .result = MOVE_OK};
    struct kafka_group_visitor visitor = {await_classic, await_consumers, &members};
    if (!kafka_group_visit(task, &visitor)) {
        return MOVE_RETRY;
    }
    /* Monitoring would report them as bypassing the gateway. */
    group_sync_clear_direct_members(task->sync, task->group_sync);
    if (members.result != MOVE_OK) {
        return members.result;
    }
    return hand_over_to_roster(task);
}

/* A member that the move is waiting for. */
static const struct member *find_unreleased(const struct group *group)
{
    ensure(group->members_count > 0);
    for (int32_t i = 0; group->consumer != NULL && i < group->members_count; i++) {
        const struct member *member = group->members[i];
        if (consumer_owned(member).count > 0 || consumer_revoking(member).count > 0) {
            return member;
        }
    }
    return group->members[0];
}

static enum move_result try_leave_roster(struct sync_task *task, bool is_late)
{
    /* A worker, a pause or a transaction may have appeared since the move began. */
    enum move_result result = move_check_features(task);
    if (result != MOVE_OK) {
        return result;
    }
    if (has_members_in_roster(task)) {
        const struct member *member = find_unreleased(sync_task_group(task));
        return await_member(task, is_late, member->client_id, member->client_host);
    }
    return hand_over_to_kafka(task, GROUP_ROUTE_KAFKA);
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
    group_sync_unlock(task);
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
        move_recovery_log(task);
        set_route(task, is_inbound ? GROUP_ROUTE_KAFKA : GROUP_ROUTE_ROSTER);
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
    /* A write to the log has failed, for example, which leaves no warning. */
    if (task->group_sync->has_move_import_failed) {
        return move_reject(
            task, "import-failed",
            "the offsets were not imported, so the group stays with Kafka; repeat the move");
    }
    return move_reject(task, "cancelled", "another move of the group has ended this one");
}

/* Runs until the leaving group has moved or is restored, whether or not a request still waits. */
static enum move_result finish_leaving(struct sync_task *task)
{
    enum group_route_kind leaving = route_of(task);
    ensure(leaving == GROUP_ROUTE_LEAVING_KAFKA || leaving == GROUP_ROUTE_LEAVING_ROSTER);
    int64_t until_ms = sync_tasks_now_ms(task->sync) + task->sync->server->config->gateway_move_ms;
    sync_task_mark_stalled(task); /* slow members must not keep other moves from starting */
    move_recovery_prepare(task);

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

static enum move_result begin_leaving(struct sync_task *task,
                                      enum group_route_kind leaving,
                                      struct span starts)
{
    buf_close(&task->group_sync->move_rejection);
    task->group_sync->has_move_import_failed = false;
    struct offset_sync_request route = {.route = (int8_t)leaving, .starts = starts};
    if (propose_route(task, route) == MOVE_REJECTED) {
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

/* For an operator who repeats a move that is in progress. */
static enum move_result await_leaving(struct sync_task *task, struct move_options options)
{
    enum move_result result = move_starts_check_choice(task, options.start);
    if (result != MOVE_OK || options.is_dry_run) {
        return result;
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
    } else if (route_of(task) == GROUP_ROUTE_MOVING_IN) {
        move_import(task);
    }
    group_sync_unlock(task);
}

/* R1 (state implies action). */
void move_resume_all(struct offset_sync *sync)
{
    const struct state *state = offset_sync_state(sync);
    uint64_t at = 0;
    for (const struct group_route *route; (route = group_routes_next(state, &at)) != NULL;) {
        if (group_routes_is_moving(state, route->name)) {
            struct group_sync *group_sync = group_sync_hold(sync, route->name);
            sync_task_new(sync, group_sync, resume);
        }
    }
}

/* ---- Warnings for the operator ---- */

/* Members that have released their partitions get them back without the starts. */
static void warn_if_cancelling(struct sync_task *task, struct move_options options)
{
    if (!group_routes_is_moving(offset_sync_state(task->sync), task->group_sync->name)) {
        return;
    }
    sync_task_add_caveat(task, GROUP_MOVE_CANCELS);
    move_recovery_add_caveat(task, options.is_dry_run);
    if (!options.is_dry_run) {
        move_recovery_log(task);
    }
}

static void warn_if_start_is_unused(struct sync_task *task, struct move_options options)
{
    if (options.start != GROUP_START_UNSET) {
        task->caveat = SPAN_LITERAL(
            "The group has no members, so --start-from has no effect: it applies to assigned "
            "partitions.");
    }
}

/* ---- An operator's move to Roster ---- */

/* A name that Kafka does not know moves like any other, which would hide a typo. */
static enum move_result warn_if_unknown(struct sync_task *task)
{
    struct kafka_group_offsets offsets = {0};
    bool is_fetched = kafka_group_fetch(task, NULL, FETCH_PLAIN, &offsets);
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
    /* With this route, move_import() looks for open transactions itself. */
    if (route_of(task) == GROUP_ROUTE_MOVING_IN) {
        return move_import(task);
    }
    if (!import_is_stable(task, NULL)) {
        return move_failure(task);
    }
    return move_import(task);
}

static enum move_result move_in_running(struct sync_task *task, struct move_options options)
{
    struct range_set missing;
    enum move_result result = move_check_in_kafka(task, &missing);
    if (result != MOVE_OK) {
        return result;
    }
    struct span starts;
    result = move_starts_choose(task, &missing, options.start, &starts);
    if (result != MOVE_OK) {
        return result;
    }
    if (options.is_dry_run) {
        move_recovery_warn_of_risk(task);
        return MOVE_OK;
    }
    return begin_leaving(task, GROUP_ROUTE_LEAVING_KAFKA, starts);
}

enum move_result move_in(struct sync_task *task, struct move_options options)
{
    /* The group is Roster's already. Storing that route cancels any move to Kafka. */
    if (sync_task_owned_group(task) != NULL) {
        warn_if_cancelling(task, options);
        if (options.is_dry_run) {
            return MOVE_OK;
        }
        return set_route(task, GROUP_ROUTE_ROSTER);
    }
    if (!task->sync->server->config->gateway.imports) {
        return move_reject(task, "import-off", "set gateway.offsets.import to true");
    }
    if (route_of(task) == GROUP_ROUTE_LEAVING_KAFKA) {
        return await_leaving(task, options);
    }
    /* move_in_routed() imports at once, so a dry run takes the checks below instead. */
    if (!options.is_dry_run && !sync_task_is_upstream(task)) {
        return move_in_routed(task);
    }

    /* Checked first, so that a rejected move does not disturb the group's clients. */
    enum move_result result = check_move_in(task);
    if (result != MOVE_OK) {
        return result;
    }
    /* This counts all members in Kafka, including those that reach it through the gateway. */
    if (task->group_sync->direct_members > 0) {
        return move_in_running(task, options);
    }
    warn_if_start_is_unused(task, options);
    if (options.is_dry_run) {
        return warn_if_unknown(task);
    }
    return hand_over_to_roster(task);
}

/* ---- An operator's move to Kafka ---- */

static enum move_result move_out_running(struct sync_task *task, struct move_options options)
{
    struct range_set missing;
    enum move_result result = move_check_in_roster(task, &missing);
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

    struct span starts;
    result = move_starts_choose(task, &missing, options.start, &starts);
    if (result != MOVE_OK) {
        return result;
    }
    if (options.is_dry_run) {
        move_recovery_warn_of_risk(task);
        denial_add_caveat(task);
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
    return begin_leaving(task, GROUP_ROUTE_LEAVING_ROSTER, starts);
}

enum move_result move_out(struct sync_task *task, struct move_options options)
{
    if (route_of(task) == GROUP_ROUTE_LEAVING_ROSTER) {
        return await_leaving(task, options);
    }
    if (has_members_in_roster(task)) {
        return move_out_running(task, options);
    }

    /* The group is empty, or is not Roster's. Storing Kafka's route cancels any move to Roster. */
    if (sync_task_owned_group(task) != NULL) {
        warn_if_start_is_unused(task, options);
    } else {
        warn_if_cancelling(task, options);
    }
    if (options.is_dry_run) {
        denial_add_caveat(task);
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
    bool is_fetched = kafka_group_fetch(task, NULL, FETCH_STABLE, &offsets);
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
        set_route(task, GROUP_ROUTE_NONE);
    }
}
