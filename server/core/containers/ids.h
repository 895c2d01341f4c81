/* Sets of ids, as sorted arrays. */
#ifndef SERVER_CORE_CONTAINERS_IDS_H
#define SERVER_CORE_CONTAINERS_IDS_H

#include <stdint.h>

/* Sorts and deduplicates [ids] in place. Returns the new count. */
int32_t ids_sort(uint64_t *ids, int32_t count);
/* Returns the index of [id], or -1. */
int32_t ids_find(const uint64_t *ids, int32_t count, uint64_t id);
/* Like ids_find(), with the hint that the index is at least [from]. */
int32_t ids_find_next(const uint64_t *ids, int32_t count, int32_t from, uint64_t id);
/* The slow path of ids_seek(). */
bool ids_search_from(const uint64_t *ids, int32_t count, int32_t *cursor, uint64_t id);
/* Whether the set contains [id]. Fast for ascending lookups; initialize [*cursor] to 0. */
static inline bool ids_seek(const uint64_t *ids, int32_t count, int32_t *cursor, uint64_t id)
{
    if (*cursor + 1 < count && ids[*cursor + 1] == id) {
        ++*cursor;
        return true;
    }
    return ids_search_from(ids, count, cursor, id);
}

#endif
