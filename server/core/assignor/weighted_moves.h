/* The steps of weighted.h that decide. weighted.c prepares them, and collects the shares. */
#ifndef SERVER_CORE_ASSIGNOR_WEIGHTED_MOVES_H
#define SERVER_CORE_ASSIGNOR_WEIGHTED_MOVES_H

#include "server/core/assignor/assign_plan.h"
#include "server/core/assignor/tournament.h"

/* A partition to hand out. */
struct burden {
    int32_t topic;
    int32_t partition;
    int32_t weight;
    int32_t bearer;      /* -1: none yet */
    int32_t former;      /* the bearer that had it at first */
    struct burden *next; /* the next lighter one that its bearer might give away */
};

/* A member. Bearers stand in the order of plan.class_ranks. */
struct bearer {
    int64_t load;
    int32_t capacity;
    bool is_new; /* it has kept nothing */
    bool is_taking;
    struct burden *heaviest;
};

struct weighing {
    const struct assign_plan *plan;
    struct bearer *bearers;
    struct burden *burdens; /* the heaviest first */
    int32_t burdens_count;
    int64_t mean_weight;
    struct tournament takers; /* the lowest bearer wins */
    struct tournament givers; /* the highest one does */
    int64_t steps;
};

/* Takes steps 2 to 4, and returns the number of moves in the last. There must be a burden. */
int32_t weighted_moves(struct weighing *w);

#endif
