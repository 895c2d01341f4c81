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
enum { FIRST_CAP = 4 * OFFSETS_SEARCHED_MAX };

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
        bool has_same_high_bits = (index->slots[at] ^ hash) < index->cap;
        if (!has_same_high_bits) {
            continue;
        }
        uint32_t row = row_at(index, at);
        if (offsets_is_row(offsets_at(offsets, row), topic, partition)) {
            return row;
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
    uint32_t high_bits = hash & ~(index->cap - 1);
    index->slots[slot_of(index, hash, row)] = high_bits | (number + 1);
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
    for (uint32_t i = 0; i < max && index->count < offsets->count; i++) {
        put(index, offsets, index->count, index->count);
        index->count++;
    }
    return index;
}

void offsets_index_add(struct offsets *offsets)
{
    struct offsets_large *large = offsets->large;
    uint32_t count = offsets->count;
    struct offsets_index *index = build(large->index, FIRST_CAP, offsets, count);
    large->index = index;

    /* A small index is replaced at once. For a large one that would stall the event loop, so its
     * successor is first zeroed and then filled, a little with each insertion. */
    bool is_small = count <= OFFSETS_FIRST_ROWS;
    uint32_t full = index->cap / 4 * 3;
    if (count <= full) {
        uint32_t insertions_to_clear = 2 * index->cap / CLEARED_SLOTS;
        if (!is_small && count > full - insertions_to_clear) {
            index->larger = clear(index->larger, 2 * index->cap, CLEARED_SLOTS);
        }
        return;
    }

    /* Lookups use the old index, which has every row, until the larger one has caught up. */
    uint32_t max = is_small ? count : BUILT_ROWS;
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
        uint32_t distance_from_home = (at - home) & mask;
        uint32_t distance_from_hole = (at - hole) & mask;
        if (distance_from_home >= distance_from_hole) {
            index->slots[hole] = index->slots[at];
            hole = at;
        }
    }
    index->slots[hole] = 0;
}

void offsets_index_remove(struct offsets *offsets, uint32_t row)
{
    uint32_t last = offsets->count - 1;

    /* An index that is being built must follow too, if it has reached the row. */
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
