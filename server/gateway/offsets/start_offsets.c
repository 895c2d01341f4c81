/* Stores where a group of workers starts in Kafka's topics. If each owner looked up the log end
 * itself, a crash before the first commit would skip the records produced in between. */
#include "rpc/kafka/errors.h"
#include "server/gateway/metadata/offset_query.h"
#include "server/gateway/offsets/offset_batch.h"
#include "server/kafka/latest_offset.h"

enum { QUERY_POLL_MS = 5 };
/* Bounds the memory of a query. It is the default of group.consumer.max.partitions. */
enum { QUERY_PARTITIONS = 250000 };

/* In any other topic, a partition without an offset may have been added after the group's start. */
static bool is_new_topic(const struct group *group, const struct topic *topic)
{
    bool is_new = topic != NULL && topic->is_upstream;
    for (int32_t i = 0; is_new && i < topic->partitions_count; i++) {
        is_new = offsets_find(&group->offsets, topic->id, i) == NULL;
    }
    return is_new && !group_subscribes(group, topic);
}

static bool write_batch(struct sync_task *task, struct offset_batch *batch)
{
    offset_batch_sort(batch);
    struct offset_sync_request request = {.group_id = task->group_sync->name,
                                          .known_id = (int64_t)sync_task_group(task)->id,
                                          .starts = true,
                                          .topics = batch->topics,
                                          .topics_count = batch->topics_count};
    int16_t error = sync_task_call(task, REQUEST_OFFSET_SYNC_COPY, &request).error_code;
    offset_batch_clear(batch);
    return error == KAFKA_NONE ||
           group_sync_warn(task, "start_blocked", kafka_error_name(error),
                           "check coordinator.max.offsets and coordinator.max.state.bytes");
}

/* An unknown log start does not block the group: 0 is below it, and so skips nothing. */
static bool store(struct sync_task *task, const struct offset_query_range *range, bool at_end)
{
    for (int32_t i = 0; at_end && i < range->count; i++) {
        if (range->parts[i].error != KAFKA_NONE) {
            return group_sync_warn(task, "start_blocked", kafka_error_name(range->parts[i].error),
                                   "check that each partition of the group's topics has a leader");
        }
    }
    struct offset_batch batch;
    offset_batch_init(&batch);
    bool ok = true;
    for (int32_t i = 0; ok && i < range->count; i++) {
        const struct offset_query_partition *part = &range->parts[i];
        if (part->error == KAFKA_NONE && (at_end || part->offsets[0] > 0)) {
            struct record_offset value = {.partition = (uint64_t)i,
                                          .offset = part->offsets[0],
                                          .leader_epoch = -1,
                                          .metadata = SPAN_EMPTY};
            offset_batch_add(&batch, (struct offset_batch_item){range->topic, value});
        }
        if (batch.count > 0 && (i == range->count - 1 || offset_batch_is_full(&batch))) {
            ok = sync_task_group(task) != NULL && write_batch(task, &batch);
        }
    }
    offset_batch_close(&batch);
    return ok;
}

static void on_offsets(void *is_done)
{
    *(bool *)is_done = true;
}

/* Returns NULL if none of [topics] is new to the group. */
static struct offset_query *query_of(struct sync_task *task, struct span topics)
{
    const struct group *group = sync_task_owned_group(task);
    const struct topic **found = arena_alloc(&task->arena, LIMIT_IMPORT_LOOKUPS * sizeof *found);
    int32_t count = 0, partitions = 0;
    for (size_t at = 0; group != NULL && at < topics.len && partitions < QUERY_PARTITIONS;) {
        struct span name = span_from_cstr((const char *)topics.data + at);
        at += name.len + 1;
        found[count] = state_topic(offset_sync_state(task->sync), name);
        if (is_new_topic(group, found[count])) {
            partitions += found[count++]->partitions_count;
        }
    }
    struct offset_query *query =
        count == 0 ? NULL
                   : offset_query_new(task->sync->server, task->sync->kafka, count, partitions);
    for (int32_t i = 0; i < count; i++) {
        if (offset_query_find(query, found[i], 0) == NULL) { /* a join may repeat a name */
            offset_query_add(query, found[i], 0, found[i]->partitions_count);
        }
    }
    return query;
}

bool start_offsets_store(struct sync_task *task, struct span topics, bool at_end)
{
    struct offset_query *query = query_of(task, topics);
    if (query == NULL) {
        return true;
    }
    bool ok = true, is_done = false;
    query->times[query->times_count++] = at_end ? TIMESTAMP_LATEST : TIMESTAMP_EARLIEST;
    query->is_read_committed = true; /* or the group could start inside a transaction */
    query->timeout_ms = task->sync->server->config->gateway_metadata_ms;
    offset_query_begin(query, on_offsets, &is_done);
    while (ok && !is_done) {
        ok = sync_task_sleep(task, QUERY_POLL_MS);
    }
    for (int32_t i = 0; ok && i < query->ranges_count; i++) {
        ok = store(task, &query->ranges[i], at_end);
    }
    offset_query_free(query);
    return ok;
}
