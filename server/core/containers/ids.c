#include "server/core/containers/ids.h"

#include <stdlib.h>

#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"

static int compare(const void *left, const void *right)
{
    uint64_t a = *(const uint64_t *)left;
    uint64_t b = *(const uint64_t *)right;
    if (a == b) {
        return 0;
    }
    return a < b ? -1 : 1;
}

static bool is_sorted(const uint64_t *ids, int32_t count)
{
    for (int32_t i = 1; i < count; i++) {
        if (ids[i - 1] >= ids[i]) {
            return false;
        }
    }
    return true;
}

/* Sorts dense ids with a bitmap, which is far faster than qsort(). Returns the number of distinct
 * ids, or 0 if they are too sparse. */
static int32_t sort_dense(uint64_t *ids, int32_t count)
{
    uint64_t lowest = ids[0];
    uint64_t highest = ids[0];
    for (int32_t i = 1; i < count; i++) {
        lowest = min(lowest, ids[i]);
        highest = max(highest, ids[i]);
    }
    uint64_t words = (highest - lowest) / 64 + 1;
    if (words > (uint64_t)count) {
        return 0;
    }
    uint64_t *bits = memory_new_array(words, sizeof *bits);
    for (int32_t i = 0; i < count; i++) {
        uint64_t bit = ids[i] - lowest;
        bits[bit / 64] |= UINT64_C(1) << (bit % 64);
    }

    /* Each round of the inner loop takes the lowest bit that is set. */
    int32_t kept = 0;
    for (uint64_t i = 0; i < words; i++) {
        for (uint64_t word = bits[i]; word != 0; word &= word - 1) {
            ids[kept++] = lowest + i * 64 + (uint64_t)__builtin_ctzll(word);
        }
    }
    free(bits);
    return kept;
}

int32_t ids_sort(uint64_t *ids, int32_t count)
{
    if (is_sorted(ids, count)) {
        return count;
    }
    int32_t kept = sort_dense(ids, count);
    if (kept > 0) {
        return kept;
    }
    qsort(ids, (size_t)count, sizeof *ids, compare);
    for (int32_t i = 0; i < count; i++) {
        if (kept == 0 || ids[kept - 1] != ids[i]) {
            ids[kept++] = ids[i];
        }
    }
    return kept;
}

/* The first index in [low, high] whose id is not below [id]. */
static int32_t lower_bound(const uint64_t *ids, int32_t low, int32_t high, uint64_t id)
{
    while (low < high) {
        int32_t middle = low + (high - low) / 2;
        if (ids[middle] < id) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

bool ids_search_from(const uint64_t *ids, int32_t count, int32_t *cursor, uint64_t id)
{
    bool is_cursor_usable = *cursor > 0 && ids[*cursor - 1] < id;
    int32_t low = is_cursor_usable ? *cursor : 0;

    /* An exponential search: its cost grows with the distance from the cursor, not with [count]. */
    int32_t high = low;
    for (int32_t step = 1; high < count && ids[high] < id; step *= 2) {
        low = high + 1;
        high += step;
    }
    *cursor = lower_bound(ids, low, min(high, count), id);
    return *cursor < count && ids[*cursor] == id;
}

int32_t ids_find_next(const uint64_t *ids, int32_t count, int32_t from, uint64_t id)
{
    int32_t cursor = from;
    bool is_found = ids_seek(ids, count, &cursor, id);
    return is_found ? cursor : -1;
}

int32_t ids_find(const uint64_t *ids, int32_t count, uint64_t id)
{
    int32_t at = lower_bound(ids, 0, count, id);
    bool is_found = at < count && ids[at] == id;
    return is_found ? at : -1;
}
