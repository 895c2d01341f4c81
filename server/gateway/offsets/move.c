/* Moves a group between Kafka and Roster: R32 (moves). Each step leaves the group with one
 * coordinator that has all its offsets, so a new leader has nothing to resume. */
#include <inttypes.h>
#include <stdio.h>

#include "rpc/kafka/errors.h"
#include "server/gateway/offsets/kafka_group.h"

enum { NODES_POLL_MS = 20 };

static bool reject(struct sync_task *task, const char *why, const char *what_to_do)
{
    return group_sync_warn(task, "move_rejected", why, what_to_do);
}

static bool reject_open_transaction(struct sync_task *task)
{
    return reject(task, "open-transaction", "wait until Kafka has ended the transaction");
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
        return reject(task, "over-limit",
                      "too many groups are exceptions to gateway.groups; make the list agree with "
                      "some, and repeat their moves");
    }
    return error == KAFKA_NONE;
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
            return reject(task, why, "start this node, let it catch up, or remove it");
        }
    }
    return false;
}

/* Whether no transaction is open on the batch's partitions. Clears the batch. */
static bool is_batch_stable(struct sync_task *task, struct offset_batch *batch)
{
    struct kafka_group_offsets offsets = {0};
    offset_batch_sort(batch);
    bool ok = kafka_group_fetch(task, batch, true, &offsets) ||
              reject(task, task->group_sync->error, "check that the gateway can read its offsets");
    for (struct kafka_group_offset offset;
         ok && kafka_group_next_offset(task, &offsets, &offset);) {
        ok = offset.error != KAFKA_UNSTABLE_OFFSET_COMMIT || reject_open_transaction(task);
    }
    kafka_group_offsets_close(&offsets);
    offset_batch_clear(batch);
    return ok && !task->is_cancelled;
}

/* A fetch of all offsets omits a partition whose first offset is in an open transaction. Kafka
 * reports it only if the request names it, so this names every partition of the cluster. */
static bool are_all_partitions_stable(struct sync_task *task)
{
    struct offset_batch batch;
    const struct topic *topic;
    uint64_t at = 0;
    bool ok = !task->is_cancelled;
    offset_batch_init(&batch);
    while (ok && (topic = state_next_topic(offset_sync_state(task->sync), &at)) != NULL) {
        struct offset_batch_item item = {.topic = topic->id};
        uint64_t count = topic->is_upstream ? (uint64_t)topic->partitions_count : 0;
        for (; ok && item.value.partition < count; item.value.partition++) {
            offset_batch_add(&batch, item);
            ok = !offset_batch_is_full(&batch) || is_batch_stable(task, &batch);
        }
    }
    ok = ok && (batch.count == 0 || is_batch_stable(task, &batch));
    offset_batch_close(&batch);
    return ok;
}

bool move_import(struct sync_task *task)
{
    if (route_of(task) != GROUP_ROUTE_MOVING_IN) {
        return import_group(task, true);
    }
    /* Kafka's offsets are final only when no node passes commits on any more, and Kafka has handled
     * those already passed on. An earlier import would lose them. */
    if (await_nodes(task) && sync_task_sleep(task, OFFSET_SYNC_DRAIN_MS) &&
        are_all_partitions_stable(task) && import_group(task, true)) {
        return true;
    }
    /* Roster has accepted nothing for the group, so Kafka's offsets are still complete. */
    set_route(task, GROUP_ROUTE_KAFKA, 0);
    return false;
}

bool move_in(struct sync_task *task, bool is_dry_run)
{
    if (sync_task_owned_group(task) != NULL) {
        return is_dry_run || set_route(task, GROUP_ROUTE_ROSTER, 0);
    }
    if (!task->sync->server->config->gateway.imports) {
        return reject(task, "import-off", "set gateway.offsets.import to true");
    }
    if (!is_dry_run && !sync_task_is_upstream(task)) {
        return (route_of(task) == GROUP_ROUTE_MOVING_IN || are_all_partitions_stable(task)) &&
               move_import(task);
    }
    /* Checked first, so that a rejected move does not disturb the group's clients. */
    if (!import_is_possible(task) || !are_all_partitions_stable(task) || !await_nodes(task)) {
        return false;
    }
    return is_dry_run || (set_route(task, GROUP_ROUTE_MOVING_IN, 0) && move_import(task));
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
        return reject(task, "own-topics", "delete the group's offsets for Roster's own topics");
    }
    return !is_open || reject_open_transaction(task);
}

static bool check_move_out(struct sync_task *task)
{
    if (sync_task_owned_group(task) == NULL) {
        return can_mirror_all(task);
    }
    if (!task->sync->server->config->gateway.mirrors) {
        return reject(task, "mirror-off", "set gateway.offsets.mirror to true");
    }
    if (!txn_outcome_resolve(task, TXN_OUTCOME_ALL) || !kafka_group_describe(task)) {
        return task->group_sync->error != NULL &&
               reject(task, task->group_sync->error, "check that the gateway can reach Kafka");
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

bool move_out(struct sync_task *task, enum group_route_kind kind, bool is_dry_run)
{
    bool is_possible = check_move_out(task);
    if (!is_possible || is_dry_run) {
        return is_possible;
    }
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
