/* A map from ids to pointers, sorted by id, so that all nodes iterate in the same order. It does
 * not own the items. Insertion is O(1) for ascending ids, which all but node ids are. */
#ifndef SERVER_CORE_CONTAINERS_SORTED_ARRAY_H
#define SERVER_CORE_CONTAINERS_SORTED_ARRAY_H

#include <stddef.h>
#include <stdint.h>

struct sorted_array_entry {
    uint64_t id;
    void *item; /* NULL: a tombstone */
};

struct sorted_array {
    struct sorted_array_entry *entries;
    size_t used; /* including tombstones */
    size_t count;
    size_t cap;
};

void sorted_array_close(struct sorted_array *array);

/* [id] must be positive and absent. */
void sorted_array_put(struct sorted_array *array, uint64_t id, void *item);
void sorted_array_remove(struct sorted_array *array, uint64_t id);

/* NULL: none. O(log n). */
void *sorted_array_find(const struct sorted_array *array, uint64_t id);
/* The slow path of sorted_array_find_from(). */
void *sorted_array_search_from(const struct sorted_array *array, uint64_t id, size_t *cursor);
/* Like sorted_array_find(), but fast for ascending lookups. [*cursor] is only a hint, so any value
 * is valid, even after the array has changed. */
static inline void *sorted_array_find_from(const struct sorted_array *array,
                                           uint64_t id,
                                           size_t *cursor)
{
    /* If the ids are consecutive, their difference gives the index. */
    size_t guess = *cursor;
    if (guess < array->used) {
        guess += (size_t)(id - array->entries[guess].id);
    }
    if (guess < array->used && array->entries[guess].id == id) {
        *cursor = guess;
        return array->entries[guess].item;
    }
    return sorted_array_search_from(array, id, cursor);
}
/* Replaces the item of an existing id. */
void sorted_array_replace(struct sorted_array *array, uint64_t id, void *item);

/* Returns the first item whose id is at least [*at] and advances [*at] past it, or NULL at the end.
 * The array may change between calls. */
void *sorted_array_next(const struct sorted_array *array, uint64_t *at);

#endif
