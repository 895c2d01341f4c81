/* Fences the old cluster when a backup is restored (operations/backup.md). That cluster kept
 * running after the backup, and its members may still be alive. The restored state therefore drops
 * its members, and its generations and epochs jump past all that the old cluster issued. Workers
 * remain, fenced, and hold their shards for one more session timeout.
 *
 * The number of restores forms the high bits of the batch index, and thus of row versions. Owner
 * epochs have their own base (owner_epoch.h). Different builds may restore the same backup into one
 * cluster, so the effect of state_fence() on existing state must never change. */
#ifndef SERVER_CORE_STATE_RESTORE_FENCE_H
#define SERVER_CORE_STATE_RESTORE_FENCE_H

#include <stdint.h>

#include "rpc/base/span.h"

struct state;

/* [replicated] */
enum {
    FENCE_RESTORES_MAX = 100,
    FENCE_INDEX_BITS = 40,
    FENCE_GENERATIONS = 10000000, /* added to generations and group epochs per restore */
};

/* How many restores came before the batch with this index. */
static inline int32_t fence_restores(uint64_t index)
{
    uint64_t count = index >> FENCE_INDEX_BITS;
    return count < FENCE_RESTORES_MAX ? (int32_t)count : FENCE_RESTORES_MAX;
}

/* How many batches were applied since the last restore, up to this index. */
static inline uint64_t fence_batches(uint64_t index)
{
    return index & ((UINT64_C(1) << FENCE_INDEX_BITS) - 1);
}

/* Turns a backup's state into the initial state of a new cluster. [restores] must exceed the
 * state's own count. Returns false if a generation would overflow; discard the state then. */
bool state_fence(struct state *state, int32_t restores);

/* Notes that the offsets of a backup's state are those of the cluster with this identity, if its
 * feature level allows that (group/group_origin.h). */
void state_set_origin(struct state *state, struct span identity);

#endif
