/* With --all-shards, a run of a task is a conversation with the shared process (shared_process.h).
 * docs/guides/all-shards.md has its events and lines.
 *
 *     start ... [stop] ... "stopped"
 *     prepare ... [stop] ... "ready", "failed" or "stopped"
 *     discard
 *     unload, after the last "stopped" of an owner epoch
 *
 * The queue of events is bounded, because only a stop and an unload are added to a full one,
 * and a run has at most one of each. All else waits in its task. */
#ifndef SERVER_CTL_WORK_SHARED_RUN_H
#define SERVER_CTL_WORK_SHARED_RUN_H

#include <stdint.h>

#include "server/ctl/work/flushes.h"
#include "server/ctl/work/lines.h"

struct worker;
struct work_task;

struct shared_run {
    uint64_t first_event_end; /* see channel_put() */
    bool is_stop_sent;
    bool needs_unload; /* the process has had a start of this task; it outlasts the run */
    bool is_silent;    /* it has never reported, so only a stall_cause runs its stall check */
    struct flushes flushes;
};

/* For a task that is due. Returns whether it must wait for the process, or for room in its queue,
 * and makes that the task's stall_cause if the process is to blame. The loop ticks when the wait
 * ends. */
[[nodiscard]] bool shared_run_wait(struct work_task *task, int64_t now_ms);

/* For a task that will never run again. Lets the process drop the shard's state, if it has any. */
void shared_run_unload(struct work_task *task);

/* Takes the beginning of a line from the socket. */
void shared_run_handle_line(struct worker *worker, struct span line, enum line_part part);

/* Warns if a line of standard output was meant for the socket. */
void shared_run_check_output(const struct worker *worker, struct span line);

/* Ends the run, and with it the effect of its prefix. [status] is that of the process if that
 * has ended, and otherwise 0. */
void shared_run_end(struct work_task *task, int status);

#endif
