/* Installs a snapshot from the leader without blocking the loop. libraft restores it in one call as
 * soon as it is written. So the write's completion is delayed until the thread pool has
 * decompressed the snapshot and the application has decoded it, one step per loop iteration. The
 * buffers are freed in the thread pool too. */
#ifndef RAFTLOG_REPLICATION_SNAPSHOT_INSTALL_H
#define RAFTLOG_REPLICATION_SNAPSHOT_INSTALL_H

#include <raft.h>
#include <uv.h>

#include "rpc/base/span.h"

enum { SNAPSHOT_INSTALL_STEP_BYTES = 64 << 10 }; /* of the unpacked snapshot */

/* libraft installs one snapshot at a time. */
struct snapshot_install {
    /* The wrapped io.snapshot_put(). */
    int (*put)(struct raft_io *,
               unsigned,
               struct raft_io_snapshot_put *,
               const struct raft_snapshot *,
               raft_io_snapshot_put_cb);
    struct raft_io_snapshot_put request;
    struct raft_io_snapshot_put *waiting; /* the caller's request, ... */
    raft_io_snapshot_put_cb done;         /* ... and its callback */
    struct span stored;
    uv_work_t work;
    bool is_unpacked; /* or found to be damaged */
};

struct raftlog;

/* Before guard_attach(). */
void raftlog_snapshot_install_attach(struct raftlog *log);
/* At the end of each iteration, never from within libraft. True: the next iteration has more to
 * do. */
bool raftlog_snapshot_install_poll(struct raftlog *log);

#endif
