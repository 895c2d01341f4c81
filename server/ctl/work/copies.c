#include "server/ctl/work/copies.h"

#include <string.h>

#include "rpc/base/minmax.h"
#include "server/ctl/work/worker.h"
#include "server/system/clock.h"
#include "server/system/entropy.h"

enum { DISCARDS_MAX = 8 };

void copies_init(struct copies *copies)
{
    *copies = (struct copies){.by_shard = json_object(), .unwanted = json_object()};
}

void copies_close(struct copies *copies)
{
    json_decref(copies->by_shard);
    json_decref(copies->unwanted);
}

bool copies_find(const struct copies *copies, const char *shard, struct copy *copy)
{
    const char *bytes = json_string_value(json_object_get(copies->by_shard, shard));
    if (bytes == nullptr) {
        *copy = (struct copy){0};
        return false;
    }
    memcpy(copy, bytes, sizeof *copy);
    return true;
}

/* From 0.9 to 1. */
static double random_spread(void)
{
    uint16_t number;
    entropy_fill(&number, sizeof number);
    return 1 - 0.1 * number / UINT16_MAX;
}

void copies_note_run(const struct work_task *task, bool has_succeeded)
{
    struct copies *copies = &task->worker->copies;
    struct copy copy;
    if (!copies_find(copies, task->shard, &copy)) {
        copy.spread = random_spread();
    }
    copy.ended_ms = clock_boottime_ms();
    copy.is_dropped = task->is_dropped;
    if (has_succeeded) {
        copy.offset = task->offset;
        copy.failures = 0;
        copy.is_loaded = true;
    } else {
        copy.offset = max(copy.offset, task->offset);
        copy.failures++;
    }
    json_object_set_new(copies->by_shard, task->shard,
                        json_stringn_nocheck((const char *)&copy, sizeof copy));
}

void copies_unload(struct copies *copies)
{
    const char *shard;
    json_t *value;
    json_object_foreach(copies->by_shard, shard, value)
    {
        struct copy copy;
        copies_find(copies, shard, &copy);
        copy.is_loaded = false;
        json_string_setn_nocheck(value, (const char *)&copy, sizeof copy);
    }
}

static bool has_discard(const struct options *options)
{
    return options->discard != nullptr || options->warms_up;
}

/* Returns whether a task was added. [shard] may be the key of the copy, which this frees. */
static bool discard(struct worker *worker, const char *shard)
{
    bool has_command = has_discard(&worker->options);
    if (has_command) {
        struct copy copy;
        copies_find(&worker->copies, shard, &copy);
        struct work_task *task = task_add(worker, shard, 0);
        task->kind = TASK_DISCARD;
        task->offset = copy.offset;
    }
    json_object_del(worker->copies.by_shard, shard);
    return has_command;
}

void copies_update(struct worker *worker, json_t *busy, const json_t *prepare)
{
    struct copies *copies = &worker->copies;
    json_object_clear(copies->unwanted);
    const char *shard;
    json_t *value;
    void *next;
    json_object_foreach_safe(copies->by_shard, next, shard, value)
    {
        if (json_object_get(busy, shard) != nullptr) {
            continue;
        }
        const json_t *assigned = json_object_get(worker->assignment, shard);
        const json_t *entry = assigned != nullptr ? assigned : json_object_get(prepare, shard);
        if (entry == nullptr) {
            if (!standby_is_listed(&worker->standby, shard)) {
                json_object_set_new(copies->unwanted, shard, json_true());
            }
            continue;
        }

        struct copy copy;
        copies_find(copies, shard, &copy);
        bool is_rewound = json_integer_value(json_object_get(entry, "offset")) < copy.offset;
        if (is_rewound || copy.is_dropped) {
            if (has_discard(&worker->options)) {
                json_object_set_new(busy, shard, json_integer(TASK_DISCARD));
            }
            discard(worker, shard);
        } else if (assigned != nullptr) {
            json_object_del(copies->by_shard, shard);
        }
    }
}

int64_t copies_tick(struct worker *worker, int64_t now_ms)
{
    (void)now_ms;
    struct copies *copies = &worker->copies;
    /* A worker that joins again frees all tasks, so none may start while its member ends. */
    bool may_start = shutdown_has_begun(&worker->shutdown) || worker->member.state == MEMBER_ACTIVE;
    json_t *queue = shutdown_has_begun(&worker->shutdown) ? copies->by_shard : copies->unwanted;
    if (!may_start || json_object_size(queue) == 0) {
        return INT64_MAX;
    }

    int running = 0;
    for (const struct work_task *task = worker->tasks; task != nullptr; task = task->next) {
        if (task->kind == TASK_WORK || task_is_over(task)) {
            continue;
        }
        if (task->kind == TASK_DISCARD) {
            running++;
        } else if (shutdown_has_begun(&worker->shutdown)) {
            return INT64_MAX; /* this run of --prepare may be that of any copy */
        }
    }
    while (running < DISCARDS_MAX && json_object_size(queue) > 0) {
        const char *shard = json_object_iter_key(json_object_iter(queue));
        if (discard(worker, shard)) {
            running++;
        }
        if (queue == copies->unwanted) {
            json_object_del(queue, shard);
        }
    }
    return INT64_MAX;
}
