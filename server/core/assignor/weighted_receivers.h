/* Finds the member that is lowest after it has taken a given partition (weighted.h).
 *
 * Among members of one capacity, that is the same for any weight. So each class is divided into
 * *bands* of similar capacity, and only the best member of each band is compared. */
#ifndef SERVER_CORE_ASSIGNOR_WEIGHTED_RECEIVERS_H
#define SERVER_CORE_ASSIGNOR_WEIGHTED_RECEIVERS_H

#include "server/core/assignor/weighted_moves.h"

/* No member is a receiver at first. Needs the owners' capacities and the mean weight. */
void weighted_receivers_init(struct weighted_plan *weighted);
/* Ranks the owner by its present load, or removes it. */
void weighted_receivers_set(struct weighted_plan *weighted, int32_t owner, bool is_receiver);
/* Returns the best receiver that subscribes to the item's topic, or -1. */
int32_t weighted_receivers_find(struct weighted_plan *weighted, const struct weighted_item *item);

#endif
