/* The work on one partition that this worker owns.
 *
 *     POSITIONING --> RESTING <--> RUNNING --> STOPPING --> HELD --> (released)
 *         |              |  ^                     |          ^
 *         |              |  '--(assigned still)---'          |
 *         '--------------'-----------------------------------'
 *
 * Heartbeats report the partition as owned as long as the task exists. So the coordinator gets the
 * partition back only when no command runs on it and the last report has been committed. */
#ifndef CTL_WORK_TASK_H
#define CTL_WORK_TASK_H

#include <stdbool.h>
#include <stdint.h>

#include "rpc/buf.h"
#include "rpc/uuid.h"
#include "server/ctl/work/backoff.h"
#include "server/ctl/work/command.h"

struct worker;

enum task_state {
    TASK_POSITIONING, /* waits for the offset at which to begin (offsets.h) */
    TASK_RESTING,     /* starts the command at rest_until_ms, if the lease is good */
    TASK_RUNNING,     /* the command runs */
    TASK_STOPPING,    /* the command has been told to stop */
    TASK_HELD,        /* no command runs; the last report is being committed */
};

struct task {
    struct task *next;
    struct worker *worker;
    struct uuid topic_id;
    int32_t partition;
    char *label;       /* "jobs-3"; has the topic's id until its name is known */
    const char *topic; /* NULL: not known yet */
    enum task_state state;
    bool is_assigned;  /* in the last assignment */
    bool was_assigned; /* in the one before; only used while an assignment is read */
    bool is_stale;     /* the command runs with an old ownership epoch */
    bool has_owner_epoch;
    int64_t owner_epoch;

    int64_t position; /* the offset that was committed or reported last */
    struct buf metadata;
    bool lacks_start; /* no offset has been committed, so --start decides */
    /* Numbers of reports: the last one, the last one that was committed, and the one in the commit
     * that is under way (0: none is). */
    uint64_t reported;
    uint64_t committed;
    uint64_t sent;

    struct command *command;
    bool has_reported; /* the running command has reported something */
    int64_t stop_kill_at_ms;
    int64_t commit_by_ms; /* HELD: when an uncommitted report is given up */
    int64_t rest_until_ms;
    struct backoff restarts;
};

/* After COMMIT_PATIENCE the partition is given back even if the last report is not committed. The
 * rebalance timeout that we ask for is --stop-timeout, REVOCATION_SPARE and one session. */
enum { TASK_COMMIT_PATIENCE_MS = 10000, TASK_REVOCATION_SPARE_MS = 15000 };

struct task *task_new(struct worker *worker, struct uuid topic_id, int32_t partition);
/* No command may be running. */
void task_free(struct task *task);

/* Sets the topic's name, which must outlive the task. */
void task_name(struct task *task, const char *topic);

/* Sets the offset at which the command begins, and the metadata that was committed with it. */
void task_begin_at(struct task *task, int64_t offset, struct span metadata);

/* Does what is due. Returns the time when it must be called again. */
int64_t task_turn(struct task *task, int64_t now_ms);

/* Tells the guard that the lease has changed. */
void task_renew(struct task *task);

/* We are not a member of the group any more: kills the command, and gives up its uncommitted
 * report. */
void task_fence(struct task *task);

static inline bool task_is_uncommitted(const struct task *task)
{
    return task->reported > task->committed;
}

/* Whether the partition can be given back. */
bool task_is_over(const struct task *task);

/* Gives up an uncommitted report, and logs that. */
void task_drop_uncommitted(struct task *task, const char *reason);

/* The partition was deleted, so nobody needs its offset. */
void task_is_deleted(struct task *task);

#endif
