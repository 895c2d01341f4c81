#include "server/ctl/work/control.h"

#include <string.h>

#include "server/ctl/work/signals.h"
#include "server/ctl/work/worker.h"
#include "server/system/clock.h"
#include "server/system/log/log.h"

/* Returns why the text of an offset, or a cursor, cannot be saved; or null. */
static const char *check_text(const struct work_task *task, struct span metadata)
{
    if (metadata.len == 0) {
        return nullptr;
    }
    if ((int64_t)metadata.len > task->worker->text_max_bytes) {
        return "the position's text is longer than offset.metadata.max.bytes";
    }
    if (memchr(metadata.data, '\0', metadata.len) != nullptr) {
        return "the position's text contains a zero byte";
    }
    json_t *text = json_stringn((const char *)metadata.data, metadata.len);
    if (text == nullptr) {
        return "the position's text is not UTF-8";
    }
    json_decref(text);
    return nullptr;
}

/* Returns why the line's position, which is stored with [metadata], cannot be saved; or null. */
static const char *check_position(const struct work_task *task,
                                  struct control_line control,
                                  struct span metadata)
{
    if (control.error != nullptr) {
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

void control_log_ignored(const struct work_task *task, struct span line, const char *reason)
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
    if (task->worker->options.schedule != nullptr) {
        control_log_ignored(task, line, "with --cron, the offset is the state of the schedule");
        return false;
    }
    /* The run has failed, and the next one repeats it from the last valid position. */
    if (task->position_error != nullptr) {
        return false;
    }

    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    struct span metadata =
        offset_metadata_encode(&arena, control.metadata.time_ms, control.metadata.text);
    const char *error = check_position(task, control, metadata);
    if (error != nullptr) {
        reject_position(task, control.word, error);
    } else {
        /* The higher offset keeps a delayed heartbeat from restoring an older cursor. */
        int64_t offset = control.word == CONTROL_CURSOR ? task->offset + 1 : control.number;
        note_rewrite(task, offset, metadata);
        task_report(task, offset, metadata);
    }
    arena_close(&arena);
    return error == nullptr;
}

static void store_finish(struct work_task *task)
{
    static struct log_rate rate;
    if (task->worker->options.schedule != nullptr) {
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
    if (task_is_stopped(task, now_ms) || shutdown_has_begun(&task->worker->shutdown)) {
        log_limited(&rate, LOG_LEVEL_WARN, "finish_ignored shard=%s reason=\"%s\"", task->shard,
                    "the shard is stopping; its next run must find the end again");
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
    if (control.error != nullptr) {
        control_log_ignored(task, line, control.error);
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
    } else if (control_is_run_word(control.word)) {
        control_log_ignored(task, line,
                            control.word == CONTROL_READY ? "only a prepare event is answered so"
                                                          : "the word requires --all-shards");
        return false;
    }
    return true;
}

bool control_apply(struct work_task *task,
                   struct span line,
                   enum line_part part,
                   struct control_line control)
{
    /* A killed command may have written half of a number. The first piece of a split line needs
     * no such check, since it is too long to be valid. */
    if (part == LINE_UNTERMINATED) {
        control_log_ignored(task, line, "the line does not end with a newline");
        return false;
    }

    int64_t old_offset = task->offset;
    if (!store_control(task, line, control)) {
        return false;
    }
    task->worker->stats.has_succeeded |= task->offset > old_offset;
    /* A hung command may still report when it is told to stop. In a stop without a time limit,
     * though, reports are all that tells slow work from hung work. */
    bool is_slow_stop = task->worker->options.has_all_shards && task->stall.restarts == 0;
    if (task->state == TASK_RUNNING || is_slow_stop) {
        int64_t now_ms = clock_boottime_ms();
        bool has_recovered = task->offset > old_offset ||
                             now_ms - task->started_ms >= task->worker->stall_threshold_ms;
        stall_note_report(&task->stall, has_recovered, now_ms);
    }
    return true;
}
