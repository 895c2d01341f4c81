/* Finds the least loaded member that may own a shard, for the shards that max_shards takes from
 * their assigned members (placement_limit.c). As for the `weighted` assignor, a member's *level* is
 * the weight of its shards, divided by its capacity. Pinned shards do not count. */
#ifndef SERVER_CORE_GROUP_CONSUMER_PLACEMENT_PLACEMENT_LEVELS_H
#define SERVER_CORE_GROUP_CONSUMER_PLACEMENT_PLACEMENT_LEVELS_H

#include "server/core/group/consumer/placement/placement_steps.h"

struct placement_levels;

/* Counts the shards that are planned now. [room] says for each member how many more it may get, and
 * is borrowed. O(shards + members log members), in the scratch arena. */
struct placement_levels *placement_levels_new(const struct placement_run *run, const int32_t *room);
/* Adds [weight], which may be negative, to the member. Call it after its room has changed. */
void placement_levels_add(struct placement_levels *levels, int32_t member, int64_t weight);
/* Of the present members that have room and may own the kind, the one whose level would be lowest
 * with one more shard; or NO_MEMBER. O(log members) for each class. */
int32_t placement_levels_lowest(const struct placement_levels *levels, int32_t kind);

#endif
