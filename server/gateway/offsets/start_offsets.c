/* Stores where a group of workers starts in Kafka's topics: R34 (start). If each owner looked up
 * the log end itself, a crash before the first commit would skip the records produced in between.
 */
#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/gateway/metadata/offset_query.h"
#include "server/gateway/offsets/limits.h"
#include "server/gateway/offsets/offset_sync_state.h"
#include "server/kafka/latest_offset.h"

enum { QUERY_POLL_MS = 5 };
/* Bounds the memory of a query. It is the default of group.consumer.max.partitions. */
enum { QUERY_PARTITIONS = 250000 };

static bool has_offset_in(const struct group *group, const struct topic *topic)
{
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        if (offsets_find(&group->offsets, topic->id, i) != NULL) {
            return true;
        }
    }
    return false;
}

static bool needs_start(const struct group *group, const struct topic *topic)
{
    if (topic == NULL || !topic->is_upstream) {
        return false;
    }
    if (group_start_is_fixed(group, topic->id)) {
        return false;
    }
    /* Offsets that do not stem from an interrupted start show that the group has already read the
     * topic in Kafka. A partition without one may have been added since. */
    bool is_interrupted = group_start_fixed_from(group, topic->id) < LIMIT_PARTITIONS;
    if (!is_interrupted && has_offset_in(group, topic)) {
        return false;
    }
    return !group_subscribes(group, topic);
}

/* Fixes the start of the topic's partitions from [first] on. */
static bool write_batch(struct sync_task *task,
                        struct record_topic_offsets *batch,
                        int32_t first,
                        enum group_start start)
{
    if (sync_task_group(task) == NULL) {
        return false;
    }
    struct offset_sync_request request = {.group_id = task->group_sync->name,
                                          .start = (int8_t)start,
                                          .first = first,
                                          .topics = batch,
                                          .topics_count = 1};
    int16_t error = sync_task_call(task, REQUEST_OFFSET_SYNC_START, &request).error_code;
    if (error != KAFKA_NONE) {
        return group_sync_warn(task, "start_blocked", kafka_error_name(error),
                               "check coordinator.max.offsets and coordinator.max.state.bytes");
    }
    return true;
}

/* An unknown log start does not block the group: 0 is below it, and so skips nothing. */
static bool check_ends(struct sync_task *task, const struct offset_query_range *range)
{
    for (int32_t i = 0; i < range->count; i++) {
        if (range->parts[i].error != KAFKA_NONE) {
            return group_sync_warn(task, "start_blocked", kafka_error_name(range->parts[i].error),
                                   "check that each partition of the group's topics has a leader");
        }
    }
    return true;
}

/* Writes from the highest partition down, so that the state says what is left after a failover.
 * [offsets] has room for OFFSET_SYNC_BATCH_OFFSETS. */
static bool store(struct sync_task *task,
                  const struct offset_query_range *range,
                  enum group_start start,
                  struct record_offset *offsets)
{
    const struct group *group = sync_task_group(task);
    if (group == NULL) {
        return false;
    }
    if (start == GROUP_START_LATEST) {
        if (!check_ends(task, range)) {
            return false;
        }
    }

    int32_t fixed_from = group_start_fixed_from(group, range->topic);
    bool has_begun = fixed_from < LIMIT_PARTITIONS;
    struct record_topic_offsets batch = {.topic = range->topic, .offsets = offsets};
    for (int32_t partition = min(fixed_from, range->count) - 1; partition >= 0; partition--) {
        const struct offset_query_partition *part = &range->parts[partition];
        /* A started partition without an offset begins at 0, so a log start of 0 is not stored. */
        bool needs_offset = start == GROUP_START_LATEST || part->offsets[0] > 0;
        if (part->error == KAFKA_NONE && needs_offset) {
            offsets[batch.offsets_count++] = (struct record_offset){
                .partition = (uint64_t)partition,
                .offset = part->offsets[0],
                .leader_epoch = -1,
                .commit_ms = -1,
                .metadata = SPAN_EMPTY,
            };
        }

        bool is_full = batch.offsets_count == OFFSET_SYNC_BATCH_OFFSETS;
        /* A topic without any offset to store needs no record. The worker's join starts it. */
        bool needs_record = has_begun || batch.offsets_count > 0;
        bool is_last = partition == 0 && needs_record;
        if (!is_full && !is_last) {
            continue;
        }
        if (!write_batch(task, &batch, partition, start)) {
            return false;
        }
        has_begun = true;
        batch.offsets_count = 0;
    }
    return true;
}

static void on_offsets(void *is_done)
{
    *(bool *)is_done = true;
}

bool start_offsets_query(struct sync_task *task, struct offset_query *query)
{
    ensure(query->times_count > 0);
    bool is_done = false;
    query->is_read_committed = true; /* or the group could start inside a transaction */
    offset_query_begin(query, on_offsets, &is_done);
    while (!is_done) {
        if (!sync_task_sleep(task, QUERY_POLL_MS)) {
            return false;
        }
    }
    return true;
}

/* Returns NULL if none of [topics] needs a start. */
static struct offset_query *query_of(struct sync_task *task, struct span topics)
{
    const struct group *group = sync_task_owned_group(task);
    if (group == NULL) {
        return NULL;
    }

    const struct topic **found = arena_alloc(&task->arena, LIMIT_IMPORT_LOOKUPS * sizeof *found);
    int32_t count = 0, partitions = 0;
    size_t at = 0;
    while (at < topics.len && partitions < QUERY_PARTITIONS) {
        struct span name = span_from_cstr((const char *)topics.data + at);
        at += name.len + 1;
        const struct topic *topic = state_topic(offset_sync_state(task->sync), name);
        if (needs_start(group, topic)) {
            found[count++] = topic;
            partitions += topic->partitions_count;
        }
    }
    if (count == 0) {
        return NULL;
    }

    struct offset_query *query =
        offset_query_new(task->sync->server, task->sync->kafka, count, partitions);
    for (int32_t i = 0; i < count; i++) {
        if (offset_query_find(query, found[i], 0) == NULL) { /* a join may repeat a name */
            offset_query_add(query, found[i], 0, found[i]->partitions_count);
        }
    }
    return query;
}

bool start_offsets_store(struct sync_task *task, struct span topics, enum group_start start)
{
    ensure(start == GROUP_START_EARLIEST || start == GROUP_START_LATEST);
    struct offset_query *query = query_of(task, topics);
    if (query == NULL) {
        return true;
    }
    query->times[query->times_count++] =
        start == GROUP_START_LATEST ? TIMESTAMP_LATEST : TIMESTAMP_EARLIEST;
    query->timeout_ms = task->sync->server->config->gateway_metadata_ms;
    bool ok = start_offsets_query(task, query);
    struct record_offset *offsets =
        arena_alloc(&task->arena, OFFSET_SYNC_BATCH_OFFSETS * sizeof *offsets);
    for (int32_t i = 0; ok && i < query->ranges_count; i++) {
        ok = store(task, &query->ranges[i], start, offsets);
    }
    offset_query_free(query);
    return ok;
}
