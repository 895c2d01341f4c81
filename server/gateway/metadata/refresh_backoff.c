#include "server/gateway/metadata/refresh_backoff.h"

#include "rpc/base/minmax.h"
#include "server/gateway/metadata/limits.h"

void refresh_backoff_trigger(struct refresh_backoff *backoff)
{
    backoff->refreshes = METADATA_SYNC_EARLY_REFRESHES;
    backoff->is_triggered = true;
}

int64_t refresh_backoff_due_ms(const struct refresh_backoff *backoff)
{
    if (backoff->refreshes > 0) {
        return min(backoff->ended_ms + backoff->delay_ms, backoff->periodic_ms);
    }
    return backoff->periodic_ms;
}

void refresh_backoff_begin_refresh(struct refresh_backoff *backoff)
{
    backoff->is_triggered = false;
}

void refresh_backoff_end_refresh(struct refresh_backoff *backoff,
                                 bool has_changes,
                                 int64_t interval_ms,
                                 int64_t now_ms)
{
    enum { GROWTH_FACTOR = 4 };
    bool was_early_in_vain = backoff->refreshes != 0 && !has_changes;
    if (was_early_in_vain && backoff->delay_ms != 0) {
        backoff->delay_ms = min(GROWTH_FACTOR * backoff->delay_ms, METADATA_SYNC_DELAY_MAX_MS);
    } else {
        backoff->delay_ms = METADATA_SYNC_DELAY_MIN_MS;
    }

    /* A refresh that began before the latest trigger may have missed its cause, and does not count.
     */
    if (!backoff->is_triggered && backoff->refreshes > 0) {
        backoff->refreshes = has_changes ? 0 : backoff->refreshes - 1;
    }
    backoff->ended_ms = now_ms;
    backoff->periodic_ms = now_ms + interval_ms;
}
