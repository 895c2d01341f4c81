/* Parallelizes startup. A second thread inspects the directory and loads the log, while the loop's
 * thread decodes the newest snapshot (fsm_read_ahead()). The state is built on the loop's thread
 * because malloc arenas are per thread.
 *
 * No check is skipped, and libraft still chooses the snapshot. If it chooses another one, or
 * preloading fails, startup continues sequentially. */
#ifndef RAFTLOG_STARTUP_PRELOAD_H
#define RAFTLOG_STARTUP_PRELOAD_H

#include <raft.h>

#include "rpc/base/buf.h"

/* What io.load() returns. */
struct preload_log {
    int rv;
    raft_term term;
    raft_id vote;
    struct raft_snapshot *snapshot;
    raft_index first;
    struct raft_entry *entries;
    size_t count;
};

struct preload {
    struct buf stored; /* the newest snapshot */
    struct preload_log log;
    /* libraft's own io.load(), while [log] waits to be taken. */
    int (*load)(struct raft_io *,
                raft_term *,
                raft_id *,
                struct raft_snapshot **,
                raft_index *,
                struct raft_entry **,
                size_t *);
};

struct raftlog;

/* Opens libraft. It may run in another thread, and has the loop and the log to itself but for the
 * state machine's snapshot. Of the owner's events it may call only log() and fatal(). */
typedef bool preload_open_fn(struct raftlog *log, char *message, size_t len);

/* Returns what [open] returns. Call it after data_dir_open(). If this node is a voter, raft_start()
 * must follow. */
bool raftlog_preload(struct raftlog *log, preload_open_fn *open, char *message, size_t len);
/* Frees what was not used. */
void raftlog_preload_close(struct raftlog *log);

#endif
