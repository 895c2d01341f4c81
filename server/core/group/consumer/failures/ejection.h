/* While a shard that was moved for its failures (failure_move.h) runs elsewhere, its former worker
 * is *ejected*, as in Envoy's outlier detection. It gets no shard that another member can take
 * (placement_avoid.c), and its copies get other standbys (placement_standby.c). It is tried again
 * when the shard has not failed for LIMIT_FAILURE_MEMORY_MS, and for LIMIT_FAILURE_MEMORY_RUNS
 * intervals of rare work such as a cron job.
 *
 * If that applies to over half of the members, none is ejected. A common cause is then likely, and
 * the rest would be overloaded. */
#ifndef SERVER_CORE_GROUP_CONSUMER_FAILURES_EJECTION_H
#define SERVER_CORE_GROUP_CONSUMER_FAILURES_EJECTION_H

#include "server/core/group/runtime/runtime.h"

/* Returns a flag for each member, in the order of the group. O(members + failing shards). */
bool *ejection_find(const struct group_runtime *runtime, struct arena *arena);
/* The same for a move, where the members that have failing shards count towards the half. When all
 * work fails, the first members would otherwise unload onto the last ones. */
bool *ejection_find_for_move(const struct group_runtime *runtime, struct arena *arena);

#endif
