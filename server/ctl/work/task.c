#include "server/ctl/work/task.h"

#include <stdio.h>
#include <string.h>
#include <sys/wait.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "server/ctl/work/cron_job.h"
#include "server/ctl/work/environment.h"
#include "server/ctl/work/lines.h"
#include "server/ctl/work/worker.h"
#include "server/system/clock.h"
#include "server/system/log/log.h"

/* A shim that is later than this is killed. LEASE_KILL_MARGIN_MS leaves time for that. */
enum { RESTART_FIRST_MS = 500, SHIM_LATE_MS = 100 };

/* Time budget for starting commands in one loop iteration, so that heartbeats are not delayed. */
enum { STARTS_MS = 50 };

/* A command that has run this long is no longer failing. */
enum { HEALTHY_MS = 60000 };

static struct log_rate warning_rate;

struct work_task *task_new(struct worker *worker, const char *shard, int64_t owner_epoch)
{
    struct work_task *task = memory_alloc(sizeof *task);
    *task = (struct work_task){
        .worker = worker,
        .shard = memory_strdup(shard),
        .owner_epoch = owner_epoch,
        .load = -1,
        .lag = -1,
        .restarts = {.first_ms = RESTART_FIRST_MS, .max_ms = worker->options.restart_pause_max_ms},
    };
    return task;
}

void task_free(struct work_task *task)
{
    ensure(task->command == NULL);
    buf_close(&task->metadata);
    buf_close(&task->owner_address);
    free(task->shard);
    free(task);
}

void task_report(struct work_task *task, int64_t offset, struct span metadata)
{
    if (offset < task->offset) {
        log_limited(&warning_rate, LOG_LEVEL_WARN,
                    "offset_ignored shard=%s offset=%lld hint=\"%s\"", task->shard,
                    (long long)offset,
                    "offsets cannot decrease; use rosterctl group seek to rewind");
        return;
    }
    task->offset = offset;
    task->metadata.len = 0;
    buf_append(&task->metadata, metadata.data, metadata.len);
    task->reported++;
    task->has_reported = task->worker->has_checked_offsets = true;
}

/* ---- The command ---- */

/* Returns false if the line is not a report. */
static bool handle_report(struct work_task *task, struct span line)
{
    struct offset_report offset_report;
    int64_t old_offset = task->offset;
    if (task->worker->options.schedule == NULL && lines_parse_offset(line, &offset_report)) {
        task_report(task, offset_report.offset, offset_report.metadata);
    } else if (!lines_parse_load(line, &task->load) && !lines_parse_lag(line, &task->lag) &&
               !span_equal(line, SPAN_LITERAL("alive"))) {
        return false;
    }
    task->worker->stats.has_succeeded |= task->offset > old_offset;
    if (task->state == TASK_RUNNING) { /* a hung command may still report on SIGTERM */
        int64_t now_ms = clock_boottime_ms();
        bool has_recovered =
            task->offset > old_offset || now_ms - task->started_ms >= task->worker->stall_ms;
        stall_note_report(&task->stall, has_recovered, now_ms);
    }
    return true;
}

static void on_line(void *ctx, int fd, struct span line, bool is_whole)
{
    struct work_task *task = ctx;
    bool may_report = fd == STDOUT_FILENO && is_whole && !task->is_warmup;
    if (!may_report || !handle_report(task, line)) {
        output_put(&task->worker->outputs[fd == STDOUT_FILENO ? 0 : 1],
                   task->worker->options.omits_prefix ? NULL : task->shard, line);
    }
    if (fd == STDERR_FILENO) {
        failures_note_line(&task->failures, line);
    }
}

static void warn_if_no_offset(const struct work_task *task)
{
    if (!task->worker->has_checked_offsets) {
        task->worker->has_checked_offsets = true;
        log_event(LOG_LEVEL_WARN, "no_offset shard=%s hint=\"%s\"", task->shard,
                  "no offset was committed; if the command prints 'offset N', it must flush its "
                  "standard output after each line");
    }
}

/* "status=1", "signal=9" */
static void describe_status(int status, char *text, size_t size)
{
    if (WIFSIGNALED(status)) {
        snprintf(text, size, "signal=%d", WTERMSIG(status));
    } else {
        snprintf(text, size, "status=%d", WEXITSTATUS(status));
    }
}

static bool is_stopped(const struct work_task *task, int64_t now_ms)
{
    return task->state == TASK_STOPPING || !lease_is_valid(&task->worker->lease, now_ms);
}

static void on_warmup_end(void *ctx, int status, int leftovers)
{
    struct work_task *task = ctx;
    char how[24];
    (void)leftovers;
    describe_status(status, how, sizeof how);
    task->is_ready = !is_stopped(task, clock_boottime_ms());
    log_event(status != 0 && task->is_ready ? LOG_LEVEL_WARN : LOG_LEVEL_INFO, "%s shard=%s %s",
              task->is_ready ? "prepared" : "prepare_stopped", task->shard, how);
    task->command = NULL;
    task->state = TASK_IDLE;
}

static void on_end(void *ctx, int status, int leftovers)
{
    struct work_task *task = ctx;
    bool has_cron = task->worker->options.schedule != NULL;
    int64_t now_ms = clock_boottime_ms();
    bool was_stopped = is_stopped(task, now_ms);
    bool is_timeout = task->job.has_timed_out;
    bool is_interrupted = !is_timeout && (WIFSIGNALED(status) || (was_stopped && status != 0));
    char how[24] = "status=timeout";
    if (!is_timeout) {
        describe_status(status, how, sizeof how);
    }
    if (is_timeout || (status != 0 && !was_stopped)) {
        failures_add(&task->failures, how);
        task->worker->stats.command_failures++;
    } else if (was_stopped) {
        warn_if_no_offset(task);
    } else {
        task->failures.count = 0;
        task->worker->stats.has_succeeded = true;
    }
    if (status == 0 || task->has_reported) {
        backoff_reset(&task->restarts);
    }
    if (!was_stopped || has_cron || !stall_is_detected(&task->stall, task->worker->stall_ms)) {
        task->stall = (struct stall){0};
    }
    if (leftovers > 0) {
        log_limited(&warning_rate, LOG_LEVEL_WARN, "children_stopped shard=%s count=%d hint=\"%s\"",
                    task->shard, leftovers,
                    "the command exited before its background processes; make it wait for them");
    }
    bool pauses = !was_stopped && (!has_cron || is_interrupted);
    int64_t pause_ms = pauses ? backoff_next(&task->restarts) : 0;
    log_event(status == 0 || was_stopped ? LOG_LEVEL_INFO : LOG_LEVEL_WARN,
              "%s shard=%s %s offset=%lld pause_ms=%lld", was_stopped ? "stopped" : "ended",
              task->shard, how, (long long)task->offset, (long long)pause_ms);
    task->command = NULL;
    task->state = TASK_IDLE;
    task->restart_at_ms = now_ms + pause_ms;
    if (has_cron) {
        cron_job_end(task, is_interrupted, how);
    }
}

static struct shim_deadlines deadlines_of(const struct work_task *task)
{
    const struct lease *lease = &task->worker->lease;
    struct shim_deadlines deadlines = {lease->term_at_ms, lease->kill_at_ms,
                                       task->worker->options.stop_timeout_ms,
                                       task->worker->options.kill_mode};
    if (task->state == TASK_STOPPING) {
        deadlines.term_at_ms = 0;
        if (task->stop_kill_at_ms < deadlines.kill_at_ms) {
            deadlines.kill_at_ms = task->stop_kill_at_ms;
        }
    }
    return deadlines;
}

void task_renew(struct work_task *task)
{
    if (task->command != NULL) {
        struct shim_deadlines deadlines = deadlines_of(task);
        command_set_deadlines(task->command, &deadlines);
    }
}

void task_stop(struct work_task *task, int64_t now_ms)
{
    if (task->state == TASK_RUNNING) {
        task->state = TASK_STOPPING;
        task->stop_kill_at_ms = now_ms + task->worker->options.stop_timeout_ms;
        task_renew(task);
    }
}

static void start(struct work_task *task, int64_t now_ms)
{
    struct worker *worker = task->worker;
    struct environment environment;
    environment_init(&environment, &worker->options, task);
    char *prepare_argv[] = {(char[]){"/bin/sh"}, (char[]){"-c"},
                            (char *)(uintptr_t)worker->options.prepare, NULL};
    struct command_spec spec = {
        .argv = task->is_warmup ? prepare_argv : worker->options.argv,
        .env = environment.entries,
        .files = &worker->files,
        .ctx = task,
        .line = on_line,
        .end = task->is_warmup ? on_warmup_end : on_end,
    };
    struct shim_deadlines deadlines = deadlines_of(task);
    int error;
    task->command = command_start(&worker->loop, &spec, &deadlines, &error);
    environment_close(&environment);
    task->has_reported = false;
    task->started_ms = now_ms;
    task->failures.last_line[0] = '\0';
    if (task->command != NULL && task->is_warmup) {
        task->state = TASK_RUNNING;
        log_event(LOG_LEVEL_INFO, "preparing shard=%s offset=%lld", task->shard,
                  (long long)task->offset);
    } else if (task->command != NULL) {
        task->state = TASK_RUNNING;
        worker->stats.command_starts++;
        log_event(LOG_LEVEL_INFO, "started shard=%s shim=%d offset=%lld owner_epoch=%lld",
                  task->shard, (int)command_shim_pid(task->command), (long long)task->offset,
                  (long long)task->owner_epoch);
    } else {
        failures_add(&task->failures, uv_strerror(error));
        worker->stats.command_failures += !task->is_warmup;
        task->may_finish = false;
        task->restart_at_ms = now_ms + backoff_next(&task->restarts);
        log_event(LOG_LEVEL_ERROR, "cannot_start shard=%s reason=\"%s\" retry_in_ms=%lld",
                  task->shard, uv_strerror(error), (long long)(task->restart_at_ms - now_ms));
    }
}

/* ---- States ---- */

static bool is_wanted(const struct work_task *task)
{
    return (!task->is_revoked || (task->may_finish && task->has_run)) && !task->is_ready &&
           !task->worker->is_stopping;
}

bool task_is_over(const struct work_task *task)
{
    return task->state == TASK_IDLE && !is_wanted(task);
}

static int64_t tick_idle(struct work_task *task, int64_t now_ms)
{
    if (!is_wanted(task) || !lease_is_valid(&task->worker->lease, now_ms)) {
        return INT64_MAX;
    }
    if (now_ms < task->restart_at_ms) {
        return task->restart_at_ms;
    }
    bool is_scheduled = task->worker->options.schedule != NULL && !task->is_warmup;
    int64_t wait_ms = is_scheduled ? cron_job_wait_ms(task, clock_wall_ms()) : 0;
    if (wait_ms == 0 && clock_boottime_ms() < now_ms + STARTS_MS) {
        start(task, now_ms);
    }
    return now_ms + wait_ms;
}

/* Returns when to call it again. */
static int64_t check_health(struct work_task *task, int64_t now_ms)
{
    if (task->worker->options.schedule != NULL) {
        return cron_job_check_run(task, now_ms, clock_wall_ms());
    }
    if (now_ms < task->started_ms + HEALTHY_MS) {
        return task->started_ms + HEALTHY_MS;
    }
    task->failures.count = 0;
    task->worker->stats.has_succeeded = true;
    backoff_reset(&task->restarts);
    warn_if_no_offset(task);
    return INT64_MAX;
}

static int64_t check_stall(struct work_task *task, int64_t now_ms)
{
    const struct worker *worker = task->worker;
    struct stall *stall = &task->stall;
    bool was_stalled = stall_is_detected(stall, worker->stall_ms);
    int64_t due_ms = stall_tick(stall, worker->stall_ms, !worker->is_output_blocked, now_ms);
    if (!was_stalled && stall_is_detected(stall, worker->stall_ms) && !worker->is_output_blocked) {
        log_limited(&warning_rate, LOG_LEVEL_WARN, "stalled shard=%s silent_ms=%lld hint=\"%s\"",
                    task->shard, (long long)stall->silent_ms,
                    "a command that is only idle must print the line 'alive'");
    }
    if (worker->options.restarts_stalled && stall_take_restart(stall, worker->stall_ms)) {
        log_event(LOG_LEVEL_WARN, "restarting shard=%s silent_ms=%lld", task->shard,
                  (long long)stall->silent_ms);
        task_stop(task, now_ms);
    }
    return due_ms;
}

/* When the lease ends without being renewed, the shim stops the command by itself. The worker then
 * goes to TASK_STOPPING, too. */
static int64_t tick_running(struct work_task *task, int64_t now_ms)
{
    const struct lease *lease = &task->worker->lease;
    if (task->state == TASK_RUNNING) {
        if (is_wanted(task) && lease_is_valid(lease, now_ms)) {
            int64_t due_ms = task->is_warmup ? INT64_MAX : check_health(task, now_ms);
            due_ms = min(due_ms, check_stall(task, now_ms));
            return min(due_ms, lease->term_at_ms);
        }
        task_stop(task, now_ms);
    }
    int64_t kill_at_ms = deadlines_of(task).kill_at_ms;
    if (now_ms < kill_at_ms) {
        return kill_at_ms;
    }
    task->stop_kill_at_ms = kill_at_ms; /* a renewed lease must not put the kill off any more */
    if (now_ms >= kill_at_ms + SHIM_LATE_MS) {
        command_kill_shim(task->command);
    }
    return now_ms + SHIM_LATE_MS;
}

int64_t task_tick(struct work_task *task, int64_t now_ms)
{
    if (task->command != NULL) {
        command_tick(task->command, now_ms);
    }
    return task->state == TASK_IDLE ? tick_idle(task, now_ms) : tick_running(task, now_ms);
}
