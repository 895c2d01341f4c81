#include "server/gateway/offsets/move.h"

#include "rpc/base/ensure.h"
#include "server/core/gateway/group_move.h"
#include "server/gateway/offsets/kafka_group.h"
#include "server/gateway/offsets/move_check.h"
#include "server/gateway/offsets/move_handover.h"
#include "server/gateway/offsets/move_hold.h"
#include "server/gateway/offsets/move_recovery.h"
#include "server/gateway/offsets/move_starts.h"
#include "server/gateway/rewrite/rewrite_heartbeat.h"

enum { MEMBERS_POLL_MS = 200, AWAIT_HELD_MS = 300000 };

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
    const char *advice = task->holds_move
                             ? "this member has not released its partitions; restart it if it hangs"
                             : "this member has not released its partitions; restart it, or raise "
                               "gateway.move.timeout.ms";
    return move_reject_member(task, "member-timeout", client_id, client_host, advice);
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
    if (move_has_outstanding_write(task)) {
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
    return move_hand_over_to_roster(task);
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
    return move_hand_over_to_kafka(task, GROUP_ROUTE_KAFKA);
}

/* Hands the group over if it is empty by now. From [until_ms] on, anything else is a rejection. */
static enum move_result try_leave(struct sync_task *task, int64_t until_ms)
{
    bool is_late = sync_tasks_now_ms(task->sync) >= until_ms;
    enum group_route_kind leaving = move_route_of(task);
    enum move_result result;
    if (leaving == GROUP_ROUTE_LEAVING_KAFKA) {
        result = try_leave_kafka(task, is_late);
    } else {
        result = try_leave_roster(task, is_late);
    }
    if (result == MOVE_RETRY && is_late && move_route_of(task) == leaving) {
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
    return move_route_of(task) == leaving;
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
        move_set_route(task, is_inbound ? GROUP_ROUTE_KAFKA : GROUP_ROUTE_ROSTER);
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
    if (task->is_cancelled || move_route_of(task) == GROUP_ROUTE_MOVING_IN) {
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

/* A move that is held has used up its timeout. */
static int64_t deadline_of(const struct sync_task *task)
{
    int64_t now_ms = sync_tasks_now_ms(task->sync);
    if (task->group_sync->move_hold.len > 0) {
        return now_ms;
    }
    return now_ms + task->sync->server->config->gateway_move_ms;
}

/* Runs until the leaving group has moved, is restored or is held, whether or not a request still
 * waits. */
static enum move_result finish_leaving(struct sync_task *task)
{
    enum group_route_kind leaving = move_route_of(task);
    ensure(leaving == GROUP_ROUTE_LEAVING_KAFKA || leaving == GROUP_ROUTE_LEAVING_ROSTER);
    int64_t until_ms = deadline_of(task);
    sync_task_mark_stalled(task); /* slow members must not keep other moves from starting */
    move_hold_arm(task);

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
    if (task->holds_move && move_route_of(task) == leaving) {
        return move_hold(task);
    }
    if (result == MOVE_REJECTED) {
        restore_route(task, leaving);
    }
    move_hold_disarm(task);
    return find_outcome(task, leaving);
}

static enum move_result begin_leaving(struct sync_task *task,
                                      enum group_route_kind leaving,
                                      struct span starts)
{
    buf_close(&task->group_sync->move_rejection);
    buf_close(&task->group_sync->move_hold);
    task->group_sync->has_move_import_failed = false;
    struct offset_sync_request route = {.route = (int8_t)leaving, .starts = starts};
    if (move_propose_route(task, route) == MOVE_REJECTED) {
        return MOVE_REJECTED;
    }
    /* A proposal that has timed out may still be applied, and the group must not stay stopped
     * then. After a barrier, the state shows whether it was. */
    while (sync_task_read_barrier(task) < 0) {
        if (!sync_task_sleep(task, MEMBERS_POLL_MS)) {
            return MOVE_RETRY;
        }
    }
    if (move_route_of(task) != leaving) {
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

/* Whether the move that has begun with the route [leaving] is held. */
static bool is_held(const struct sync_task *task, enum group_route_kind leaving)
{
    enum group_route_kind route = move_route_of(task);
    bool is_arriving = leaving == GROUP_ROUTE_LEAVING_KAFKA && route == GROUP_ROUTE_MOVING_IN;
    return task->group_sync->move_hold.len > 0 && (route == leaving || is_arriving);
}

/* An operator's request stays with a move that is held, and gets its outcome. If it were told to
 * retry instead, it would begin the move again after somebody has cancelled it. The task stays only
 * for a limited time, because its request may be long gone. */
static enum move_result await_held(struct sync_task *task,
                                   enum group_route_kind leaving,
                                   enum move_result result)
{
    if (result != MOVE_RETRY || !is_held(task, leaving)) {
        return result;
    }
    sync_task_mark_stalled(task);
    move_hold_disarm(task);
    int64_t until_ms = sync_tasks_now_ms(task->sync) + AWAIT_HELD_MS;
    while (is_held(task, leaving)) {
        if (sync_tasks_now_ms(task->sync) >= until_ms) {
            return MOVE_RETRY;
        }
        group_sync_unlock(task);
        if (!sleep_and_lock(task)) {
            return MOVE_RETRY;
        }
    }
    return find_outcome(task, leaving);
}

void move_resume(struct sync_task *task)
{
    if (!sleep_and_lock(task)) {
        return;
    }
    if (group_routes_is_leaving(offset_sync_state(task->sync), task->group_sync->name)) {
        finish_leaving(task);
    } else if (move_route_of(task) == GROUP_ROUTE_MOVING_IN) {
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
            sync_task_new(sync, group_sync, move_resume);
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
    move_recovery_report(task, options.is_dry_run);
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
    return move_await_nodes(task);
}

/* For a group whose clients are sent to Roster already, by gateway.groups or an unfinished move. */
static enum move_result move_in_routed(struct sync_task *task)
{
    /* With this route, move_import() looks for open transactions itself. */
    if (move_route_of(task) == GROUP_ROUTE_MOVING_IN) {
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

static enum move_result try_move_in(struct sync_task *task, struct move_options options)
{
    /* The group is Roster's already. Storing that route cancels any move to Kafka. */
    if (sync_task_owned_group(task) != NULL) {
        warn_if_cancelling(task, options);
        if (options.is_dry_run) {
            return MOVE_OK;
        }
        return move_set_route(task, GROUP_ROUTE_ROSTER);
    }
    if (!task->sync->server->config->gateway.imports) {
        return move_reject(task, "import-off", "set gateway.offsets.import to true");
    }
    if (move_route_of(task) == GROUP_ROUTE_LEAVING_KAFKA) {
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
    return move_hand_over_to_roster(task);
}

enum move_result move_in(struct sync_task *task, struct move_options options)
{
    enum move_result result = try_move_in(task, options);
    if (options.is_dry_run) {
        return result;
    }
    return await_held(task, GROUP_ROUTE_LEAVING_KAFKA, result);
}

/* ---- An operator's move to Kafka ---- */

static enum move_result move_out_running(struct sync_task *task, struct move_options options)
{
    struct range_set missing;
    enum move_result result = move_check_in_roster(task, &missing);
    if (result != MOVE_OK) {
        return result;
    }
    result = move_check_hand_over_to_kafka(task);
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
    if (move_has_outstanding_write(task)) {
        return MOVE_RETRY;
    }
    /* The members stop only once Kafka has shown that it accepts their offsets. */
    if (!mirror_write(task, MIRROR_ALL)) {
        return move_failure(task);
    }
    return begin_leaving(task, GROUP_ROUTE_LEAVING_ROSTER, starts);
}

static enum move_result try_move_out(struct sync_task *task, struct move_options options)
{
    if (move_route_of(task) == GROUP_ROUTE_LEAVING_ROSTER) {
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
        return move_check_hand_over_to_kafka(task);
    }
    return move_hand_over_to_kafka(task, GROUP_ROUTE_KAFKA);
}

enum move_result move_out(struct sync_task *task, struct move_options options)
{
    enum move_result result = try_move_out(task, options);
    if (options.is_dry_run) {
        return result;
    }
    return await_held(task, GROUP_ROUTE_LEAVING_ROSTER, result);
}

/* ---- Share groups and streams groups ---- */

enum move_result move_mark(struct sync_task *task)
{
    return move_hand_over_to_kafka(task, GROUP_ROUTE_MARKED);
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
    if (move_route_of(task) != GROUP_ROUTE_MARKED) {
        return;
    }
    /* Without the mark, gateway.groups may send the name to Roster. */
    if (is_unused_in_kafka(task)) {
        move_set_route(task, GROUP_ROUTE_NONE);
    }
}
