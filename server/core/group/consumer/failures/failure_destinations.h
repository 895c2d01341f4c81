/* Chooses the next owners of shards that move for their failures (failure_move.h), as for a
 * takeover. In this order, a shard's next owner should:
 *
 * 1. not have failed it, or else the longest ago;
 * 2. not be ejected (ejection.h);
 * 3. be its standby, with a copy that is ready;
 * 4. have the least weight for its capacity, with the shard. */
#ifndef SERVER_CORE_GROUP_CONSUMER_FAILURES_FAILURE_DESTINATIONS_H
#define SERVER_CORE_GROUP_CONSUMER_FAILURES_FAILURE_DESTINATIONS_H

#include "server/core/group/consumer/failures/failures.h"

/* A move's record has the whole target of each member that it changes. */
constexpr int32_t FAILURE_DESTINATIONS_MAX = 16;

struct moving_shard {
    struct shard_failure *failure;
    const struct member *to; /* NULL: it stays, at least until the next move */
    double weight;
};

/* Failing shards of one topic and one owner. */
struct failure_move {
    const struct topic *topic;
    const struct member *from;
    struct moving_shard *shards;
    int32_t shards_count;
    const struct member *destinations[FAILURE_DESTINATIONS_MAX];
    int32_t destinations_count;
};

/* Sets the destinations, and reorders the shards. O(shards * members). */
void failure_destinations_choose(struct coordinator *c,
                                 const struct group_runtime *runtime,
                                 struct failure_move *move);

#endif
