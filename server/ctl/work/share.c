#include "server/ctl/work/share.h"

#include <string.h>

#include "server/ctl/work/worker.h"
#include "server/system/log.h"

/* A longer text is saved before the release, so that the offset can be sent again without it if the
 * node finds it too long. */
enum { SHORT_TEXT_BYTES = 256 };

static struct log_rate refusals;

static int64_t number_of(const json_t *object, const char *key)
{
    return json_integer_value(json_object_get(object, key));
}

static bool is_to_release(const struct task *task)
{
    return task->is_revoked && task_is_over(task) &&
           (task->metadata.len <= SHORT_TEXT_BYTES || !task_is_unsaved(task));
}

/* ---- Beats ---- */

enum share_news share_news(const struct worker *worker)
{
    enum share_news news = SHARE_QUIET;
    for (const struct task *task = worker->tasks; task != NULL; task = task->next) {
        bool is_new = task->reported > task->sent;
        if ((is_to_release(task) && (task->releases == 0 || task->is_left_out)) ||
            (is_new && (task_is_over(task) || worker->options.has_cron))) {
            return SHARE_URGENT;
        }
        news = is_new ? SHARE_PROGRESS : news;
    }
    return news;
}

/* Returns about how many bytes that adds. */
static size_t put(json_t *beat, const char *list, const struct task *task, json_t *value)
{
    if (json_object_get(beat, list) == NULL) {
        json_object_set_new(beat, list, json_object());
    }
    json_object_set_new(json_object_get(beat, list), task->shard, value);
    return strlen(task->shard) + json_dumpb(value, NULL, 0, JSON_ENCODE_ANY);
}

static json_t *progress_of(const struct task *task)
{
    json_t *text = json_stringn((const char *)task->metadata.data, task->metadata.len);
    if (text == NULL && task->metadata.len > 0) {
        log_limited(&refusals, LOG_LEVEL_WARN, "text_dropped shard=%s reason=\"it is not UTF-8\"",
                    task->shard);
    }
    return json_pack("{sI sI so*}", "owner_epoch", (json_int_t)task->owner_epoch, "offset",
                     (json_int_t)task->position, "text", text);
}

static size_t report(struct task *task, json_t *beat)
{
    size_t bytes = task_is_unsaved(task) ? put(beat, "progress", task, progress_of(task)) : 0;
    if (is_to_release(task)) {
        task->releases++;
        return bytes + put(beat, "released", task, json_integer(task->owner_epoch));
    }
    return bytes + (task->load >= 0 ? put(beat, "load", task, json_real(task->load)) : 0);
}

void share_report(struct worker *worker, json_t *beat)
{
    size_t count = 0;
    size_t bytes = 0;
    struct task **cut = &worker->tasks;
    struct task **end = &worker->tasks;
    for (struct task *task; (task = *end) != NULL; end = &task->next) {
        task->is_left_out = count++ >= SHARE_BEAT_SHARDS || bytes >= SHARE_BEAT_BYTES;
        task->sent = task->is_left_out ? task->saved : task->reported;
        if (!task->is_left_out) {
            bytes += report(task, beat);
            cut = &task->next;
        }
    }
    if (cut != end) { /* those that were left out come first in the next beat */
        *end = worker->tasks;
        worker->tasks = *cut;
        *cut = NULL;
    }
}

/* ---- Answers ---- */

static void give_up(struct task *task, const char *reason)
{
    log_event(LOG_LEVEL_WARN, "not_saved shard=%s offset=%lld reason=\"%s\"", task->shard,
              (long long)task->position, reason);
    task->reported = task->sent = task->saved = 0;
    task->worker->has_lost_progress |= task->worker->is_ending;
}

static void take_outcome(struct task *task, const json_t *refusal)
{
    struct log_sentence reason;
    /* A beat whose answer was lost may have saved and released. Its repetition is then refused. */
    bool is_repeated = task->releases > 1 && task->worker->member.version != 0;
    if (refusal == NULL || is_repeated) {
        task->saved = task->sent;
        return;
    }
    log_sentence(&reason, span_from_cstr(json_string_value(refusal)));
    if (strstr(reason.bytes, "offset.metadata.max.bytes") != NULL && task->releases == 0) {
        log_limited(&refusals, LOG_LEVEL_WARN, "text_dropped shard=%s reason=\"%s\"", task->shard,
                    reason.bytes);
        task_report(task, task->position, SPAN_EMPTY);
    } else if (task_is_over(task) && task->sent == task->reported) {
        give_up(task, reason.bytes);
    } else {
        log_limited(&refusals, LOG_LEVEL_WARN,
                    "progress_refused shard=%s offset=%lld reason=\"%s\"", task->shard,
                    (long long)task->position, reason.bytes);
    }
}

static void take_position(struct task *task, const json_t *told)
{
    const json_t *text = json_object_get(told, "text");
    task->position = number_of(told, "offset");
    if (json_is_integer(json_object_get(told, "time"))) {
        char time[32];
        int len = snprintf(time, sizeof time, "ts=%lld%s", (long long)number_of(told, "time"),
                           json_string_length(text) > 0 ? " " : "");
        buf_append(&task->metadata, time, (size_t)len);
    }
    buf_append(&task->metadata, json_string_value(text), json_string_length(text));
    log_event(LOG_LEVEL_INFO, "assigned shard=%s owner_epoch=%lld", task->shard,
              (long long)task->owner_epoch);
}

/* Returns NULL if the shard has a task. So a new owner epoch waits for the end of the old one. */
static struct task *add_task(struct worker *worker, json_t *busy, const char *shard, int64_t epoch)
{
    if (json_object_get(busy, shard) != NULL || strchr(shard, '/') == NULL) {
        return NULL;
    }
    json_object_set_new(busy, shard, json_true());
    struct task *task = task_new(worker, shard, epoch);
    task->next = worker->tasks;
    worker->tasks = task;
    return task;
}

static void add_tasks(struct worker *worker, json_t *busy, json_t *release)
{
    const char *shard;
    json_t *told;
    struct task *task;
    json_object_foreach(release, shard, told)
    {
        if ((task = add_task(worker, busy, shard, json_integer_value(told))) != NULL) {
            task->is_revoked = true;
        }
    }
    json_object_foreach(worker->is_ending ? NULL : worker->share, shard, told)
    {
        if ((task = add_task(worker, busy, shard, number_of(told, "owner_epoch"))) != NULL) {
            take_position(task, told);
        }
    }
}

void share_take(struct worker *worker, json_t *answer)
{
    json_t *busy = json_object(); /* the shards that have a task */
    if (json_object_get(answer, "shards") != NULL) {
        json_decref(worker->share);
        worker->share = json_incref(json_object_get(answer, "shards"));
    }
    for (struct task **at = &worker->tasks, *task; (task = *at) != NULL;) {
        const json_t *refusal = json_object_get(json_object_get(answer, "refused"), task->shard);
        take_outcome(task, refusal);
        if (task->releases > 0 && !task->is_left_out) {
            log_event(LOG_LEVEL_INFO, "released shard=%s owner_epoch=%lld saved=%lld", task->shard,
                      (long long)task->owner_epoch,
                      task->reported > 0 && refusal == NULL ? (long long)task->position : -1);
            *at = task->next;
            task_free(task);
            continue;
        }
        const json_t *told = json_object_get(worker->share, task->shard);
        if (!task->is_revoked && number_of(told, "owner_epoch") != task->owner_epoch) {
            log_event(LOG_LEVEL_INFO, "revoked shard=%s", task->shard);
            task->is_revoked = true;
        }
        json_object_set_new(busy, task->shard, json_true());
        at = &task->next;
    }
    add_tasks(worker, busy, json_object_get(answer, "release"));
    json_decref(busy);
}

/* ---- The end ---- */

void share_take_farewell(struct worker *worker)
{
    for (struct task *task = worker->tasks; task != NULL; task = task->next) {
        take_outcome(task, NULL);
    }
}

void share_revoke(struct worker *worker)
{
    for (struct task *task = worker->tasks; task != NULL; task = task->next) {
        task->is_revoked = true;
    }
}

void share_forget(struct worker *worker)
{
    for (struct task *task; (task = worker->tasks) != NULL; task_free(task)) {
        if (task_is_unsaved(task)) {
            give_up(task, "the worker is no member of the group any more");
        }
        worker->tasks = task->next;
    }
    json_decref(worker->share);
    worker->share = NULL;
}
