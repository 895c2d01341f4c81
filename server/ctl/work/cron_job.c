#include "server/ctl/work/cron_job.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "rpc/base/minmax.h"
#include "server/ctl/work/worker.h"
#include "server/system/log/log.h"

enum { SECOND_MS = 1000, SCHEDULE_BYTES = 256 };

struct date {
    char text[32];
};

static struct date date_of(int64_t time_s)
{
    struct date date = {"never"};
    struct tm at;
    if (gmtime_r(&(time_t){(time_t)time_s}, &at) != NULL) {
        strftime(date.text, sizeof date.text, "%FT%TZ", &at);
    }
    return date;
}

static void copy_text(const struct work_task *task, char text[CRON_JOB_TEXT_BYTES])
{
    memset(text, 0, CRON_JOB_TEXT_BYTES);
    if (task->metadata.len > 0) {
        memcpy(text, task->metadata.data, min(task->metadata.len, CRON_JOB_TEXT_BYTES - 1));
    }
}

enum cron_stage cron_job_stage(int64_t offset)
{
    return (enum cron_stage)(offset % SECOND_MS % CRON_STAGES);
}

bool cron_job_can_repeat(int64_t offset)
{
    /* A repeat passes through all stages, and must not reach the offsets of the next second. */
    return offset % SECOND_MS + CRON_STAGES < SECOND_MS;
}

bool cron_job_is_failure(const char *result)
{
    bool has_status = strncmp(result, "status=", strlen("status=")) == 0;
    return has_status && strcmp(result, "status=0") != 0;
}

/* The offset for the [stage] of the run at [time_s]. That of a repeat is above the first run's. */
static int64_t offset_of(const struct work_task *task, int64_t time_s, enum cron_stage stage)
{
    int64_t offset = time_s == cron_job_time_s(task) ? task->offset : time_s * SECOND_MS;
    while (cron_job_stage(offset) != stage) {
        offset++;
    }
    return offset;
}

/* Appends the result of the task's previous run, if it had one. */
static void append_previous(const struct work_task *task, char text[CRON_JOB_TEXT_BYTES])
{
    char old_text[CRON_JOB_TEXT_BYTES];
    char result[24];
    copy_text(task, old_text);
    bool has_result = sscanf(old_text, "%*s %23s", result) == 1;
    if (!has_result || strcmp(result, "new") == 0) {
        return;
    }
    size_t len = strlen(text);
    snprintf(text + len, CRON_JOB_TEXT_BYTES - len, " previous=%s",
             strcmp(result, "begun") == 0 ? "interrupted" : result);
}

/* Whether the job has gone on to a later time, and the leader has not accepted that yet. */
static bool is_time_unsaved(const struct work_task *task)
{
    return task->job.fallback.report > task->saved;
}

static void keep_fallback(struct work_task *task)
{
    struct cron_fallback *fallback = &task->job.fallback;
    fallback->report = task->reported + 1;
    fallback->offset = task->offset;
    fallback->next_s = task->job.next_s;
    copy_text(task, fallback->text);
}

void cron_job_fall_back(struct work_task *task, struct span reason, int64_t now_ms)
{
    if (!is_time_unsaved(task)) {
        return;
    }
    struct cron_fallback *fallback = &task->job.fallback;
    fallback->report = 0;
    task->has_run = false;
    task->job.next_s = fallback->next_s;
    task->offset = fallback->offset;
    /* The later time may have overwritten the previous run's result before that was sent. */
    task_report(task, fallback->offset, span_from_cstr(fallback->text));

    failures_note_line(&task->failures, reason);
    failures_add(&task->failures, "run rejected");
    task->worker->stats.failures++;
    task->restart_at_ms = now_ms + backoff_next(&task->restarts);
}

/* Reports the offset and the text for the run at [time_s], and schedules the next run. */
static void record_run(struct work_task *task,
                       int64_t time_s,
                       enum cron_stage stage,
                       const char *result)
{
    if (time_s > cron_job_time_s(task)) {
        keep_fallback(task);
    }
    if (task->job.next_s <= time_s) {
        task->job.next_s = cron_after(&task->worker->options.cron, time_s);
    }

    char text[CRON_JOB_TEXT_BYTES];
    snprintf(text, sizeof text, "%s %s next=%s", date_of(time_s).text, result,
             date_of(task->job.next_s).text);
    if (stage == CRON_STAGE_BEGUN) {
        append_previous(task, text);
    }
    const char *schedule = task->worker->options.schedule;
    snprintf(text + strlen(text), sizeof text - strlen(text), " schedule=%.*s%s", SCHEDULE_BYTES,
             schedule, strlen(schedule) > SCHEDULE_BYTES ? "..." : "");

    task_report(task, offset_of(task, time_s, stage), span_from_cstr(text));
    task->has_run = stage == CRON_STAGE_BEGUN;
}

int64_t cron_job_time_s(const struct work_task *task)
{
    return task->offset / SECOND_MS;
}

void cron_job_end(struct work_task *task, bool is_interrupted, const char *how)
{
    task->has_run = false;
    task->job.is_overdue = false;
    task->job.has_timed_out = false;
    /* An interrupted run stays begun, for recover_interrupted() here or at the next owner. */
    if (!is_interrupted) {
        record_run(task, cron_job_time_s(task), CRON_STAGE_OVER, how);
    }
}

int64_t cron_job_check_run(struct work_task *task, int64_t now_ms, int64_t wall_ms)
{
    int64_t limit_ms = task->worker->options.run_timeout_ms;
    int64_t running_ms = now_ms - task->started_ms;
    if (running_ms >= limit_ms) {
        log_event(LOG_LEVEL_WARN, "run_timeout shard=%s scheduled=%s limit_ms=%lld", task->shard,
                  date_of(cron_job_time_s(task)).text, (long long)limit_ms);
        task->job.has_timed_out = true;
        task_stop(task, now_ms);
        return now_ms;
    }

    bool delays_next_run = running_ms >= SECOND_MS && wall_ms / SECOND_MS >= task->job.next_s;
    if (delays_next_run && !task->job.is_overdue) {
        task->job.is_overdue = true;
        log_event(LOG_LEVEL_WARN, "run_overdue shard=%s scheduled=%s effect=\"%s\"", task->shard,
                  date_of(cron_job_time_s(task)).text,
                  "the next run waits for its end, or for --run-timeout");
    }

    /* A run that never reports may take its whole interval, even if it has started late. */
    bool is_stall_check_running = task->stall.checked_ms != 0;
    if (!is_stall_check_running &&
        running_ms / SECOND_MS >= task->job.next_s - cron_job_time_s(task)) {
        task->stall = (struct stall){.checked_ms = now_ms, .exempt_ms = running_ms};
    }
    return now_ms + min(SECOND_MS, limit_ms - running_ms);
}

struct stored_run {
    char result[24];
    int64_t next_s;
};

/* Returns false unless [text] begins with "TIME RESULT next=TIME". */
static bool parse_text(const char *text, struct stored_run *run)
{
    char next[32];
    struct tm at = {0};
    if (sscanf(text, "%*s %23s next=%31s", run->result, next) != 2) {
        return false;
    }
    if (strptime(next, "%FT%TZ", &at) == NULL) {
        return false;
    }
    run->next_s = timegm(&at);
    return true;
}

/* The stage of the task's last run. The shard may have had other work before, and the last digits
 * of that offset must not be taken for a repeat. */
static enum cron_stage stage_of(const struct work_task *task)
{
    bool is_repeat = task->offset % SECOND_MS > CRON_STAGE_OVER;
    if (is_repeat) {
        char text[CRON_JOB_TEXT_BYTES];
        struct stored_run stored;
        copy_text(task, text);
        if (!parse_text(text, &stored)) {
            return CRON_STAGE_OVER;
        }
    }
    return cron_job_stage(task->offset);
}

static bool has_schedule(const char *text, const char *schedule)
{
    const char *mark = strstr(text, " schedule=");
    return mark != NULL && strncmp(mark + strlen(" schedule="), schedule, SCHEDULE_BYTES) == 0;
}

/* Continues from the previous owner's state, which may have had another schedule. */
static void load_state(struct work_task *task, int64_t now_s)
{
    const struct options *options = &task->worker->options;
    char text[CRON_JOB_TEXT_BYTES];
    struct stored_run stored = {0};
    copy_text(task, text);
    bool is_valid = parse_text(text, &stored);

    /* No run was missed before the stored next time, whatever our own schedule has there. */
    int64_t last_s = cron_job_time_s(task);
    int64_t done_until_s = max(last_s, min(stored.next_s - 1, now_s));
    task->job.next_s = cron_after(&options->cron, done_until_s);
    if (!is_valid) {
        return;
    }

    if (cron_job_is_failure(stored.result)) {
        failures_add(&task->failures, stored.result); /* the job is failing until a run succeeds */
    }

    /* Operators read the schedule and the next run in the text, so an outdated one is replaced. */
    bool is_current = stored.next_s == task->job.next_s && has_schedule(text, options->schedule);
    if (!is_current && stage_of(task) == CRON_STAGE_OVER) {
        record_run(task, last_s, CRON_STAGE_OVER, stored.result);
    }
}

static void check_clock(struct work_task *task, int64_t now_s)
{
    bool is_behind = now_s + CRON_LATE_S < cron_job_time_s(task);
    if (is_behind && !task->job.is_clock_behind) {
        log_event(LOG_LEVEL_WARN, "clock_behind shard=%s last_run=%s advice=\"%s\"", task->shard,
                  date_of(cron_job_time_s(task)).text,
                  "nothing runs until then; if this clock is correct, reset the job with rosterctl "
                  "group seek");
    }
    task->job.is_clock_behind = is_behind;
}

static void recover_interrupted(struct work_task *task)
{
    bool repeats = task->worker->options.repeats_interrupted;
    log_event(LOG_LEVEL_WARN, "run_interrupted shard=%s scheduled=%s effect=\"it is %s\"",
              task->shard, date_of(cron_job_time_s(task)).text,
              repeats ? "repeated" : "not repeated");
    if (repeats) {
        record_run(task, cron_job_time_s(task), CRON_STAGE_BEGUN, "begun");
    } else {
        record_run(task, cron_job_time_s(task), CRON_STAGE_OVER, "interrupted");
    }
}

static void begin_repeat(struct work_task *task)
{
    log_event(LOG_LEVEL_INFO, "run_requested shard=%s scheduled=%s", task->shard,
              date_of(cron_job_time_s(task)).text);
    record_run(task, cron_job_time_s(task), CRON_STAGE_BEGUN, "begun");
}

static void begin_run(struct work_task *task, int64_t now_s)
{
    const struct options *options = &task->worker->options;
    int64_t first_s = task->job.next_s;
    int64_t next_s = cron_next(&options->cron, options->missed, first_s - 1, now_s);
    if (next_s > first_s) {
        log_event(LOG_LEVEL_WARN, "runs_missed shard=%s first=%s next_run=%s", task->shard,
                  date_of(first_s).text, date_of(next_s).text);
    }
    if (next_s <= now_s) {
        record_run(task, next_s, CRON_STAGE_BEGUN, "begun");
    } else {
        record_run(task, now_s, CRON_STAGE_OVER, "missed");
    }
}

int64_t cron_job_wait_ms(struct work_task *task, int64_t wall_ms)
{
    int64_t now_s = wall_ms / SECOND_MS;
    int64_t old_next_s = task->job.next_s;
    if (task->offset <= 0) {
        record_run(task, now_s, CRON_STAGE_OVER, "new");
    } else if (task->job.next_s == 0) {
        load_state(task, now_s);
    }
    check_clock(task, now_s);

    /* A run that has begun, but that this task does not carry on, was interrupted. */
    if (!task->has_run && stage_of(task) == CRON_STAGE_BEGUN) {
        recover_interrupted(task);
    }
    if (!task->has_run && stage_of(task) == CRON_STAGE_REQUESTED) {
        begin_repeat(task);
    }
    /* The job takes one step ahead at a time, so that its fallback is a time that was accepted. */
    bool is_due = now_s >= task->job.next_s;
    if (!task->has_run && is_due && !is_time_unsaved(task)) {
        begin_run(task, now_s);
    }
    if (task->job.next_s != old_next_s) {
        log_event(LOG_LEVEL_INFO, "scheduled shard=%s next_run=%s", task->shard,
                  date_of(task->job.next_s).text);
    }

    /* Until the start is committed, the next owner would not know of this run, and repeat it. */
    bool is_start_committed = task->has_run && !task_is_unsaved(task);
    if (is_start_committed) {
        return 0;
    }
    /* Somebody may set the clock, so the task looks at it each second. */
    return SECOND_MS - wall_ms % SECOND_MS;
}
