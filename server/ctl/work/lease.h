/* Computes how long commands may run after the last accepted heartbeat, so that they end before the
 * lease does. Pure; the caller passes the time (CLOCK_BOOTTIME).
 *
 *     sending of the last accepted heartbeat
 *     |<--------------- valid_ms -------------->|
 *     |------ commands run ------|--- grace ---|-|
 *                             SIGTERM       SIGKILL */
#ifndef CTL_WORK_LEASE_H
#define CTL_WORK_LEASE_H

#include <stdint.h>

/* All zero: there is no lease. */
struct lease {
    int64_t term_at_ms;
    int64_t kill_at_ms;
};

/* Time reserved for SIGKILL to take effect; at most a tenth of the lease. */
enum { LEASE_KILL_MARGIN_MS = 200 };

/* Computes the deadlines for an accepted heartbeat that was sent at [sent_ms]. The grace period is
 * [stop_timeout_ms], but at most a third of the lease. */
struct lease lease_of(int64_t sent_ms, int64_t valid_ms, int64_t stop_timeout_ms);

/* Whether a command may run. */
static inline bool lease_is_valid(const struct lease *lease, int64_t now_ms)
{
    return now_ms < lease->term_at_ms;
}

#endif
