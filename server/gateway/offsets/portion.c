#include "server/gateway/offsets/portion.h"

#include <stdlib.h>

#include "rpc/ensure.h"
#include "server/core/store/editions.h"

void portion_init(struct portion *portion)
{
    *portion = (struct portion){0};
    portion->items = memory_resize(NULL, MOVER_PORTION_OFFSETS * sizeof *portion->items);
    arena_init(&portion->arena, SIZE_MAX);
}

void portion_close(struct portion *portion)
{
    free(portion->items);
    arena_close(&portion->arena);
}

void portion_clear(struct portion *portion)
{
    arena_reset(&portion->arena, LIMIT_CHUNK_BYTES);
    portion->count = portion->topics_count = 0;
    portion->bytes = 0;
}

void portion_add(struct portion *portion, struct portion_item item)
{
    ensure(portion->count < MOVER_PORTION_OFFSETS);
    struct span metadata = item.is.metadata;
    item.is.metadata = metadata.len == 0 ? SPAN_EMPTY : arena_copy(&portion->arena, metadata);
    item.is.commit_ms = -1;
    portion->items[portion->count++] = item;
    portion->bytes += metadata.len;
}

bool portion_is_full(const struct portion *portion)
{
    return portion->count == MOVER_PORTION_OFFSETS || portion->bytes >= LIMIT_CHUNK_BYTES;
}

static int compare(const void *left, const void *right)
{
    const struct portion_item *a = left;
    const struct portion_item *b = right;
    return a->topic != b->topic
               ? (a->topic > b->topic) - (a->topic < b->topic)
               : (a->is.partition > b->is.partition) - (a->is.partition < b->is.partition);
}

bool portion_drop_below(struct portion *portion, const struct portion_item *other)
{
    int32_t count = portion->count;
    for (int32_t i = count - 1; i >= 0; i--) {
        struct portion_item *item = &portion->items[i];
        if (compare(item, other) == 0 && item->is.offset < other->is.offset) {
            *item = portion->items[--portion->count];
        }
    }
    return portion->count < count;
}

void portion_order(struct portion *portion)
{
    size_t count = (size_t)portion->count;
    struct record_offset *offsets = arena_alloc(&portion->arena, count * sizeof *offsets);
    portion->topics = arena_alloc(&portion->arena, count * sizeof *portion->topics);
    portion->topics_count = 0;
    qsort(portion->items, count, sizeof *portion->items, compare);
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || portion->items[i].topic != portion->items[i - 1].topic) {
            portion->topics[portion->topics_count++] = (struct record_topic_offsets){
                .topic = portion->items[i].topic, .offsets = &offsets[i]};
        }
        offsets[i] = portion->items[i].is;
        portion->topics[portion->topics_count - 1].offsets_count++;
    }
}

void portion_gather(struct portion *portion, const struct runner *r, struct portion_walk *walk)
{
    const struct group *group = errands_group(r);
    if (!walk->has_begun && group != NULL) {
        walk->has_begun = true;
        walk->at = group->offsets.count;
    }
    for (int n = 0; n < MOVER_SLICE_ROWS && !portion_is_full(portion); n++) {
        const struct offset_row *row =
            group == NULL ? NULL : offsets_previous(&group->offsets, &walk->at);
        if (row == NULL) {
            walk->has_ended = true;
            return;
        }
        const struct topic *topic = state_topic_by_id(errands_state(r->mover), row->topic);
        walk->has_own |= topic != NULL && !topic->is_kafkas;
        if (topic != NULL && topic->is_kafkas && walk->takes(walk->ctx, group, row)) {
            struct record_offset is = {.partition = (uint64_t)row->partition,
                                       .offset = row->offset,
                                       .leader_epoch = offset_row_leader_epoch(row),
                                       .metadata = offset_row_metadata(row)};
            portion_add(portion, (struct portion_item){row->topic, is});
        }
    }
}
