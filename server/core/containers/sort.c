#include "server/core/containers/sort.h"

#include "rpc/base/minmax.h"

struct sorting {
    uint8_t *from, *to;
    size_t size;
    sort_before_fn *is_before;
    struct yield *yield;
};

/* Merges two adjacent sorted sequences. The bounds are byte offsets. */
static void merge(const struct sorting *s, size_t begin, size_t middle, size_t end)
{
    size_t left = begin;
    size_t right = middle;
    for (size_t at = begin; at < end; at += s->size) {
        bool is_right = left == middle ||
                        (right < end && s->is_before(s->from + right, s->from + left, s->yield));
        size_t *next = is_right ? &right : &left;
        memcpy(s->to + at, s->from + *next, s->size);
        *next += s->size;
        yield_steps(s->yield, left == middle || right == end);
    }
}

void *sort_items(void *items,
                 size_t count,
                 size_t size,
                 sort_before_fn *is_before,
                 struct arena *arena,
                 struct yield *yield)
{
    size_t all = count * size;
    size_t ordered = size;
    while (ordered < all &&
           !is_before((uint8_t *)items + ordered, (uint8_t *)items + ordered - size, yield)) {
        ordered += size;
    }
    if (ordered >= all) {
        return items;
    }
    struct sorting s = {items, arena_alloc_raw(arena, all), size, is_before, yield};
    for (size_t width = size; width < all; width *= 2) {
        for (size_t at = 0; at < all; at += 2 * width) {
            merge(&s, at, min(at + width, all), min(at + 2 * width, all));
        }
        uint8_t *merged = s.to;
        s.to = s.from;
        s.from = merged;
    }
    return s.from;
}
