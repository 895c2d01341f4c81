#include "raftlog/library.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "raftlog/internal.h"
#include "rpc/ensure.h"

enum { CONNECT_RETRY_MS = 100 };

bool raftlog_library_open(struct raftlog *log, char *message, size_t len)
{
    int rv = raft_uv_init(&log->io, log->loop, log->data.raft_dir, &log->transport.raft);
    if (rv != 0) {
        snprintf(message, len, "cannot use %s: %s (%s); check this disk, then start the node again",
                 log->data.raft_dir, raft_strerror(rv), log->io.errmsg);
        return false;
    }
    /* raft_uv_init() sets 1, although it also sets async_work(), which is new in version 2 and
     * which our state machine needs. */
    log->io.version = 2;
    /* The library would put damaged files aside and go on without their entries. */
    raft_uv_set_auto_recovery(&log->io, false);
    raft_uv_set_snapshot_compression(&log->io, false); /* log_snapshot.h compresses */
    raft_uv_set_connect_retry_delay(&log->io, CONNECT_RETRY_MS);
    char address[24]; /* peer_transport.h says why this is the id */
    snprintf(address, sizeof address, "%" PRIu64, log->options.node_id);
    rv = raft_init(&log->raft, &log->io, &log->fsm.raft, log->options.node_id, address);
    if (rv != 0) {
        snprintf(message, len, "cannot open %s: %s (%s); if that persists, %s", log->data.raft_dir,
                 raft_strerror(rv), log->raft.errmsg, raftlog_remedy(log->era.count));
        raft_uv_close(&log->io);
        return false;
    }
    log->has_library = true;
    log->open_parts++;
    raft_set_election_timeout(&log->raft, log->options.election_timeout_ms);
    raft_set_heartbeat_timeout(&log->raft, log->options.heartbeat_ms);
    raft_set_pre_vote(&log->raft, true);
    fsm_set_thresholds(&log->fsm);
    return true;
}

/* While a snapshot is installed the library says that it has stored nothing. The snapshot's last
 * index counts then, since it is on its way to the disk. */
uint64_t raftlog_library_last_index(const struct raftlog *log)
{
    uint64_t index = log->raft.last_stored;
    if (index < log->raft.log.snapshot.last_index) {
        index = log->raft.log.snapshot.last_index;
    }
    return index > log->raft.commit_index ? index : log->raft.commit_index;
}

uint64_t raftlog_library_term(const struct raftlog *log)
{
    return log->is_started ? log->raft.current_term : log->startup.term;
}
