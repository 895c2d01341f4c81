#include "raftlog/libraft.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "raftlog/disk/blocking_write.h"
#include "raftlog/raftlog_state.h"
#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"

const char *raftlog_libraft_advice(const struct raftlog *log, int error, const char *detail)
{
    /* libraft has the same code for a truncated file as for a failed system call. */
    bool is_short = strstr(detail, "short read") != NULL || strstr(detail, "file has only") != NULL;
    bool is_truncated = error == RAFT_IOERR && is_short;
    if (error == RAFT_CORRUPT || error == RAFT_MALFORMED || is_truncated) {
        return raftlog_recovery_hint(log->epoch.count);
    }
    return "keep the data directory; check its permissions, its disk, and the limits on memory and "
           "open files, then restart the node";
}

void raftlog_libraft_log_fallback(struct raftlog *log)
{
    if (blocking_write_lacks_direct_io() && !log->has_logged_fallback) {
        log->has_logged_fallback = true;
        report_log(&log->report, RAFTLOG_WARN,
                   "raftlog_write_fallback dir=%s: O_DIRECT does not work on this file system; "
                   "writing through the page cache, which is as durable but slower",
                   log->data.raft_dir);
    }
}

void raftlog_libraft_fail(const struct raftlog *log, const char *what, const char *detail)
{
    report_fatal(&log->report,
                 "raftlog_stopped dir=%s error='%s' detail='%s': the node recovers "
                 "after a restart, unless the disk is full or broken",
                 log->data.raft_dir, what, detail);
}

/* L9 (unclosed file): libraft reports a failure to close a segment only to its tracer. It would go
 * on to close later segments and to write snapshots, and then load this one at the wrong indexes.
 * libraft does neither until this call returns, so exiting here leaves what a crash would. */
static void on_trace(struct raft_tracer *tracer, const char *file, int line, const char *message)
{
    static const char failed[] = "truncate segment ";
    const struct raftlog *log = tracer->impl;
    (void)file;
    (void)line;
    if (strncmp(message, failed, strlen(failed)) == 0) {
        raftlog_libraft_fail(log, "closing a segment failed", message + strlen(failed));
    }
}

bool raftlog_libraft_open(struct raftlog *log, char *message, size_t len)
{
    int rv = raft_uv_init(&log->io, log->loop, log->data.raft_dir, &log->transport.raft);
    if (rv != 0) {
        snprintf(message, len, "cannot use %s: %s (%s); check this disk, then restart the node",
                 log->data.raft_dir, raft_strerror(rv), log->io.errmsg);
        return false;
    }
    /* raft_uv_init() sets 1, although it also sets async_work(), which is new in version 2 and
     * which our state machine needs. */
    log->io.version = 2;
    /* libraft would put damaged files aside and continue without their entries. */
    raft_uv_set_auto_recovery(&log->io, false);
    raft_uv_set_snapshot_compression(&log->io, false); /* log_snapshot.h compresses */
    log->tracer = (struct raft_tracer){.impl = log, .enabled = true, .emit = on_trace};
    raft_uv_set_tracer(&log->io, &log->tracer);
    char address[24]; /* peer_transport.h says why this is the id */
    snprintf(address, sizeof address, "%" PRIu64, log->options.node_id);
    rv = raft_init(&log->raft, &log->io, &log->fsm.raft, log->options.node_id, address);
    if (rv != 0) {
        snprintf(message, len, "cannot open %s: %s (%s); %s", log->data.raft_dir, raft_strerror(rv),
                 log->raft.errmsg, raftlog_libraft_advice(log, rv, log->raft.errmsg));
        raft_uv_close(&log->io);
        return false;
    }
    log->has_library = true;
    log->open_parts++;
    raft_set_election_timeout(&log->raft, log->options.election_timeout_ms);
    raft_set_heartbeat_timeout(&log->raft, log->options.heartbeat_ms);
    /* Otherwise a node that returns from a partition would depose a healthy leader with its higher
     * term (Raft thesis, section 9.6). */
    raft_set_pre_vote(&log->raft, true);
    fsm_set_thresholds(&log->fsm);
    return true;
}

static void on_last_iteration(uv_handle_t *timer)
{
    struct raftlog *log = timer->data;
    log->libraft_shutdown.io_closed(&log->io);
    raft_uv_close(&log->io);
    log->libraft_shutdown.closed(log);
}

static void on_next_iteration(uv_timer_t *timer)
{
    uv_close((uv_handle_t *)timer, on_last_iteration);
}

/* L10 (early close): libraft reports that its files are closed without waiting for the handles of
 * the last segment. If the pool's thread completes that segment first, the report comes too early,
 * and again when the handles have closed. They have by the end of the next iteration. */
static void on_io_closed(struct raft_io *io)
{
    struct raftlog *log = raftlog_of_io(io);
    uv_timer_t *timer = &log->libraft_shutdown.next_iteration;
    if (timer->data == NULL) {
        ensure(uv_timer_init(log->loop, timer) == 0);
        timer->data = log;
        uv_timer_start(timer, on_next_iteration, 0, 0);
    }
}

static void close_io(struct raft_io *io, raft_io_close_cb done)
{
    struct libraft_shutdown *end = &raftlog_of_io(io)->libraft_shutdown;
    end->io_closed = done;
    end->close_io(io, on_io_closed);
}

void raftlog_libraft_close(struct raftlog *log, void (*closed)(void *log))
{
    log->libraft_shutdown = (struct libraft_shutdown){.close_io = log->io.close, .closed = closed};
    log->io.close = close_io;
    raft_close(&log->raft, NULL);
}

/* While a snapshot is installed libraft says that it has stored nothing. The snapshot's last index
 * counts then, since it is on its way to the disk. */
uint64_t raftlog_libraft_last_index(const struct raftlog *log)
{
    uint64_t index = max(log->raft.last_stored, log->raft.log.snapshot.last_index);
    return max(index, log->raft.commit_index);
}

uint64_t raftlog_libraft_term(const struct raftlog *log)
{
    return log->is_started ? log->raft.current_term : log->startup.term;
}
