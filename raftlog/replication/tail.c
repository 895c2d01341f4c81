/* Exposes the unapplied end of the log, for disaster recovery. Without a majority a node cannot
 * learn whether these entries are committed. After a restart that is every entry after the
 * snapshot. */
#include "raftlog/raftlog_state.h"
#include "rpc/base/minmax.h"

static raft_index last_of(const struct raft_log *log)
{
    bool is_empty = log->size == 0 || log->back == log->front;
    if (is_empty) {
        return log->snapshot.last_index;
    }
    size_t count = (log->back + log->size - log->front) % log->size; /* in the ring buffer */
    return log->offset + count;
}

bool raftlog_tail_end(const struct raftlog *log, uint64_t *term, uint64_t *index)
{
    const struct raft_log *entries = &log->raft.log;
    *index = last_of(entries);
    *term = guard_verified_term_at(entries, *index);
    if (!log->is_started || *index == 0) {
        return false;
    }
    /* While a snapshot is installed, there is a gap between the state and the log. */
    return log->raft.last_applied >= entries->offset;
}

bool raftlog_tail_visit(const struct raftlog *log,
                        void (*visit)(void *ctx, const struct raftlog_entry *entry),
                        void *ctx)
{
    const struct raft_log *entries = &log->raft.log;
    struct raftlog_entry entry = {.index = log->fsm.index, .stamp_ms = log->fsm.stamp_ms};
    struct buf scratch = BUF_EMPTY;
    raft_index at = log->raft.last_applied;
    for (; at < last_of(entries); at++) {
        const struct raft_entry *next = entry_cache_entry(entries, at + 1);
        struct raftlog_batch batch;
        if (next->type != RAFT_COMMAND) {
            continue;
        }
        if (batch_open(&batch, span_of(next->buf.base, next->buf.len), &scratch) != BATCH_OK) {
            break;
        }
        if (batch.header.ends_epoch) {
            continue;
        }
        /* The index and the timestamp advance as they would if the batch were applied (fsm.c). */
        entry.index++;
        entry.term = batch.header.term;
        entry.stamp_ms = max(entry.stamp_ms, batch.header.stamp_ms);
        while (batch_next(&batch, &entry.number, &entry.data)) {
            visit(ctx, &entry);
        }
    }
    buf_close(&scratch);
    return at >= last_of(entries);
}
