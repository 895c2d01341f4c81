/* Takes the bytes of old entries out of memory. The library would keep its whole log there, which
 * is tens of megabytes. But once an entry is stored and applied, the library needs its bytes only
 * to send them to a node that lags, and recall.h reads them from the disk then.
 *
 * A shed entry stays in the library's log with its term and length, but buf.base is NULL. The last
 * SHED_KEPT_BYTES stay whole, and a leader also keeps what another node may still lack. */
#ifndef RAFTLOG_SHED_H
#define RAFTLOG_SHED_H

#include <raft.h>
#include <stdbool.h>
#include <stdint.h>

#include "rpc/buf.h"

enum {
    SHED_KEPT_BYTES = 512 << 10,
    SHED_STEP_BYTES = 128 << 10, /* that are applied between two looks */
    SHED_STEP_ENTRIES = 4096     /* that one turn sheds at most */
};

struct shed {
    raft_index last;  /* all commands up to this entry are shed */
    struct buf marks; /* batch_mark() of the entries that end with that one */
    uint64_t looked_bytes;
    bool is_due; /* the owner sets it now and then, since old entries may become free to go */
};

/* Call this right after raft_start(). It sheds all that may go, and copies every remaining entry
 * into memory of its own. L11 (shared memory): the entries of one loaded file share their memory,
 * and the library frees it when the last of them leaves the log, though a message may still hold
 * some. */
void shed_begin(struct shed *shed, struct raft *raft);

/* Sheds some of what may go. */
void shed_step(struct shed *shed, struct raft *raft);

/* Call this at the end of each turn of the loop, never from within the library. [applied_bytes]
 * counts the bytes of all entries that were applied. */
static inline void shed_turn(struct shed *shed, struct raft *raft, uint64_t applied_bytes)
{
    if (shed->is_due || applied_bytes - shed->looked_bytes >= SHED_STEP_BYTES) {
        shed->looked_bytes = applied_bytes;
        shed_step(shed, raft);
    }
}

static inline bool shed_has(const struct raft_entry *entry)
{
    return entry->buf.base == NULL && entry->buf.len > 0;
}

/* The entry must be in the log. */
struct raft_entry *shed_entry(const struct raft_log *log, raft_index index);
/* The batch_mark() of a shed entry that is in the log. */
uint64_t shed_mark(const struct shed *shed, raft_index index);

void shed_close(struct shed *shed);

#endif
