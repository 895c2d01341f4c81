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
    int64_t early_ms = backoff->ended_ms + backoff->delay_ms;
    return backoff->refreshes > 0 && early_ms < backoff->periodic_ms ? early_ms
                                                                     : backoff->periodic_ms;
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
    int64_t longer_ms = 4 * backoff->delay_ms;
    bool resets = has_changes || backoff->refreshes == 0 || longer_ms == 0;
    backoff->delay_ms =
        resets ? METADATA_SYNC_DELAY_MIN_MS : min(longer_ms, METADATA_SYNC_DELAY_MAX_MS);
    if (!backoff->is_triggered && backoff->refreshes > 0) {
        backoff->refreshes = has_changes ? 0 : backoff->refreshes - 1;
    }
    backoff->ended_ms = now_ms;
    backoff->periodic_ms = now_ms + interval_ms;
}
