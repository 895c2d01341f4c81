#include "server/gateway/offsets/offset_batch.h"

#include <stdlib.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"

void offset_batch_init(struct offset_batch *batch)
{
    *batch = (struct offset_batch){0};
    batch->items = memory_alloc(OFFSET_SYNC_BATCH_OFFSETS * sizeof *batch->items);
    arena_init(&batch->arena, SIZE_MAX);
}

void offset_batch_close(struct offset_batch *batch)
{
    free(batch->items);
    arena_close(&batch->arena);
}

void offset_batch_clear(struct offset_batch *batch)
{
    arena_reset(&batch->arena, LIMIT_PART_BYTES);
    batch->count = 0;
    batch->topics_count = 0;
    batch->bytes = 0;
}

void offset_batch_add(struct offset_batch *batch, struct offset_batch_item item)
{
    ensure(batch->count < OFFSET_SYNC_BATCH_OFFSETS);
    struct span metadata = item.value.metadata;
    item.value.metadata = SPAN_EMPTY;
    if (metadata.len > 0) {
        item.value.metadata = arena_copy(&batch->arena, metadata);
    }
    item.value.commit_ms = -1;
    batch->items[batch->count++] = item;
    batch->bytes += metadata.len;
}

bool offset_batch_is_full(const struct offset_batch *batch)
{
    return batch->count == OFFSET_SYNC_BATCH_OFFSETS || batch->bytes >= LIMIT_PART_BYTES;
}

static int compare(const void *left, const void *right)
{
    const struct offset_batch_item *a = left;
    const struct offset_batch_item *b = right;
    if (a->topic != b->topic) {
        return a->topic < b->topic ? -1 : 1;
    }
    if (a->value.partition != b->value.partition) {
        return a->value.partition < b->value.partition ? -1 : 1;
    }
    return 0;
}

void offset_batch_drop(struct offset_batch *batch, const struct offset_batch_item *other)
{
    for (int32_t i = batch->count - 1; i >= 0; i--) {
        if (compare(&batch->items[i], other) == 0) {
            batch->items[i] = batch->items[--batch->count];
        }
    }
}

bool offset_batch_drop_below(struct offset_batch *batch, const struct offset_batch_item *other)
{
    int32_t count = batch->count;
    for (int32_t i = count - 1; i >= 0; i--) {
        struct offset_batch_item *item = &batch->items[i];
        if (compare(item, other) == 0 && item->value.offset < other->value.offset) {
            *item = batch->items[--batch->count];
        }
    }
    return batch->count < count;
}

void offset_batch_sort(struct offset_batch *batch)
{
    size_t count = (size_t)batch->count;
    struct record_offset *offsets = arena_alloc(&batch->arena, count * sizeof *offsets);
    batch->topics = arena_alloc(&batch->arena, count * sizeof *batch->topics);
    batch->topics_count = 0;
    qsort(batch->items, count, sizeof *batch->items, compare);
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || batch->items[i].topic != batch->items[i - 1].topic) {
            batch->topics[batch->topics_count++] = (struct record_topic_offsets){
                .topic = batch->items[i].topic, .offsets = &offsets[i]};
        }
        offsets[i] = batch->items[i].value;
        batch->topics[batch->topics_count - 1].offsets_count++;
    }
}

bool offset_batch_is_sorted(const struct offset_batch *batch)
{
    int32_t count = 0;
    for (int32_t i = 0; i < batch->topics_count; i++) {
        count += batch->topics[i].offsets_count;
    }
    return count == batch->count;
}

void offset_batch_fill(struct offset_batch *batch,
                       const struct sync_task *task,
                       struct offset_batch_cursor *cursor)
{
    const struct group *group = sync_task_group(task);
    if (!cursor->has_begun && group != NULL) {
        cursor->has_begun = true;
        cursor->at = group->offsets.count;
    }

    for (int n = 0; n < OFFSET_SYNC_SCAN_ROWS && !offset_batch_is_full(batch); n++) {
        const struct offset_row *row = NULL;
        if (group != NULL) {
            row = offsets_previous(&group->offsets, &cursor->at);
        }
        if (row == NULL) {
            cursor->has_ended = true;
            return;
        }

        const struct topic *topic = state_topic_by_id(offset_sync_state(task->sync), row->topic);
        if (topic == NULL) {
            continue;
        }
        if (!topic->is_upstream) {
            cursor->has_own = true;
        } else if (cursor->filter(cursor->ctx, group, row)) {
            struct record_offset value = {.partition = (uint64_t)row->partition,
                                          .offset = row->offset,
                                          .leader_epoch = offset_row_leader_epoch(row),
                                          .metadata = offset_row_metadata(row)};
            offset_batch_add(batch, (struct offset_batch_item){row->topic, value});
        }
    }
}
