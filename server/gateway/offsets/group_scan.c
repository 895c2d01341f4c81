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
        if (!sync_task_yield_every(task, n, OFFSET_SYNC_SCAN_GROUPS)) {
            return false;
        }
    }
    return true;
}

/* Queues audits for the next [limit] groups from the cursor [at]. Returns false if cancelled. */
static bool audit_next(struct sync_task *task, uint64_t *at, int64_t limit)
{
    for (int64_t n = 1; n <= limit; n++) {
        const struct group_slot *slot = state_next_group(offset_sync_state(task->sync), at);
        if (slot == NULL) {
            break;
        }
        const struct group *group = slot->committed;
        if (group_cutover_of(group)->stage == CUTOVER_TAKEN && group->offsets.count > 0) {
            group_sync_queue_name(task->sync, group->name, GROUP_SYNC_AUDIT);
        }
        if (!sync_task_yield_every(task, n, OFFSET_SYNC_SCAN_GROUPS)) {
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
        int64_t groups = (int64_t)state_totals(offset_sync_state(task->sync))->groups;
        int64_t share = groups / OFFSET_SYNC_AUDIT_INTERVALS + 1;
        /* The number of groups changes meanwhile, so the last interval takes all that are left. */
        bool is_last = i == OFFSET_SYNC_AUDIT_INTERVALS - 1;
        if (!audit_next(task, &at, is_last ? INT64_MAX : share)) {
            return false;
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
    uint64_t at = 0;
    while (sync_task_yield(task)) {
        const struct group_route *route = group_routes_next(offset_sync_state(task->sync), &at);
        if (route == NULL || route->id >= id) {
            return;
        }
        if (route->kind == GROUP_ROUTE_MARKED) {
            group_sync_queue_name(task->sync, route->name, GROUP_SYNC_UNMARK);
        }
    }
}

void group_scan_local(struct sync_task *task)
{
    if (task->is_cancelled) {
        return;
    }
    if (!find_unfinished(task)) {
        return;
    }
    task->sync->is_loaded = true;

    for (;;) {
        uint64_t first_new_id = state_next_id(offset_sync_state(task->sync));
        if (!audit_all(task)) {
            return;
        }
        check_marks(task, first_new_id);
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
    req->min_version = 4; /* the first with StatesFilter */
    request->states_filter = states;
    request->states_filter_count = sizeof states / sizeof *states;
    const struct list_groups_response *response = sync_task_send_to_broker(task, req, broker_id);
    for (int32_t i = 0; response != NULL && i < response->groups_count; i++) {
        struct span name = response->groups[i].group_id;
        const struct group_slot *slot = state_group(offset_sync_state(task->sync), name);
        if (slot != NULL && group_cutover_of(slot->committed)->stage == CUTOVER_TAKEN) {
            group_sync_queue_name(task->sync, name, GROUP_SYNC_CHECK);
        }
        if (!sync_task_yield_every(task, i + 1, OFFSET_SYNC_SCAN_GROUPS)) {
            break;
        }
    }
    kafka_request_free(req);
}

void group_scan_kafka(struct sync_task *task)
{
    while (sync_task_sleep(task, OFFSET_SYNC_LIST_INTERVALS * interval_ms(task))) {
        for (int32_t i = 0; !task->is_cancelled; i++) {
            /* Looked up each time, since a request yields. */
            const struct kafka_cluster *kafka = kafka_cluster_of(offset_sync_state(task->sync));
            if (kafka == NULL || i >= kafka->record.brokers_count) {
                break;
            }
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
            longest_ms = max(longest_ms, group_sync_lag_ms(task->sync, group_sync));
            if (!sync_task_yield_every(task, n, OFFSET_SYNC_SCAN_ROWS)) {
                return;
            }
        }
        task->sync->counters.lag_ms = (uint64_t)longest_ms;
    }
}
