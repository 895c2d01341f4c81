/* Steps 2 to 4 of weighted.h. weighted.c prepares the plan and converts it to assignments. */
#ifndef SERVER_CORE_ASSIGNOR_WEIGHTED_MOVES_H
#define SERVER_CORE_ASSIGNOR_WEIGHTED_MOVES_H

#include "server/core/assignor/assign_plan.h"
#include "server/core/assignor/tournament.h"

/* An assignable partition. */
struct weighted_item {
    int32_t topic;
    int32_t partition;
    int32_t weight;
    int32_t owner;              /* index into [owners]; -1: unassigned */
    int32_t previous_owner;     /* the owner in the input */
    struct weighted_item *next; /* the owner's next lighter movable item */
};

/* A member. The array is in the order of plan.class_ranks. */
struct weighted_owner {
    int64_t load;
    int32_t capacity;
    bool is_new; /* it has kept nothing */
    bool is_receiver;
    struct weighted_item *heaviest;
};

struct weighted_plan {
    const struct assign_plan *plan;
    struct weighted_owner *owners;
    struct weighted_item *items; /* the heaviest first */
    int32_t items_count;
    int64_t mean_weight;
    struct weighted_receivers *receivers;
    struct tournament donors; /* yields the highest level */
    int64_t steps;
};

/* The limits of assignor.h keep a level below 2^62. */
static inline int64_t weighted_level_of(int64_t load, int64_t capacity)
{
    return load * ASSIGNOR_CAPACITY / capacity;
}

static inline int64_t weighted_level_with(const struct weighted_owner *owner, int64_t more)
{
    return weighted_level_of(owner->load + more, owner->capacity);
}

static inline bool weighted_has_steps(const struct weighted_plan *weighted)
{
    return weighted->steps < weighted->plan->input->steps;
}

/* Returns the number of moves in step 4. Requires at least one item. */
int32_t weighted_moves(struct weighted_plan *weighted);

#endif
