#include "server/ctl/work/standby.h"

#include "rpc/base/minmax.h"
#include "server/ctl/work/worker.h"
#include "server/system/clock.h"

/* A standby's load starts only while fewer run, warm-ups included. */
enum { LOADS_MAX = 8 };
enum { BACKOFF_MS = 1000, BACKOFF_MAX_MS = 60000, DOUBLINGS_MAX = 6 };

void standby_close(struct standby *standby)
{
    json_decref(standby->listed);
    json_decref(standby->unacked);
    *standby = (struct standby){0};
}

bool standby_is_listed(const struct standby *standby, const char *shard)
{
    return json_object_get(standby->listed, shard) != nullptr;
}

static int64_t due_at_ms(const struct worker *worker, const char *shard)
{
    const struct copy *copy = copies_find(&worker->copies, shard);
    if (copy == nullptr) {
        return 0;
    }
    if (copy->misses > 0) {
        int64_t backoff_ms = (int64_t)BACKOFF_MS << min(copy->misses - 1, DOUBLINGS_MAX);
        return copy->ended_ms + min(backoff_ms, BACKOFF_MAX_MS);
    }
    if (!copy->is_loaded) {
        return 0;
    }
    if (worker->standby.refresh_ms == 0) {
        return INT64_MAX;
    }
    return copy->ended_ms + (int64_t)((double)worker->standby.refresh_ms * copy->spread);
}

/* Returns the listed shards that are due, each with the time since when. */
static json_t *due_shards(const struct worker *worker, int64_t now_ms)
{
    json_t *due = json_object();
    const char *shard;
    json_t *value;
    json_object_foreach(worker->standby.listed, shard, value)
    {
        int64_t at_ms = due_at_ms(worker, shard);
        if (at_ms <= now_ms) {
            json_object_set_new(due, shard, json_integer(at_ms));
        }
    }
    for (const struct work_task *task = worker->tasks; task != nullptr; task = task->next) {
        bool ends_with_response = task->kind == TASK_STANDBY && task_is_over(task);
        if (!ends_with_response) {
            json_object_del(due, task->shard);
        }
    }
    return due;
}

static size_t running_loads(const struct worker *worker, int64_t now_ms)
{
    size_t count = 0;
    for (const struct work_task *task = worker->tasks; task != nullptr; task = task->next) {
        bool is_load = task->kind == TASK_WARMUP || task->kind == TASK_STANDBY;
        /* A load that has outlasted the timeout may hang, and must not block the others. */
        bool is_overdue = task->state != TASK_IDLE &&
                          now_ms >= task->started_ms + worker->options.prepare_timeout_ms;
        bool is_in_backoff = now_ms < task->restart_at_ms;
        if (is_load && !task_is_over(task) && !is_overdue && !is_in_backoff) {
            count++;
        }
    }
    return count;
}

/* [due] must not be empty. */
static const char *longest_due(json_t *due)
{
    const char *first = nullptr;
    int64_t first_ms = INT64_MAX;
    const char *shard;
    json_t *at_ms;
    json_object_foreach(due, shard, at_ms)
    {
        if (json_integer_value(at_ms) < first_ms) {
            first = shard;
            first_ms = json_integer_value(at_ms);
        }
    }
    return first;
}

/* The longest due come first, so that refreshes cannot starve first loads. */
static json_t *next_loads(const struct worker *worker, int64_t now_ms)
{
    json_t *fetch = json_array();
    size_t running = running_loads(worker, now_ms);
    if (shutdown_has_begun(&worker->shutdown) || running >= LOADS_MAX ||
        now_ms < worker->standby.fetch_at_ms) {
        return fetch;
    }
    json_t *due = due_shards(worker, now_ms);
    for (; running < LOADS_MAX && json_object_size(due) > 0; running++) {
        const char *shard = longest_due(due);
        json_array_append_new(fetch, json_string(shard));
        json_object_del(due, shard);
    }
    json_decref(due);
    return fetch;
}

void standby_report(struct worker *worker, json_t *heartbeat, int64_t now_ms)
{
    struct standby *standby = &worker->standby;
    if (standby->version == 0) {
        return;
    }
    const char *shard;
    json_t *was_ready;
    json_object_foreach(standby->listed, shard, was_ready)
    {
        const struct copy *copy = copies_find(&worker->copies, shard);
        bool is_ready = copy != nullptr && copy->is_loaded && copy->misses == 0;
        if (is_ready != json_is_true(was_ready)) {
            json_object_set_new(standby->listed, shard, json_boolean(is_ready));
            json_object_set_new(standby->unacked, shard, json_boolean(is_ready));
        }
    }
    json_object_set_new(heartbeat, "standby_version", json_integer(standby->version));
    if (json_object_size(standby->unacked) > 0) {
        json_object_set(heartbeat, "standby_ready", standby->unacked);
    }

    json_t *fetch = next_loads(worker, now_ms);
    standby->fetch_count = json_array_size(fetch);
    if (standby->fetch_count > 0) {
        json_object_set(heartbeat, "standby_fetch", fetch);
    }
    json_decref(fetch);
}

static void replace_list(struct standby *standby, const json_t *shards)
{
    json_decref(standby->listed);
    standby->listed = json_object();
    for (size_t i = 0; i < json_array_size(shards); i++) {
        const char *shard = json_string_value(json_array_get(shards, i));
        json_object_set_new(standby->listed, shard, json_false());
    }
}

void standby_receive(struct standby *standby, const json_t *response)
{
    json_object_clear(standby->unacked);
    if (json_object_size(json_object_get(response, "standby_positions")) < standby->fetch_count) {
        /* A fetch ends the long poll, so one that is repeated in vain would be a busy loop. */
        standby->fetch_at_ms = clock_boottime_ms() + BACKOFF_MS;
    }
    const json_t *list = json_object_get(response, "standby");
    if (list == nullptr) {
        return;
    }
    standby->version = json_integer_value(json_object_get(list, "version"));
    standby->refresh_ms = json_integer_value(json_object_get(list, "refresh_ms"));
    const json_t *shards = json_object_get(list, "shards");
    if (shards != nullptr) {
        replace_list(standby, shards);
    }
    json_decref(standby->unacked);
    standby->unacked = json_copy(standby->listed);
}
