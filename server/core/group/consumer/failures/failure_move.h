/* Moves shards whose work keeps failing (failures.h) to another worker, with a back-off.
 *
 * A move only edits the target assignments of two members, so the handover is an ordinary release.
 * It bypasses the assignor, which would restore the balance by giving healthy shards to the failing
 * worker. While the shard runs elsewhere, that worker is *ejected*, as in Envoy's outlier
 * detection: rebalances give it no shards (placement_avoid.c). It is tried again when the shard has
 * not failed for LIMIT_FAILURE_MEMORY_MS, and for LIMIT_FAILURE_MEMORY_RUNS intervals of rare work
 * such as a cron job. */
#ifndef SERVER_CORE_GROUP_CONSUMER_FAILURES_FAILURE_MOVE_H
#define SERVER_CORE_GROUP_CONSUMER_FAILURES_FAILURE_MOVE_H

#include "server/core/group/runtime/runtime.h"

struct placement_plan;

/* Sets is_ejected in a plan of the group's current members. O(failing shards). */
void failure_move_mark_ejected(const struct group_runtime *runtime, struct placement_plan *plan);
/* Proposes at most one move. The group must have no pending write or batched record.
 * O(members + failing shards). */
void failure_move_check(struct coordinator *c, struct group_runtime *runtime);

#endif
