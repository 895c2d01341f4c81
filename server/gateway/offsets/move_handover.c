#include "server/gateway/offsets/move_handover.h"

#include <inttypes.h>
#include <stdio.h>

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/gateway/offsets/kafka_group.h"
#include "server/gateway/offsets/move_hold.h"
#include "server/gateway/offsets/move_starts.h"

enum { NODES_POLL_MS = 20 };

/* ---- Routes ---- */

enum group_route_kind move_route_of(const struct sync_task *task)
{
    return group_routes_kind(offset_sync_state(task->sync), task->group_sync->name);
}

enum move_result move_propose_route(struct sync_task *task, struct offset_sync_request request)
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

enum move_result move_set_route(struct sync_task *task, enum group_route_kind kind)
{
    return move_propose_route(task, (struct offset_sync_request){.route = (int8_t)kind});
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

enum move_result move_await_nodes(struct sync_task *task)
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
static enum move_result await_final_offsets(struct sync_task *task)
{
    enum move_result nodes = move_await_nodes(task);
    if (nodes != MOVE_OK) {
        return nodes;
    }
    if (!sync_task_sleep(task, OFFSET_SYNC_DRAIN_MS)) {
        return MOVE_RETRY;
    }
    if (!import_is_stable(task, NULL)) {
        return move_failure(task);
    }
    return MOVE_OK;
}

enum move_result move_import(struct sync_task *task)
{
    if (move_route_of(task) != GROUP_ROUTE_MOVING_IN) {
        return import_offsets(task);
    }
    move_hold_disarm(task);
    enum move_result result = await_final_offsets(task);

    /* The members need the starts also if they return to Kafka, which drops those of the route. */
    move_hold_arm(task);
    if (move_starts_commit(task) != MOVE_OK) {
        return move_hold(task);
    }
    move_hold_disarm(task);

    if (result == MOVE_OK) {
        result = import_offsets(task);
    }
    task->group_sync->has_move_import_failed = result != MOVE_OK;
    if (result != MOVE_OK) {
        /* Roster has accepted nothing for the group, so Kafka's offsets are still complete. If
         * this fails too, the route stays MOVING_IN, and the next request or leader tries again. */
        move_set_route(task, GROUP_ROUTE_KAFKA);
    }
    return result;
}

enum move_result move_hand_over_to_roster(struct sync_task *task)
{
    struct offset_sync_request route = {.route = GROUP_ROUTE_MOVING_IN,
                                        .starts = move_starts_of_route(task)};
    enum move_result result = move_propose_route(task, route);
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

enum move_result move_check_hand_over_to_kafka(struct sync_task *task)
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

bool move_has_outstanding_write(const struct sync_task *task)
{
    return sync_tasks_now_ms(task->sync) < task->sync->writes_settle_ms;
}

enum move_result move_hand_over_to_kafka(struct sync_task *task, enum group_route_kind kind)
{
    ensure(kind == GROUP_ROUTE_KAFKA || kind == GROUP_ROUTE_MARKED);
    enum move_result result = move_check_hand_over_to_kafka(task);
    if (result != MOVE_OK) {
        return result;
    }
    /* Roster has accepted no offsets for a group that it has not imported. */
    if (sync_task_owned_group(task) == NULL) {
        return move_set_route(task, kind);
    }
    if (move_has_outstanding_write(task)) {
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
    return move_propose_route(
        task, (struct offset_sync_request){.route = (int8_t)kind, .index = (int64_t)index});
}
