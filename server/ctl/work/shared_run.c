#include "server/ctl/work/shared_run.h"

#include <string.h>

#include "rpc/base/text_file.h"
#include "server/ctl/work/control.h"
#include "server/ctl/work/runner.h"
#include "server/ctl/work/worker.h"
#include "server/system/clock.h"
#include "server/system/log/log.h"

static const struct stall_cause unread_start = {
    .location = "the start event, which the command has not read",
    .advice = "the command must keep reading its standard input",
};
static const struct stall_cause unconfirmed_stop = {
    .location = "the stop event, which the command has not confirmed",
    .advice = "the command must answer each stop event with the line 'CONTROL stopped'",
};
static const struct stall_cause unanswered_prepare = {
    .location = "the prepare event, which the command has not answered",
    .advice =
        "with --warm-up, the command must answer each prepare event with 'CONTROL ready', "
        "or after its stop event with 'CONTROL stopped'",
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
    while (!input_is_full(worker->process.input)) {
        struct flush flush;
        if (!flushes_take(flushes, task->saved, &flush)) {
            break;
        }
        input_put(worker->process.input, answer_new(task, flush));
    }
}

/* ---- Runs ---- */

bool shared_run_must_wait(const struct work_task *task, int64_t now_ms)
{
    const struct shared_process *process = &task->worker->process;
    if (process->command != nullptr) {
        return process->is_killed || input_is_full(process->input);
    }
    if (task->kind == TASK_DISCARD) {
        return !shutdown_has_begun(
            &task->worker->shutdown); /* then no process will come that it could wait for */
    }
    /* Each failure of the process must be one of each shard, so that these move to another worker.
     * So work that the process has not tried is started in its back-off, only to fail. */
    bool is_in_backoff = now_ms < process->restart_at_ms;
    bool has_tried = task->started_ms >= process->started_ms;
    bool is_to_fail = task->kind == TASK_WORK && is_in_backoff && !has_tried;
    return !is_to_fail;
}

static const char *start(struct work_task *task)
{
    struct shared_process *process = &task->worker->process;
    task->run = (struct shared_run){.is_silent = task->stall.checked_ms == 0};
    if (process->command == nullptr) {
        return task->kind == TASK_DISCARD ? nullptr : process->failures.error;
    }
    if (task->kind == TASK_DISCARD) {
        input_put(process->input, json_pack("{ss ss}", "event", "discard", "shard", task->shard));
        return nullptr;
    }
    task->run.first_event_end = input_put(process->input, first_event_new(task));
    json_object_set_new(process->runs, task->prefix.text, json_integer((intptr_t)task));
    return nullptr;
}

static struct work_task *find_task(const struct worker *worker, struct span prefix)
{
    if (prefix.len == 0) {
        return nullptr;
    }
    const json_t *address =
        json_object_getn(worker->process.runs, (const char *)prefix.data, prefix.len);
    return (struct work_task *)(intptr_t)json_integer_value(address); /* NOLINT(*-no-int-to-ptr) */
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

void shared_run_end(struct work_task *task, int status)
{
    json_object_del(task->worker->process.runs, task->prefix.text);
    flushes_close(&task->run.flushes);
    set_stall_cause(task, nullptr, clock_boottime_ms());
    task_end_run(task, (struct shim_report){.status = status});
}

static void send_stop(struct work_task *task)
{
    if (!task->run.is_stop_sent) {
        task->run.is_stop_sent = true;
        input_put(task->worker->process.input, event_new(task, "stop"));
    }
}

/* The process is not killed for a load, which owns nothing. Nor is a load given up while work may
 * still follow it, since its late result could replace what that work has written. */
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
        uint64_t read_bytes = input_read_bytes(task->worker->process.input);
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

/* Returns false if the line only begins like a control line. */
static bool log_late(struct span line, struct span prefix)
{
    static struct log_rate rate;
    enum control_word word = lines_parse_control(line, prefix).word;
    if (word == CONTROL_NONE || word == CONTROL_UNKNOWN) {
        return false;
    }
    /* A correct command also confirms the stop of a load that was given up. */
    enum log_level level = word == CONTROL_STOPPED ? LOG_LEVEL_INFO : LOG_LEVEL_WARN;
    struct log_sentence text;
    log_limited(&rate, level, "control_line_ignored line=\"%s\" reason=\"%s\"",
                log_sentence(&text, line), "no running work has this prefix; its start has ended");
    return true;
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
        control.error = "the line is mixed with another; lock the output while writing a line";
    }
    return control;
}

static bool handle_control(struct work_task *task, struct span line, enum line_part part)
{
    struct control_line control = parse(task, line);
    bool is_well_formed = control.error == nullptr && part != LINE_UNTERMINATED;
    if (is_well_formed && control_is_run_word(control.word)) {
        if (apply_run_word(task, control)) {
            return true;
        }
    }
    if (task->kind != TASK_WORK) {
        control_log_ignored(task, line, "answer a prepare event with ready or failed");
        return false;
    }

    enum task_state old_state = task->state;
    bool is_applied = control_apply(task, line, part, control);
    if (is_applied) {
        task->run.is_silent = false;
    }
    if (task->state != old_state) {
        worker_note_news(task->worker, WORKER_NEWS_URGENT);
    }
    return is_applied;
}

bool shared_run_handle_line(struct worker *worker, struct span line, enum line_part part)
{
    line = text_file_skip_mark(line);
    struct span prefix = prefix_find(line);
    struct work_task *task = find_task(worker, prefix);
    bool begins_with_prefix = prefix.len > 0 && prefix.data == line.data;
    if (begins_with_prefix && task != nullptr) {
        return handle_control(task, line, part);
    }
    if (begins_with_prefix) {
        return log_late(line, prefix);
    }
    if (task != nullptr && prefix_is_misplaced(&task->prefix, line)) {
        control_log_ignored(task, line,
                            "a control line must begin a line; lock the output, and do not let "
                            "child processes write to it");
    }
    return false;
}
