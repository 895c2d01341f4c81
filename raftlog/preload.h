/* Shortens a start by a second thread. The library would first open, then check all files of the
 * log, and then hand out the snapshot. Here the snapshot is unpacked while the directory is
 * inspected and the library opens, and restored while the library checks the log. The thread
 * touches only files and its own results.
 *
 * No check is left out, and the library still decides which snapshot counts. If that is another
 * one, or if anything goes wrong here, the start goes on as it would without this file. */
#ifndef RAFTLOG_PRELOAD_H
#define RAFTLOG_PRELOAD_H

#include <raft.h>
#include <uv.h>

#include "raftlog/disk/raft_files.h"
#include "raftlog/fsm.h"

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
    uv_thread_t thread;
    bool has_thread;
    char name[RAFT_FILES_NAME_LEN]; /* of the newest snapshot */
    bool is_unpacked;
    struct fsm_unpacked snapshot;
    bool has_log; /* the library has not taken [log] yet */
    struct preload_log log;
    /* The library's own io.load(), in front of which this file stands. */
    int (*load)(struct raft_io *,
                raft_term *,
                raft_id *,
                struct raft_snapshot **,
                raft_index *,
                struct raft_entry **,
                size_t *);
};

struct raftlog;

/* Begins to read the newest snapshot, if this node was a voter. After data_dir_open(). */
void raftlog_preload_begin(struct raftlog *log);
/* Restores that snapshot and loads the log. raft_start() must follow. */
void raftlog_preload_finish(struct raftlog *log);
/* Ends the thread and frees what was not used. */
void raftlog_preload_close(struct raftlog *log);

#endif
