/* The hash index of an offsets table, with linear probing and incremental rehashing. */

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "server/core/containers/key_hash.h"
#include "server/core/state/offsets/offsets_table.h"

/* Rows rehashed per insertion. A rehash starts at a load factor of 3/4, and so ends at 4/5. */
enum { BUILT_ROWS = 16 };
/* Slots of the next index that each insertion zeroes before the rehash, to spread out its page
 * faults. */
enum { CLEARED_SLOTS = 64 };

static uint32_t hash_of(uint64_t topic, int32_t partition)
{
    return (uint32_t)key_hash_pair(topic, (uint32_t)partition);
}

static uint32_t hash_of_row(const struct offsets *offsets, uint32_t row)
{
    const struct offset_row *key = offsets_at(offsets, row);
    return hash_of(key->topic, key->partition);
}

static uint32_t next_slot(const struct offsets_index *index, uint32_t at)
{
    return (at + 1) & (index->cap - 1);
}

/* The row number in an occupied slot. */
static uint32_t row_at(const struct offsets_index *index, uint32_t at)
{
    return (index->slots[at] & (index->cap - 1)) - 1;
}

uint32_t offsets_index_find(const struct offsets *offsets, uint64_t topic, int32_t partition)
{
    const struct offsets_index *index = offsets->large->index;
    uint32_t hash = hash_of(topic, partition);
    for (uint32_t at = hash & (index->cap - 1); index->slots[at] != 0; at = next_slot(index, at)) {
        if ((index->slots[at] ^ hash) < index->cap &&
            offsets_is_row(offsets_at(offsets, row_at(index, at)), topic, partition)) {
            return row_at(index, at);
        }
    }
    return offsets->count;
}

/* The row's slot, or the free slot where it would be inserted. */
static uint32_t slot_of(const struct offsets_index *index, uint32_t hash, uint32_t row)
{
    uint32_t at = hash & (index->cap - 1);
    while (index->slots[at] != 0 && row_at(index, at) != row) {
        at = next_slot(index, at);
    }
    return at;
}

/* Maps the key of [row] to the row number [number]. */
static void put(struct offsets_index *index,
                const struct offsets *offsets,
                uint32_t row,
                uint32_t number)
{
    uint32_t hash = hash_of_row(offsets, row);
    index->slots[slot_of(index, hash, row)] = (hash & ~(index->cap - 1)) | (number + 1);
}

/* Zeroes up to [max] more slots. If [index] is NULL, allocates one with [cap] slots. */
static struct offsets_index *clear(struct offsets_index *index, uint32_t cap, uint32_t max)
{
    if (index == NULL) {
        index = memory_alloc(sizeof *index + cap * sizeof *index->slots);
        *index = (struct offsets_index){.cap = cap};
    }
    max = min(max, index->cap - index->cleared);
    memset(index->slots + index->cleared, 0, max * sizeof *index->slots);
    index->cleared += max;
    return index;
}

/* Indexes up to [max] more rows. If [index] is NULL, allocates one with [cap] slots. */
static struct offsets_index *build(struct offsets_index *index,
                                   uint32_t cap,
                                   const struct offsets *offsets,
                                   uint32_t max)
{
    if (index == NULL || index->count == 0) {
        ensure(cap > offsets->count);
        index = clear(index, cap, cap);
    }
    for (; max > 0 && index->count < offsets->count; max--, index->count++) {
        put(index, offsets, index->count, index->count);
    }
    return index;
}

void offsets_index_add(struct offsets *offsets)
{
    struct offsets_large *large = offsets->large;
    uint32_t count = offsets->count;
    struct offsets_index *index = build(large->index, 4 * OFFSETS_SEARCHED_MAX, offsets, count);
    large->index = index;
    uint32_t full = index->cap / 4 * 3;
    if (count <= full) {
        if (count > OFFSETS_FIRST_ROWS && count > full - 2 * index->cap / CLEARED_SLOTS) {
            index->larger = clear(index->larger, 2 * index->cap, CLEARED_SLOTS);
        }
        return;
    }
    uint32_t max = count <= OFFSETS_FIRST_ROWS ? count : BUILT_ROWS;
    index->larger = build(index->larger, 2 * index->cap, offsets, max);
    if (index->larger->count == count) {
        large->index = index->larger;
        free(index);
    }
}

/* Backward shift deletion: moves up the entries whose probe sequence crosses the hole. */
static void erase_slot(struct offsets_index *index, const struct offsets *offsets, uint32_t hole)
{
    uint32_t mask = index->cap - 1;
    for (uint32_t at = next_slot(index, hole); index->slots[at] != 0; at = next_slot(index, at)) {
        uint32_t home = hash_of_row(offsets, row_at(index, at)) & mask;
        if (((at - home) & mask) >= ((at - hole) & mask)) {
            index->slots[hole] = index->slots[at];
            hole = at;
        }
    }
    index->slots[hole] = 0;
}

void offsets_index_remove(struct offsets *offsets, uint32_t row)
{
    uint32_t last = offsets->count - 1;
    struct offsets_index *index = offsets->large->index;
    for (; index != NULL && row < index->count; index = index->larger) {
        erase_slot(index, offsets, slot_of(index, hash_of_row(offsets, row), row));
        if (row != last) {
            put(index, offsets, last, row);
        }
        index->count = min(index->count, last);
    }
}

void offsets_index_free(struct offsets_index *index)
{
    free(index->larger);
    free(index);
}
