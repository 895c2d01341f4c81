#include "server/ctl/work/shared_run.h"

#include <string.h>

#include "rpc/base/text_file.h"
#include "server/core/containers/hash.h"
#include "server/ctl/work/control.h"
#include "server/ctl/work/runner.h"
#include "server/ctl/work/worker.h"
#include "server/system/clock.h"
#include "server/system/log/log.h"

static const struct stall_cause unconnected = {
    .location = "the start of the command, which has not connected to ROSTER_SOCKET",
    .advice =
        "the command must connect to the Unix socket in ROSTER_SOCKET, and read its events there",
};
static const struct stall_cause unread_start = {
    .location = "the start event, which the command has not read",
    .advice = "the command must keep reading its socket",
};
static const struct stall_cause unconfirmed_stop = {
    .location = "the stop event, which the command has not confirmed with a flushed line 'stopped'",
    .advice =
        "the command must answer each stop event on its socket with the event's control and ' "
        "stopped', and flush that line; if it forks, only one process may read the socket",
};
static const struct stall_cause unanswered_prepare = {
    .location = "the prepare event, which the command has not answered",
    .advice =
        "with --warm-up, the command must answer each prepare event with ready or failed, or after "
        "its stop event with stopped, and flush that line",
};

/* ---- Events ---- */

static json_t *event_new(const struct work_task *task, const char *name)
{
    return json_pack("{ss ss ss}", "event", name, "shard", task->shard, "control",
                     task->prefix.text);
}

static json_t *text_new(struct span text)
{
    return json_stringn(text.len > 0 ? (const char *)text.data : "", text.len);
}

static json_t *first_event_new(const struct work_task *task)
{
    json_t *event = event_new(task, task->kind == TASK_WORK ? "start" : "prepare");
    if (task->kind == TASK_WORK) {
        json_object_set_new(event, "owner_epoch", json_integer(task->owner_epoch));
    } else {
        json_object_set_new(event, "owner_address", text_new(buf_span(&task->owner_address)));
    }
    struct offset_metadata position = offset_metadata_decode(buf_span(&task->metadata));
    json_object_set_new(event, "offset", json_integer(task->offset));
    json_object_set_new(event, "text", text_new(position.text));
    if (position.time_ms >= 0) {
        json_object_set_new(event, "timestamp_ms", json_integer(position.time_ms));
    }
    return event;
}

static json_t *answer_new(const struct work_task *task, struct flush flush)
{
    json_t *event = event_new(task, flush.error == nullptr ? "stored" : "not_stored");
    if (flush.error == nullptr) {
        json_object_set_new(event, "offset", json_integer(flush.offset));
    } else {
        json_object_set_new(event, "reason", json_string(flush.error));
    }
    return event;
}

static void answer_flushes(struct work_task *task, int64_t now_ms)
{
    struct worker *worker = task->worker;
    struct flushes *flushes = &task->run.flushes;
    /* The command must get on with its stop, and a fenced member commits only after that. */
    if (!lease_is_valid(&task->lease, now_ms) || worker->member.state != MEMBER_ACTIVE) {
        flushes_fail(flushes, task->saved, task->reported,
                     "the lease is ending; the position may still be stored");
    }
    while (!channel_is_full(worker->process.channel)) {
        struct flush flush;
        if (!flushes_take(flushes, task->saved, &flush)) {
            break;
        }
        channel_put(worker->process.channel, answer_new(task, flush));
    }
}

/* ---- Runs ---- */

static bool has_prefix(const void *task, const void *prefix)
{
    const char *text = ((const struct work_task *)task)->prefix.text;
    return span_equal(span_from_cstr(text), *(const struct span *)prefix);
}

static struct work_task *find_task(const struct worker *worker, struct span prefix)
{
    if (prefix.len == 0) {
        return nullptr;
    }
    return table_find(&worker->process.runs, hash_of_span(prefix), has_prefix, &prefix);
}

/* Silence is no stall in work that has never reported, except while it has a [cause]. */
static void set_stall_cause(struct work_task *task, const struct stall_cause *cause, int64_t now_ms)
{
    if (task->run.is_silent && cause == nullptr) {
        task->stall = (struct stall){0};
    } else if (task->run.is_silent && task->stall_cause == nullptr) {
        stall_note_report(&task->stall, true, now_ms);
    }
    task->stall_cause = cause;
}

static bool must_wait(const struct work_task *task, int64_t now_ms)
{
    const struct shared_process *process = &task->worker->process;
    /* A copy would draw its shard from a healthy worker to a process that may not serve it. */
    bool is_load = task->kind == TASK_WARMUP || task->kind == TASK_STANDBY;
    if (is_load && !check_allows_success(task->worker)) {
        return true;
    }
    if (process->command != nullptr) {
        return !shared_process_is_available(task->worker) || channel_is_full(process->channel);
    }
    if (task->kind == TASK_DISCARD) {
        /* In a shutdown, no process will come that it could wait for. */
        return !shutdown_has_begun(&task->worker->shutdown);
    }
    /* Each failure of the process must be one of each shard, so that these move to another worker.
     * So work that the process has not tried is started in its back-off, only to fail. */
    bool is_in_backoff = process->failures.count > 0 && now_ms < process->restart_at_ms;
    bool has_tried = task->started_ms >= process->started_ms;
    bool is_to_fail = task->kind == TASK_WORK && is_in_backoff && !has_tried;
    return !is_to_fail;
}

/* Null unless the process keeps work from starting. */
static const struct stall_cause *cause_of_wait(const struct work_task *task)
{
    const struct channel *channel = task->worker->process.channel;
    if (task->kind != TASK_WORK || channel == nullptr) {
        return nullptr;
    }
    if (channel_state(channel) == CHANNEL_LISTENING) {
        return &unconnected;
    }
    return channel_is_full(channel) ? &unread_start : nullptr;
}

bool shared_run_wait(struct work_task *task, int64_t now_ms)
{
    if (task->stall_cause == nullptr) {
        task->run.is_silent = task->stall.checked_ms == 0;
    }
    set_stall_cause(task, cause_of_wait(task), now_ms);
    return must_wait(task, now_ms);
}

static const char *start(struct work_task *task)
{
    struct shared_process *process = &task->worker->process;
    task->run = (struct shared_run){.is_silent = task->stall.checked_ms == 0};
    if (process->command == nullptr) {
        return task->kind == TASK_DISCARD ? nullptr : process->failures.error;
    }
    if (task->kind == TASK_DISCARD) {
        channel_put(process->channel,
                    json_pack("{ss ss}", "event", "discard", "shard", task->shard));
        return nullptr;
    }
    task->run.first_event_end = channel_put(process->channel, first_event_new(task));
    task->run.needs_unload = task->kind == TASK_WORK;
    table_put(&process->runs, hash_of_span(span_from_cstr(task->prefix.text)), task);
    return nullptr;
}

void shared_run_end(struct work_task *task, int status)
{
    if (task->kind != TASK_DISCARD) {
        struct span prefix = span_from_cstr(task->prefix.text);
        table_remove(&task->worker->process.runs, hash_of_span(prefix), task);
    }
    flushes_close(&task->run.flushes);
    set_stall_cause(task, nullptr, clock_boottime_ms());
    task_end_run(task, (struct shim_report){.status = status});
}

void shared_run_unload(struct work_task *task)
{
    if (task->run.needs_unload) {
        task->run.needs_unload = false;
        channel_put(task->worker->process.channel,
                    json_pack("{ss ss sI}", "event", "unload", "shard", task->shard, "owner_epoch",
                              (json_int_t)task->owner_epoch));
    }
}

static void send_stop(struct work_task *task)
{
    if (!task->run.is_stop_sent) {
        task->run.is_stop_sent = true;
        channel_put(task->worker->process.channel, event_new(task, "stop"));
    }
}

/* A process that has work is not killed for a load, which owns nothing. Nor is a load given up
 * while work may still follow it, since its late result could replace what that work has written.
 */
static int64_t give_up_at_ms(const struct work_task *task)
{
    bool is_load = task->kind == TASK_WARMUP || task->kind == TASK_STANDBY;
    bool may_give_up = task->state == TASK_STOPPING && shutdown_has_begun(&task->worker->shutdown);
    return is_load && may_give_up ? task_kill_at_ms(task) : INT64_MAX;
}

static void update(struct work_task *task)
{
    if (clock_boottime_ms() >= give_up_at_ms(task)) {
        send_stop(task);
        shared_run_end(task, 0);
    }
}

static int64_t tick(struct work_task *task, int64_t now_ms)
{
    if (task->kind == TASK_DISCARD) {
        shared_run_end(task,
                       0); /* the order of the events is all that the shard's next run needs */
        return now_ms;
    }
    const struct stall_cause *old_cause = task->stall_cause;
    if (task->state == TASK_RUNNING) {
        uint64_t read_bytes = channel_read_bytes(task->worker->process.channel);
        bool is_unread = task->kind == TASK_WORK && read_bytes < task->run.first_event_end;
        set_stall_cause(task, is_unread ? &unread_start : nullptr, now_ms);
    } else {
        send_stop(task);
        set_stall_cause(task, task->kind == TASK_WORK ? &unconfirmed_stop : &unanswered_prepare,
                        now_ms);
    }
    answer_flushes(task, now_ms);
    update(task);

    bool begins_stall_check = old_cause == nullptr && task->stall_cause != nullptr;
    if (begins_stall_check) {
        return now_ms;
    }
    return give_up_at_ms(task); /* shared_process_tick() has the deadlines of work */
}

const struct runner shared_run_runner = {.start = start, .update = update, .tick = tick};

/* ---- Lines ---- */

static void log_ignored(enum log_level level, struct span line, const char *reason)
{
    static struct log_rate rate;
    struct log_sentence text;
    log_limited(&rate, level, "control_line_ignored line=\"%s\" reason=\"%s\"",
                log_sentence(&text, line), reason);
}

static void log_late(struct span line, struct span prefix)
{
    /* A correct command also confirms a stop that has crossed its answer to a load. */
    bool is_harmless = lines_parse_control(line, prefix).word == CONTROL_STOPPED;
    log_ignored(is_harmless ? LOG_LEVEL_INFO : LOG_LEVEL_WARN, line,
                "no running work has this prefix; its start has ended");
}

static void store_failure(struct work_task *task, struct span error)
{
    static struct log_rate rate; /* thousands may keep failing for one reason */
    struct log_sentence text;
    log_limited(&rate, LOG_LEVEL_WARN, "failed shard=%s error=\"%s\"", task->shard,
                log_sentence(&text, error));
    task_fail(task, error, clock_boottime_ms());
}

static void end_load(struct work_task *task, struct control_line control)
{
    if (control.word == CONTROL_FAILED) {
        store_failure(task, control.metadata.text);
    } else if (control.word == CONTROL_STOPPED) {
        task_fail(task, SPAN_EMPTY, clock_boottime_ms()); /* unless it was told to stop */
    }
    if (task->state != TASK_IDLE) {
        shared_run_end(task, 0);
    }
}

static void add_flush(struct work_task *task)
{
    const char *error =
        task->is_last_report_lower ? "offsets cannot decrease" : task->position_error;
    flushes_add(&task->run.flushes, task->reported, task->offset, error);
}

/* Takes a word that only --all-shards has. Returns false if the task's run cannot take it. */
static bool apply_run_word(struct work_task *task, struct control_line control)
{
    bool is_work = task->kind == TASK_WORK;
    if (control.word == (is_work ? CONTROL_READY : CONTROL_FLUSH)) {
        return false;
    }
    if (!is_work) {
        end_load(task, control);
    } else if (control.word == CONTROL_STOPPED) {
        shared_run_end(task, 0);
    } else if (control.word == CONTROL_FAILED) {
        store_failure(task, control.metadata.text);
    } else {
        add_flush(task);
    }
    worker_note_news(task->worker, WORKER_NEWS_URGENT);
    return true;
}

static struct control_line parse(const struct work_task *task, struct span line)
{
    struct span prefix = span_from_cstr(task->prefix.text);
    struct control_line control = lines_parse_control(line, prefix);
    if (control.word == CONTROL_NONE) {
        control.error = "a word must follow the prefix";
    }
    /* A position must not be saved with another shard's line as its text. An error, though, may
     * well quote an event. */
    struct span rest = span_of(line.data + prefix.len, line.len - prefix.len);
    bool has_second_prefix = find_task(task->worker, prefix_find(rest)) != nullptr;
    if (has_second_prefix && control.word != CONTROL_FAILED) {
        control.error = "the line is mixed with another; lock the socket while writing a line";
    }
    return control;
}

static void handle_control(struct work_task *task, struct span line, enum line_part part)
{
    struct control_line control = parse(task, line);
    bool is_well_formed = control.error == nullptr && part != LINE_UNTERMINATED;
    if (is_well_formed && control_is_run_word(control.word)) {
        if (apply_run_word(task, control)) {
            return;
        }
    }
    if (task->kind != TASK_WORK) {
        control_log_ignored(task, line, "answer a prepare event with ready or failed");
        return;
    }

    enum task_state old_state = task->state;
    bool is_applied = control_apply(task, line, part, control);
    if (is_applied) {
        task->run.is_silent = false;
        task->worker->process.has_worked |= task->has_reported || task->is_at_end;
    }
    if (task->state != old_state) {
        worker_note_news(task->worker, WORKER_NEWS_URGENT);
    }
}

void shared_run_handle_line(struct worker *worker, struct span line, enum line_part part)
{
    line = text_file_skip_mark(line);
    struct span prefix = prefix_find(line);
    struct work_task *task = find_task(worker, prefix);
    if (prefix.len == 0 || prefix.data != line.data) {
        log_ignored(LOG_LEVEL_WARN, line,
                    "the control of an event must begin a line; write nothing else to the socket");
    } else if (task == nullptr) {
        log_late(line, prefix);
    } else {
        channel_note_read(worker->process.channel, task->run.first_event_end);
        handle_control(task, line, part);
    }
}

void shared_run_check_output(const struct worker *worker, struct span line)
{
    struct span prefix = prefix_find(line);
    const struct work_task *task = find_task(worker, prefix);
    if (task != nullptr && prefix.data == line.data) {
        control_log_ignored(task, line,
                            "standard output is only passed on; write the line to the socket");
    }
}
