#include "server/ctl/work/cron_job.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "rpc/base/minmax.h"
#include "server/ctl/work/worker.h"
#include "server/system/log/log.h"

enum { SECOND_MS = 1000, BEGUN = 0, OVER = 1, SCHEDULE_BYTES = 256, TEXT_BYTES = 512 };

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

static void copy_text(const struct work_task *task, char text[TEXT_BYTES])
{
    memset(text, 0, TEXT_BYTES);
    if (task->metadata.len > 0) {
        memcpy(text, task->metadata.data, min(task->metadata.len, TEXT_BYTES - 1));
    }
}

static void record_run(struct work_task *task, int64_t time_s, int stage, const char *what)
{
    char text[TEXT_BYTES];
    char previous[24];
    copy_text(task, text);
    bool has_previous =
        stage == BEGUN && sscanf(text, "%*s %23s", previous) == 1 && strcmp(previous, "new") != 0;
    if (task->job.next_s <= time_s) {
        task->job.next_s = cron_after(&task->worker->options.cron, time_s);
    }
    snprintf(text, sizeof text, "%s %s next=%s", date_of(time_s).text, what,
             date_of(task->job.next_s).text);
    if (has_previous) {
        size_t len = strlen(text);
        snprintf(text + len, sizeof text - len, " previous=%s",
                 strcmp(previous, "begun") == 0 ? "interrupted" : previous);
    }
    const char *schedule = task->worker->options.schedule;
    snprintf(text + strlen(text), sizeof text - strlen(text), " schedule=%.*s%s", SCHEDULE_BYTES,
             schedule, strlen(schedule) > SCHEDULE_BYTES ? "..." : "");
    task_report(task, time_s * SECOND_MS + stage, span_from_cstr(text));
    task->has_run = stage == BEGUN;
}

int64_t cron_job_time_s(const struct work_task *task)
{
    return task->offset / SECOND_MS;
}

void cron_job_end(struct work_task *task, bool is_interrupted, const char *how)
{
    task->has_run = task->job.is_overdue = task->job.has_timed_out = false;
    if (!is_interrupted) {
        record_run(task, cron_job_time_s(task), OVER, how);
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
    if (!task->job.is_overdue && running_ms >= SECOND_MS &&
        wall_ms / SECOND_MS >= task->job.next_s) {
        task->job.is_overdue = true;
        log_event(LOG_LEVEL_WARN, "run_overdue shard=%s scheduled=%s effect=\"%s\"", task->shard,
                  date_of(cron_job_time_s(task)).text,
                  "the next run waits for its end, or for --run-timeout");
    }
    /* A run that never reports may take its whole interval, even if it has started late. */
    if (task->stall.checked_ms == 0 &&
        running_ms / SECOND_MS >= task->job.next_s - cron_job_time_s(task)) {
        task->stall = (struct stall){.checked_ms = now_ms, .exempt_ms = running_ms};
    }
    return now_ms + min(SECOND_MS, limit_ms - running_ms);
}

/* Continues from the previous owner's state, which may have had another schedule. */
static void load_state(struct work_task *task, int64_t now_s)
{
    char text[TEXT_BYTES];
    char result[24];
    char next[32];
    struct tm at = {0};
    int64_t last_s = cron_job_time_s(task);
    copy_text(task, text);
    bool has_next = sscanf(text, "%*s %23s next=%31s", result, next) == 2 &&
                    strptime(next, "%FT%TZ", &at) != NULL;
    int64_t stored_s = has_next ? timegm(&at) : 0;
    task->job.next_s =
        cron_after(&task->worker->options.cron, max(last_s, min(stored_s - 1, now_s)));
    if (has_next && strncmp(result, "status=", strlen("status=")) == 0 &&
        strcmp(result, "status=0") != 0) {
        failures_add(&task->failures, result); /* the job is failing until a run succeeds */
    }
    const char *mark = strstr(text, " schedule=");
    bool is_current =
        stored_s == task->job.next_s && mark != NULL &&
        strncmp(mark + strlen(" schedule="), task->worker->options.schedule, SCHEDULE_BYTES) == 0;
    if (has_next && !is_current && task->offset % SECOND_MS == OVER) {
        record_run(task, last_s, OVER, result);
    }
}

static void check_clock(struct work_task *task, int64_t now_s)
{
    bool is_behind = now_s + CRON_LATE_S < cron_job_time_s(task);
    if (is_behind && !task->job.is_clock_behind) {
        log_event(LOG_LEVEL_WARN, "clock_behind shard=%s last_run=%s hint=\"%s\"", task->shard,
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
    record_run(task, cron_job_time_s(task), repeats ? BEGUN : OVER,
               repeats ? "begun" : "interrupted");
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
        record_run(task, next_s, BEGUN, "begun");
    } else {
        record_run(task, now_s, OVER, "missed");
    }
}

int64_t cron_job_wait_ms(struct work_task *task, int64_t wall_ms)
{
    int64_t now_s = wall_ms / SECOND_MS;
    int64_t old_next_s = task->job.next_s;
    if (task->offset <= 0) {
        record_run(task, now_s, OVER, "new");
    } else if (task->job.next_s == 0) {
        load_state(task, now_s);
    }
    check_clock(task, now_s);
    if (!task->has_run && task->offset % SECOND_MS == BEGUN) {
        recover_interrupted(task);
    }
    if (!task->has_run && now_s >= task->job.next_s) {
        begin_run(task, now_s);
    }
    if (task->job.next_s != old_next_s) {
        log_event(LOG_LEVEL_INFO, "scheduled shard=%s next_run=%s", task->shard,
                  date_of(task->job.next_s).text);
    }
    /* Somebody may set the clock, so the task looks at it each second. */
    return task->has_run && !task_is_unsaved(task) ? 0 : SECOND_MS - wall_ms % SECOND_MS;
}
