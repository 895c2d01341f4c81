/* With --all-shards, a run of a task is a conversation with the shared process (shared_process.h).
 * docs/guides/all-shards.md has its events and lines.
 *
 *     start ... [stop] ... "stopped"
 *     prepare ... [stop] ... "ready", "failed" or "stopped"
 *     discard
 *
 * The queue of events is bounded, because only a stop is added to a full one, and a run has one
 * stop. All else waits in its task. */
#ifndef SERVER_CTL_WORK_SHARED_RUN_H
#define SERVER_CTL_WORK_SHARED_RUN_H

#include <stdint.h>

#include "server/ctl/work/flushes.h"
#include "server/ctl/work/lines.h"

struct worker;
struct work_task;

struct shared_run {
    uint64_t first_event_end; /* see input_put() */
    bool is_stop_sent;
    bool is_silent; /* it has never reported, so only a stall_cause runs its stall check */
    struct flushes flushes;
};

/* Whether a task that is due must wait for the process, or for room in its input. The loop ticks
 * when that changes. */
bool shared_run_must_wait(const struct work_task *task, int64_t now_ms);

/* Takes the beginning of a line of standard output. Returns false if it is to be forwarded. */
[[nodiscard]] bool shared_run_handle_line(struct worker *worker,
                                          struct span line,
                                          enum line_part part);

/* Ends the run, and with it the effect of its prefix. [status] is that of the process if that
 * has ended, and otherwise 0. */
void shared_run_end(struct work_task *task, int status);

#endif
