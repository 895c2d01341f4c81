/* Finds the shards that are in no target because no member with room has the labels that they
 * require. A rebalance would not help them. */
#ifndef SERVER_CORE_GROUP_CONSUMER_SUBSCRIPTION_UNMET_REQUIREMENTS_H
#define SERVER_CORE_GROUP_CONSUMER_SUBSCRIPTION_UNMET_REQUIREMENTS_H

#include "server/core/group/consumer/subscription/job_subscriptions.h"

/* Subtracts those shards from [missing], which has a count for each of the subscriptions' topics.
 * [has_room] is per member. The work is bounded, so some may remain. */
void unmet_requirements_subtract(const struct state *state,
                                 const struct group *group,
                                 struct job_subscriptions *subscriptions,
                                 const bool *has_room,
                                 int64_t *missing);

#endif
