#include "server/core/state/offsets/offsets.h"

#include <stdlib.h>

#include "rpc/base/arena.h"
#include "rpc/base/minmax.h"
#include "server/core/state/offsets/offsets_table.h"

const struct offset_row *offsets_at(const struct offsets *offsets, uint32_t row)
{
    if (row < OFFSETS_FIRST_ROWS) {
        return &offsets->rows[row];
    }
    row -= OFFSETS_FIRST_ROWS;
    return &offsets->large->pages[row / OFFSETS_PAGE_ROWS]->rows[row % OFFSETS_PAGE_ROWS];
}

const struct offset_row *offsets_find(const struct offsets *offsets,
                                      uint64_t topic,
                                      int32_t partition)
{
    uint32_t row = offsets_number_of(offsets, topic, partition);
    if (row >= offsets->count) {
        return NULL;
    }
    return offsets_at(offsets, row);
}

const struct offset_row *offsets_next(const struct offsets *offsets, uint32_t *at)
{
    if (*at >= offsets->count) {
        return NULL;
    }
    const struct offset_row *row = offsets_at(offsets, *at);
    *at += 1;
    return row;
}

const struct offset_row *offsets_previous(const struct offsets *offsets, uint32_t *at)
{
    *at = min(*at, offsets->count); /* rows may have been removed since the last call */
    if (*at == 0) {
        return NULL;
    }
    *at -= 1;
    return offsets_at(offsets, *at);
}

/* No two rows are equal here, because each key has one row. */
static int compare_rows(const void *a, const void *b)
{
    const struct offset_row *left = *(const struct offset_row *const *)a;
    const struct offset_row *right = *(const struct offset_row *const *)b;
    if (left->topic != right->topic) {
        return left->topic < right->topic ? -1 : 1;
    }
    return (int)left->partition - (int)right->partition;
}

const struct offset_row **offsets_sorted(const struct offsets *offsets, struct arena *arena)
{
    const struct offset_row **sorted =
        arena_alloc(arena, offsets->count * sizeof(const struct offset_row *));
    for (uint32_t i = 0; i < offsets->count; i++) {
        sorted[i] = offsets_at(offsets, i);
    }
    if (offsets->count > 1) {
        qsort(sorted, offsets->count, sizeof *sorted, compare_rows);
    }
    return sorted;
}
