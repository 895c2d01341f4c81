/* The runner (runner.h) that starts a process for each run. */
#include <unistd.h>

#include "server/ctl/work/control.h"
#include "server/ctl/work/environment.h"
#include "server/ctl/work/runner.h"
#include "server/ctl/work/worker.h"
#include "server/system/clock.h"
#include "server/system/log/log.h"

static void hint_at_prefix(const struct work_task *task, struct span line)
{
    struct worker *worker = task->worker;
    if (worker->has_hinted_prefix) {
        return;
    }
    bool saves_offsets = worker->options.schedule == nullptr; /* a cron job does not */
    const char *advice = prefix_advice(&task->prefix, line, saves_offsets);
    if (advice != nullptr) {
        worker->has_hinted_prefix = true;
        worker->has_checked_offsets = true; /* no_offset would suggest another cause */
        log_event(LOG_LEVEL_WARN, "prefix_missing shard=%s advice=\"%s\"", task->shard, advice);
    }
}

/* Takes the beginning of a line of standard output. Returns false if it is to be forwarded. */
static bool handle_control(struct work_task *task, struct span line, enum line_part part)
{
    struct control_line control = lines_parse_control(line, span_from_cstr(task->prefix.text));
    if (control.word == CONTROL_NONE) {
        hint_at_prefix(task, line);
        return false;
    }
    return control_apply(task, line, part, control);
}

static void on_line(void *ctx, int fd, struct span line, enum line_part part)
{
    struct work_task *task = ctx;
    bool may_be_control =
        fd == STDOUT_FILENO && part != LINE_LATER_PIECE && task->kind == TASK_WORK;
    if (may_be_control) {
        if (handle_control(task, line, part)) {
            return;
        }
    }

    worker_forward(task->worker, fd, task->shard, line);
    if (fd == STDERR_FILENO) {
        failures_note_line(&task->failures, line);
    }
}

static void on_end(void *ctx, struct shim_report report)
{
    struct work_task *task = ctx;
    if (report.leftovers > 0 && task->kind == TASK_WORK) {
        static struct log_rate rate;
        log_limited(&rate, LOG_LEVEL_WARN, "children_stopped shard=%s count=%d advice=\"%s\"",
                    task->shard, report.leftovers,
                    "the command exited before its background processes; make it wait for them");
    }
    task->command = nullptr;
    task_end_run(task, report);
}

static struct shim_deadlines deadlines_of(const struct work_task *task)
{
    return (struct shim_deadlines){
        /* 0 is in the past, so the shim sends SIGTERM at once. */
        .term_at_ms = task->state == TASK_STOPPING ? 0 : task->lease.term_at_ms,
        .kill_at_ms = task_kill_at_ms(task),
        .stop_timeout_ms = task->worker->options.stop_timeout_ms,
        .kill_mode = task->worker->options.kill_mode,
    };
}

static const char *start(struct work_task *task)
{
    struct worker *worker = task->worker;
    struct environment environment;
    environment_init(&environment, &worker->options, task, nullptr);
    bool is_discard = task->kind == TASK_DISCARD;
    const char *script = is_discard ? worker->options.discard : worker->options.prepare;
    char *shell_argv[] = {(char[]){"/bin/sh"}, (char[]){"-c"}, (char *)(uintptr_t)script, nullptr};
    char **argv = task->kind == TASK_WORK ? worker->options.argv : shell_argv;
    struct command_spec spec = worker_command_spec(worker, argv, environment.entries);
    spec.ctx = task;
    spec.line = on_line;
    spec.end = on_end;

    int error;
    struct shim_deadlines deadlines = deadlines_of(task);
    task->command = command_start(&worker->loop, &spec, &deadlines, &error);
    environment_close(&environment);
    if (task->command == nullptr) {
        return uv_strerror(error);
    }
    if (task->kind == TASK_WORK) {
        check_begin(worker, clock_boottime_ms());
    }
    return nullptr;
}

static void update(struct work_task *task)
{
    struct shim_deadlines deadlines = deadlines_of(task);
    command_set_deadlines(task->command, &deadlines);
}

static int64_t tick(struct work_task *task, int64_t now_ms)
{
    command_tick(task->command, now_ms); /* may end the command, and make the task idle */
    if (task->state != TASK_STOPPING) {
        return INT64_MAX;
    }
    int64_t kill_at_ms = task_kill_at_ms(task);
    if (now_ms >= kill_at_ms) {
        task->stop_kill_at_ms = kill_at_ms; /* a renewed lease must not put the kill off any more */
    }
    return command_enforce_kill(task->command, kill_at_ms, now_ms);
}

const struct runner own_process_runner = {.start = start, .update = update, .tick = tick};
