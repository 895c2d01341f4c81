#include "server/core/containers/names.h"

#include <string.h>

#include "server/core/containers/sort.h"

static bool is_before(const void *a, const void *b, struct yield *yield)
{
    (void)yield;
    return span_compare(*(const struct span *)a, *(const struct span *)b) < 0;
}

static bool is_set(const struct span *names, int32_t count)
{
    for (int32_t i = 1; i < count; i++) {
        if (span_compare(names[i - 1], names[i]) >= 0) {
            return false;
        }
    }
    return true;
}

struct span *names_sort(struct arena *arena, struct span *names, int32_t *count)
{
    if (is_set(names, *count)) {
        return names;
    }
    size_t size = (size_t)*count * sizeof *names;
    struct span *copy = arena_alloc_raw(arena, size);
    memcpy(copy, names, size);
    struct span *sorted = sort_items(copy, (size_t)*count, sizeof *copy, is_before, arena, NULL);
    int32_t kept = 1;
    for (int32_t i = 1; i < *count; i++) {
        if (span_compare(sorted[kept - 1], sorted[i]) < 0) {
            sorted[kept++] = sorted[i];
        }
    }
    *count = kept;
    return sorted;
}
