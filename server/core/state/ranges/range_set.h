/* Set operations on partitions, represented as sorted, disjoint ranges. The cost depends on the
 * number of ranges, not of partitions. Results are coalesced and allocated in the arena. */
#ifndef SERVER_CORE_STATE_RANGES_RANGE_SET_H
#define SERVER_CORE_STATE_RANGES_RANGE_SET_H

#include <stdint.h>

#include "rpc/base/arena.h"
#include "server/core/state/ranges/assigned_ranges.h"

struct range_set {
    struct range *ranges;
    int32_t count;
    int32_t cap;
};

/* An empty set with an initial capacity of [cap] ranges. */
struct range_set range_set_new(struct arena *arena, int32_t cap);
/* Appends a range that sorts after all others. An empty range is ignored. */
void range_set_push(struct range_set *set, struct arena *arena, struct range range);

struct range_set range_set_of_assigned(struct arena *arena, struct assigned_ranges held);
/* [ranges] may overlap, and is overwritten. */
struct range_set range_set_of_unsorted(struct arena *arena, struct range *ranges, int32_t count);

/* The intersection. It searches in [b], so pass the smaller set as [a]. */
struct range_set range_set_and(struct arena *arena,
                               const struct range_set *a,
                               const struct range_set *b);
struct range_set range_set_minus(struct arena *arena,
                                 const struct range_set *a,
                                 const struct range_set *b);
struct range_set range_set_or(struct arena *arena,
                              const struct range_set *a,
                              const struct range_set *b);
/* Pass the smaller set as [a]. */
bool range_set_is_disjoint(const struct range_set *a, const struct range_set *b);
/* Whether [set] overlaps [range]. For ascending lookups: it advances [set] past the ranges that end
 * before [range]. */
bool range_set_seek(struct range_set *set, struct range range);
/* Whether each partition of [a] is in [b]. */
bool range_set_is_subset(const struct range_set *a, const struct range_set *b);

static inline int64_t range_set_partitions(const struct range_set *set)
{
    return ranges_partitions(set->ranges, set->count);
}

#endif
