#include "server/core/assignor/assign_ranges.h"

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"

enum { EXTRA_RANGES = 16 }; /* room for an estimate that is slightly too low */

void assign_ranges_init(struct assign_ranges *ranges, struct arena *arena, int64_t expected)
{
    ensure(expected >= 0 && expected < INT32_MAX - EXTRA_RANGES);
    int32_t capacity = (int32_t)expected + EXTRA_RANGES;
    *ranges = (struct assign_ranges){.arena = arena, .capacity = capacity};
    ranges->at = arena_alloc_raw(arena, (size_t)capacity * sizeof *ranges->at);
}

void assign_ranges_grow(struct assign_ranges *ranges, int32_t more)
{
    ensure(ranges->capacity < INT32_MAX / 2 && more < INT32_MAX / 2);
    struct assignor_range *old = ranges->at;
    ranges->capacity += max(ranges->capacity, more);
    ranges->at = arena_alloc_raw(ranges->arena, (size_t)ranges->capacity * sizeof *ranges->at);
    memcpy(ranges->at, old, (size_t)ranges->count * sizeof *old);
}
