/* The work on one shard, under one owner epoch.
 *
 *     RESTING <--> RUNNING --> STOPPING
 *        ^                        |
 *        '------------------------'
 *
 * A task that was revoked never starts its command again. As soon as it rests, beats carry its last
 * report and its release, until one of them is accepted (share.h). */
#ifndef CTL_WORK_TASK_H
#define CTL_WORK_TASK_H

#include <stdbool.h>
#include <stdint.h>

#include "rpc/buf.h"
#include "server/ctl/work/backoff.h"
#include "server/ctl/work/command.h"

struct worker;

enum task_state {
    TASK_RESTING,  /* starts the command at rest_until_ms, if it is wanted and the lease is good */
    TASK_RUNNING,  /* the command runs */
    TASK_STOPPING, /* the command has been told to stop */
};

struct task {
    struct task *next;
    struct worker *worker;
    char *shard; /* "jobs/3" */
    int64_t owner_epoch;
    enum task_state state;
    bool is_revoked;
    bool is_left_out;  /* the last beat had no room for it */
    uint64_t releases; /* how many beats have released the shard */

    int64_t position; /* the offset that was told or reported last */
    struct buf metadata;
    double load; /* negative: none was reported */
    /* Numbers of reports: the last one, the last one that a beat has carried, and the last one that
     * the cluster has stored. */
    uint64_t reported;
    uint64_t sent;
    uint64_t saved;

    struct command *command;
    bool has_reported; /* the running command has reported something */
    bool has_run;      /* with --cron: this task has begun the run that [position] names */
    int64_t stop_kill_at_ms;
    int64_t rest_until_ms;
    struct backoff restarts;
};

struct task *task_new(struct worker *worker, const char *shard, int64_t owner_epoch);
/* No command may be running. */
void task_free(struct task *task);

/* Sets the position that the next beat carries. */
void task_report(struct task *task, int64_t offset, struct span metadata);

/* Does what is due. Returns the time when it must be called again. */
int64_t task_turn(struct task *task, int64_t now_ms);

/* Tells the guard that the lease has changed. */
void task_renew(struct task *task);

/* Asks a running command to stop. It is killed after --stop-timeout at the latest. */
void task_stop(struct task *task, int64_t now_ms);

/* Whether no command runs, and none will. */
bool task_is_over(const struct task *task);

static inline bool task_is_unsaved(const struct task *task)
{
    return task->reported > task->saved;
}

#endif
