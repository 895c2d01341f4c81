#include "server/gateway/offsets/group_sync.h"

#include <stdio.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/client_host.h"
#include "server/core/containers/key_hash.h"
#include "server/gateway/offsets/offset_sync_state.h"

enum { LOCK_POLL_MS = 2 };

static bool has_name(const void *item, const void *key)
{
    return span_equal(((const struct group_sync *)item)->name, *(const struct span *)key);
}

const struct group_sync *group_sync_find(const struct offset_sync *sync, struct span name)
{
    return table_find(&sync->groups.by_name, key_hash(name), has_name, &name);
}

struct group_sync *group_sync_hold(struct offset_sync *sync, struct span name)
{
    struct group_syncs *groups = &sync->groups;
    uint64_t hash = key_hash(name);
    struct group_sync *group_sync = table_find(&groups->by_name, hash, has_name, &name);
    if (group_sync == NULL) {
        group_sync = memory_new(sizeof *group_sync + name.len);
        if (name.len > 0) {
            memcpy(group_sync + 1, name.data, name.len);
        }
        group_sync->name = span_of(group_sync + 1, name.len);
        group_sync->number = ++groups->last_number;
        group_sync->dirty_ms = -1;
        table_put(&groups->by_name, hash, group_sync);
        sorted_array_put(&groups->by_number, group_sync->number, group_sync);
    }
    group_sync->refs++;
    return group_sync;
}

void group_sync_release(struct offset_sync *sync, struct group_sync *group_sync)
{
    ensure(group_sync->refs > 0);
    group_sync->refs--;
    if (group_sync->refs > 0) {
        return;
    }

    /* The queue holds a reference, and so does each transactional commit. */
    ensure(!group_sync->is_queued);
    ensure(group_sync->relays == 0);
    group_sync_set_dirty(sync, group_sync, -1);
    group_sync_clear_direct_members(sync, group_sync);
    table_remove(&sync->groups.by_name, key_hash(group_sync->name), group_sync);
    sorted_array_remove(&sync->groups.by_number, group_sync->number);
    buf_close(&group_sync->move_rejection);
    buf_close(&group_sync->move_hold);
    buf_close(&group_sync->suspects);
    denial_close(&group_sync->denial);
    free(group_sync);
}

void group_sync_queue(struct offset_sync *sync, struct group_sync *group_sync, unsigned needs)
{
    /* Only the leader has a queue. The next one finds the work in the replicated state. */
    if (sync->term == 0) {
        return;
    }
    group_sync->needs |= needs;
    if ((needs & GROUP_SYNC_WRITE) != 0 && group_sync->dirty_ms < 0) {
        group_sync_set_dirty(sync, group_sync, sync_tasks_now_ms(sync));
    }
    /* The first change sets the time and later ones keep it, so a group that commits constantly is
     * still mirrored once per interval. */
    if (!group_sync->is_queued) {
        group_sync->is_queued = true;
        group_sync->refs++;
        group_sync->due_ms = sync_tasks_now_ms(sync) + sync->server->config->gateway_mirror_ms;
        TAILQ_INSERT_TAIL(&sync->groups.queue, group_sync, link);
    }
}

void group_sync_queue_name(struct offset_sync *sync, struct span name, unsigned needs)
{
    struct group_sync *group_sync = group_sync_hold(sync, name);
    group_sync_queue(sync, group_sync, needs);
    group_sync_release(sync, group_sync);
}

void group_sync_queue_group(struct offset_sync *sync, const struct group *group)
{
    const struct group_cutover *cutover = group_cutover_of(group);
    unsigned needs = 0;
    if (sync->server->config->gateway.mirrors && !group_cutover_is_mirrored(cutover)) {
        needs |= GROUP_SYNC_WRITE;
    }
    if (cutover->transacts) {
        needs |= GROUP_SYNC_RESOLVE;
    }
    if (needs != 0) {
        group_sync_queue_name(sync, group->name, needs);
    }
}

struct group_sync *group_sync_next_due(struct offset_sync *sync, int64_t now_ms)
{
    struct group_sync *group_sync = TAILQ_FIRST(&sync->groups.queue);
    if (group_sync == NULL || group_sync->due_ms > now_ms) {
        return NULL;
    }
    ensure(group_sync->is_queued);
    TAILQ_REMOVE(&sync->groups.queue, group_sync, link);
    group_sync->is_queued = false;
    return group_sync;
}

bool group_sync_lock(struct sync_task *task)
{
    int64_t until_ms = sync_tasks_now_ms(task->sync) + LIMIT_IMPORT_MS;
    while (task->group_sync->lock_holder != NULL) {
        int64_t now_ms = sync_tasks_now_ms(task->sync);
        /* If the holder has been stuck for that long, waiters fail at once instead of occupying
         * slots that other groups need. */
        bool is_holder_stuck = now_ms >= task->group_sync->locked_ms + LIMIT_IMPORT_MS;
        if (is_holder_stuck || now_ms >= until_ms) {
            return false;
        }
        if (!sync_task_sleep(task, LOCK_POLL_MS)) {
            return false;
        }
    }
    task->group_sync->lock_holder = task;
    task->group_sync->locked_ms = sync_tasks_now_ms(task->sync);
    return true;
}

void group_sync_unlock(struct sync_task *task)
{
    if (task->group_sync->lock_holder == task) {
        task->group_sync->lock_holder = NULL;
    }
}

int64_t group_sync_lag_ms(const struct offset_sync *sync, const struct group_sync *group_sync)
{
    if (group_sync->dirty_ms < 0) {
        return -1;
    }
    return sync_tasks_now_ms(sync) - group_sync->dirty_ms;
}

void group_sync_set_dirty(struct offset_sync *sync, struct group_sync *group_sync, int64_t dirty_ms)
{
    if (dirty_ms >= 0) {
        sync->counters.groups_behind++;
    }
    if (group_sync->dirty_ms >= 0) {
        sync->counters.groups_behind--;
    }
    group_sync->dirty_ms = dirty_ms;
}

static void set_text(struct group_sync_text *text, struct span from)
{
    text->len = min(from.len, sizeof text->bytes);
    if (text->len > 0) {
        memcpy(text->bytes, from.data, text->len);
    }
}

void group_sync_set_direct_members(struct offset_sync *sync,
                                   struct group_sync *group_sync,
                                   int32_t count,
                                   struct span client_id,
                                   struct span client_host)
{
    if (count > 0) {
        sync->counters.groups_bypassing++;
    }
    if (group_sync->direct_members > 0) {
        sync->counters.groups_bypassing--;
    }
    group_sync->direct_members = count;
    buf_close(&group_sync->direct_names);
    group_sync->direct_members_ms = sync_tasks_now_ms(sync);
    set_text(&group_sync->client_id, client_id);
    set_text(&group_sync->client_host, client_host_address(client_host));
}

void group_sync_clear_direct_members(struct offset_sync *sync, struct group_sync *group_sync)
{
    group_sync_set_direct_members(sync, group_sync, 0, SPAN_EMPTY, SPAN_EMPTY);
}

bool group_sync_warn(struct sync_task *task,
                     const char *event,
                     const char *why,
                     const char *what_to_do)
{
    /* Whatever has failed, the operator looks for the reason of the wait under this name. */
    if (task->holds_move) {
        event = "move_waiting";
    }
    if (task->denied != NULL) {
        why = task->denied;
        what_to_do = "the gateway's user lacks a permission, which is logged as kafka_denied";
    }
    if (task->note != NULL) {
        what_to_do = sync_task_format(task, "%s. %s", what_to_do, task->note);
    }
    const char *warning = sync_task_format(task, "%s: %s.", why, what_to_do);
    task->warning = span_from_cstr(sync_task_with_grant(task, warning));
    if (task->is_cancelled) {
        return false;
    }

    /* Repetitions are recognized by the first word of [why], since the details after it vary. */
    char subject[128];
    snprintf(subject, sizeof subject, "%s %.*s", event, (int)strcspn(why, " "), why);
    struct log_hints *hints = &task->sync->hints;
    if (log_hint_is_due(hints, sync_tasks_now_ms(task->sync), subject, task->group_sync->name)) {
        struct log_text name;
        log_limited(&hints->rate, LOG_LEVEL_WARN, "%s group=%s why=%s advice=\"%s\"", event,
                    log_text(&name, task->group_sync->name), why, what_to_do);
    }
    return false;
}

bool group_sync_warn_of_direct_members(struct sync_task *task,
                                       const char *event,
                                       const char *what_to_do)
{
    struct log_text client_id, host;
    char why[2 * sizeof host.bytes + 64];
    snprintf(why, sizeof why, "members-at-kafka members=%d client_id=\"%s\" host=\"%s\"",
             task->group_sync->direct_members,
             log_text(&client_id, group_sync_text(&task->group_sync->client_id)),
             log_text(&host, group_sync_text(&task->group_sync->client_host)));
    return group_sync_warn(task, event, why, what_to_do);
}
