/* Detects a command that has become silent, or a silent cron run that is too long. Pure; the caller
 * passes the time. A [threshold_ms] of 0 disables the detection. */
#ifndef SERVER_CTL_WORK_STALL_H
#define SERVER_CTL_WORK_STALL_H

#include <stdint.h>

enum { STALL_DEFAULT_MS = 60000 };

/* What a silent command is known to be waiting for, or to have left undone. */
struct stall_cause {
    const char *location; /* for the leader */
    const char *advice;   /* for the log */
};

/* All zero: the command has not reported. */
struct stall {
    int64_t checked_ms;
    int64_t silent_ms; /* continues across restarts, until the command recovers */
    int64_t waited_ms; /* since the last report or restart, while the output was read */
    int64_t exempt_ms; /* the silence of a cron run before its check began */
    int restarts;      /* without a recovery */
};

/* The command has reported. A restarted one may do so and hang at the same record again, so it
 * remains stalled unless it [has_recovered]. */
void stall_note_report(struct stall *stall, bool has_recovered, int64_t now_ms);

/* Counts the silence of a running command. Returns when to call it again. */
int64_t stall_tick(struct stall *stall, int64_t threshold_ms, bool is_read, int64_t now_ms);

/* Returns whether a restart is due, and counts it. */
bool stall_take_restart(struct stall *stall, int64_t threshold_ms);

static inline bool stall_is_detected(const struct stall *stall, int64_t threshold_ms)
{
    return threshold_ms > 0 && stall->silent_ms >= threshold_ms;
}

#endif
