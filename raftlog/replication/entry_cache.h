/* Bounds the memory of libraft's in-memory log, which would reach tens of megabytes. Once an entry
 * is stored and applied, its payload is needed only for lagging followers, and entry_read.h reads
 * it back from disk.
 *
 * An evicted entry keeps its term and length, but buf.base is NULL. The last ENTRY_CACHE_KEPT_BYTES
 * are not evicted, nor, on a leader, entries that a follower may still lack. */
#ifndef RAFTLOG_REPLICATION_ENTRY_CACHE_H
#define RAFTLOG_REPLICATION_ENTRY_CACHE_H

#include <raft.h>
#include <stdint.h>

#include "rpc/base/buf.h"

enum {
    ENTRY_CACHE_KEPT_BYTES = 512 << 10,
    ENTRY_CACHE_STEP_BYTES = 128 << 10, /* applied between two eviction passes */
    ENTRY_CACHE_STEP_ENTRIES = 4096     /* the limit of one pass */
};

struct entry_cache {
    raft_index last;         /* all commands up to this entry are evicted */
    struct buf fingerprints; /* batch_fingerprint() of the entries that end with that one */
    uint64_t checked_bytes;
    bool is_due; /* forces a pass; set periodically, because entries may have become evictable */
};

/* Call this right after raft_start(). It evicts all that may go, and copies every remaining entry
 * into memory of its own. L11 (shared memory): the entries of one loaded file share their memory,
 * and libraft frees it when the last of them leaves the log, though a message may still hold
 * some. */
void entry_cache_begin(struct entry_cache *entry_cache, struct raft *raft);

/* Runs one eviction pass. */
void entry_cache_evict(struct entry_cache *entry_cache, struct raft *raft);

/* Call this at the end of each loop iteration, never from within libraft. [applied_bytes] counts
 * the bytes of all entries that were applied. */
static inline void entry_cache_poll(struct entry_cache *entry_cache,
                                    struct raft *raft,
                                    uint64_t applied_bytes)
{
    if (entry_cache->is_due ||
        applied_bytes - entry_cache->checked_bytes >= ENTRY_CACHE_STEP_BYTES) {
        entry_cache->checked_bytes = applied_bytes;
        entry_cache_evict(entry_cache, raft);
    }
}

static inline bool entry_cache_is_evicted(const struct raft_entry *entry)
{
    return entry->buf.base == NULL && entry->buf.len > 0;
}

/* The entry must be in the log. */
struct raft_entry *entry_cache_entry(const struct raft_log *log, raft_index index);
/* The batch_fingerprint() of an evicted entry that is in the log. */
uint64_t entry_cache_fingerprint(const struct entry_cache *entry_cache, raft_index index);

void entry_cache_close(struct entry_cache *entry_cache);

#endif
