/* Periodic scans that find work which no commit triggers. */
#include "rpc/base/minmax.h"
#include "server/core/state/kafka_cluster.h"
#include "server/gateway/offsets/offset_sync_state.h"

static int64_t interval_ms(const struct sync_task *task)
{
    return task->sync->server->config->gateway_mirror_ms;
}

/* The work queue is not replicated. A new leader rebuilds it from the groups' state: R1 (state
 * implies action). */
static bool find_unfinished(struct sync_task *task)
{
    const struct group_slot *slot;
    uint64_t at = 0;
    for (int n = 1; (slot = state_next_group(offset_sync_state(task->sync), &at)) != NULL; n++) {
        group_sync_queue_group(task->sync, slot->committed);
        if (n % OFFSET_SYNC_SCAN_GROUPS == 0 && !sync_task_sleep(task, 1)) {
            return false;
        }
    }
    return true;
}

/* Audits a fraction of the groups in each interval. An audit rewrites the offsets in Kafka, which
 * would otherwise expire because the group is empty there. */
static bool audit_all(struct sync_task *task)
{
    uint64_t at = 0;
    for (int i = 0; i < OFFSET_SYNC_AUDIT_INTERVALS; i++) {
        uint64_t share =
            state_totals(offset_sync_state(task->sync))->groups / OFFSET_SYNC_AUDIT_INTERVALS + 1;
        const struct group_slot *slot;
        for (uint64_t n = 1; (n <= share || i == OFFSET_SYNC_AUDIT_INTERVALS - 1) &&
                             (slot = state_next_group(offset_sync_state(task->sync), &at)) != NULL;
             n++) {
            const struct group *group = slot->committed;
            if (group_cutover_of(group)->stage == CUTOVER_TAKEN && group->offsets.count > 0) {
                group_sync_queue_name(task->sync, group->name, GROUP_SYNC_AUDIT);
            }
            if (n % OFFSET_SYNC_SCAN_GROUPS == 0 && !sync_task_sleep(task, 1)) {
                return false;
            }
        }
        if (!sync_task_sleep(task, interval_ms(task))) {
            return false;
        }
    }
    return true;
}

/* Checks the marks that are older than [id]. The client of a newer one may not have reached Kafka
 * yet. */
static void check_marks(struct sync_task *task, uint64_t id)
{
    const struct group_route *route;
    uint64_t at = 0;
    while (sync_task_sleep(task, 1) &&
           (route = group_routes_next(offset_sync_state(task->sync), &at)) != NULL &&
           route->id < id) {
        if (route->kind == GROUP_ROUTE_MARKED) {
            group_sync_queue_name(task->sync, route->name, GROUP_SYNC_UNMARK);
        }
    }
}

void group_scan_local(struct sync_task *task)
{
    if (!task->is_cancelled && find_unfinished(task)) {
        task->sync->is_loaded = true;
        uint64_t id = state_next_id(offset_sync_state(task->sync));
        while (audit_all(task)) {
            check_marks(task, id);
            id = state_next_id(offset_sync_state(task->sync));
        }
    }
}

/* The mirror never joins, so Kafka's copy of an imported group is Empty. If it is listed in an
 * active state, some clients bypass the gateway. */
static void list_groups(struct sync_task *task, int32_t broker_id)
{
    struct span states[] = {SPAN_LITERAL("Stable"), SPAN_LITERAL("PreparingRebalance"),
                            SPAN_LITERAL("CompletingRebalance"), SPAN_LITERAL("Assigning"),
                            SPAN_LITERAL("Reconciling")};
    struct kafka_request *req = kafka_request_new(task->sync->kafka, API_ListGroups);
    struct list_groups_request *request = req->request;
    req->min_version = 4;
    request->states_filter = states;
    request->states_filter_count = sizeof states / sizeof *states;
    const struct list_groups_response *response = sync_task_send_to_broker(task, req, broker_id);
    for (int32_t i = 0; response != NULL && i < response->groups_count; i++) {
        struct span name = response->groups[i].group_id;
        const struct group_slot *slot = state_group(offset_sync_state(task->sync), name);
        if (slot != NULL && group_cutover_of(slot->committed)->stage == CUTOVER_TAKEN) {
            group_sync_queue_name(task->sync, name, GROUP_SYNC_CHECK);
        }
        if ((i + 1) % OFFSET_SYNC_SCAN_GROUPS == 0 && !sync_task_sleep(task, 1)) {
            break;
        }
    }
    kafka_request_free(req);
}

void group_scan_kafka(struct sync_task *task)
{
    while (sync_task_sleep(task, OFFSET_SYNC_LIST_INTERVALS * interval_ms(task))) {
        const struct kafka_cluster *kafka;
        for (int32_t i = 0; !task->is_cancelled &&
                            (kafka = kafka_cluster_of(offset_sync_state(task->sync))) != NULL &&
                            i < kafka->record.brokers_count;
             i++) {
            if (kafka->record.brokers[i].is_listed) {
                list_groups(task, kafka->record.brokers[i].id);
            }
        }
    }
}

void group_scan_lag(struct sync_task *task)
{
    while (sync_task_sleep(task, interval_ms(task))) {
        const struct group_sync *group_sync;
        int64_t longest_ms = 0;
        uint64_t at = 0;
        for (int n = 1;
             (group_sync = sorted_array_next(&task->sync->groups.by_number, &at)) != NULL; n++) {
            int64_t lag_ms =
                group_sync->dirty_ms < 0 ? 0 : sync_tasks_now_ms(task->sync) - group_sync->dirty_ms;
            longest_ms = max(longest_ms, lag_ms);
            if (n % OFFSET_SYNC_SCAN_ROWS == 0 && !sync_task_sleep(task, 1)) {
                return;
            }
        }
        task->sync->counters.lag_ms = (uint64_t)longest_ms;
    }
}
