#include "server/ctl/work/shared_process.h"

#include <stdio.h>
#include <unistd.h>

#include "rpc/base/minmax.h"
#include "server/ctl/work/environment.h"
#include "server/ctl/work/signals.h"
#include "server/ctl/work/worker.h"
#include "server/system/clock.h"
#include "server/system/log/log.h"

/* A process that has run this long is no longer failing. */
constexpr int64_t HEALTHY_MS = 5000;
/* A process usually closes its input by exiting. This leaves it time to say why. */
constexpr int64_t LOST_INPUT_MS = 1000;
constexpr int64_t RETRY_MS = 10;

static void on_line(void *ctx, int fd, struct span line, enum line_part part)
{
    struct worker *worker = ctx;
    worker_note_news(worker, WORKER_NEWS_ROUTINE);
    if (fd == STDOUT_FILENO && part != LINE_LATER_PIECE) {
        if (shared_run_handle_line(worker, line, part)) {
            return;
        }
    }
    worker_forward(worker, fd, nullptr, line);
    if (fd == STDERR_FILENO) {
        failures_note_line(&worker->process.failures, line);
    }
}

/* ---- Deadlines ---- */

struct deadline {
    int64_t at_ms;
    const char *reason;
};

/* The unconfirmed work with the earliest deadline, or null. */
static const struct work_task *earliest_run(const struct worker *worker)
{
    const struct work_task *earliest = nullptr;
    int64_t earliest_ms = INT64_MAX;
    for (const struct work_task *task = worker->tasks; task != nullptr; task = task->next) {
        bool has_run = task->kind == TASK_WORK && task->state != TASK_IDLE;
        if (has_run && task_kill_at_ms(task) < earliest_ms) {
            earliest = task;
            earliest_ms = task_kill_at_ms(task);
        }
    }
    return earliest;
}

static struct deadline earliest_deadline(const struct worker *worker)
{
    const struct shared_process *process = &worker->process;
    const struct work_task *task = earliest_run(worker);
    int64_t at_ms = task != nullptr ? task_kill_at_ms(task) : INT64_MAX;
    if (task == nullptr || process->end_by_ms <= at_ms) {
        return (struct deadline){process->end_by_ms, process->has_lost_input
                                                         ? "it has closed its standard input"
                                                         : "the time for the shutdown is over"};
    }
    if (at_ms == task->lease.kill_at_ms) {
        return (struct deadline){at_ms, "a shard's lease has ended before its work"};
    }
    return (struct deadline){at_ms, "a shard's work has not stopped within --stop-timeout"};
}

/* Nothing gets SIGTERM. The process has had its stop events. A child that outlives it would seem to
 * work on, and might take the end of its loop for that of its shard. */
static struct shim_deadlines shim_deadlines_of(int64_t kill_at_ms)
{
    return (struct shim_deadlines){
        .term_at_ms = kill_at_ms, .kill_at_ms = kill_at_ms, .kill_mode = SHIM_KILL_MIXED};
}

/* Returns whether the shim has the deadline of every run. */
static bool update_deadline(struct worker *worker)
{
    struct shared_process *process = &worker->process;
    struct deadline deadline = earliest_deadline(worker);
    process->kill_reason = deadline.reason;
    if (deadline.at_ms == process->kill_at_ms && !process->is_deadline_unsent) {
        return true;
    }
    struct shim_deadlines deadlines = shim_deadlines_of(deadline.at_ms);
    process->is_deadline_unsent = !command_set_deadlines(process->command, &deadlines);
    /* A shim that takes no message has a deadline that we must enforce, too. */
    if (!process->is_deadline_unsent || deadline.at_ms < process->kill_at_ms) {
        process->kill_at_ms = deadline.at_ms;
    }
    return !process->is_deadline_unsent;
}

/* The shim does not wait for us, so a deadline that has passed cannot be taken back. */
static void check_deadline(struct worker *worker, int64_t now_ms)
{
    struct shared_process *process = &worker->process;
    if (process->is_killed || now_ms < process->kill_at_ms) {
        return;
    }
    process->is_killed = true;
    const struct work_task *task = earliest_run(worker);
    const char *shard = task != nullptr ? task->shard : "-";
    log_event(LOG_LEVEL_WARN, "command_killed shard=%s reason=\"%s\"", shard, process->kill_reason);
}

/* ---- The process ---- */

static void note_failure(struct worker *worker, const char *how, int64_t now_ms)
{
    struct shared_process *process = &worker->process;
    failures_add(&process->failures, how);
    int64_t pause_ms = backoff_next(&process->restarts);
    process->restart_at_ms = now_ms + pause_ms;
    struct log_sentence error;
    log_event(LOG_LEVEL_WARN, "command_failed error=\"%s\" pause_ms=%lld",
              log_sentence(&error, span_from_cstr(process->failures.error)), (long long)pause_ms);
}

/* Whether the process was meant to end. Otherwise even the status 0 is a failure. */
static bool is_end_expected(const struct shared_process *process, struct shim_report report)
{
    /* A supervisor may signal all processes of the service. */
    bool shares_our_signal =
        report.was_signalled && signals_stop_count() != process->stop_signals_before;
    bool is_killed_for_another = process->is_killed && !process->has_lost_input;
    return shares_our_signal || is_killed_for_another || process->is_input_ended;
}

/* What a process has prepared is lost with it. */
static void forget_loads(struct worker *worker)
{
    copies_unload(&worker->copies);
    for (struct work_task *task = worker->tasks; task != nullptr; task = task->next) {
        if (task->kind == TASK_WARMUP && task->is_ready) {
            task->is_ready = false;
            task->is_end_sent = false;
        }
    }
}

static void end_runs(struct worker *worker, int status, bool is_failure, int64_t now_ms)
{
    struct span error = span_from_cstr(worker->process.failures.error);
    for (struct work_task *task = worker->tasks; task != nullptr; task = task->next) {
        if (is_failure && task->state == TASK_RUNNING) {
            task_fail(task, error, now_ms);
        }
        task_stop(task, now_ms);
        if (task->state != TASK_IDLE) {
            shared_run_end(task, status);
        }
    }
}

static void on_end(void *ctx, struct shim_report report)
{
    struct worker *worker = ctx;
    struct shared_process *process = &worker->process;
    int64_t now_ms = clock_boottime_ms();
    worker_note_news(worker, WORKER_NEWS_URGENT);
    check_deadline(worker, now_ms);

    char status[24];
    command_describe_status(report.status, status, sizeof status);
    bool is_failure = !is_end_expected(process, report);
    if (is_failure) {
        char how[64];
        snprintf(how, sizeof how, "the command has ended with %s", status);
        note_failure(worker, process->is_killed ? "the command has closed its input" : how, now_ms);
    } else {
        log_event(LOG_LEVEL_INFO, "command_ended %s", status);
    }
    forget_loads(worker);
    end_runs(worker, report.status, is_failure, now_ms);

    process->command = nullptr;
    input_free(process->input);
    process->input = nullptr;
    json_decref(process->runs);
    process->runs = nullptr;
}

/* Returns 0 or a libuv code. */
static int spawn(struct worker *worker)
{
    struct shared_process *process = &worker->process;
    int error;
    int input_fd;
    process->input = input_new(&worker->loop, &input_fd, &error);
    if (process->input == nullptr) {
        return error;
    }
    struct environment environment;
    environment_init(&environment, &worker->options, nullptr);
    struct command_spec spec = {
        .argv = worker->options.argv,
        .env = environment.entries,
        .files = &worker->files,
        .input_fd = input_fd,
        .watchdog_fd = worker->watchdog.write_end,
        .shim_fd = worker->shim_fd,
        .ctx = worker,
        .line = on_line,
        .end = on_end,
    };
    struct shim_deadlines deadlines = shim_deadlines_of(INT64_MAX);
    process->command = command_start(&worker->loop, &spec, &deadlines, &error);
    environment_close(&environment);
    close(input_fd);
    if (process->command == nullptr) {
        input_free(process->input);
    }
    return error;
}

static int64_t start_if_due(struct worker *worker, int64_t now_ms)
{
    struct shared_process *process = &worker->process;
    if (shutdown_has_begun(&worker->shutdown)) {
        /* What the process has left of its time is no reason to wait longer for a leader. */
        shutdown_note_no_command(&worker->shutdown, now_ms);
        return INT64_MAX;
    }
    if (now_ms < process->restart_at_ms) {
        return process->restart_at_ms;
    }
    *process = (struct shared_process){
        .started_ms = now_ms,
        .stop_signals_before = signals_stop_count(),
        .kill_at_ms = INT64_MAX,
        .end_by_ms = INT64_MAX,
        .failures.count = process->failures.count,
        .restarts = {.first_ms = BACKOFF_RESTART_MS,
                     .max_ms = worker->options.restart_backoff_max_ms,
                     .next_ms = process->restarts.next_ms},
    };
    int error = spawn(worker);
    if (error != 0) {
        note_failure(worker, uv_strerror(error), now_ms);
        return now_ms;
    }
    process->runs = json_object();
    log_event(LOG_LEVEL_INFO, "command_started shim=%d", (int)command_shim_pid(process->command));
    return now_ms;
}

static void check_input(struct worker *worker, int64_t now_ms)
{
    struct shared_process *process = &worker->process;
    if (input_is_broken(process->input) && !process->has_lost_input) {
        process->has_lost_input = true;
        process->end_by_ms = min(process->end_by_ms, now_ms + LOST_INPUT_MS);
    }
    if (shutdown_has_begun(&worker->shutdown)) {
        process->end_by_ms = min(process->end_by_ms, now_ms + worker->options.stop_timeout_ms);
        if (worker_is_done(worker)) {
            process->is_input_ended = input_end(process->input);
        }
    }
}

/* Returns when to call it again. */
static int64_t check_health(struct shared_process *process, int64_t now_ms)
{
    int64_t healthy_at_ms = process->started_ms + HEALTHY_MS;
    if (now_ms < healthy_at_ms) {
        return healthy_at_ms;
    }
    process->failures.count = 0;
    backoff_reset(&process->restarts);
    return INT64_MAX;
}

int64_t shared_process_tick(struct worker *worker, int64_t now_ms)
{
    struct shared_process *process = &worker->process;
    if (!worker->options.has_all_shards) {
        return INT64_MAX;
    }
    if (process->command == nullptr) {
        return start_if_due(worker, now_ms);
    }
    command_tick(process->command, now_ms); /* may end the process */
    if (process->command == nullptr) {
        return now_ms;
    }

    /* A tick of thousands of tasks may have taken a while. */
    check_deadline(worker, clock_boottime_ms());
    if (!process->is_killed) {
        check_input(worker, now_ms);
        bool has_deadline = update_deadline(worker);
        if (!has_deadline) {
            return now_ms + RETRY_MS;
        }
        input_flush(process->input);
    }
    int64_t health_due_ms = check_health(process, now_ms);
    int64_t kill_due_ms = command_enforce_kill(process->command, process->kill_at_ms, now_ms);
    return min(health_due_ms, kill_due_ms);
}
