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
#include "server/ctl/work/signals.h"
#include "server/ctl/work/worker.h"
#include "server/system/clock.h"
#include "server/system/log/log.h"

/* A shim that is later than this is killed. LEASE_KILL_MARGIN_MS leaves time for that. */
enum { RESTART_FIRST_MS = 500, SHIM_LATE_MS = 100 };

/* Time budget for starting commands in one loop iteration, so that heartbeats are not delayed. */
enum { STARTS_MS = 50 };

/* A command that has run this long is no longer failing. It takes less time if the command has
 * raised its offset. An offset alone is not enough: a command that commits one record at each start
 * and then fails would never move to another worker. */
enum { HEALTHY_MS = 60000, HEALTHY_WITH_PROGRESS_MS = 5000 };

static struct log_rate warning_rate;

struct work_task *task_add(struct worker *worker, const char *shard, int64_t owner_epoch)
{
    struct work_task *task = memory_alloc(sizeof *task);
    *task = (struct work_task){
        .next = worker->tasks,
        .worker = worker,
        .shard = memory_strdup(shard),
        .owner_epoch = owner_epoch,
        .lease = worker->lease,
        .lower_offset = -1,
        .load = -1,
        .lag = -1,
        .time_lag_ms = -1,
        .restarts = {.first_ms = RESTART_FIRST_MS,
                     .max_ms = worker->options.restart_backoff_max_ms},
    };
    worker->tasks = task;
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
                    "offset_ignored shard=%s offset=%lld advice=\"%s\"", task->shard,
                    (long long)offset,
                    "offsets cannot decrease; use rosterctl group seek to rewind");
        task->lower_offset = offset;
        return;
    }
    task->lower_offset = -1;
    task->offset = offset;
    task->metadata.len = 0;
    buf_append(&task->metadata, metadata.data, metadata.len);
    task->reported++;
    task->has_reported = true;
    task->worker->has_checked_offsets = true;
}

void task_fail_finish(struct work_task *task, struct span reason, int64_t now_ms)
{
    failures_note_line(&task->failures, reason);
    failures_add(&task->failures, "finish rejected");
    task->worker->stats.failures++;
    task->is_at_end = false;
    task->restart_at_ms = now_ms + backoff_next(&task->restarts);
}

/* Whether the command was told to stop. The shim does that by itself when the lease ends. */
static bool is_stopped(const struct work_task *task, int64_t now_ms)
{
    return task->state == TASK_STOPPING || !lease_is_valid(&task->lease, now_ms);
}

/* ---- The command's output ---- */

/* Returns why the text of an offset, or a cursor, cannot be saved; or NULL. */
static const char *check_text(const struct work_task *task, struct span metadata)
{
    if (metadata.len == 0) {
        return NULL;
    }
    if ((int64_t)metadata.len > task->worker->text_max_bytes) {
        return "the position's text is longer than offset.metadata.max.bytes";
    }
    if (memchr(metadata.data, '\0', metadata.len) != NULL) {
        return "the position's text contains a zero byte";
    }
    json_t *text = json_stringn((const char *)metadata.data, metadata.len);
    if (text == NULL) {
        return "the position's text is not UTF-8";
    }
    json_decref(text);
    return NULL;
}

/* Returns why the line's position, which is stored with [metadata], cannot be saved; or NULL. */
static const char *check_position(const struct work_task *task,
                                  struct control_line control,
                                  struct span metadata)
{
    if (control.error != NULL) {
        return control.error;
    }
    bool is_cursor = control.word == CONTROL_CURSOR;
    if (is_cursor && control.metadata.text.len == 0) {
        return "the cursor is empty";
    }
    if (is_cursor && task->offset == INT64_MAX) {
        return "the offset cannot be raised any further";
    }
    return check_text(task, metadata);
}

static void log_ignored(const struct work_task *task, struct span line, const char *reason)
{
    /* A rate of its own, so that a line in a loop cannot suppress the other warnings. */
    static struct log_rate rate;
    struct log_sentence text;
    log_sentence(&text, line);
    log_limited(&rate, LOG_LEVEL_WARN, "control_line_ignored shard=%s line=\"%s\" reason=\"%s\"",
                task->shard, text.bytes, reason);
}

/* Fails the run. If it went on, it would work without saving, and might even finish the shard. */
static void reject_position(struct work_task *task, enum control_word word, const char *error)
{
    const char *event = word == CONTROL_CURSOR ? "cursor_rejected" : "offset_rejected";
    log_event(LOG_LEVEL_ERROR, "%s shard=%s reason=\"%s\"", event, task->shard, error);
    task->position_error = error;
    task_stop(task, clock_boottime_ms());
}

/* The leader cannot tell which of two texts at one offset is newer: R25 (unordered heartbeats). */
static void note_rewrite(struct work_task *task, int64_t offset, struct span metadata)
{
    if (offset > task->offset) {
        task->is_rewritten = false;
    } else if (offset == task->offset && !span_equal(metadata, buf_span(&task->metadata))) {
        task->is_rewritten = true;
    }
}

/* Applies an offset or a cursor. Returns false if the line is to be forwarded as output. */
static bool store_position(struct work_task *task, struct span line, struct control_line control)
{
    if (task->worker->options.schedule != NULL) {
        log_ignored(task, line, "with --cron, the offset is the state of the schedule");
        return false;
    }
    /* The run has failed, and the next one repeats it from the last valid position. */
    if (task->position_error != NULL) {
        return false;
    }

    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    struct span metadata =
        offset_metadata_encode(&arena, control.metadata.time_ms, control.metadata.text);
    const char *error = check_position(task, control, metadata);
    if (error != NULL) {
        reject_position(task, control.word, error);
    } else {
        /* The higher offset keeps a delayed heartbeat from restoring an older cursor. */
        int64_t offset = control.word == CONTROL_CURSOR ? task->offset + 1 : control.number;
        note_rewrite(task, offset, metadata);
        task_report(task, offset, metadata);
    }
    arena_close(&arena);
    return error == NULL;
}

static void store_finish(struct work_task *task)
{
    static struct log_rate rate;
    if (task->worker->options.schedule != NULL) {
        log_limited(&rate, LOG_LEVEL_ERROR, "finish_rejected shard=%s reason=\"%s\"", task->shard,
                    "a job of --cron cannot be finished; delete its shard instead");
        return;
    }
    if (task->is_at_end) {
        return; /* an earlier finish stands */
    }

    /* Whoever has told us to stop may have signalled the command too, as systemd does. */
    int64_t now_ms = clock_boottime_ms();
    if (signals_stop_count() != task->stop_signals_before) {
        task_stop(task, now_ms);
    }

    /* A loop that ends on SIGTERM reaches the same line as one that has read everything. A pipe
     * does not tell when a line was written, so one that is read after the stop is ignored too:
     * that only costs another run, while a wrong finish leaves records unread. */
    if (is_stopped(task, now_ms) || task->worker->is_stopping) {
        log_limited(&rate, LOG_LEVEL_WARN, "finish_ignored shard=%s reason=\"%s\"", task->shard,
                    "the command had been told to stop; its next run must find the end again");
        return;
    }
    task->is_at_end = true;
    task->worker->has_checked_offsets = true;
    task_stop(task, now_ms);
}

/* Returns false if the line is to be forwarded as output. */
static bool store_control(struct work_task *task, struct span line, struct control_line control)
{
    if (control.word == CONTROL_OFFSET || control.word == CONTROL_CURSOR) {
        return store_position(task, line, control);
    }
    if (control.error != NULL) {
        log_ignored(task, line, control.error);
        return false;
    }

    if (control.word == CONTROL_FINISH) {
        store_finish(task);
    } else if (control.word == CONTROL_LOAD) {
        task->load = control.load;
    } else if (control.word == CONTROL_LAG) {
        task->lag = control.number;
    } else if (control.word == CONTROL_TIME_LAG) {
        task->time_lag_ms = control.number;
    }
    return true;
}

static void hint_at_prefix(const struct work_task *task, struct span line)
{
    struct worker *worker = task->worker;
    if (worker->has_hinted_prefix) {
        return;
    }
    bool saves_offsets = worker->options.schedule == NULL; /* a cron job does not */
    const char *advice = prefix_advice(&task->prefix, line, saves_offsets);
    if (advice != NULL) {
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
    /* A killed command may have written half of a number. The first piece of a split line needs
     * no such check, since it is too long to be valid. */
    if (part == LINE_UNTERMINATED) {
        log_ignored(task, line, "the line does not end with a newline");
        return false;
    }

    int64_t old_offset = task->offset;
    if (!store_control(task, line, control)) {
        return false;
    }
    task->worker->stats.has_succeeded |= task->offset > old_offset;
    if (task->state == TASK_RUNNING) { /* a hung command may still report on SIGTERM */
        int64_t now_ms = clock_boottime_ms();
        bool has_recovered = task->offset > old_offset ||
                             now_ms - task->started_ms >= task->worker->stall_threshold_ms;
        stall_note_report(&task->stall, has_recovered, now_ms);
    }
    return true;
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

    int stream = fd == STDOUT_FILENO ? WORKER_STDOUT : WORKER_STDERR;
    const char *label = task->worker->options.omits_prefix ? NULL : task->shard;
    output_put(&task->worker->outputs[stream], label, line);
    if (fd == STDERR_FILENO) {
        failures_note_line(&task->failures, line);
    }
}

/* ---- The command ---- */

static void warn_if_no_offset(const struct work_task *task)
{
    /* A singleton is usually a daemon that has no position to save. */
    bool expects_offsets = task->worker->options.single == NULL;
    if (expects_offsets && !task->worker->has_checked_offsets) {
        task->worker->has_checked_offsets = true;
        log_event(LOG_LEVEL_WARN, "no_offset shard=%s advice=\"%s\"", task->shard,
                  "no offset was committed; if the command prints '$ROSTER_CONTROL offset N', "
                  "it must flush its standard output after each line");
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

static void on_prepare_end(void *ctx, struct shim_report report)
{
    struct work_task *task = ctx;
    int status = report.status;
    char how[24];
    describe_status(status, how, sizeof how);
    task->is_ready = !is_stopped(task, clock_boottime_ms());
    copies_note_run(task, task->is_ready && status == 0);
    if (!task->is_ready) {
        log_event(LOG_LEVEL_INFO, "prepare_stopped shard=%s %s", task->shard, how);
    } else if (status != 0 && task->kind == TASK_STANDBY) {
        static struct log_rate rate; /* thousands may keep failing for one reason */
        log_limited(&rate, LOG_LEVEL_WARN, "prepare_failed shard=%s %s", task->shard, how);
    } else {
        log_event(status == 0 ? LOG_LEVEL_INFO : LOG_LEVEL_WARN, "prepared shard=%s %s",
                  task->shard, how);
    }
    task->command = NULL;
    task->state = TASK_IDLE;
}

static void on_discard_end(void *ctx, struct shim_report report)
{
    struct work_task *task = ctx;
    char how[24];
    describe_status(report.status, how, sizeof how);
    log_event(report.status == 0 ? LOG_LEVEL_INFO : LOG_LEVEL_WARN, "discarded shard=%s %s",
              task->shard, how);
    task->is_ready = true;
    task->command = NULL;
    task->state = TASK_IDLE;
}

/* How a command has ended. */
struct ending {
    int status; /* as waitpid() gives it */
    bool was_stopped;
    bool has_failed;
    bool is_interrupted; /* its work was cut short, so a cron run has no result */
    char how[24];
};

static struct ending ending_of(const struct work_task *task,
                               struct shim_report report,
                               int64_t now_ms)
{
    int status = report.status;
    /* A supervisor may signal all processes of the service, also a run that we would let finish. */
    bool shares_our_signal =
        report.was_signalled && signals_stop_count() != task->stop_signals_before;
    bool was_stopped = is_stopped(task, now_ms) || shares_our_signal;
    struct ending ending = {.status = status, .was_stopped = was_stopped};
    if (task->job.has_timed_out) {
        ending.has_failed = true;
        snprintf(ending.how, sizeof ending.how, "status=timeout");
        return ending;
    }

    if (task->position_error != NULL) {
        /* Although we have stopped the command, the fault is its own. */
        return (struct ending){
            .status = W_EXITCODE(EXIT_FAILURE, 0), .has_failed = true, .how = "status=rejected"};
    }

    describe_status(status, ending.how, sizeof ending.how);
    if (ending.was_stopped) {
        /* An error status is the result of our signal, and not the command's fault. */
        ending.is_interrupted = status != 0;
    } else {
        ending.has_failed = status != 0;
        ending.is_interrupted = WIFSIGNALED(status);
    }
    return ending;
}

/* When the present run ends the series of failures before it, if it lasts that long. */
static int64_t healthy_at_ms(const struct work_task *task)
{
    /* A cron job raises its offset with each run, so only its result tells. */
    if (task->worker->options.schedule != NULL) {
        return INT64_MAX;
    }
    bool has_progress = task->offset > task->started_offset;
    return task->started_ms + (has_progress ? HEALTHY_WITH_PROGRESS_MS : HEALTHY_MS);
}

static void note_healthy_run(struct work_task *task)
{
    task->failures.count = 0;
    task->worker->stats.has_succeeded = true;
    backoff_reset(&task->restarts);
}

static void count_result(struct work_task *task, const struct ending *ending, int64_t now_ms)
{
    /* The last offset may arrive together with the exit, so that check_health() never saw it. */
    if (now_ms >= healthy_at_ms(task)) {
        note_healthy_run(task);
    }
    if (task->position_error != NULL) {
        failures_note_line(&task->failures, span_from_cstr(task->position_error));
    }
    if (ending->has_failed) {
        failures_add(&task->failures, ending->how);
        task->worker->stats.failures++;
    } else if (ending->was_stopped) {
        /* A shard may move before its command has had time to print anything. */
        if (task->worker->is_stopping) {
            warn_if_no_offset(task);
        }
    } else {
        task->failures.count = 0;
        task->worker->stats.has_succeeded = true;
    }
}

/* The pause before the next start. It grows only while the command fails without reporting an
 * offset. */
static int64_t take_restart_pause_ms(struct work_task *task, const struct ending *ending)
{
    if (task->is_at_end) {
        return 0; /* only task_fail_finish() restarts it, and continues the backoff */
    }
    if (ending->status == 0 || task->has_reported) {
        backoff_reset(&task->restarts);
    }
    bool waits_for_schedule = task->worker->options.schedule != NULL && !ending->is_interrupted;
    if (ending->was_stopped || waits_for_schedule) {
        return 0;
    }
    return backoff_next(&task->restarts);
}

static void on_end(void *ctx, struct shim_report report)
{
    struct work_task *task = ctx;
    bool has_cron = task->worker->options.schedule != NULL;
    int64_t now_ms = clock_boottime_ms();
    struct ending ending = ending_of(task, report, now_ms);
    count_result(task, &ending, now_ms);

    /* A restart does not end a stall, since the command may hang at the same record again. A
     * cron job's stall belongs to one run, and ends with it. */
    bool was_stopped_while_stalled =
        ending.was_stopped && stall_is_detected(&task->stall, task->worker->stall_threshold_ms);
    if (has_cron || !was_stopped_while_stalled) {
        task->stall = (struct stall){0};
    }
    if (report.leftovers > 0) {
        log_limited(&warning_rate, LOG_LEVEL_WARN,
                    "children_stopped shard=%s count=%d advice=\"%s\"", task->shard,
                    report.leftovers,
                    "the command exited before its background processes; make it wait for them");
    }

    int64_t pause_ms = take_restart_pause_ms(task, &ending);
    bool is_expected = ending.status == 0 || ending.was_stopped;
    const char *event = ending.was_stopped ? "stopped" : "ended";
    log_event(is_expected ? LOG_LEVEL_INFO : LOG_LEVEL_WARN,
              "%s shard=%s %s offset=%lld pause_ms=%lld", event, task->shard, ending.how,
              (long long)task->offset, (long long)pause_ms);

    task->command = NULL;
    task->state = TASK_IDLE;
    task->restart_at_ms = now_ms + pause_ms;
    if (task->is_at_end) {
        task->reported++; /* the finish is sent and acknowledged together with the last offset */
    }
    if (has_cron) {
        cron_job_end(task, ending.is_interrupted, ending.how);
    }
}

static struct shim_deadlines deadlines_of(const struct work_task *task)
{
    struct shim_deadlines deadlines = {
        .term_at_ms = task->lease.term_at_ms,
        .kill_at_ms = task->lease.kill_at_ms,
        .stop_timeout_ms = task->worker->options.stop_timeout_ms,
        .kill_mode = task->worker->options.kill_mode,
    };
    if (task->state == TASK_STOPPING) {
        deadlines.term_at_ms = 0; /* in the past, so the shim sends SIGTERM at once */
        deadlines.kill_at_ms = min(deadlines.kill_at_ms, task->stop_kill_at_ms);
    }
    return deadlines;
}

static void send_deadlines(struct work_task *task)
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
        send_deadlines(task);
    }
}

void task_kill(struct work_task *task, int64_t now_ms)
{
    if (task->state != TASK_IDLE) {
        task->state = TASK_STOPPING;
        task->stop_kill_at_ms = now_ms;
        send_deadlines(task);
    }
}

void task_renew(struct work_task *task)
{
    struct lease old = task->lease;
    task->lease = task->worker->lease;
    send_deadlines(task);

    /* If the renewal came too late, the shim has already sent SIGTERM. The command's exit then
     * counts as an interruption, and a command that hangs in its shutdown must be killed. */
    int64_t now_ms = clock_boottime_ms();
    if (!lease_is_valid(&old, now_ms)) {
        task_stop(task, now_ms);
    }
}

bool task_forward_signal(struct work_task *task, int number)
{
    /* The signal would end the shell of --prepare, and any exit of that means ready. */
    if (task->command == NULL || task->kind != TASK_WORK) {
        return false;
    }
    command_signal(task->command, number);
    return true;
}

/* Returns NULL on failure, with a libuv code in [*error]. */
static struct work_command *spawn(struct work_task *task, int *error)
{
    struct worker *worker = task->worker;
    struct environment environment;
    environment_init(&environment, &worker->options, task);
    bool is_discard = task->kind == TASK_DISCARD;
    const char *script = is_discard ? worker->options.discard : worker->options.prepare;
    char *shell_argv[] = {(char[]){"/bin/sh"}, (char[]){"-c"}, (char *)(uintptr_t)script, NULL};
    struct command_spec spec = {
        .argv = worker->options.argv,
        .env = environment.entries,
        .files = &worker->files,
        .watchdog_fd = worker->watchdog.write_end,
        .shim_fd = worker->shim_fd,
        .ctx = task,
        .line = on_line,
        .end = on_end,
    };
    if (task->kind != TASK_WORK) {
        spec.argv = shell_argv;
        spec.end = is_discard ? on_discard_end : on_prepare_end;
    }

    struct shim_deadlines deadlines = deadlines_of(task);
    struct work_command *command = command_start(&worker->loop, &spec, &deadlines, error);
    environment_close(&environment);
    return command;
}

static void handle_start_failure(struct work_task *task, int error, int64_t now_ms)
{
    failures_add(&task->failures, uv_strerror(error));
    if (task->kind == TASK_WORK) {
        task->worker->stats.failures++;
    }
    task->may_finish = false; /* a release must not wait for a run that cannot start */

    int64_t pause_ms = backoff_next(&task->restarts);
    task->restart_at_ms = now_ms + pause_ms;
    log_event(LOG_LEVEL_ERROR, "cannot_start shard=%s reason=\"%s\" retry_in_ms=%lld", task->shard,
              uv_strerror(error), (long long)pause_ms);
}

static void start(struct work_task *task, int64_t now_ms)
{
    int error;
    task->stop_signals_before = signals_stop_count();
    prefix_renew(&task->prefix);
    task->command = spawn(task, &error);
    task->has_reported = false;
    task->position_error = NULL;
    task->started_ms = now_ms;
    task->started_offset = task->offset;
    task->failures.last_line[0] = '\0';
    if (task->command == NULL) {
        handle_start_failure(task, error, now_ms);
        return;
    }

    task->state = TASK_RUNNING;
    if (task->kind == TASK_DISCARD) {
        log_event(LOG_LEVEL_INFO, "discarding shard=%s", task->shard);
    } else if (task->kind != TASK_WORK) {
        log_event(LOG_LEVEL_INFO, "preparing shard=%s offset=%lld", task->shard,
                  (long long)task->offset);
    } else {
        task->worker->stats.starts++;
        log_event(LOG_LEVEL_INFO, "started shard=%s shim=%d offset=%lld owner_epoch=%lld",
                  task->shard, (int)command_shim_pid(task->command), (long long)task->offset,
                  (long long)task->owner_epoch);
    }
}

/* ---- States ---- */

/* Whether the command should run, provided that the lease is valid. */
static bool is_wanted(const struct work_task *task)
{
    if (task->is_ready || task->is_at_end) {
        return false;
    }
    if (task->kind == TASK_DISCARD) {
        return true;
    }
    bool finishes_cron_run = task->may_finish && task->has_run;
    if (task->worker->is_stopping) {
        return finishes_cron_run;
    }
    return !task->is_revoked || finishes_cron_run;
}

bool task_is_over(const struct work_task *task)
{
    return task->state == TASK_IDLE && !is_wanted(task);
}

/* The worker leaves once all is saved, so no release may follow that would repeat the text. */
static void repeat_before_leaving(struct work_task *task)
{
    if (task->worker->is_stopping && task->is_rewritten && !task->has_final_repeat) {
        task->has_final_repeat = true;
        task->reported++;
    }
}

static int64_t tick_idle(struct work_task *task, int64_t now_ms)
{
    repeat_before_leaving(task);
    if (task->kind == TASK_DISCARD) {
        /* It owns nothing, and must also run in a shutdown without a leader. */
        const struct options *options = &task->worker->options;
        task->lease.term_at_ms = now_ms + options->prepare_timeout_ms;
        task->lease.kill_at_ms = task->lease.term_at_ms + options->stop_timeout_ms;
    }
    if (!is_wanted(task) || !lease_is_valid(&task->lease, now_ms)) {
        return INT64_MAX;
    }
    if (now_ms < task->restart_at_ms) {
        return task->restart_at_ms;
    }
    bool is_scheduled = task->worker->options.schedule != NULL && task->kind == TASK_WORK;
    if (is_scheduled) {
        int64_t wait_ms = cron_job_wait_ms(task, clock_wall_ms());
        if (wait_ms != 0) {
            return now_ms + wait_ms;
        }
    }

    /* The iteration began at [now_ms]. If its budget is spent, the next one follows at once. */
    if (clock_boottime_ms() < now_ms + STARTS_MS) {
        start(task, now_ms);
    }
    return now_ms;
}

/* Returns when to call it again. */
static int64_t check_health(struct work_task *task, int64_t now_ms)
{
    if (task->kind != TASK_WORK) {
        return INT64_MAX;
    }
    if (task->worker->options.schedule != NULL) {
        return cron_job_check_run(task, now_ms, clock_wall_ms());
    }
    if (now_ms < healthy_at_ms(task)) {
        return healthy_at_ms(task);
    }
    note_healthy_run(task);
    warn_if_no_offset(task);
    return INT64_MAX;
}

static int64_t check_stall(struct work_task *task, int64_t now_ms)
{
    const struct worker *worker = task->worker;
    struct stall *stall = &task->stall;
    bool was_stalled = stall_is_detected(stall, worker->stall_threshold_ms);
    int64_t due_ms =
        stall_tick(stall, worker->stall_threshold_ms, !worker->is_output_blocked, now_ms);
    bool is_new_stall = !was_stalled && stall_is_detected(stall, worker->stall_threshold_ms);
    if (is_new_stall && !worker->is_output_blocked) {
        log_limited(&warning_rate, LOG_LEVEL_WARN, "stalled shard=%s silent_ms=%lld advice=\"%s\"",
                    task->shard, (long long)stall->silent_ms,
                    "a command that is only idle must print the line '$ROSTER_CONTROL alive'");
    }
    if (!worker->options.restarts_stalled) {
        return due_ms;
    }
    if (stall_take_restart(stall, worker->stall_threshold_ms)) {
        log_event(LOG_LEVEL_WARN, "restarting shard=%s silent_ms=%lld", task->shard,
                  (long long)stall->silent_ms);
        task_stop(task, now_ms);
    }
    return due_ms;
}

/* The shim kills the command at the deadline. The worker steps in only if the shim is late. */
static int64_t tick_stopping(struct work_task *task, int64_t now_ms)
{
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

/* When the lease ends without being renewed, the shim stops the command by itself. The worker then
 * goes to TASK_STOPPING, too. */
static int64_t tick_running(struct work_task *task, int64_t now_ms)
{
    const struct lease *lease = &task->lease;
    if (!is_wanted(task) || !lease_is_valid(lease, now_ms)) {
        task_stop(task, now_ms);
        return tick_stopping(task, now_ms);
    }
    int64_t health_due_ms = check_health(task, now_ms);
    int64_t stall_due_ms = check_stall(task, now_ms);
    return min(min(health_due_ms, stall_due_ms), lease->term_at_ms);
}

int64_t task_tick(struct work_task *task, int64_t now_ms)
{
    if (task->command != NULL) {
        command_tick(task->command, now_ms); /* may end the command, and make the task idle */
    }
    if (task->state == TASK_IDLE) {
        return tick_idle(task, now_ms);
    }
    if (task->state == TASK_RUNNING) {
        return tick_running(task, now_ms);
    }
    return tick_stopping(task, now_ms);
}
