/* Writes committed offsets to Kafka: R29 (mirror). A row is dirty if it is newer than
 * group_cutover.mirrored. That index is replicated, so a new leader resumes where the last one
 * stopped. */
#include "rpc/kafka/errors.h"
#include "server/gateway/offsets/kafka_group.h"

enum { DRAIN_POLL_MS = 1 };
static const char *const AHEAD = "kafka-is-ahead";

/* One pass over a group's offsets. */
struct pass {
    bool refreshes;    /* also write clean offsets */
    bool checks_first; /* look for offsets that are higher in Kafka */
    bool overwrites;   /* log and replace these, instead of skipping them */
    bool has_skipped;
};

static bool delete_batch(struct sync_task *task, struct offset_batch *batch)
{
    offset_batch_sort(batch);
    bool ok = batch->count == 0 ||
              (sync_task_read_barrier(task) >= 0 && kafka_group_delete_offsets(task, batch));
    offset_batch_clear(batch);
    return ok;
}

/* Deletes the offsets that exist only in Kafka. One that is committed meanwhile stays dirty. The
 * state records only that some offset was deleted, not which, so they are found by comparison. */
static bool prune(struct sync_task *task, struct offset_batch *batch)
{
    struct kafka_group_offsets offsets;
    bool ok = kafka_group_fetch(task, NULL, false, &offsets);
    for (struct kafka_group_offset offset;
         ok && kafka_group_next_offset(task, &offsets, &offset);) {
        if (offset.item.topic != 0 && offset.row == NULL) {
            offset_batch_add(batch, offset.item);
        }
        ok = !offset_batch_is_full(batch) || delete_batch(task, batch);
    }
    kafka_group_offsets_close(&offsets);
    return ok && delete_batch(task, batch) && sync_task_read_barrier(task) >= 0;
}

static bool is_due(const void *ctx, const struct group *group, const struct offset_row *row)
{
    const struct pass *pass = ctx;
    /* A pending row has the offset from before its transaction. Writing that could replace the
     * transaction's offset in Kafka: R30 (transactions). */
    bool is_settled = offset_row_authority(row) != AUTHORITY_PENDING && row->offset >= 0;
    return group_cutover_of(group)->stage == CUTOVER_TAKEN &&
           (group_cutover_needs_mirror(group, row) || (pass->refreshes && is_settled));
}

static void log_overwrite(const struct sync_task *task, const struct kafka_group_offset *offset)
{
    const struct topic *topic =
        state_topic_by_id(offset_sync_state(task->sync), offset->item.topic);
    struct log_text group, name;
    log_event(LOG_LEVEL_WARN, "mirror_rewinds group=%s topic=%s partition=%d from=%lld to=%lld",
              log_text(&group, task->group_sync->name), log_text(&name, topic->name),
              (int)offset->item.value.partition, (long long)offset->item.value.offset,
              (long long)offset->row->offset);
}

/* Removes the offsets from the batch that are higher in Kafka, or logs the first of them. */
static bool skip_overtaken(struct sync_task *task, struct offset_batch *batch, struct pass *pass)
{
    struct kafka_group_offsets offsets;
    offset_batch_sort(batch);
    bool ok = kafka_group_fetch(task, batch, false, &offsets);
    if (ok) {
        foreign_changes_compare(task, &offsets);
    }
    for (struct kafka_group_offset offset;
         ok && kafka_group_next_offset(task, &offsets, &offset);) {
        if (!pass->overwrites) {
            pass->has_skipped |= offset_batch_drop_below(batch, &offset.item);
        } else if (offset.row != NULL && offset.row->offset < offset.item.value.offset) {
            log_overwrite(task, &offset);
            break;
        }
    }
    kafka_group_offsets_close(&offsets);
    /* The fetch may have been slow, and the write needs a recent read barrier. */
    return ok && sync_task_read_barrier(task) >= 0;
}

/* Reports the foreign changes that writing the batch would erase. */
static bool compare_batch(struct sync_task *task, struct offset_batch *batch)
{
    /* Transactions also write these offsets, and wait while the mirror works. */
    const struct group *group = sync_task_owned_group(task);
    if (group == NULL || group_cutover_of(group)->transacts) {
        return true;
    }
    struct kafka_group_offsets offsets;
    offset_batch_sort(batch);
    bool ok = kafka_group_fetch(task, batch, false, &offsets);
    if (ok) {
        foreign_changes_compare(task, &offsets);
    }
    kafka_group_offsets_close(&offsets);
    /* A read barrier costs a log entry, so it is repeated only after a slow fetch. */
    if (ok && !sync_task_is_fresh(task)) {
        return sync_task_read_barrier(task) >= 0;
    }
    return ok;
}

static bool write_batch(struct sync_task *task, struct offset_batch *batch, struct pass *pass)
{
    if (pass->checks_first) {
        if (!skip_overtaken(task, batch, pass)) {
            return false;
        }
    } else if (!compare_batch(task, batch)) {
        return false;
    }
    offset_batch_sort(batch);
    if (batch->count > 0 && !kafka_group_commit(task, batch)) {
        return false;
    }
    task->sync->counters.offsets_mirrored += (uint64_t)batch->count;
    offset_batch_clear(batch);
    return true;
}

static bool write_rows(struct sync_task *task, struct offset_batch *batch, struct pass *pass)
{
    for (struct offset_batch_cursor cursor = {.filter = is_due, .ctx = pass};;) {
        offset_batch_fill(batch, task, &cursor);
        if (batch->count > 0 && (cursor.has_ended || offset_batch_is_full(batch)) &&
            !write_batch(task, batch, pass)) {
            return false;
        }
        if (cursor.has_ended || sync_task_read_barrier(task) < 0) {
            return cursor.has_ended;
        }
    }
}

/* Clients may have committed directly to Kafka while the mirror was not writing: before this term,
 * or since a failure. Unless a reset is pending, the mirror has
 * written nothing above the current rows, so a higher offset is another writer's. */
static bool write_all(struct sync_task *task, enum mirror_scope scope, bool had_failed)
{
    /* Taken before any row is read. A commit during the pass has a higher index, and so stays dirty
     * even if the cursor has already passed its row. */
    int64_t index = sync_task_read_barrier(task);
    const struct group *group = sync_task_owned_group(task);
    if (index < 0 || group == NULL) {
        return index >= 0;
    }
    const struct group_cutover *cutover = group_cutover_of(group);
    bool was_behind = !group_cutover_is_mirrored(cutover);
    bool was_paused =
        had_failed || cutover->mirrored <= task->sync->term_index || sync_task_is_stale(task);
    struct pass pass = {.refreshes = scope == MIRROR_ALL,
                        .checks_first = was_paused || scope == MIRROR_ALL,
                        .overwrites = !was_paused || scope == MIRROR_FORCED ||
                                      group_cutover_must_overwrite(cutover)};
    struct offset_batch batch;
    offset_batch_init(&batch);
    bool ok = (!group_cutover_needs_mirror(group, NULL) || prune(task, &batch)) &&
              write_rows(task, &batch, &pass);
    offset_batch_close(&batch);
    /* The index covers the whole group, so it must not advance past a skipped row. */
    if (ok && pass.has_skipped) {
        task->group_sync->error = AHEAD;
        return false;
    }
    struct offset_sync_request request = {.group_id = task->group_sync->name, .index = index};
    return ok &&
           (!was_behind ||
            sync_task_call(task, REQUEST_OFFSET_SYNC_MIRRORED, &request).error_code == KAFKA_NONE);
}

/* Kafka returns UNKNOWN_MEMBER_ID for an admin commit to a group that has members. */
static void report_failure(struct sync_task *task)
{
    const char *error = task->group_sync->error;
    task->sync->counters.mirror_failures++;
    if (error == AHEAD || strcmp(error, kafka_error_name(KAFKA_UNKNOWN_MEMBER_ID)) == 0) {
        task->group_sync->needs |= GROUP_SYNC_CHECK;
    }
    group_sync_warn(
        task, "mirror_failed", error,
        error == AHEAD
            ? "Kafka has higher offsets than Roster; stop the members to resume from "
              "Kafka's offsets, or reset it to overwrite them"
            : "check that the gateway can commit for the group in Kafka; it keeps retrying");
}

bool mirror_write(struct sync_task *task, enum mirror_scope scope)
{
    struct group_sync *group_sync = task->group_sync;
    int64_t began_ms = sync_tasks_now_ms(task->sync);
    /* In Kafka a plain commit replaces the offset of an open transaction: R30 (transactions). */
    group_sync->is_writing = true;
    while (group_sync->relays > 0 && sync_task_sleep(task, DRAIN_POLL_MS)) {
    }
    const char *error = group_sync->error;
    group_sync->error = NULL;
    /* A backup's offsets are old. Mirroring them before the merge would rewind Kafka's. */
    bool ok = (!sync_task_is_restored(task) || import_merge(task)) &&
              write_all(task, scope, error != NULL);
    group_sync->is_writing = false;
    if (!ok && group_sync->error != NULL) {
        report_failure(task);
    } else if (!ok) {
        /* The next pass must still know of the earlier failure, so that it reads before writing. */
        group_sync->error = error;
    }
    const struct group *group = sync_task_owned_group(task);
    bool is_behind = group != NULL && !group_cutover_is_mirrored(group_cutover_of(group));
    if (ok || !is_behind) {
        group_sync_set_dirty(task->sync, group_sync, is_behind ? began_ms : -1);
    }
    if (is_behind) {
        group_sync_queue(task->sync, group_sync, GROUP_SYNC_WRITE);
    }
    return ok;
}
