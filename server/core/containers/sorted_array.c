#include "server/core/containers/sorted_array.h"

#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"

/* The array is compacted when its tombstones outnumber its items by more than this. */
enum { SPARE_TOMBSTONES = 64 };

void sorted_array_close(struct sorted_array *array)
{
    free(array->entries);
    *array = (struct sorted_array){0};
}

/* Ids are distinct, so the distance from the last id bounds the search. Recent items are usually
 * found in O(1). */
static size_t lower_bound(const struct sorted_array *array, uint64_t id)
{
    size_t high = array->used;
    if (high == 0 || id > array->entries[high - 1].id) {
        return high;
    }

    uint64_t distance = array->entries[high - 1].id - id;
    size_t low = distance < high ? high - 1 - (size_t)distance : 0;
    if (array->entries[low].id == id) {
        return low;
    }
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (array->entries[middle].id < id) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

/* Also true for a tombstone. */
static bool has_id_at(const struct sorted_array *array, size_t at, uint64_t id)
{
    return at < array->used && array->entries[at].id == id;
}

void sorted_array_put(struct sorted_array *array, uint64_t id, void *item)
{
    ensure(id > 0 && item != NULL);
    size_t at = lower_bound(array, id);
    if (has_id_at(array, at, id)) {
        ensure(array->entries[at].item == NULL);
        array->entries[at].item = item;
        array->count++;
        return;
    }
    if (array->used == array->cap) {
        array->cap = array->cap == 0 ? 16 : array->cap * 2;
        array->entries = memory_resize(array->entries, array->cap * sizeof *array->entries);
    }
    memmove(&array->entries[at + 1], &array->entries[at],
            (array->used - at) * sizeof *array->entries);
    array->entries[at] = (struct sorted_array_entry){id, item};
    array->used++;
    array->count++;
}

static struct sorted_array_entry *find_entry(const struct sorted_array *array, uint64_t id)
{
    size_t at = lower_bound(array, id);
    if (!has_id_at(array, at, id) || array->entries[at].item == NULL) {
        return NULL;
    }
    return &array->entries[at];
}

void sorted_array_remove(struct sorted_array *array, uint64_t id)
{
    struct sorted_array_entry *entry = find_entry(array, id);
    ensure(entry != NULL);
    entry->item = NULL;
    array->count--;

    size_t tombstones = array->used - array->count;
    if (tombstones <= array->count + SPARE_TOMBSTONES) {
        return;
    }
    size_t kept = 0;
    for (size_t i = 0; i < array->used; i++) {
        if (array->entries[i].item != NULL) {
            array->entries[kept++] = array->entries[i];
        }
    }
    array->used = kept;
}

void *sorted_array_find(const struct sorted_array *array, uint64_t id)
{
    const struct sorted_array_entry *entry = find_entry(array, id);
    return entry == NULL ? NULL : entry->item;
}

void *sorted_array_search_from(const struct sorted_array *array, uint64_t id, size_t *cursor)
{
    enum { NEAR = 32 }; /* entries to scan before a binary search */
    size_t at = *cursor;
    size_t end = min(at + NEAR, array->used);
    while (at < end && array->entries[at].id < id) {
        at++;
    }
    if (at >= end || array->entries[at].id != id) {
        at = lower_bound(array, id);
    }
    *cursor = at;
    return has_id_at(array, at, id) ? array->entries[at].item : NULL;
}

void sorted_array_replace(struct sorted_array *array, uint64_t id, void *item)
{
    struct sorted_array_entry *entry = find_entry(array, id);
    ensure(entry != NULL && item != NULL);
    entry->item = item;
}

void *sorted_array_next(const struct sorted_array *array, uint64_t *at)
{
    for (size_t i = lower_bound(array, *at); i < array->used; i++) {
        if (array->entries[i].item != NULL) {
            *at = array->entries[i].id + 1;
            return array->entries[i].item;
        }
    }
    return NULL;
}
