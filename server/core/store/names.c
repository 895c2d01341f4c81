#include "server/core/store/names.h"

#include <stdbool.h>
#include <string.h>

#include "server/core/store/sort.h"

static bool is_before(const void *a, const void *b, struct pace *pace)
{
    const struct span *left = a;
    pace_step(pace, left->len);
    return span_compare(*left, *(const struct span *)b) < 0;
}

static bool is_set(const struct span *names, int32_t count, struct pace *pace)
{
    for (int32_t i = 1; i < count; i++) {
        if (!is_before(&names[i - 1], &names[i], pace)) {
            return false;
        }
    }
    return true;
}

struct span *names_sort(struct arena *arena, struct span *names, int32_t *count)
{
    return names_sort_paced(arena, names, count, NULL);
}

struct span *names_sort_paced(struct arena *arena,
                              struct span *names,
                              int32_t *count,
                              struct pace *pace)
{
    if (is_set(names, *count, pace)) {
        return names;
    }
    size_t size = (size_t)*count * sizeof *names;
    struct span *copy = memcpy(arena_alloc_paced(arena, size, pace), names, size);
    struct span *sorted = sort_items(copy, (size_t)*count, sizeof *copy, is_before, arena, pace);
    int32_t kept = 1;
    for (int32_t i = 1; i < *count; i++) {
        if (is_before(&sorted[kept - 1], &sorted[i], pace)) {
            sorted[kept++] = sorted[i];
        }
    }
    *count = kept;
    return sorted;
}
