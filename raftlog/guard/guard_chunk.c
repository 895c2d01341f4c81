/* G10 (cut messages): no AppendEntries is longer than a limit. libraft puts its whole backlog into
 * one message; a shorter one is as valid. G19 (flow control) sends the rest. */
#include "raftlog/guard/guard_rules.h"

/* Beyond the message, the follower may still have entries of a deposed leader. A higher commit
 * index would make it apply those (Raft thesis, figure 3.1). */
void guard_chunk_limit_commit(struct raft_append_entries *append)
{
    raft_index upto = append->prev_log_index + append->n_entries;
    if (append->leader_commit > upto) {
        append->leader_commit = upto;
    }
}

size_t guard_chunk_bytes_of(const struct raft_append_entries *append)
{
    size_t bytes = 0;
    for (unsigned i = 0; i < append->n_entries; i++) {
        bytes += append->entries[i].buf.len;
    }
    return bytes;
}

bool guard_chunk_is_full(const struct guard *guard, unsigned entries, size_t bytes)
{
    return entries >= guard->chunk_entries_max || bytes >= GUARD_CHUNK_BYTES_MAX;
}

void guard_chunk_cut(struct guard *guard, struct raft_append_entries *append)
{
    size_t bytes = 0;
    unsigned n = 0;
    while (n < append->n_entries && !guard_chunk_is_full(guard, n, bytes)) {
        bytes += append->entries[n].buf.len;
        n++;
    }
    if (n < append->n_entries) {
        guard->counts[GUARD_CHUNKED]++;
        append->n_entries = n;
        guard_chunk_limit_commit(append);
    }
}

bool guard_chunk_may_be_cut(const struct guard *guard, const struct raft_append_entries *append)
{
    size_t bytes = guard_chunk_bytes_of(append);
    return guard_has(guard, GUARD_CHUNK) && guard_chunk_is_full(guard, append->n_entries, bytes);
}
