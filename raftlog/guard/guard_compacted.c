/* G9 (compacted entries): an AppendEntries that was delayed may begin with entries that our
 * snapshot has replaced meanwhile. libraft does not find them in its log, takes them for new ones
 * and appends them after the others. But what a snapshot holds is committed, so the leader has the
 * same entries: they can be left out, and the message then begins where the snapshot ends. */
#include <string.h>

#include "raftlog/guard/guard_rules.h"
#include "rpc/base/ensure.h"

bool guard_compacted_skip(struct guard *guard, struct raft_append_entries *message)
{
    const struct raft_log *log = &guard->raft->log;
    raft_index end = log->snapshot.last_index;
    bool begins_in_log = message->prev_log_index >= log->offset;
    bool is_stale = message->term < guard->raft->current_term; /* libraft rejects it anyway */
    if (!guard_has(guard, GUARD_COMPACTED) || begins_in_log || is_stale) {
        return true;
    }
    if (message->prev_log_index + message->n_entries < end) {
        return false;
    }
    guard->counts[GUARD_SKIPPED]++;
    unsigned skip = (unsigned)(end - message->prev_log_index);
    unsigned left = message->n_entries - skip;
    struct raft_entry *rest = NULL;
    if (left > 0) {
        rest = raft_malloc(left * sizeof *rest);
        ensure(rest != NULL);
        memcpy(rest, message->entries + skip, left * sizeof *rest);
    } else if (message->n_entries > 0) {
        /* The entries' bytes share one allocation, which libraft can free only through an entry. */
        raft_free(message->entries[0].batch);
    }
    raft_free(message->entries);
    message->entries = rest;
    message->n_entries = left;
    message->prev_log_index = end;
    message->prev_log_term = log->snapshot.last_term;
    return true;
}
