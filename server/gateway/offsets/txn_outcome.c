/* Reads the outcome of transactional commits from the group's ledger, and writes it to the Raft
 * log: R30 (transactions). Client requests are served from the replicated state only.
 *
 * A row cannot start a new series between Kafka's response and the log entry: the mirror would
 * first have to write the plain commit, which needs the group's lock. */
#include "rpc/kafka/errors.h"
#include "server/gateway/offsets/kafka_group.h"

static bool is_in_scope(const void *ctx, const struct group *group, const struct offset_row *row)
{
    const enum txn_outcome_scope *scope = ctx;
    (void)group;
    return offset_row_authority(row) == AUTHORITY_PENDING ||
           (offset_row_authority(row) == AUTHORITY_KAFKA && *scope == TXN_OUTCOME_ALL);
}

static void add_if_changed(struct offset_batch *changes,
                           const struct kafka_group_offset *offset,
                           bool is_stable)
{
    /* An abort changes no offset, but the row still needs a record to stop being pending. */
    if ((is_stable && offset_row_authority(offset->row) == AUTHORITY_PENDING) ||
        (offset->item.value.offset >= 0 && !kafka_group_offset_matches(offset))) {
        offset_batch_add(changes, offset->item);
    }
}

static bool write_changes(struct sync_task *task,
                          struct offset_batch *changes,
                          int64_t index,
                          bool is_stable)
{
    offset_batch_sort(changes);
    struct offset_sync_request request = {.group_id = task->group_sync->name,
                                          .index = index,
                                          .is_stable = is_stable,
                                          .topics = changes->topics,
                                          .topics_count = changes->topics_count};
    bool ok =
        changes->count == 0 ||
        sync_task_call(task, REQUEST_OFFSET_SYNC_TXN_OUTCOME, &request).error_code == KAFKA_NONE;
    offset_batch_clear(changes);
    return ok;
}

/* On return, [requested] holds the partitions with an open transaction. */
static bool resolve_batch(struct sync_task *task,
                          struct offset_batch *requested,
                          int64_t index,
                          bool is_stable)
{
    struct kafka_group_offsets offsets;
    struct offset_batch changes;
    offset_batch_init(&changes);
    offset_batch_sort(requested);
    bool ok = kafka_group_fetch_ledger(task, requested, is_stable, &offsets);
    offset_batch_clear(requested);
    for (struct kafka_group_offset offset;
         ok && kafka_group_next_offset(task, &offsets, &offset);) {
        if (offset.row != NULL && offset.error == KAFKA_NONE) {
            add_if_changed(&changes, &offset, is_stable);
        } else if (offset.row != NULL && offset.error == KAFKA_UNSTABLE_OFFSET_COMMIT &&
                   !offset_batch_is_full(requested)) {
            offset_batch_add(requested, offset.item);
        }
        ok = !offset_batch_is_full(&changes) || write_changes(task, &changes, index, is_stable);
    }
    ok = ok && write_changes(task, &changes, index, is_stable);
    kafka_group_offsets_close(&offsets);
    offset_batch_close(&changes);
    return ok;
}

bool txn_outcome_resolve(struct sync_task *task, enum txn_outcome_scope scope)
{
    /* Every acknowledged commit has a log entry that was written after Kafka had its offsets, so
     * Kafka's responses cover all commits up to this index. */
    int64_t index = sync_task_read_barrier(task);
    bool ok = index >= 0;
    bool is_open = false;
    struct offset_batch requested;
    offset_batch_init(&requested);
    for (struct offset_batch_cursor cursor = {.filter = is_in_scope, .ctx = &scope};
         ok && !cursor.has_ended && sync_task_owned_group(task) != NULL;) {
        offset_batch_fill(&requested, task, &cursor);
        if (requested.count == 0 || (!cursor.has_ended && !offset_batch_is_full(&requested))) {
            ok = cursor.has_ended || sync_task_sleep(task, 1);
            continue;
        }
        ok = resolve_batch(task, &requested, index, true);
        /* A stable fetch returns no offset while a transaction is open, and a busy producer nearly
         * always has one. A plain fetch gets the last committed offset; the rows stay pending. */
        if (ok && requested.count > 0) {
            is_open = true;
            ok = resolve_batch(task, &requested, index, false);
            offset_batch_clear(&requested);
        }
    }
    offset_batch_close(&requested);
    if (is_open || !ok) {
        group_sync_queue(task->sync, task->group_sync, GROUP_SYNC_RESOLVE);
    }
    return ok;
}
