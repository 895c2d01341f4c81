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

/* Only a start at latest takes several records, so only that can be interrupted. */
static bool is_interrupted(const struct group *group, const struct topic *topic)
{
    return group_start_fixed_from(group, topic->id) < LIMIT_PARTITIONS;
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
    if (!is_interrupted(group, topic) && has_offset_in(group, topic)) {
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

static void add_offset(struct record_topic_offsets *batch,
                       const struct offset_query_partition *part)
{
    batch->offsets[batch->offsets_count++] = (struct record_offset){
        .partition = (uint64_t)part->partition,
        .offset = part->offsets[0],
        .leader_epoch = -1,
        .commit_ms = -1,
        .metadata = SPAN_EMPTY,
    };
}

/* Starts the whole topic with one record. A partition without an offset begins at 0, which skips
 * nothing. So a log start that is 0, is unknown, or does not fit is left out.
 * [offsets] has room for OFFSET_SYNC_START_OFFSETS. */
static bool store_log_starts(struct sync_task *task,
                             const struct offset_query_range *range,
                             struct record_offset *offsets)
{
    struct record_topic_offsets batch = {.topic = range->topic, .offsets = offsets};
    for (int32_t i = 0; i < range->count && batch.offsets_count < OFFSET_SYNC_START_OFFSETS; i++) {
        const struct offset_query_partition *part = &range->parts[i];
        if (part->error == KAFKA_NONE && part->offsets[0] > 0) {
            add_offset(&batch, part);
        }
    }
    if (batch.offsets_count == 0) {
        return true; /* The worker's join starts the topic. */
    }
    return write_batch(task, &batch, 0, GROUP_START_EARLIEST);
}

/* Writes from the highest partition down, so that the state says what is left after a failover.
 * [offsets] has room for OFFSET_SYNC_START_OFFSETS. */
static bool store_log_ends(struct sync_task *task,
                           const struct offset_query_range *range,
                           struct record_offset *offsets)
{
    const struct group *group = sync_task_group(task);
    if (group == NULL) {
        return false;
    }
    if (!check_ends(task, range)) {
        return false;
    }

    struct record_topic_offsets batch = {.topic = range->topic, .offsets = offsets};
    int32_t end = min(group_start_fixed_from(group, range->topic), range->count);
    while (end > 0) {
        int32_t first = max(end - OFFSET_SYNC_START_OFFSETS, 0);
        batch.offsets_count = 0;
        for (int32_t partition = first; partition < end; partition++) {
            add_offset(&batch, &range->parts[partition]);
        }
        if (!write_batch(task, &batch, first, GROUP_START_LATEST)) {
            return false;
        }
        end = first;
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

/* A start that has begun is completed as it was begun, whatever is requested now. */
static enum group_start start_in(const struct group *group,
                                 const struct topic *topic,
                                 enum group_start requested)
{
    return is_interrupted(group, topic) ? GROUP_START_LATEST : requested;
}

/* Returns a query for those of [topics] that are to start at [start], or NULL if there are none. */
static struct offset_query *query_of(struct sync_task *task,
                                     struct span topics,
                                     enum group_start requested,
                                     enum group_start start)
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
        if (needs_start(group, topic) && start_in(group, topic, requested) == start) {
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

/* Stores the start of those of [topics] that are to start at [start]. */
static bool store(struct sync_task *task,
                  struct span topics,
                  enum group_start requested,
                  enum group_start start)
{
    struct offset_query *query = query_of(task, topics, requested, start);
    if (query == NULL) {
        return true;
    }
    bool is_latest = start == GROUP_START_LATEST;
    query->times[query->times_count++] = is_latest ? TIMESTAMP_LATEST : TIMESTAMP_EARLIEST;
    query->timeout_ms = task->sync->server->config->gateway_metadata_ms;
    bool ok = start_offsets_query(task, query);
    struct record_offset *offsets =
        arena_alloc_raw(&task->arena, OFFSET_SYNC_START_OFFSETS * sizeof *offsets);
    for (int32_t i = 0; ok && i < query->ranges_count; i++) {
        const struct offset_query_range *range = &query->ranges[i];
        ok = is_latest ? store_log_ends(task, range, offsets)
                       : store_log_starts(task, range, offsets);
    }
    offset_query_free(query);
    return ok;
}

bool start_offsets_store(struct sync_task *task, struct span topics, enum group_start requested)
{
    ensure(requested == GROUP_START_EARLIEST || requested == GROUP_START_LATEST);
    if (!store(task, topics, requested, GROUP_START_LATEST)) {
        return false;
    }
    return store(task, topics, requested, GROUP_START_EARLIEST);
}
