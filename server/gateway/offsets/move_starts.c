#include "server/gateway/offsets/move_starts.h"

#include <inttypes.h>

#include "rpc/base/ensure.h"
#include "rpc/kafka/errors.h"
#include "server/gateway/metadata/offset_query.h"
#include "server/gateway/offsets/kafka_group.h"
#include "server/kafka/latest_offset.h"

/* Indexes into the times of a query. */
enum { LOG_START, LOG_END };

/* ---- The list ---- */

static void append_start(struct buf *starts, struct range partition, int64_t offset)
{
    buf_put_be64(starts, partition.topic);
    buf_put_be32(starts, (uint32_t)partition.first);
    buf_put_be64(starts, (uint64_t)offset);
}

struct offset_batch_item move_starts_read(struct reader *starts)
{
    struct offset_batch_item start = {.value.leader_epoch = -1};
    start.topic = reader_be64(starts);
    start.value.partition = reader_be32(starts);
    start.value.offset = (int64_t)reader_be64(starts);
    return start;
}

struct span move_starts_of_route(struct sync_task *task)
{
    struct span starts = group_routes_starts(offset_sync_state(task->sync), task->group_sync->name);
    return arena_copy(&task->arena, starts);
}

struct reader move_starts_entries(struct sync_task *task)
{
    struct reader starts = reader_of(move_starts_of_route(task));
    if (reader_left(&starts) > 0) {
        reader_take(&starts, 1); /* the choice */
    }
    return starts;
}

/* ---- Messages ---- */

static const char *range_text(struct sync_task *task, struct range range)
{
    const struct topic *topic = state_topic_by_id(offset_sync_state(task->sync), range.topic);
    struct span name = topic == NULL ? SPAN_LITERAL("(deleted)") : topic->name;
    const char *first =
        sync_task_format(task, "%.*s/%d", (int)name.len, (const char *)name.data, range.first);
    if (range.count == 1) {
        return first;
    }
    return sync_task_format(task, "%s-%d", first, range.first + range.count - 1);
}

/* Such as "orders/0-3, refunds/1 and 20 more". */
static const char *partitions_text(struct sync_task *task, const struct range_set *set)
{
    ensure(set->count > 0);
    const char *text = range_text(task, set->ranges[0]);
    for (int32_t i = 1; i < set->count; i++) {
        const char *longer =
            sync_task_format(task, "%s, %s", text, range_text(task, set->ranges[i]));
        if (strlen(longer) > OFFSET_SYNC_LIST_BYTES) {
            int64_t left = ranges_partitions(&set->ranges[i], set->count - i);
            return sync_task_format(task, "%s and %" PRId64 " more", text, left);
        }
        text = longer;
    }
    return text;
}

const char *move_starts_risk(struct sync_task *task, const char *partitions)
{
    return sync_task_format(task,
                            "The group had no offset in %s. Unless it commits there, the "
                            "next owner begins at auto.offset.reset, which may skip records",
                            partitions);
}

void move_starts_note(struct sync_task *task, const struct range_set *missing)
{
    if (missing->count > 0) {
        task->note = sync_task_format(task, "%s; a reset to the earliest offset recovers them",
                                      move_starts_risk(task, partitions_text(task, missing)));
    }
}

const char *move_starts_partitions(struct sync_task *task)
{
    struct reader starts = move_starts_entries(task);
    struct range_set missing = {0};
    while (reader_left(&starts) > 0) {
        struct offset_batch_item start = move_starts_read(&starts);
        struct range partition = {start.topic, (int32_t)start.value.partition, 1};
        range_set_push(&missing, &task->arena, partition);
    }
    if (missing.count == 0) {
        return NULL;
    }
    return partitions_text(task, &missing);
}

/* ---- Choosing ---- */

/* The partitions of a completed query, by what Kafka has returned for them. */
struct findings {
    struct range_set with_records;
    struct range_set unavailable;
    struct buf starts;
};

static void add_topic(struct sync_task *task,
                      struct findings *found,
                      const struct offset_query_range *range,
                      enum group_start choice)
{
    for (int32_t i = 0; i < range->count; i++) {
        const struct offset_query_partition *part = &range->parts[i];
        struct range partition = {range->topic, part->partition, 1};
        if (part->error != KAFKA_NONE) {
            range_set_push(&found->unavailable, &task->arena, partition);
            continue;
        }
        bool has_records = part->offsets[LOG_START] < part->offsets[LOG_END];
        if (has_records) {
            range_set_push(&found->with_records, &task->arena, partition);
        }
        bool starts_at_end = has_records && choice == GROUP_START_LATEST;
        append_start(&found->starts, partition, part->offsets[starts_at_end ? LOG_END : LOG_START]);
    }
}

static enum move_result judge(struct sync_task *task,
                              const struct findings *found,
                              enum group_start choice)
{
    if (found->unavailable.count > 0) {
        return move_reject(task, "no-log-start",
                           sync_task_format(task, "check that Kafka has a leader for %s",
                                            partitions_text(task, &found->unavailable)));
    }
    if (found->with_records.count == 0) {
        return MOVE_OK;
    }

    const char *partitions = partitions_text(task, &found->with_records);
    if (choice == GROUP_START_UNSET) {
        task->note = NULL; /* it would repeat this */
        return move_reject(
            task, "no-offset",
            sync_task_format(
                task,
                "the group has never committed in %s, where there are records. Choose "
                "where it begins: --start-from earliest reads them all, and --start-from latest "
                "begins at the present end, which may skip records",
                partitions));
    }

    const char *where = choice == GROUP_START_LATEST ? "the present end, which may skip records"
                                                     : "the first record";
    sync_task_add_caveat(
        task, sync_task_format(
                  task, "In %s, the group begins at %s, unless a member commits there first.",
                  partitions, where));
    return MOVE_OK;
}

static enum move_result choose_by_query(struct sync_task *task,
                                        struct offset_query *query,
                                        const struct range_set *missing,
                                        enum group_start choice,
                                        struct span *starts)
{
    for (int32_t i = 0; i < missing->count; i++) {
        struct range range = missing->ranges[i];
        const struct topic *topic = state_topic_by_id(offset_sync_state(task->sync), range.topic);
        if (topic == NULL) {
            return MOVE_RETRY; /* deleted during the check */
        }
        offset_query_add(query, topic, range.first, range.first + range.count);
    }
    query->times[LOG_START] = TIMESTAMP_EARLIEST;
    query->times[LOG_END] = TIMESTAMP_LATEST;
    query->times_count = LOG_END + 1;
    query->timeout_ms = task->sync->server->config->gateway_request_ms;
    if (!start_offsets_query(task, query)) {
        return MOVE_RETRY;
    }

    struct findings found = {.starts = BUF_EMPTY};
    buf_put_u8(&found.starts, (uint8_t)choice);
    for (int32_t i = 0; i < query->ranges_count; i++) {
        add_topic(task, &found, &query->ranges[i], choice);
    }
    *starts = arena_copy(&task->arena, buf_span(&found.starts));
    buf_close(&found.starts);
    return judge(task, &found, choice);
}

enum move_result move_starts_choose(struct sync_task *task,
                                    const struct range_set *missing,
                                    enum group_start choice,
                                    struct span *starts)
{
    *starts = SPAN_EMPTY;
    int64_t count = range_set_partitions(missing);
    if (count == 0) {
        return MOVE_OK;
    }
    if (count > OFFSET_SYNC_MOVE_STARTS) {
        return move_reject(task, "too-many-starts",
                           sync_task_format(task,
                                            "more than %d assigned partitions have no offset; stop "
                                            "the members, set the offsets, and move the group",
                                            OFFSET_SYNC_MOVE_STARTS));
    }
    struct offset_query *query =
        offset_query_new(task->sync->server, task->sync->kafka, missing->count, (int32_t)count);
    enum move_result result = choose_by_query(task, query, missing, choice, starts);
    offset_query_free(query);
    return result;
}

enum move_result move_starts_check_choice(struct sync_task *task, enum group_start choice)
{
    struct span starts = move_starts_of_route(task);
    if (starts.len == 0 || choice == GROUP_START_UNSET) {
        return MOVE_OK;
    }
    enum group_start opposite =
        choice == GROUP_START_LATEST ? GROUP_START_EARLIEST : GROUP_START_LATEST;
    if (starts.data[0] != opposite) {
        return MOVE_OK;
    }
    return move_reject(
        task, "other-start",
        sync_task_format(task,
                         "a move with --start-from %s is in progress, and continues; "
                         "cancel it with the opposite move first",
                         group_start_name(opposite)));
}

/* ---- Committing ---- */

/* Removes the starts of the partitions in which Kafka has an offset. */
static enum move_result drop_committed(struct sync_task *task, struct offset_batch *batch)
{
    struct kafka_group_offsets offsets = {0};
    enum move_result result = MOVE_OK;
    offset_batch_sort(batch);
    if (!kafka_group_fetch(task, batch, FETCH_STABLE, &offsets)) {
        result =
            move_reject(task, task->group_sync->error, "check that the gateway can reach Kafka");
    }
    for (struct kafka_group_offset offset; kafka_group_next_offset(task, &offsets, &offset);) {
        bool is_deleted = offset.item.topic == 0;
        if (offset.error != KAFKA_NONE && !is_deleted) {
            result = move_reject(task, kafka_error_name(offset.error),
                                 "check that the gateway can read the group's offsets");
            break;
        }
        if (offset.item.value.offset >= 0) {
            offset_batch_drop(batch, &offset.item);
        }
    }
    kafka_group_offsets_close(&offsets);
    return result;
}

static enum move_result commit_batch(struct sync_task *task, struct offset_batch *batch)
{
    enum move_result result = drop_committed(task, batch);
    if (result != MOVE_OK || batch->count == 0) {
        return result;
    }
    /* A deposed leader's write could replace what members have committed since. */
    if (!sync_task_confirm_leadership(task)) {
        return MOVE_RETRY;
    }
    offset_batch_sort(batch);
    if (!kafka_group_commit(task, batch)) {
        return move_reject(task, task->group_sync->error,
                           "check that the gateway can commit for the group in Kafka");
    }
    return MOVE_OK;
}

enum move_result move_starts_commit(struct sync_task *task)
{
    struct reader starts = move_starts_entries(task);
    enum move_result result = MOVE_OK;
    struct offset_batch batch;
    offset_batch_init(&batch);
    while (result == MOVE_OK && reader_left(&starts) > 0) {
        struct offset_batch_item start = move_starts_read(&starts);
        offset_batch_add(&batch, start);
        if (offset_batch_is_full(&batch) || reader_left(&starts) == 0) {
            result = commit_batch(task, &batch);
            offset_batch_clear(&batch);
        }
    }
    offset_batch_close(&batch);
    return result;
}
