/* Schedules the runs of a task with --cron. Their state is stored in the shard's offset, so that it
 * passes to the next owner:
 *
 *     1000 × T       the run scheduled for time T has started
 *     1000 × T + 1   it has finished
 *     1000 × T + 2   `rosterctl cron run` has requested a repeat, with a seek that keeps the text
 *     1000 × T + 3   the repeat has started, and so on
 *
 * The offset rises with each step, so a request that is based on an earlier one is rejected.
 *
 * The offset's text is "TIME RESULT next=TIME". It tells a worker with another schedule that no run
 * was missed before the second time. During a run, " previous=RESULT" follows, because a run that
 * starts at once overwrites the result of the one before. " schedule=SCHEDULE" comes last, for
 * operators (admin/cron_status.h).
 *
 * A command starts only after the start of its run is committed. So regardless of clock skew, no
 * scheduled time runs twice unless --interrupted or an operator asks for it. */
#ifndef SERVER_CTL_WORK_CRON_JOB_H
#define SERVER_CTL_WORK_CRON_JOB_H

#include <stdint.h>

#include "rpc/base/span.h"

struct work_task;

/* The last three digits of the offset, modulo CRON_STAGES. */
enum cron_stage { CRON_STAGE_BEGUN, CRON_STAGE_OVER, CRON_STAGE_REQUESTED, CRON_STAGES };

enum cron_stage cron_job_stage(int64_t offset);
/* Whether the [offset] of a run that is over leaves room for a repeat. */
bool cron_job_can_repeat(int64_t offset);
/* Whether the RESULT is that of a run that has failed by itself, or has timed out. */
bool cron_job_is_failure(const char *result);

enum { CRON_JOB_TEXT_BYTES = 512 };

/* A job's state before it went on to a later time, which the leader may reject. */
struct cron_fallback {
    uint64_t report; /* the work_task.reported that has the later time */
    int64_t offset;
    int64_t next_s;
    char text[CRON_JOB_TEXT_BYTES];
};

/* Initialize with zeros. */
struct cron_job {
    int64_t next_s;     /* the first time that has not run; 0: the stored state is not loaded yet */
    bool is_overdue;    /* the current run has lasted beyond next_s */
    bool has_timed_out; /* the current run was stopped by --run-timeout */
    bool is_clock_behind;
    struct cron_fallback fallback;
};

/* For a task without a command. Reports the beginning of a run if one is due. Returns 0 if its
 * command may start now, and otherwise the milliseconds after which to ask again. */
int64_t cron_job_wait_ms(struct work_task *task, int64_t wall_ms);

/* For a task whose command runs. Warns if it delays the next run, and stops it at --run-timeout.
 * Returns when to call it again; that and [now_ms] are CLOCK_BOOTTIME. */
int64_t cron_job_check_run(struct work_task *task, int64_t now_ms, int64_t wall_ms);

/* The leader has rejected the job's time, because this worker's clock is ahead. Goes back to the
 * state before, and counts a failure, so that the shard moves to another worker. The task tries
 * again after a backoff. [now_ms] is CLOCK_BOOTTIME. */
void cron_job_fall_back(struct work_task *task, struct span reason, int64_t now_ms);

/* The time of the run that has begun, in seconds since 1970. */
int64_t cron_job_time_s(const struct work_task *task);

/* The command has ended. [how] is stored for operators. */
void cron_job_end(struct work_task *task, bool is_interrupted, const char *how);

#endif
