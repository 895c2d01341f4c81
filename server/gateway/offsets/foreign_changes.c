#include "server/gateway/offsets/foreign_changes.h"

#include <stdio.h>

#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/gateway/offsets/expected_offsets.h"
#include "server/gateway/offsets/kafka_group.h"

/* A log line ends with the offset that makes its list longer than this. */
enum { LOG_LIST_BYTES = 2048 };

/* What the leader knows about Kafka's copy of one group. It may be freed during any yield. */
struct kafka_copy {
    struct expected_offsets expected;
    int64_t deletes_until_ms; /* until then, a missing offset may be Roster's own deletion */
    int64_t owned_ms;         /* when the group was last seen to be Roster's */

    struct foreign_changes changes;
    bool has_new_partition; /* among the changes, since they were last logged */
    uint64_t found_index;   /* of the log, when the latest change was found */
    int64_t idle_ms;        /* when the group was last seen to have no commit after that */
};

static int64_t intervals_ms(const struct offset_sync *sync, int64_t count)
{
    return count * sync->server->config->gateway_mirror_ms;
}

static int64_t expected_until_ms(const struct offset_sync *sync)
{
    return sync_tasks_now_ms(sync) + intervals_ms(sync, OFFSET_SYNC_EXPECTED_INTERVALS);
}

/* Finds or creates the entry. Returns NULL if Kafka is not meant to agree with Roster. */
static struct kafka_copy *copy_of(const struct sync_task *task)
{
    struct offset_sync *sync = task->sync;
    const struct group *group = sync_task_owned_group(task);
    bool has_mirror = group != NULL && sync->server->config->gateway.mirrors;
    if (task->is_cancelled || !has_mirror) {
        return NULL;
    }
    /* A restored group is about to adopt Kafka's offsets. Members in Kafka change them all the
     * time, and are reported as a split group. */
    if (sync_task_is_restored(task) || task->group_sync->direct_members > 0) {
        return NULL;
    }
    struct kafka_copy *copy = sorted_array_find(&sync->kafka_copies, group->id);
    if (copy == NULL) {
        copy = memory_new(sizeof *copy);
        sorted_array_put(&sync->kafka_copies, group->id, copy);
    }
    copy->owned_ms = sync_tasks_now_ms(sync);
    return copy;
}

/* ---- Roster's own writes ---- */

static struct expected_offset *expected_of(struct kafka_copy *copy,
                                           const struct offset_batch_item *item)
{
    return expected_offsets_get(&copy->expected, item->topic, (int32_t)item->value.partition);
}

void foreign_changes_expect(struct sync_task *task, const struct offset_batch *batch)
{
    struct kafka_copy *copy = copy_of(task);
    for (int32_t i = 0; copy != NULL && i < batch->count; i++) {
        struct expected_offset *expected = expected_of(copy, &batch->items[i]);
        expected->offset = kafka_group_offset_as_read(batch->items[i].value.offset);
        expected->until_ms = expected_until_ms(task->sync);
    }
}

static bool is_mirrored(const void *ctx, const struct group *group, const struct offset_row *row)
{
    (void)ctx;
    return offset_sync_is_settled(row) && !group_cutover_needs_mirror(group, row);
}

uint32_t foreign_changes_expect_mirrored(struct sync_task *task)
{
    struct offset_batch_cursor cursor = {.filter = is_mirrored};
    struct offset_batch batch;
    uint32_t count = 0;
    offset_batch_init(&batch);
    do {
        offset_batch_fill(&batch, task, &cursor);
        foreign_changes_expect(task, &batch);
        count += (uint32_t)batch.count;
        offset_batch_clear(&batch);
        if (cursor.has_ended) {
            break;
        }
    } while (sync_task_sleep(task, 0));
    offset_batch_close(&batch);
    return count;
}

void foreign_changes_expect_delayed(struct sync_task *task, const struct offset_batch *batch)
{
    struct kafka_copy *copy = copy_of(task);
    for (int32_t i = 0; copy != NULL && i < batch->count; i++) {
        struct expected_offset *expected = expected_of(copy, &batch->items[i]);
        int64_t offset = kafka_group_offset_as_read(batch->items[i].value.offset);
        if (sync_tasks_now_ms(task->sync) < expected->delayed.until_ms) {
            expected->delayed.lowest = min(expected->delayed.lowest, offset);
            expected->delayed.highest = max(expected->delayed.highest, offset);
        } else {
            expected->delayed.lowest = offset;
            expected->delayed.highest = offset;
        }
        expected->delayed.until_ms = expected_until_ms(task->sync);
    }
}

void foreign_changes_expect_deletion(struct sync_task *task)
{
    struct kafka_copy *copy = copy_of(task);
    if (copy != NULL) {
        copy->deletes_until_ms = expected_until_ms(task->sync);
    }
}

/* ---- The list of changes ---- */

static void add_change(struct sync_task *task,
                       struct kafka_copy *copy,
                       struct foreign_change change)
{
    struct offset_sync *sync = task->sync;
    struct foreign_changes *changes = &copy->changes;
    copy->found_index = state_totals(offset_sync_state(sync))->index;
    copy->idle_ms = sync_tasks_now_ms(sync);

    /* Only a partition's latest change is kept. It is logged again if its offset differs. */
    for (int32_t i = 0; i < changes->count; i++) {
        struct foreign_change *known = &changes->items[i];
        if (known->topic == change.topic && known->partition == change.partition) {
            change.is_logged = known->is_logged && known->kafka_offset == change.kafka_offset;
            *known = change;
            return;
        }
    }
    if (changes->count == OFFSET_SYNC_FOREIGN_CHANGES) {
        if (!changes->has_more) {
            struct log_text name;
            log_event(LOG_LEVEL_WARN, "changed_in_kafka group=%s incomplete=true",
                      log_text(&name, task->group_sync->name));
        }
        changes->has_more = true;
        return;
    }
    changes->items = memory_resize(changes->items, ((size_t)changes->count + 1) * sizeof change);
    changes->items[changes->count++] = change;
    copy->has_new_partition = true;
}

static void clear_changes(struct foreign_changes *changes)
{
    free(changes->items);
    *changes = (struct foreign_changes){0};
}

/* [row] is NULL if Roster has no offset for the partition any more. */
static bool is_outstanding(const struct foreign_change *change, const struct offset_row *row)
{
    /* After a deletion or a rewind in Roster, the operator has chosen the position. */
    if (row == NULL || row->offset < change->roster_offset) {
        return false;
    }
    /* A skip would turn into a rewind once the group has passed its target. */
    return !change->is_skip || row->offset < change->kafka_offset;
}

void foreign_changes_review(struct offset_sync *sync, const struct group *group)
{
    struct kafka_copy *copy = sorted_array_find(&sync->kafka_copies, group->id);
    if (copy == NULL) {
        return;
    }
    struct foreign_changes *changes = &copy->changes;
    int32_t kept = 0;
    for (int32_t i = 0; i < changes->count; i++) {
        struct foreign_change change = changes->items[i];
        const struct offset_row *row =
            offsets_find(&group->offsets, change.topic, change.partition);
        bool has_topic = state_topic_by_id(offset_sync_state(sync), change.topic) != NULL;
        if (has_topic && is_outstanding(&change, row)) {
            changes->items[kept++] = change;
        }
    }
    changes->count = kept;
    if (kept == 0) {
        clear_changes(changes);
    }
}

const struct foreign_changes *foreign_changes_find(struct offset_sync *sync, uint64_t group)
{
    const struct kafka_copy *copy = sorted_array_find(&sync->kafka_copies, group);
    if (copy == NULL) {
        return NULL;
    }
    const struct group_slot *slot = state_group_by_id(offset_sync_state(sync), group);
    if (slot != NULL) {
        foreign_changes_review(sync, slot->committed);
    }
    return copy->changes.count > 0 ? &copy->changes : NULL;
}

/* ---- The log ---- */

/* Appends changes in the format of `rosterctl group import`, as many as fit into one line. */
static void take_unlogged(const struct state *state,
                          struct foreign_changes *changes,
                          struct buf *list)
{
    for (int32_t i = 0; i < changes->count && list->len < LOG_LIST_BYTES; i++) {
        struct foreign_change *change = &changes->items[i];
        const struct topic *topic = state_topic_by_id(state, change->topic);
        if (!change->is_logged && topic != NULL) {
            char numbers[48];
            snprintf(numbers, sizeof numbers, ",%d,%lld", change->partition,
                     (long long)change->kafka_offset);
            if (list->len > 0) {
                buf_put_u8(list, ' ');
            }
            buf_append(list, topic->name.data, topic->name.len);
            buf_append(list, numbers, strlen(numbers));
        }
        change->is_logged = true;
    }
}

static bool has_unlogged(const struct foreign_changes *changes)
{
    for (int32_t i = 0; i < changes->count; i++) {
        if (!changes->items[i].is_logged) {
            return true;
        }
    }
    return false;
}

/* The log has every change that is kept, since nothing else remains of them after a failover. */
static void log_changes(struct offset_sync *sync, struct kafka_copy *copy, struct span group)
{
    if (!has_unlogged(&copy->changes)) {
        return;
    }
    /* A client that keeps committing to Kafka changes the same partitions in every interval. */
    if (!copy->has_new_partition) {
        if (!log_hint_is_due(&sync->hints, sync_tasks_now_ms(sync), "changed_in_kafka", group)) {
            return;
        }
    }

    copy->has_new_partition = false;
    while (has_unlogged(&copy->changes)) {
        struct buf list = BUF_EMPTY;
        struct log_text name;
        take_unlogged(offset_sync_state(sync), &copy->changes, &list);
        buf_put_u8(&list, '\0');
        log_event(
            LOG_LEVEL_WARN,
            "changed_in_kafka group=%s offsets=\"%s\" advice=\"this has no effect on a group of "
            "Roster's; rosterctl doctor shows how to apply it\"",
            log_text(&name, group), (const char *)list.data);
        buf_close(&list);
    }
}

/* ---- Comparing ---- */

/* Whether no write of Roster's explains the offset that Kafka has. In doubt it returns false. */
static bool is_foreign(const struct sync_task *task,
                       struct kafka_copy *copy,
                       const struct kafka_group_offset *offset)
{
    const struct group *group = sync_task_owned_group(task);
    int64_t in_kafka = offset->item.value.offset;
    if (!offset_sync_is_settled(offset->row) || in_kafka == offset->row->offset) {
        return false;
    }
    /* Progress that clients have made in Kafka during an outage is adopted. */
    if (sync_task_is_stale(task) && in_kafka > offset->row->offset) {
        return false;
    }

    /* Roster's own deletion or unacknowledged write may have reached Kafka late. */
    int64_t now_ms = sync_tasks_now_ms(task->sync);
    if (in_kafka < 0 && now_ms < copy->deletes_until_ms) {
        return false;
    }
    const struct expected_offset *expected = expected_of(copy, &offset->item);
    bool was_sent = in_kafka >= expected->delayed.lowest && in_kafka <= expected->delayed.highest;
    if (was_sent && now_ms < expected->delayed.until_ms) {
        return false;
    }

    /* The row has been mirrored, so Kafka should have the same offset. */
    if (!group_cutover_needs_mirror(group, offset->row)) {
        return true;
    }
    /* Kafka should still have the offset that was mirrored before, unless a transaction has
     * replaced it. */
    bool is_known = now_ms < expected->until_ms && !group_cutover_of(group)->transacts;
    return is_known && in_kafka != expected->offset;
}

static void compare_offset(struct sync_task *task, const struct kafka_group_offset *offset)
{
    struct kafka_copy *copy = copy_of(task);
    if (copy == NULL || !is_foreign(task, copy, offset)) {
        return;
    }
    /* A running group is ahead of its copy in Kafka, and may have passed a skip's target already.
     */
    struct expected_offset *expected = expected_of(copy, &offset->item);
    int64_t replaced = offset->row->offset;
    bool is_ahead = group_cutover_needs_mirror(sync_task_owned_group(task), offset->row);
    if (is_ahead) {
        replaced = min(replaced, expected->offset);
    }
    add_change(task, copy,
               (struct foreign_change){.topic = offset->item.topic,
                                       .partition = (int32_t)offset->item.value.partition,
                                       .is_skip = offset->item.value.offset > replaced,
                                       .kafka_offset = offset->item.value.offset,
                                       .roster_offset = offset->row->offset});
    /* The mirror's next write must not report it again, since the operator may have applied it by
     * then. */
    expected->offset = offset->item.value.offset;
}

uint32_t foreign_changes_compare(struct sync_task *task, const struct kafka_group_offsets *offsets)
{
    struct kafka_group_offsets cursor = *offsets;
    uint32_t count = 0;
    for (struct kafka_group_offset offset; kafka_group_next_offset(task, &cursor, &offset);) {
        /* An offset that only Kafka has does take effect, by a merge: R28 (import). */
        if (offset.row != NULL && offset.error == KAFKA_NONE) {
            count++;
            compare_offset(task, &offset);
        }
    }
    struct kafka_copy *copy = copy_of(task);
    if (copy != NULL) {
        log_changes(task->sync, copy, task->group_sync->name);
    }
    return count;
}

/* ---- Upkeep ---- */

void foreign_changes_forget(struct offset_sync *sync, uint64_t group)
{
    struct kafka_copy *copy = sorted_array_find(&sync->kafka_copies, group);
    if (copy != NULL) {
        sorted_array_remove(&sync->kafka_copies, group);
        expected_offsets_clear(&copy->expected);
        clear_changes(&copy->changes);
        free(copy);
    }
}

void foreign_changes_forget_all(struct offset_sync *sync)
{
    uint64_t at = 0;
    while (sorted_array_next(&sync->kafka_copies, &at) != NULL) {
        foreign_changes_forget(sync, at - 1);
    }
}

static void expire_group(struct offset_sync *sync, uint64_t id, struct kafka_copy *copy)
{
    int64_t now_ms = sync_tasks_now_ms(sync);
    const struct group_slot *slot = state_group_by_id(offset_sync_state(sync), id);
    if (slot == NULL || group_cutover_of(slot->committed)->stage != CUTOVER_TAKEN) {
        /* The delay lets a move to Kafka warn of the changes that it has overwritten. */
        if (now_ms - copy->owned_ms > LIMIT_IMPORT_TOTAL_MS) {
            foreign_changes_forget(sync, id);
        }
        return;
    }
    const struct group *group = slot->committed;
    copy->owned_ms = now_ms;
    /* Entries of deleted offsets would accumulate. The next writes restore the others. */
    if (copy->expected.by_partition.count > 2 * group->offsets.count) {
        expected_offsets_clear(&copy->expected);
    }
    /* Nobody misses a reset while the group is stopped, so the time counts from its next commit. */
    if (group_cutover_of(group)->changed <= copy->found_index) {
        copy->idle_ms = now_ms;
    } else if (now_ms - copy->idle_ms > intervals_ms(sync, OFFSET_SYNC_FOREIGN_INTERVALS)) {
        clear_changes(&copy->changes);
    }
}

void foreign_changes_expire(struct sync_task *task)
{
    while (sync_task_sleep(task, intervals_ms(task->sync, 1))) {
        struct kafka_copy *copy;
        uint64_t at = 0;
        for (int n = 1; (copy = sorted_array_next(&task->sync->kafka_copies, &at)) != NULL; n++) {
            uint64_t id = at - 1; /* the cursor is one past the entry's key */
            expire_group(task->sync, id, copy);
            if (!sync_task_yield_every(task, n, OFFSET_SYNC_SCAN_GROUPS)) {
                return;
            }
        }
    }
}
