/* Applies one change to a worker's assignment. */
#ifndef SERVER_CORE_STATE_APPLY_WORKER_STEP_H
#define SERVER_CORE_STATE_APPLY_WORKER_STEP_H

#include "server/core/state/apply/apply.h"
#include "server/core/state/ranges/range_set.h"

/* Partitions that the worker does not hold are ignored in the first two sets. */
struct worker_step {
    struct range_set released;
    struct range_set revoked;
    struct range_set gained; /* must not be held by any member */
    bool lacks_some;         /* part of its target is still unassigned */
    int32_t back_ms;         /* above 0: the worker is away for up to this long */
};

/* The worker gets a new version if its assignment changes. */
void worker_step_apply(struct apply *apply,
                       struct group_slot *slot,
                       const struct member *member,
                       const struct worker_step *step);

#endif
