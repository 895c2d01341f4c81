#include "server/ctl/work/stall.h"

#include "rpc/base/minmax.h"

enum { CHECKS_PER_THRESHOLD = 8, CHECK_MAX_MS = 1000, DOUBLINGS_MAX = 4 };

void stall_note_report(struct stall *stall, bool has_recovered, int64_t now_ms)
{
    if (stall->restarts == 0 || has_recovered) {
        *stall = (struct stall){.checked_ms = now_ms};
    }
    stall->waited_ms = 0;
}

int64_t stall_tick(struct stall *stall, int64_t threshold_ms, bool is_read, int64_t now_ms)
{
    if (stall->checked_ms == 0 || threshold_ms <= 0) {
        return INT64_MAX;
    }
    int64_t interval_ms = min(threshold_ms / CHECKS_PER_THRESHOLD + 1, CHECK_MAX_MS);
    /* After a longer gap, this process was suspended and could not have read a report. */
    int64_t elapsed_ms = min(now_ms - stall->checked_ms, 2 * interval_ms);
    stall->checked_ms = now_ms;
    stall->silent_ms += elapsed_ms;
    /* While its output is not read, the command cannot report, and a restart would not help. */
    if (is_read) {
        stall->waited_ms += elapsed_ms;
    }
    return now_ms + interval_ms;
}

/* The wait doubles, because the command's startup may take longer than the threshold. */
bool stall_take_restart(struct stall *stall, int64_t threshold_ms)
{
    int doublings = min(stall->restarts, DOUBLINGS_MAX);
    if (threshold_ms <= 0 || (stall->waited_ms >> doublings) < threshold_ms) {
        return false;
    }
    stall->waited_ms = 0;
    stall->restarts++;
    return true;
}
