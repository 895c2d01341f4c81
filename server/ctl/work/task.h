/* A task runs and restarts the command for one shard under one owner epoch.
 *
 *     IDLE <--> RUNNING --> STOPPING
 *       ^                      |
 *       '----------------------'
 *
 * A revoked task never restarts its command. Once it is idle, heartbeats carry its last offset and
 * its release until one is accepted (assignment.h).
 *
 * A command that reports "finish" is stopped. Once the task is idle, heartbeats carry the
 * finish with the last offset. The leader then revokes the shard, or rejects, which restarts the
 * command. The line is ignored if the command has already been told to stop.
 *
 * The other kinds of task run --prepare or --discard, for a shard that this member does not work
 * on. Only a warm-up is repeated if it fails. A shard has at most one such task. While it has one,
 * its work is *blocked* and does not start, so the shard's commands never overlap.
 *
 * With --all-shards, "the command" of a task is its part of one process: see runner.h. */
#ifndef CTL_WORK_TASK_H
#define CTL_WORK_TASK_H

#include <stdint.h>

#include "rpc/base/buf.h"
#include "server/ctl/work/backoff.h"
#include "server/ctl/work/command.h"
#include "server/ctl/work/cron_job.h"
#include "server/ctl/work/failures.h"
#include "server/ctl/work/lease.h"
#include "server/ctl/work/prefix.h"
#include "server/ctl/work/shared_run.h"
#include "server/ctl/work/stall.h"

struct worker;

enum task_state {
    TASK_IDLE,     /* starts the command at restart_at_ms, if assigned and the lease is valid */
    TASK_RUNNING,  /* the command runs */
    TASK_STOPPING, /* the command has been signalled to stop */
};

enum task_kind {
    TASK_WORK,
    TASK_WARMUP,  /* --prepare, for a move that waits for it */
    TASK_STANDBY, /* --prepare, for which nothing waits */
    TASK_DISCARD,
};

struct work_task {
    struct work_task *next;
    struct worker *worker;
    char *shard; /* "jobs/3" */
    int64_t owner_epoch;
    struct lease lease; /* the last one that covered this shard and owner epoch */
    enum task_state state;
    bool is_revoked;
    bool may_finish;   /* a release or the shutdown waits for the current cron run */
    bool is_left_out;  /* the last heartbeat had no room for it */
    uint64_t releases; /* how many heartbeats have released the shard */

    int64_t offset;      /* the highest that was received or reported */
    struct buf metadata; /* as the cluster stores it: offset_metadata.h */
    bool is_rewritten; /* [offset] has had other metadata, which a delayed heartbeat may restore */
    bool has_final_repeat; /* the shutdown has reported that position once more */
    bool is_at_end;        /* the command has finished the shard */
    double load;           /* negative: none was reported */
    int64_t lag;           /* likewise */
    int64_t time_lag_ms;   /* likewise */
    /* Sequence numbers of offset reports: the latest, the last sent and the last committed. */
    uint64_t reported;
    uint64_t sent;
    uint64_t saved;
    int64_t lower_offset; /* the last report, if it is below [offset] and unsent; otherwise -1 */
    bool is_last_report_lower; /* of this run, whether or not it is sent */

    enum task_kind kind;
    bool is_ready;    /* a task of another kind than TASK_WORK has done its job */
    bool is_dropped;  /* its copy was wanted for nothing at some time, so no work may get it */
    bool is_end_sent; /* a heartbeat was sent after the end of such a task */
    struct buf owner_address;
    const char *blocker;      /* "prepare" or "discard" while the work is blocked; otherwise NULL */
    int64_t blocked_fails_ms; /* when blocked work next counts as failing */

    struct work_command *command; /* NULL with --all-shards */
    struct shared_run run;        /* with --all-shards */
    bool has_failed;              /* see task_fail() */
    bool has_failed_check;        /* the last failure was that of --check */
    const char *position_error;   /* why an offset or cursor of this run was rejected, or NULL */
    bool has_reported;            /* the running command has reported something */
    bool has_run;                 /* with --cron: this task has begun the run that [offset] names */
    struct prefix prefix;
    struct cron_job job;
    struct failures failures;
    struct stall stall;
    const struct stall_cause *stall_cause; /* NULL: unknown */
    int64_t started_ms;
    int64_t started_offset;  /* [offset] when the command was started */
    int stop_signals_before; /* signals_stop_count() when the command was started */
    int64_t stop_kill_at_ms;
    int64_t restart_at_ms;
    struct backoff restarts;
};

/* Adds a task to the worker's list. It begins with the member's lease. */
struct work_task *task_add(struct worker *worker, const char *shard, int64_t owner_epoch);
/* No command may be running. */
void task_free(struct work_task *task);

/* Sets the offset for the next heartbeat, and copies [metadata]. A lower offset does not replace
 * the task's position, and becomes its [lower_offset]. */
void task_report(struct work_task *task, int64_t offset, struct span metadata);

/* Counts a finish that the leader has rejected as a failure. The command restarts after a backoff.
 */
void task_fail_finish(struct work_task *task, struct span reason, int64_t now_ms);

/* Blocks new work, or changes what blocked work waits for. [blocker] must be a literal. */
void task_block(struct work_task *task, const char *blocker);
void task_unblock(struct work_task *task);

/* Starts, stops or kills the command as needed. Returns when to call it again. */
int64_t task_tick(struct work_task *task, int64_t now_ms);

/* Gives the task and its shim the member's lease, which must cover the task. */
void task_renew(struct work_task *task);

/* Asks a running command to stop. It is killed at task_kill_at_ms(). */
void task_stop(struct work_task *task, int64_t now_ms);

/* Like task_stop(), without a grace period. */
void task_kill(struct work_task *task, int64_t now_ms);

/* Like task_stop(), but the run counts as a failure, unless it was already told to stop. */
void task_fail(struct work_task *task, struct span error, int64_t now_ms);

/* Like task_fail(), with the error of --check. A load is only stopped. */
void task_fail_check(struct work_task *task, int64_t now_ms);

/* For the runner: the command has ended, and nothing of it runs any more. */
void task_end_run(struct work_task *task, struct shim_report report);

/* Whether the command was told to stop. A shim does that by itself when the lease ends. */
bool task_is_stopped(const struct work_task *task, int64_t now_ms);

/* When a running command must have ended. */
int64_t task_kill_at_ms(const struct work_task *task);

/* Whether no command runs, and none will. */
bool task_is_over(const struct work_task *task);

static inline bool task_is_unsaved(const struct work_task *task)
{
    return task->reported > task->saved;
}

#endif
