/* The last hour of one group's lag and progress, in a bounded number of samples.
 *
 * Each health check adds a sample. A full history merges the two neighbors that span the least
 * time, so a young one shows every check, and a whole hour has samples of about 30 seconds.
 *
 * The limit is for each group, and there is no shared one. So no number of groups can displace the
 * history of another, and the quotas on groups also bound this memory. */
#ifndef SERVER_ADMIN_HEALTH_LAG_HISTORY_H
#define SERVER_ADMIN_HEALTH_LAG_HISTORY_H

#include <stdint.h>

enum {
    LAG_HISTORY_MS = 3600 * 1000,
    LAG_HISTORY_SAMPLES = 120,
};

/* An interval that begins where the previous sample ends. */
struct lag_sample {
    int64_t lag; /* the highest total that a check found; -1: unknown */
    float rate;  /* the mean progress in offsets per second; negative: unknown */
    int32_t duration_ms;
};

/* Initially zero. */
struct lag_history {
    struct lag_sample *samples; /* owned; the oldest first */
    int32_t count;
    int32_t duration_ms; /* of all samples */
    int64_t end_ms;      /* of the newest sample */
};

/* Records the result of a check at [now_ms], on a monotonic clock. [progress] is the number of
 * offsets processed since the previous call. It and [lag] are -1 if unknown. */
void lag_history_add(struct lag_history *history, int64_t now_ms, int64_t lag, int64_t progress);
void lag_history_close(struct lag_history *history);

#endif
