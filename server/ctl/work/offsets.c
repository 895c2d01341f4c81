#include "server/ctl/work/offsets.h"

#include "rpc/codec.h"
#include "rpc/errors.h"
#include "rpc/schema.h"
#include "server/ctl/work/commit.h"
#include "server/ctl/work/offsets_link.h"
#include "server/ctl/work/versions.h"
#include "server/ctl/work/worker.h"
#include "server/system/clock.h"
#include "server/system/log.h"

enum { RETRY_MS = 500 };
enum { TIMESTAMP_LATEST = -1, TIMESTAMP_EARLIEST = -2 };

static struct log_rate failures;

/* A question was answered with an error. */
static void ask_again(struct worker *worker, const char *what, const char *about, int16_t error)
{
    if (!offsets_link_is_lost(worker, error)) {
        worker->offsets.ask_at_ms = clock_boottime_ms() + RETRY_MS;
        log_limited(&failures, LOG_LEVEL_WARN, "%s_failed about=%s error=%s", what, about,
                    kafka_error_name(error));
    }
}

/* ---- The topics' ids ---- */

const char *offsets_topic_name(const struct worker *worker, struct uuid topic_id)
{
    for (size_t i = 0; i < worker->options.topics_count; i++) {
        if (!uuid_is_zero(topic_id) && uuid_equal(worker->offsets.topic_ids[i], topic_id)) {
            return worker->options.topics[i];
        }
    }
    return NULL;
}

static void take_topic(struct worker *worker, const struct metadata_response_topic *topic)
{
    for (size_t i = 0; i < worker->options.topics_count; i++) {
        if (!span_equal(span_from_cstr(worker->options.topics[i]), topic->name)) {
            continue;
        }
        if (topic->error_code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION) {
            log_limited(&failures, LOG_LEVEL_WARN,
                        "topic_unknown topic=%s hint=\"the worker waits until the topic is "
                        "declared: rosterctl topic create %s --partitions N\"",
                        worker->options.topics[i], worker->options.topics[i]);
        } else if (topic->error_code != KAFKA_NONE) {
            ask_again(worker, "topic", worker->options.topics[i], topic->error_code);
        } else {
            worker->offsets.topic_ids[i] = topic->topic_id;
        }
    }
}

static void on_names(void *ctx, enum link_end end, const void *body)
{
    struct worker *worker = ctx;
    const struct metadata_response *response = body;
    if (!offsets_link_has_response(worker, end)) {
        return;
    }
    worker->offsets.was_asked_for_names = true;
    worker->offsets.names_at_ms = clock_boottime_ms() + RETRY_MS;
    for (int32_t i = 0; i < response->topics_count; i++) {
        take_topic(worker, &response->topics[i]);
    }
    for (struct task *task = worker->tasks; task != NULL; task = task->next) {
        const char *name = offsets_topic_name(worker, task->topic_id);
        if (task->topic == NULL && name != NULL) {
            task_name(task, name);
        }
    }
}

static void ask_for_names(struct worker *worker)
{
    size_t count = worker->options.topics_count;
    struct metadata_request request = {.topics_count = (int32_t)count};
    request.topics = arena_alloc(&worker->arena, count * sizeof *request.topics);
    for (size_t i = 0; i < count; i++) {
        request.topics[i].name = span_from_cstr(worker->options.topics[i]);
    }
    offsets_link_send(worker, API_Metadata, VERSION_METADATA, &request, on_names);
}

static bool needs_names(const struct worker *worker)
{
    if (!worker->offsets.was_asked_for_names) {
        return true;
    }
    for (const struct task *task = worker->tasks; task != NULL; task = task->next) {
        if (task->topic == NULL && task->state == TASK_POSITIONING) {
            return true;
        }
    }
    return false;
}

/* ---- Committed offsets ---- */

/* The request has an entry for each partition, though a topic may then occur more than once. */
static bool needs_position(const struct task *task)
{
    return task->state == TASK_POSITIONING && task->topic != NULL && !task->lacks_start;
}

static void take_committed(struct worker *worker,
                           struct uuid topic_id,
                           const struct offset_fetch_response_partition *found)
{
    struct task *task = worker_task(worker, topic_id, found->partition_index);
    if (task == NULL || !needs_position(task)) {
        return;
    }
    if (found->error_code != KAFKA_NONE) {
        ask_again(worker, "offset_fetch", task->label, found->error_code);
    } else if (found->committed_offset >= 0) {
        task_begin_at(task, found->committed_offset, found->metadata);
    } else {
        task->lacks_start = true;
    }
}

static void on_committed(void *ctx, enum link_end end, const void *body)
{
    struct worker *worker = ctx;
    const struct offset_fetch_response *response = body;
    if (!offsets_link_has_response(worker, end)) {
        return;
    }
    for (int32_t i = 0; i < response->groups_count; i++) {
        const struct offset_fetch_response_group *group = &response->groups[i];
        if (group->error_code != KAFKA_NONE) {
            ask_again(worker, "offset_fetch", worker->options.group, group->error_code);
            return;
        }
        for (int32_t k = 0; k < group->topics_count; k++) {
            for (int32_t p = 0; p < group->topics[k].partitions_count; p++) {
                take_committed(worker, group->topics[k].topic_id, &group->topics[k].partitions[p]);
            }
        }
    }
}

/* The member's epoch is not named: the partition is ours, and its last owner's commits are done. */
static void ask_for_committed(struct worker *worker, size_t count)
{
    struct offset_fetch_request_group group;
    codec_set_defaults(offset_fetch_request_group_schema(), &group);
    group.group_id = span_from_cstr(worker->options.group);
    group.topics = arena_alloc(&worker->arena, count * sizeof *group.topics);
    group.topics_count = 0;
    for (struct task *task = worker->tasks; task != NULL; task = task->next) {
        if (needs_position(task)) {
            struct offset_fetch_request_topic *topic = &group.topics[group.topics_count++];
            topic->topic_id = task->topic_id;
            topic->partition_indexes = &task->partition;
            topic->partition_indexes_count = 1;
        }
    }
    struct offset_fetch_request request = {
        .groups = &group, .groups_count = 1, .require_stable = true};
    offsets_link_send(worker, API_OffsetFetch, VERSION_OFFSET_FETCH, &request, on_committed);
}

/* ---- Partitions without a committed offset ---- */

static bool needs_start(const struct task *task)
{
    return task->state == TASK_POSITIONING && task->topic != NULL && task->lacks_start;
}

static void take_start(struct worker *worker,
                       struct span topic,
                       const struct list_offsets_response_partition *found)
{
    for (struct task *task = worker->tasks; task != NULL; task = task->next) {
        if (!needs_start(task) || task->partition != found->partition_index ||
            !span_equal(span_from_cstr(task->topic), topic)) {
            continue;
        }
        if (found->error_code != KAFKA_NONE) {
            ask_again(worker, "list_offsets", task->label, found->error_code);
            return;
        }
        task_begin_at(task, found->offset, SPAN_EMPTY);
    }
}

static void on_starts(void *ctx, enum link_end end, const void *body)
{
    struct worker *worker = ctx;
    const struct list_offsets_response *response = body;
    if (!offsets_link_has_response(worker, end)) {
        return;
    }
    for (int32_t i = 0; i < response->topics_count; i++) {
        for (int32_t p = 0; p < response->topics[i].partitions_count; p++) {
            take_start(worker, response->topics[i].name, &response->topics[i].partitions[p]);
        }
    }
}

static void ask_for_starts(struct worker *worker, size_t count)
{
    struct list_offsets_request request;
    codec_set_defaults(list_offsets_request_schema(), &request);
    request.replica_id = -1;
    request.topics = arena_alloc(&worker->arena, count * sizeof *request.topics);
    for (struct task *task = worker->tasks; task != NULL; task = task->next) {
        if (needs_start(task)) {
            struct list_offsets_request_topic *topic = &request.topics[request.topics_count++];
            topic->name = span_from_cstr(task->topic);
            topic->partitions = arena_alloc(&worker->arena, sizeof *topic->partitions);
            topic->partitions_count = 1;
            codec_set_defaults(list_offsets_request_partition_schema(), topic->partitions);
            topic->partitions->partition_index = task->partition;
            topic->partitions->timestamp =
                worker->options.start == START_LATEST ? TIMESTAMP_LATEST : TIMESTAMP_EARLIEST;
        }
    }
    offsets_link_send(worker, API_ListOffsets, VERSION_LIST_OFFSETS, &request, on_starts);
}

/* ---- The turn ---- */

static size_t count_of(const struct worker *worker, bool (*is_one)(const struct task *task))
{
    size_t count = 0;
    for (const struct task *task = worker->tasks; task != NULL; task = task->next) {
        count += is_one(task);
    }
    return count;
}

/* Sends the next question. Returns the time when one is due, or INT64_MAX. */
static int64_t ask(struct worker *worker, int64_t now_ms)
{
    size_t positions = count_of(worker, needs_position);
    size_t starts = count_of(worker, needs_start);
    int64_t names_at_ms = needs_names(worker) ? worker->offsets.names_at_ms : INT64_MAX;
    if (now_ms >= names_at_ms) {
        ask_for_names(worker);
        return INT64_MAX;
    }
    if (positions == 0 && starts == 0) {
        return names_at_ms;
    }
    if (now_ms < worker->offsets.ask_at_ms) {
        return names_at_ms < worker->offsets.ask_at_ms ? names_at_ms : worker->offsets.ask_at_ms;
    }
    if (positions > 0) {
        ask_for_committed(worker, positions);
    } else {
        ask_for_starts(worker, starts);
    }
    return INT64_MAX;
}

int64_t offsets_turn(struct worker *worker, int64_t now_ms)
{
    struct offsets *offsets = &worker->offsets;
    if (offsets->is_busy && offsets->contact != worker->contact.losses) {
        offsets->is_busy = false; /* the connection was closed, so the answer will not come */
        commit_is_lost(worker);
    }
    if (!contact_is_ready(&worker->contact) || offsets->is_busy) {
        return INT64_MAX;
    }
    int64_t commit_at_ms = worker->member.epoch == 0 ? INT64_MAX : commit_turn(worker, now_ms);
    if (offsets->is_busy) {
        return INT64_MAX;
    }
    int64_t ask_at_ms = ask(worker, now_ms);
    return ask_at_ms < commit_at_ms ? ask_at_ms : commit_at_ms;
}
