#include "raftlog/replication/entry_cache.h"

#include <string.h>

#include "raftlog/batch.h"
#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"

struct raft_entry *entry_cache_entry(const struct raft_log *log, raft_index index)
{
    return &log->entries[(log->front + (size_t)(index - log->offset - 1)) % log->size];
}

uint64_t entry_cache_fingerprint(const struct entry_cache *entry_cache, raft_index index)
{
    uint64_t fingerprint;
    size_t behind = (size_t)(entry_cache->last - index + 1) * sizeof fingerprint;
    ensure(index <= entry_cache->last && behind <= entry_cache->fingerprints.len);
    memcpy(&fingerprint, entry_cache->fingerprints.data + entry_cache->fingerprints.len - behind,
           sizeof fingerprint);
    return fingerprint;
}

/* Forgets the entries that a snapshot has taken out of the log. */
static void forget_compacted(struct entry_cache *entry_cache, const struct raft_log *log)
{
    entry_cache->last = max(entry_cache->last, log->offset);
    size_t len = (size_t)(entry_cache->last - log->offset) * sizeof(uint64_t);
    if (len < entry_cache->fingerprints.len) {
        memmove(entry_cache->fingerprints.data,
                entry_cache->fingerprints.data + entry_cache->fingerprints.len - len, len);
        entry_cache->fingerprints.len = len;
    }
}

/* The first entry to keep. It is in the log, unless there is nothing to evict. */
static raft_index find_kept(const struct entry_cache *entry_cache, const struct raft *raft)
{
    raft_index kept = min(raft->last_applied, raft->last_stored);
    for (size_t bytes = 0; kept > entry_cache->last; kept--) {
        bytes += entry_cache_entry(&raft->log, kept)->buf.len;
        if (bytes >= ENTRY_CACHE_KEPT_BYTES) {
            break;
        }
    }
    if (raft->state != RAFT_LEADER) {
        return kept;
    }

    /* What a follower still lacks would have to be read back from the disk. */
    for (unsigned i = 0; i < raft->configuration.n; i++) {
        raft_index lacked = raft->leader_state.progress[i].match_index + 1;
        if (raft->configuration.servers[i].id != raft->id && lacked < kept) {
            kept = lacked;
        }
    }
    return kept;
}

/* Whether a message or a write has a copy of the entry, or of one that was truncated at its place.
 * libraft counts them in a table by index; the log itself counts as one. */
static bool is_referenced(const struct raft_log *log, raft_index index)
{
    const struct raft_entry_ref *ref = &log->refs[(index - 1) % log->refs_size];
    return ref->count != 1 || ref->next != NULL;
}

/* Advances entry_cache->last over [entry], and returns whether its bytes can be freed. Only a
 * command has a fingerprint by which it can be found on the disk again. */
static bool mark_next_evicted(struct entry_cache *entry_cache, const struct raft_entry *entry)
{
    bool is_command = entry->type == RAFT_COMMAND;
    uint64_t fingerprint = 0;
    if (is_command) {
        fingerprint = batch_fingerprint(span_of(entry->buf.base, entry->buf.len));
    }
    buf_append(&entry_cache->fingerprints, &fingerprint, sizeof fingerprint);
    entry_cache->last++;
    return is_command;
}

static void *copy_of(const struct raft_buffer *bytes)
{
    void *copy = raft_malloc(max(bytes->len, 1));
    ensure(copy != NULL);
    return memcpy(copy, bytes->base, bytes->len);
}

void entry_cache_begin(struct entry_cache *entry_cache, struct raft *raft)
{
    const struct raft_log *log = &raft->log;
    forget_compacted(entry_cache, log);
    raft_index kept = find_kept(entry_cache, raft);

    void *file = NULL; /* the memory that the entries of one segment share */
    for (raft_index index = log->offset + 1; index <= raft->last_stored; index++) {
        struct raft_entry *entry = entry_cache_entry(log, index);
        if (entry->batch != file) {
            raft_free(file);
            file = entry->batch;
        }
        bool is_evicted = false;
        if (index < kept) {
            is_evicted = mark_next_evicted(entry_cache, entry);
        }
        if (is_evicted) {
            entry->buf.base = NULL;
        } else {
            entry->buf.base = copy_of(&entry->buf);
        }
        entry->batch = NULL;
    }
    raft_free(file);
}

void entry_cache_evict(struct entry_cache *entry_cache, struct raft *raft)
{
    const struct raft_log *log = &raft->log;
    forget_compacted(entry_cache, log);
    raft_index kept = find_kept(entry_cache, raft);
    raft_index end = entry_cache->last + ENTRY_CACHE_STEP_ENTRIES;
    while (entry_cache->last < end) {
        /* The evicted range has no gaps, so a pass ends at the first entry that is in use. */
        raft_index index = entry_cache->last + 1;
        if (index >= kept || is_referenced(log, index)) {
            break;
        }
        struct raft_entry *entry = entry_cache_entry(log, index);
        ensure(entry->batch == NULL);
        if (mark_next_evicted(entry_cache, entry)) {
            raft_free(entry->buf.base);
            entry->buf.base = NULL;
        }
    }
    /* A pass that has reached its limit continues in the next iteration. */
    entry_cache->is_due = entry_cache->last == end;
}

void entry_cache_close(struct entry_cache *entry_cache)
{
    buf_close(&entry_cache->fingerprints);
}
