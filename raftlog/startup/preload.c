#include "raftlog/startup/preload.h"

#include "raftlog/disk/raft_files.h"
#include "raftlog/raftlog_state.h"
#include "rpc/base/ensure.h"

struct opening {
    struct raftlog *log;
    preload_open_fn *open;
    char *message;
    size_t len;
    bool ok;
};

/* Replaces io.load() for one call. A retry loads the files again. */
static int return_preloaded(struct raft_io *io,
                            raft_term *term,
                            raft_id *vote,
                            struct raft_snapshot **snapshot,
                            raft_index *first,
                            struct raft_entry **entries,
                            size_t *count)
{
    struct raftlog *log = raftlog_of_io(io);
    const struct preload_log *from = &log->preload.log;
    io->load = log->preload.load;
    *term = from->term;
    *vote = from->vote;
    *snapshot = from->snapshot;
    *first = from->first;
    *entries = from->entries;
    *count = from->count;
    return from->rv;
}

/* tests/benchmarks/cost.py counts this function by its name. */
static __attribute__((noinline)) void load_ahead(struct raftlog *log)
{
    struct preload_log *to = &log->preload.log;
    to->rv = log->io.load(&log->io, &to->term, &to->vote, &to->snapshot, &to->first, &to->entries,
                          &to->count);
    log->preload.load = log->io.load;
    log->io.load = return_preloaded;
}

static void open_and_load(void *ctx)
{
    struct opening *opening = ctx;
    opening->ok = opening->open(opening->log, opening->message, opening->len);
    if (opening->ok && opening->log->startup.join_state == HELLO_VOTER) {
        load_ahead(opening->log);
    }
}

/* A snapshot that is too large for raft_files_read() is left to libraft, so that it is not in
 * memory twice. */
static void read_snapshot(struct raftlog *log, const char *name)
{
    if (raft_files_read(log->data.raft_dir, name, &log->preload.stored) == 0) {
        fsm_unpack_ahead(&log->fsm, buf_span(&log->preload.stored));
        fsm_read_ahead(&log->fsm, SIZE_MAX);
    }
}

bool raftlog_preload(struct raftlog *log, preload_open_fn *open, char *message, size_t len)
{
    struct opening opening = {.log = log, .open = open, .message = message, .len = len};
    struct raft_files files;
    int rv = raft_files_list(log->data.raft_dir, &files);
    bool has_snapshot = rv == 0 && files.snapshot_index > 0;

    /* A node that is not a voter may have to wait for its peers before it starts libraft. */
    uv_thread_t thread;
    bool has_thread = false;
    if (has_snapshot && log->data.marker == DATA_DIR_MARKER_VOTER) {
        has_thread = uv_thread_create(&thread, open_and_load, &opening) == 0;
    }

    if (has_thread) {
        read_snapshot(log, files.snapshot);
        ensure(uv_thread_join(&thread) == 0);
    } else {
        opening.ok = open(log, message, len);
    }
    raft_files_close(&files);
    return opening.ok;
}

void raftlog_preload_close(struct raftlog *log)
{
    fsm_forget_ahead(&log->fsm);
    buf_close(&log->preload.stored);
}
