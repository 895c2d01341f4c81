/* The memory that all connections share (queued.max.bytes). It holds requests that are not complete
 * or not answered yet, and replies that are not sent yet.
 *
 * If the budget is exceeded, the node does not read from connections that hold more than
 * BUDGET_ALLOWANCE_BYTES. If it stays exceeded, or is far exceeded, the node closes connections,
 * the largest holder first (conns_sweep.h). So small requests are served whatever other clients
 * do. */
#ifndef SERVER_BUDGET_H
#define SERVER_BUDGET_H

#include <stdbool.h>
#include <stddef.h>

#include "rpc/ensure.h"

enum { BUDGET_ALLOWANCE_BYTES = 16384 };

struct budget {
    size_t used;
    size_t abandoned; /* the part of [used] that requests of closed connections hold */
    size_t max;
    size_t peak; /* the highest value of [used] since budget_init() */
};

static inline void budget_init(struct budget *budget, size_t max)
{
    *budget = (struct budget){.max = max};
}

static inline void budget_take(struct budget *budget, size_t bytes)
{
    budget->used += bytes;
    if (budget->used > budget->peak) {
        budget->peak = budget->used;
    }
}

static inline void budget_give(struct budget *budget, size_t bytes)
{
    ensure(bytes <= budget->used);
    budget->used -= bytes;
}

static inline bool budget_is_over(const struct budget *budget)
{
    return budget->used > budget->max;
}

static inline bool budget_is_far_over(const struct budget *budget)
{
    return budget->used > budget->max && budget->used - budget->max > budget->max / 8;
}

#endif
