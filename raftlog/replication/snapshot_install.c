#include "raftlog/replication/snapshot_install.h"

#include "raftlog/raftlog_state.h"
#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"

static void unpack_in_thread(uv_work_t *work)
{
    struct raftlog *log = work->data;
    fsm_unpack_ahead(&log->fsm, log->install.stored);
}

static void on_unpacked(uv_work_t *work, int status)
{
    struct raftlog *log = work->data;
    (void)status;
    log->install.is_unpacked = true;
}

static void on_written(struct raft_io_snapshot_put *request, int status)
{
    struct raftlog *log = request->data;
    struct snapshot_install *install = &log->install;
    if (status != 0) {
        install->done(install->waiting, status);
        return;
    }
    install->work.data = log;
    ensure(uv_queue_work(log->loop, &install->work, unpack_in_thread, on_unpacked) == 0);
}

static int put_snapshot(struct raft_io *io,
                        unsigned trailing,
                        struct raft_io_snapshot_put *request,
                        const struct raft_snapshot *snapshot,
                        raft_io_snapshot_put_cb done)
{
    struct raftlog *log = raftlog_of_io(io);
    struct snapshot_install *install = &log->install;
    if (trailing != 0) { /* this node's own snapshot */
        return install->put(io, trailing, request, snapshot, done);
    }
    install->request.data = log;
    install->waiting = request;
    install->done = done;
    install->stored = span_of(snapshot->bufs[0].base, snapshot->bufs[0].len);
    return install->put(io, 0, &install->request, snapshot, on_written);
}

static void free_in_thread(uv_work_t *work)
{
    free(work->data);
}

static void on_freed(uv_work_t *work, int status)
{
    (void)status;
    free(work);
}

static void dispose(void *loop, void *memory)
{
    uv_work_t *work = memory_new(sizeof *work);
    work->data = memory;
    ensure(uv_queue_work(loop, work, free_in_thread, on_freed) == 0);
}

void raftlog_snapshot_install_attach(struct raftlog *log)
{
    log->fsm.dispose = dispose;
    log->fsm.dispose_ctx = log->loop;
    log->install.put = log->io.snapshot_put;
    log->io.snapshot_put = put_snapshot;
}

bool raftlog_snapshot_install_poll(struct raftlog *log)
{
    struct snapshot_install *install = &log->install;
    if (!install->is_unpacked) {
        return false;
    }
    bool has_more = fsm_read_ahead(&log->fsm, SNAPSHOT_INSTALL_STEP_BYTES);
    if (!has_more) {
        install->is_unpacked = false;
        install->done(install->waiting, 0);
    }
    return install->is_unpacked;
}
