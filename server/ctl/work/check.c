#include "server/ctl/work/check.h"

#include <stdio.h>
#include <sys/wait.h>

#include "rpc/base/minmax.h"
#include "server/ctl/work/environment.h"
#include "server/ctl/work/worker.h"
#include "server/system/clock.h"
#include "server/system/log/log.h"

constexpr int64_t FAILURES_TO_STOP = 3;
/* The doctor takes work with a lower count to have resumed, and a higher one would move it. */
constexpr int64_t FAILURES_TO_SHOW = FAILURES_TO_MOVE - 1;

/* ---- The watched run ---- */

enum run_state { RUN_NONE, RUN_ACTIVE, RUN_STOPPING };

/* The process of --all-shards stays active while some of its shards stop, since a handover has no
 * time limit by default. Only the check would then find that the process is frozen. */
static enum run_state run_state_of(const struct worker *worker, int64_t now_ms)
{
    bool is_ending = shutdown_has_begun(&worker->shutdown);
    if (worker->process.command != nullptr) {
        return is_ending || worker->process.is_killed ? RUN_STOPPING : RUN_ACTIVE;
    }
    for (const struct work_task *task = worker->tasks; task != nullptr; task = task->next) {
        if (task->kind == TASK_WORK && task->command != nullptr) {
            return is_ending || task_is_stopped(task, now_ms) ? RUN_STOPPING : RUN_ACTIVE;
        }
    }
    return RUN_NONE;
}

static void stop_work(struct worker *worker, int64_t now_ms)
{
    struct check *check = &worker->check;
    check->state = CHECK_FAILED;
    check->has_stopped_work = true;
    log_event(LOG_LEVEL_WARN, "unhealthy group=%s effect=\"the command is stopped\"",
              worker->options.group);
    for (struct work_task *task = worker->tasks; task != nullptr; task = task->next) {
        task_fail_check(task, now_ms);
    }
}

/* Without this, shards would seem healthy for the whole start of a command that has not recovered.
 * After a crash of their member, the leader does not even know their error. The new member gets
 * shards that were served elsewhere, so those move on. A restart in place keeps its shards. */
static void show_error(struct worker *worker)
{
    for (struct work_task *task = worker->tasks; task != nullptr; task = task->next) {
        if (task->kind != TASK_WORK || task->state != TASK_RUNNING) {
            continue;
        }
        struct failures *failures = &task->failures;
        if (worker->member.follows_crash) {
            failures->count = max(failures->count + 1, FAILURES_TO_MOVE);
        } else {
            failures->count = max(failures->count, FAILURES_TO_SHOW);
        }
        failures_set_error(failures, worker->check.failures.error);
        task->has_failed_check = true;
    }
}

/* ---- Results ---- */

static void note_pass(struct worker *worker)
{
    struct check *check = &worker->check;
    if (check->state == CHECK_STARTING || check->failures.count > 0) {
        log_event(LOG_LEVEL_INFO, "check_passed group=%s", worker->options.group);
    }
    check->state = CHECK_PASSING;
    check->has_stopped_work = false;
    check->has_ever_passed = true;
    failures_end_series(&check->failures);
}

/* [is_broken]: the check itself could not run, so no slow start explains its failure. */
static void note_failure(struct worker *worker, const char *how, bool is_broken, int64_t now_ms)
{
    struct check *check = &worker->check;
    bool is_starting = check->state == CHECK_STARTING && now_ms < check->starting_until_ms;
    failures_add(&check->failures, how);
    struct log_sentence error;
    log_event(is_starting && !is_broken ? LOG_LEVEL_INFO : LOG_LEVEL_WARN,
              "check_failed group=%s count=%lld error=\"%s\"", worker->options.group,
              (long long)check->failures.count,
              log_sentence(&error, span_from_cstr(check->failures.error)));
    if (!is_starting && check->failures.count >= FAILURES_TO_STOP) {
        stop_work(worker, now_ms);
    } else if (check->has_stopped_work) {
        show_error(worker);
    }
}

/* ---- The check's command ---- */

/* Its output is not passed on, since it would repeat every few seconds. */
static void on_line(void *ctx, int /* fd */, struct span line, enum line_part part)
{
    struct worker *worker = ctx;
    worker_note_news(worker, WORKER_NEWS_ROUTINE);
    if (part != LINE_LATER_PIECE) {
        failures_note_line(&worker->check.failures, line);
    }
}

static void on_end(void *ctx, struct shim_report report)
{
    struct worker *worker = ctx;
    struct check *check = &worker->check;
    int64_t now_ms = clock_boottime_ms();
    worker_note_news(worker, WORKER_NEWS_URGENT);
    check->command = nullptr;
    if (check->is_cancelled || run_state_of(worker, now_ms) != RUN_ACTIVE) {
        return;
    }
    if (report.status == 0) {
        note_pass(worker);
    } else if (now_ms >= check->kill_at_ms) {
        note_failure(worker, "the check has timed out", false, now_ms);
    } else {
        char status[24];
        char how[FAILURES_HOW_BYTES];
        command_describe_status(report.status, status, sizeof status);
        snprintf(how, sizeof how, "the check has failed with %s", status);
        int code = WIFEXITED(report.status) ? WEXITSTATUS(report.status) : 0;
        note_failure(worker, how, code == SHIM_NOT_FOUND || code == SHIM_NOT_EXECUTABLE, now_ms);
    }
}

static void start(struct worker *worker, int64_t now_ms)
{
    struct check *check = &worker->check;
    const struct options *options = &worker->options;
    check->is_cancelled = false;
    check->kill_at_ms = now_ms + options->check_timeout_ms;
    check->next_at_ms = now_ms + options->check_interval_ms;
    check->failures.last_line[0] = '\0';

    struct environment environment;
    environment_init(&environment, options, nullptr, nullptr);
    char *argv[] = {(char[]){"/bin/sh"}, (char[]){"-c"}, (char *)(uintptr_t)options->check,
                    nullptr};
    struct command_spec spec = worker_command_spec(worker, argv, environment.entries);
    spec.ctx = worker;
    spec.line = on_line;
    spec.end = on_end;
    int error;
    struct shim_deadlines deadlines = command_kill_deadlines(check->kill_at_ms);
    check->command = command_start(&worker->loop, &spec, &deadlines, &error);
    environment_close(&environment);
    if (check->command == nullptr) {
        failures_note_line(&check->failures, span_from_cstr(uv_strerror(error)));
        note_failure(worker, "the check cannot be started", true, now_ms);
    }
}

static void cancel(struct check *check, int64_t now_ms)
{
    if (check->command != nullptr && !check->is_cancelled) {
        check->is_cancelled = true;
        check->kill_at_ms = now_ms;
        struct shim_deadlines deadlines = command_kill_deadlines(now_ms);
        command_set_deadlines(check->command, &deadlines);
    }
}

/* ---- For the worker ---- */

void check_begin(struct worker *worker, int64_t now_ms)
{
    struct check *check = &worker->check;
    if (worker->options.check == nullptr) {
        return;
    }
    cancel(check, now_ms);
    check->state = CHECK_STARTING;
    check->next_at_ms = now_ms + worker->options.check_interval_ms;
    check->starting_until_ms = now_ms + worker->options.check_start_timeout_ms;
    failures_end_series(&check->failures);
}

bool check_allows_success(const struct worker *worker)
{
    return worker->options.check == nullptr || worker->check.state == CHECK_PASSING;
}

int64_t check_tick(struct worker *worker, int64_t now_ms)
{
    struct check *check = &worker->check;
    if (worker->options.check == nullptr) {
        return INT64_MAX;
    }
    enum run_state run = run_state_of(worker, now_ms);
    if (run == RUN_NONE) {
        check->state = CHECK_OFF;
    }
    bool is_watching = run == RUN_ACTIVE && check->state != CHECK_FAILED;
    if (!is_watching) {
        cancel(check, now_ms);
    }

    if (check->command != nullptr) {
        command_tick(check->command, now_ms); /* may end it */
        if (check->command == nullptr) {
            return now_ms;
        }
        return command_enforce_kill(check->command, check->kill_at_ms, now_ms);
    }
    if (!is_watching) {
        return INT64_MAX;
    }
    if (now_ms < check->next_at_ms) {
        return check->next_at_ms;
    }
    start(worker, clock_boottime_ms());
    return now_ms;
}
