#include "server/ctl/work/assignment.h"

#include <string.h>

#include "server/ctl/work/worker.h"
#include "server/system/log/log.h"

/* A longer text is saved before the release, so that the offset can be sent again without it if the
 * node finds it too long. */
enum { SHORT_TEXT_BYTES = 256 };

static struct log_rate error_log;

static int64_t number_of(const json_t *object, const char *key)
{
    return json_integer_value(json_object_get(object, key));
}

static bool is_to_release(const struct work_task *task)
{
    return task->is_revoked && task_is_over(task) &&
           (task->metadata.len <= SHORT_TEXT_BYTES || !task_is_unsaved(task));
}

/* ---- Heartbeats ---- */

enum assignment_urgency assignment_urgency(const struct worker *worker)
{
    enum assignment_urgency urgency = ASSIGNMENT_UNCHANGED;
    for (const struct work_task *task = worker->tasks; task != NULL; task = task->next) {
        if (task->is_warmup) {
            if (task_is_over(task) && !task->is_end_sent) {
                return ASSIGNMENT_URGENT;
            }
            continue;
        }
        bool is_new = task->reported > task->sent;
        if ((is_to_release(task) && (task->releases == 0 || task->is_left_out)) ||
            (is_new && (task_is_over(task) || worker->options.schedule != NULL))) {
            return ASSIGNMENT_URGENT;
        }
        if (is_new || task->failures.count != task->failures.sent) {
            urgency = ASSIGNMENT_NEW_OFFSETS;
        }
    }
    return urgency;
}

/* Returns about how many bytes that adds. */
static size_t put(json_t *heartbeat, const char *list, const struct work_task *task, json_t *value)
{
    if (json_object_get(heartbeat, list) == NULL) {
        json_object_set_new(heartbeat, list, json_object());
    }
    json_object_set_new(json_object_get(heartbeat, list), task->shard, value);
    return strlen(task->shard) + json_dumpb(value, NULL, 0, JSON_ENCODE_ANY);
}

static json_t *offset_to_json(const struct work_task *task)
{
    json_t *text = json_stringn((const char *)task->metadata.data, task->metadata.len);
    if (text == NULL && task->metadata.len > 0) {
        log_limited(&error_log, LOG_LEVEL_WARN, "text_dropped shard=%s reason=\"invalid UTF-8\"",
                    task->shard);
    }
    return json_pack("{sI sI so*}", "owner_epoch", (json_int_t)task->owner_epoch, "offset",
                     (json_int_t)task->offset, "text", text);
}

static size_t report(struct work_task *task, json_t *heartbeat)
{
    size_t bytes =
        task_is_unsaved(task) ? put(heartbeat, "offsets", task, offset_to_json(task)) : 0;
    json_t *failures = failures_report(&task->failures, task->owner_epoch);
    if (failures != NULL) {
        bytes += put(heartbeat, "failures", task, failures);
    }
    if (is_to_release(task)) {
        task->releases++;
        return bytes + put(heartbeat, "released", task, json_integer(task->owner_epoch));
    }
    bytes += task->lag >= 0 ? put(heartbeat, "lag", task, json_integer(task->lag)) : 0;
    return bytes + (task->load >= 0 ? put(heartbeat, "load", task, json_real(task->load)) : 0);
}

static void report_stall(const struct work_task *task, json_t *heartbeat)
{
    if (stall_is_detected(&task->stall, task->worker->stall_ms) &&
        json_object_size(json_object_get(heartbeat, "stalled")) < ASSIGNMENT_HEARTBEAT_STALLS) {
        put(heartbeat, "stalled", task,
            json_pack(
                "{sI sI ss*}", "owner_epoch", (json_int_t)task->owner_epoch, "silent_ms",
                (json_int_t)task->stall.silent_ms + task->stall.exempt_ms, "location",
                task->worker->is_output_blocked ? "the blocked output of rosterctl work" : NULL));
    }
}

static size_t report_warmup(struct work_task *task, json_t *heartbeat)
{
    task->is_end_sent = task_is_over(task);
    if (!task->is_ready || task->is_revoked) {
        return 0;
    }
    if (json_object_get(heartbeat, "ready") == NULL) {
        json_object_set_new(heartbeat, "ready", json_array());
    }
    json_array_append_new(json_object_get(heartbeat, "ready"), json_string(task->shard));
    return strlen(task->shard);
}

void assignment_report(struct worker *worker, json_t *heartbeat)
{
    size_t count = 0;
    size_t bytes = 0;
    struct work_task **cut = &worker->tasks;
    struct work_task **end = &worker->tasks;
    for (struct work_task *task; (task = *end) != NULL; end = &task->next) {
        task->is_left_out =
            count++ >= ASSIGNMENT_HEARTBEAT_SHARDS || bytes >= ASSIGNMENT_HEARTBEAT_BYTES;
        task->sent = task->is_left_out ? task->saved : task->reported;
        report_stall(task, heartbeat);
        if (!task->is_left_out) {
            bytes += task->is_warmup ? report_warmup(task, heartbeat) : report(task, heartbeat);
            cut = &task->next;
        }
    }
    if (cut != end) { /* those that were left out come first in the next heartbeat */
        *end = worker->tasks;
        worker->tasks = *cut;
        *cut = NULL;
    }
}

/* ---- Responses ---- */

static void drop_offset(struct work_task *task, const char *reason)
{
    log_event(LOG_LEVEL_WARN, "not_saved shard=%s offset=%lld reason=\"%s\"", task->shard,
              (long long)task->offset, reason);
    task->reported = task->sent = task->saved = 0;
    task->worker->has_lost_offset |= task->worker->is_stopping;
}

static void handle_commit_result(struct work_task *task, const json_t *error)
{
    struct log_sentence reason;
    /* A heartbeat whose response was lost may have committed and released. Its retry is
     * rejected. */
    bool is_repeated = task->releases > 1 && task->worker->member.version != 0;
    if (error == NULL || is_repeated) {
        task->saved = task->sent;
        return;
    }
    log_sentence(&reason, span_from_cstr(json_string_value(error)));
    if (strstr(reason.bytes, "offset.metadata.max.bytes") != NULL && task->releases == 0) {
        log_limited(&error_log, LOG_LEVEL_WARN, "text_dropped shard=%s reason=\"%s\"", task->shard,
                    reason.bytes);
        task_report(task, task->offset, SPAN_EMPTY);
    } else if (task_is_over(task) && task->sent == task->reported) {
        drop_offset(task, reason.bytes);
    } else {
        log_limited(&error_log, LOG_LEVEL_WARN,
                    "offset_rejected shard=%s offset=%lld reason=\"%s\"", task->shard,
                    (long long)task->offset, reason.bytes);
    }
}

static void load_offset(struct work_task *task, const json_t *entry)
{
    const json_t *text = json_object_get(entry, "text");
    task->offset = number_of(entry, "offset");
    if (json_is_integer(json_object_get(entry, "time"))) {
        char time[32];
        int len = snprintf(time, sizeof time, "ts=%lld%s", (long long)number_of(entry, "time"),
                           json_string_length(text) > 0 ? " " : "");
        buf_append(&task->metadata, time, (size_t)len);
    }
    buf_append(&task->metadata, json_string_value(text), json_string_length(text));
}

/* Returns NULL if the shard has a task. So a new owner epoch waits for the end of the old one. */
static struct work_task *add_task(struct worker *worker,
                                  json_t *busy,
                                  const char *shard,
                                  int64_t epoch)
{
    if (json_object_get(busy, shard) != NULL || strchr(shard, '/') == NULL) {
        return NULL;
    }
    json_object_set_new(busy, shard, json_true());
    struct work_task *task = task_new(worker, shard, epoch);
    task->next = worker->tasks;
    worker->tasks = task;
    return task;
}

static void add_tasks(struct worker *worker, json_t *busy, json_t *response)
{
    const char *shard;
    json_t *entry;
    struct work_task *task;
    json_t *release = json_object_get(response, "release");
    json_t *prepare = worker->options.prepare == NULL ? NULL : json_object_get(response, "prepare");
    json_object_foreach(release, shard, entry)
    {
        if ((task = add_task(worker, busy, shard, json_integer_value(entry))) != NULL) {
            task->is_revoked = true;
        }
    }
    json_object_foreach(worker->is_stopping ? NULL : worker->assignment, shard, entry)
    {
        if ((task = add_task(worker, busy, shard, number_of(entry, "owner_epoch"))) != NULL) {
            load_offset(task, entry);
            log_event(LOG_LEVEL_INFO, "assigned shard=%s owner_epoch=%lld", task->shard,
                      (long long)task->owner_epoch);
        }
    }
    json_object_foreach(worker->is_stopping ? NULL : prepare, shard, entry)
    {
        if ((task = add_task(worker, busy, shard, 0)) != NULL) {
            const json_t *address = json_object_get(entry, "address");
            task->is_warmup = true;
            buf_append(&task->owner_address, json_string_value(address),
                       json_string_length(address));
            load_offset(task, entry);
        }
    }
}

/* These two return whether the task remains. */
static bool update_warmup(struct work_task *task, const json_t *response)
{
    task->is_revoked |= json_object_get(json_object_get(response, "prepare"), task->shard) == NULL;
    return !task->is_revoked || !task_is_over(task);
}

static bool update_task(struct work_task *task, const json_t *response)
{
    const json_t *error = json_object_get(json_object_get(response, "refused"), task->shard);
    handle_commit_result(task, error);
    if (task->releases > 0 && !task->is_left_out) {
        log_event(LOG_LEVEL_INFO, "released shard=%s owner_epoch=%lld saved=%lld", task->shard,
                  (long long)task->owner_epoch,
                  task->reported > 0 && error == NULL ? (long long)task->offset : -1);
        return false;
    }
    const json_t *entry = json_object_get(task->worker->assignment, task->shard);
    if (!task->is_revoked && number_of(entry, "owner_epoch") != task->owner_epoch) {
        log_event(LOG_LEVEL_INFO, "revoked shard=%s", task->shard);
        task->is_revoked = true;
        task->may_finish = task->has_run;
    }
    /* The lease covers a revoked shard only while it is listed for release. */
    task->may_finish &= error == NULL && number_of(json_object_get(response, "release"),
                                                   task->shard) == task->owner_epoch;
    if (!task->is_left_out) {
        failures_ack(&task->failures);
    }
    return true;
}

void assignment_apply(struct worker *worker, json_t *response)
{
    json_t *busy = json_object(); /* the shards that have a task */
    const json_t *stall_ms = json_object_get(response, "stall_ms");
    worker->stall_ms = stall_ms == NULL ? STALL_DEFAULT_MS : json_integer_value(stall_ms);
    if (json_object_get(response, "shards") != NULL) {
        json_decref(worker->assignment);
        worker->assignment = json_incref(json_object_get(response, "shards"));
    }
    for (struct work_task **at = &worker->tasks, *task; (task = *at) != NULL;) {
        if (!(task->is_warmup ? update_warmup(task, response) : update_task(task, response))) {
            *at = task->next;
            task_free(task);
            continue;
        }
        json_object_set_new(busy, task->shard, json_true());
        at = &task->next;
    }
    add_tasks(worker, busy, response);
    json_decref(busy);
}

/* ---- Leaving ---- */

bool assignment_ack_final(struct worker *worker)
{
    bool is_complete = true;
    for (struct work_task *task = worker->tasks; task != NULL; task = task->next) {
        handle_commit_result(task, NULL);
        is_complete &= !task_is_unsaved(task);
    }
    return is_complete;
}

void assignment_revoke(struct worker *worker)
{
    for (struct work_task *task = worker->tasks; task != NULL; task = task->next) {
        task->is_revoked = true;
        task->may_finish = false;
    }
}

void assignment_clear(struct worker *worker)
{
    for (struct work_task *task; (task = worker->tasks) != NULL; task_free(task)) {
        if (task_is_unsaved(task)) {
            drop_offset(task, "the worker is no longer a group member");
        }
        worker->tasks = task->next;
    }
    json_decref(worker->assignment);
    worker->assignment = NULL;
}
