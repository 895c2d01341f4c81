/* The weights of shards and members, for a decision in the event loop that cannot wait for a job.
 * They follow the rules of job_loads.c. In a large group, a member's weight comes from a sample of
 * its shards. */
#ifndef SERVER_CORE_GROUP_CONSUMER_TARGET_LOAD_ESTIMATE_H
#define SERVER_CORE_GROUP_CONSUMER_TARGET_LOAD_ESTIMATE_H

#include "server/core/group/runtime/runtime.h"

/* Valid during this input. */
struct load_estimate {
    const struct coordinator *c;
    const struct group_runtime *runtime;
    double unknown;  /* the load of a shard that has neither a weight nor a report */
    double idle;     /* the lowest weight */
    double *members; /* the weight of each member's target, in the order of the group */
};

/* O(members + ranges of their targets). */
struct load_estimate load_estimate_new(struct coordinator *c, const struct group_runtime *runtime);
/* Above 0. */
double load_estimate_shard(const struct load_estimate *estimate,
                           const struct topic *topic,
                           int32_t partition);

#endif
