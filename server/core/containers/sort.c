#include "server/core/containers/sort.h"

#include "rpc/base/minmax.h"

struct sorting {
    uint8_t *from, *to;
    size_t size;
    sort_before_fn *is_before;
    struct yield *yield;
};

/* Merges two adjacent sorted sequences. The bounds are byte offsets. */
static void merge(const struct sorting *sorting, size_t begin, size_t middle, size_t end)
{
    const uint8_t *from = sorting->from;
    size_t left = begin;
    size_t right = middle;
    for (size_t at = begin; at < end; at += sorting->size) {
        bool takes_right = left == middle;
        if (left < middle && right < end) {
            /* Of equal items the left one goes first, which makes the sort stable. */
            takes_right = sorting->is_before(from + right, from + left, sorting->yield);
        }
        size_t *next = takes_right ? &right : &left;
        memcpy(sorting->to + at, from + *next, sorting->size);
        *next += sorting->size;

        /* Comparisons count their own steps, but there are none once a side is used up. */
        bool is_copying_rest = left == middle || right == end;
        yield_steps(sorting->yield, is_copying_rest ? 1 : 0);
    }
}

static bool is_sorted(const struct sorting *sorting, size_t bytes)
{
    for (size_t at = sorting->size; at < bytes; at += sorting->size) {
        const uint8_t *item = sorting->from + at;
        if (sorting->is_before(item, item - sorting->size, sorting->yield)) {
            return false;
        }
    }
    return true;
}

void *sort_items(void *items,
                 size_t count,
                 size_t size,
                 sort_before_fn *is_before,
                 struct arena *arena,
                 struct yield *yield)
{
    size_t bytes = count * size;
    struct sorting sorting = {.from = items, .size = size, .is_before = is_before, .yield = yield};
    if (is_sorted(&sorting, bytes)) {
        return items;
    }

    /* Bottom-up: each pass merges pairs of sorted runs into the other buffer. */
    sorting.to = arena_alloc_raw(arena, bytes);
    for (size_t width = size; width < bytes; width *= 2) {
        for (size_t at = 0; at < bytes; at += 2 * width) {
            merge(&sorting, at, min(at + width, bytes), min(at + 2 * width, bytes));
        }
        uint8_t *merged = sorting.to;
        sorting.to = sorting.from;
        sorting.from = merged;
    }
    return sorting.from;
}
