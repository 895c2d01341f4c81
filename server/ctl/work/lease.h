/* Says how long commands may run after the last accepted beat, so that they end before the
 * cluster's promise does. Pure; the caller passes the time (CLOCK_BOOTTIME).
 *
 *     sending of the last accepted beat
 *     |<--------------- valid_ms -------------->|
 *     |------ commands run ------|--- grace ---|-|
 *                             SIGTERM       SIGKILL */
#ifndef CTL_WORK_LEASE_H
#define CTL_WORK_LEASE_H

#include <stdbool.h>
#include <stdint.h>

/* All zero: nothing is promised. */
struct lease {
    int64_t term_at_ms;
    int64_t kill_at_ms;
};

/* Killing takes a moment, too: this long, or a tenth of the promise if that is less. */
enum { LEASE_KILLING_MS = 200 };

/* A beat that was sent at [sent_ms] has been accepted. The grace is [stop_timeout_ms], and at most
 * a third of the promise. */
struct lease lease_of(int64_t sent_ms, int64_t valid_ms, int64_t stop_timeout_ms);

/* Whether a command may run. */
static inline bool lease_is_good(const struct lease *lease, int64_t now_ms)
{
    return now_ms < lease->term_at_ms;
}

#endif
