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
    if (offset_row_authority(row) == AUTHORITY_KAFKA) {
        return *scope == TXN_OUTCOME_ALL;
    }
    return offset_row_authority(row) == AUTHORITY_PENDING;
}

static void add_if_changed(struct offset_batch *changes,
                           const struct kafka_group_offset *offset,
                           enum fetch_mode mode)
{
    /* An abort changes no offset, but the row still needs a record to stop being pending. */
    bool has_ended = mode == FETCH_STABLE && offset_row_authority(offset->row) == AUTHORITY_PENDING;
    bool has_new_offset = offset->item.value.offset >= 0 && !kafka_group_offset_matches(offset);
    if (has_ended || has_new_offset) {
        offset_batch_add(changes, offset->item);
    }
}

static bool write_changes(struct sync_task *task,
                          struct offset_batch *changes,
                          int64_t index,
                          enum fetch_mode mode)
{
    offset_batch_sort(changes);
    struct offset_sync_request request = {.group_id = task->group_sync->name,
                                          .index = index,
                                          .is_stable = mode == FETCH_STABLE,
                                          .topics = changes->topics,
                                          .topics_count = changes->topics_count};
    int16_t error = KAFKA_NONE;
    if (changes->count > 0) {
        error = sync_task_call(task, REQUEST_OFFSET_SYNC_TXN_OUTCOME, &request).error_code;
    }
    offset_batch_clear(changes);
    return error == KAFKA_NONE;
}

/* On return, [requested] holds the partitions with an open transaction. */
static bool resolve_batch(struct sync_task *task,
                          struct offset_batch *requested,
                          int64_t index,
                          enum fetch_mode mode)
{
    struct kafka_group_offsets offsets;
    struct offset_batch changes;
    offset_batch_init(&changes);
    offset_batch_sort(requested);
    bool ok = kafka_group_fetch_ledger(task, requested, mode, &offsets);
    offset_batch_clear(requested);

    for (struct kafka_group_offset offset; kafka_group_next_offset(task, &offsets, &offset);) {
        if (offset.row == NULL) {
            continue;
        }
        if (offset.error == KAFKA_NONE) {
            add_if_changed(&changes, &offset, mode);
        } else if (offset.error == KAFKA_UNSTABLE_OFFSET_COMMIT &&
                   !offset_batch_is_full(requested)) {
            /* An open transaction queues another round, which covers what does not fit here. */
            offset_batch_add(requested, offset.item);
        }
        if (offset_batch_is_full(&changes)) {
            ok = write_changes(task, &changes, index, mode);
        }
        if (!ok) {
            break;
        }
    }
    if (ok) {
        ok = write_changes(task, &changes, index, mode);
    }

    kafka_group_offsets_close(&offsets);
    offset_batch_close(&changes);
    return ok;
}

/* Resolves and empties the batch. Sets [is_open] if a transaction has not ended yet. */
static bool resolve_rows(struct sync_task *task,
                         struct offset_batch *requested,
                         int64_t index,
                         bool *is_open)
{
    if (!resolve_batch(task, requested, index, FETCH_STABLE)) {
        return false;
    }
    if (requested->count == 0) {
        return true;
    }
    /* A stable fetch returns no offset while a transaction is open, and a busy producer nearly
     * always has one. A plain fetch gets the last committed offset; the rows stay pending. */
    *is_open = true;
    bool ok = resolve_batch(task, requested, index, FETCH_PLAIN);
    offset_batch_clear(requested);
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
    struct offset_batch_cursor cursor = {.filter = is_in_scope, .ctx = &scope};
    while (ok && !cursor.has_ended) {
        if (sync_task_owned_group(task) == NULL) {
            break;
        }
        offset_batch_fill(&requested, task, &cursor);
        bool is_complete = cursor.has_ended || offset_batch_is_full(&requested);
        if (!is_complete) {
            ok = sync_task_yield(task);
        } else if (requested.count > 0) {
            ok = resolve_rows(task, &requested, index, &is_open);
        }
    }
    offset_batch_close(&requested);

    /* Kafka does not announce the end of a transaction, so the next round asks again. */
    if (is_open || !ok) {
        group_sync_queue(task->sync, task->group_sync, GROUP_SYNC_RESOLVE);
    }
    return ok;
}
