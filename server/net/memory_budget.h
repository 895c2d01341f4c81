/* The memory limit shared by all Kafka connections (queued.max.bytes). It covers partial and
 * outstanding requests, and unsent responses.
 *
 * Above the limit, the node stops reading from connections that use more than
 * MEMORY_BUDGET_ALLOWANCE_BYTES. If usage stays above it, or exceeds it by an eighth, the node
 * closes connections, largest first (conns_reaper.h). Small requests are therefore always
 * served. */
#ifndef SERVER_NET_MEMORY_BUDGET_H
#define SERVER_NET_MEMORY_BUDGET_H

#include <stddef.h>

#include "rpc/base/ensure.h"

enum { MEMORY_BUDGET_ALLOWANCE_BYTES = 16384 };

struct memory_budget {
    size_t used;
    size_t abandoned; /* the part of [used] that requests of closed connections hold */
    size_t max;
    size_t peak; /* the highest value of [used] since memory_budget_init() */
};

static inline void memory_budget_init(struct memory_budget *budget, size_t max)
{
    *budget = (struct memory_budget){.max = max};
}

static inline void memory_budget_add(struct memory_budget *budget, size_t bytes)
{
    budget->used += bytes;
    if (budget->used > budget->peak) {
        budget->peak = budget->used;
    }
}

static inline void memory_budget_subtract(struct memory_budget *budget, size_t bytes)
{
    ensure(bytes <= budget->used);
    budget->used -= bytes;
}

static inline bool memory_budget_is_over(const struct memory_budget *budget)
{
    return budget->used > budget->max;
}

static inline bool memory_budget_is_far_over(const struct memory_budget *budget)
{
    return budget->used > budget->max && budget->used - budget->max > budget->max / 8;
}

#endif
