#include "server/core/state/consumer/owner_epoch.h"

#include "rpc/base/minmax.h"
#include "server/core/state/restore_fence.h"
#include "server/core/state/state.h"

/* [replicated] */
enum { TIME_BITS = 42, COUNT_BITS = 10, JUMP_BITS = 40 };

/* [replicated] */
static const int64_t origin_ms = INT64_C(1735689600000); /* 2025-01-01T00:00:00Z */

uint64_t owner_epoch_base(int64_t stamp_ms, uint64_t restored)
{
    const uint64_t ms_max = (UINT64_C(1) << TIME_BITS) - 1;
    uint64_t ms = stamp_ms > origin_ms ? (uint64_t)(stamp_ms - origin_ms) : 0;
    uint64_t base = min(ms, ms_max) << COUNT_BITS;
    if (restored == 0 || base > restored) {
        return base;
    }
    /* If the backup is ahead of the clock, one of the clusters had the wrong time. Jump past the
     * epochs that the old cluster issued after the backup. */
    return restored + (UINT64_C(1) << JUMP_BITS);
}

uint64_t owner_epoch_of_batch(const struct state_totals *totals)
{
    return totals->epoch_base + fence_batches(totals->index);
}

uint64_t owner_epoch_next(const struct state_totals *totals)
{
    uint64_t of_batch = owner_epoch_of_batch(totals);
    return of_batch > totals->owner_epoch ? of_batch : totals->owner_epoch + 1;
}
