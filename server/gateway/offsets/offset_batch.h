/* A batch of one group's offsets that fits in one Kafka request or one Raft log entry. */
#ifndef SERVER_GATEWAY_OFFSETS_OFFSET_BATCH_H
#define SERVER_GATEWAY_OFFSETS_OFFSET_BATCH_H

#include "server/gateway/offsets/offset_sync_state.h"

struct offset_batch_item {
    uint64_t topic; /* topic.id */
    struct record_offset value;
};

struct offset_batch {
    struct arena arena;
    struct offset_batch_item *items;
    int32_t count;
    size_t bytes;
    /* The items grouped by topic; set by offset_batch_sort(). */
    struct record_topic_offsets *topics;
    int32_t topics_count;
};

void offset_batch_init(struct offset_batch *batch);
void offset_batch_close(struct offset_batch *batch);
void offset_batch_clear(struct offset_batch *batch);

/* Copies the item. The capacity is OFFSET_SYNC_BATCH_OFFSETS. */
void offset_batch_add(struct offset_batch *batch, struct offset_batch_item item);
/* Removes the item for [other]'s partition, if there is one. */
void offset_batch_drop(struct offset_batch *batch, const struct offset_batch_item *other);
/* Removes the item for [other]'s partition if its offset is lower. Returns whether it did. */
bool offset_batch_drop_below(struct offset_batch *batch, const struct offset_batch_item *other);
bool offset_batch_is_full(const struct offset_batch *batch);
void offset_batch_sort(struct offset_batch *batch);
/* Whether [topics] has as many offsets as [items]. Adding or removing one calls for another sort.
 */
bool offset_batch_is_sorted(const struct offset_batch *batch);

/* Iterates over a group's offsets for Kafka topics. Every row that exists throughout is visited at
 * least once. */
struct offset_batch_cursor {
    /* Returns whether to add the row to the batch. */
    bool (*filter)(const void *ctx, const struct group *group, const struct offset_row *row);
    const void *ctx;
    bool has_begun;
    bool has_ended;
    bool has_own; /* it skipped an offset of one of Roster's own topics */
    uint32_t at;
};

/* Advances until the batch is full, the cursor ends, or after OFFSET_SYNC_SCAN_ROWS. Never
 * yields. */
void offset_batch_fill(struct offset_batch *batch,
                       const struct sync_task *task,
                       struct offset_batch_cursor *cursor);

#endif
