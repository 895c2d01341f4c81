/* A growable array of ranges in an arena. Growing does not free the old storage, so pass a good
 * estimate as [expected]. */
#ifndef SERVER_CORE_ASSIGNOR_ASSIGN_RANGES_H
#define SERVER_CORE_ASSIGNOR_ASSIGN_RANGES_H

#include "rpc/base/arena.h"
#include "server/core/assignor/assignor.h"

struct assign_ranges {
    struct arena *arena;
    struct assignor_range *at;
    int32_t count;
    int32_t capacity;
};

void assign_ranges_init(struct assign_ranges *ranges, struct arena *arena, int64_t expected);

/* Grows the capacity by at least [more]. */
void assign_ranges_grow(struct assign_ranges *ranges, int32_t more);

static inline void assign_ranges_reserve(struct assign_ranges *ranges, int32_t more)
{
    if (more > ranges->capacity - ranges->count) {
        assign_ranges_grow(ranges, more);
    }
}

static inline void assign_ranges_push(struct assign_ranges *ranges, struct assignor_range range)
{
    assign_ranges_reserve(ranges, 1);
    ranges->at[ranges->count++] = range;
}

/* Whether [next] begins where [range] ends. */
static inline bool assign_ranges_are_adjacent(struct assignor_range range,
                                              struct assignor_range next)
{
    return range.topic == next.topic && range.first + range.count == next.first;
}

#endif
