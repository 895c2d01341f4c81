#include "raftlog/preload.h"

#include <stdio.h>
#include <string.h>

#include "raftlog/internal.h"
#include "rpc/ensure.h"

/* If there is no thread to be had, the work is done at once. */
static void run_beside(struct raftlog *log, uv_thread_cb work)
{
    log->preload.has_thread = uv_thread_create(&log->preload.thread, work, log) == 0;
    if (!log->preload.has_thread) {
        work(log);
    }
}

static void wait_for_thread(struct preload *preload)
{
    if (preload->has_thread) {
        ensure(uv_thread_join(&preload->thread) == 0);
        preload->has_thread = false;
    }
}

/* ---- The snapshot ---- */

/* A snapshot that is too large for raft_files_read() is left to the library, so that it is not in
 * memory twice. */
static void unpack_ahead(void *ctx)
{
    struct raftlog *log = ctx;
    struct fsm_unpacked *snapshot = &log->preload.snapshot;
    log->preload.is_unpacked =
        raft_files_read(log->data.raft_dir, log->preload.name, &snapshot->stored) == 0 &&
        log_snapshot_decode(buf_span(&snapshot->stored), &snapshot->header, &snapshot->state);
}

void raftlog_preload_begin(struct raftlog *log)
{
    if (log->data.marker != DATA_DIR_MARKER_VOTER) {
        return;
    }
    struct raft_files files;
    if (raft_files_list(log->data.raft_dir, &files) == 0 && files.snapshot_index > 0) {
        memcpy(log->preload.name, files.snapshot, sizeof files.snapshot);
        run_beside(log, unpack_ahead);
    }
    raft_files_close(&files);
}

/* A crash may have left the snapshot without its second file. The library then ignores it. */
static bool is_complete(const struct raftlog *log)
{
    char name[RAFT_FILES_NAME_LEN + sizeof ".meta"];
    struct buf meta = BUF_EMPTY;
    snprintf(name, sizeof name, "%s.meta", log->preload.name);
    bool is_there = raft_files_read(log->data.raft_dir, name, &meta) == 0;
    buf_close(&meta);
    return is_there;
}

/* ---- The log ---- */

static void load_ahead(void *ctx)
{
    struct raftlog *log = ctx;
    struct preload_log *to = &log->preload.log;
    *to = (struct preload_log){.rv = 0};
    to->rv = log->preload.load(&log->io, &to->term, &to->vote, &to->snapshot, &to->first,
                               &to->entries, &to->count);
}

static int hand_over(struct raft_io *io,
                     raft_term *term,
                     raft_id *vote,
                     struct raft_snapshot **snapshot,
                     raft_index *first,
                     struct raft_entry **entries,
                     size_t *count)
{
    struct raftlog *log = (struct raftlog *)((char *)io - offsetof(struct raftlog, io));
    const struct preload_log *from = &log->preload.log;
    if (!log->preload.has_log) {
        load_ahead(log); /* the second attempt of a start */
    }
    log->preload.has_log = false;
    /* Else the log would be applied from its first entry to a state that is not empty. */
    ensure(from->rv != 0 || from->snapshot != NULL);
    *term = from->term;
    *vote = from->vote;
    *snapshot = from->snapshot;
    *first = from->first;
    *entries = from->entries;
    *count = from->count;
    return from->rv;
}

void raftlog_preload_finish(struct raftlog *log)
{
    struct preload *preload = &log->preload;
    wait_for_thread(preload);
    if (preload->is_unpacked && log->startup.standing == HELLO_VOTER && is_complete(log)) {
        preload->load = log->io.load;
        log->io.load = hand_over;
        preload->has_log = true;
        run_beside(log, load_ahead);
        fsm_restore_ahead(&log->fsm, &preload->snapshot);
    }
    raftlog_preload_close(log);
}

void raftlog_preload_close(struct raftlog *log)
{
    struct preload *preload = &log->preload;
    wait_for_thread(preload);
    preload->is_unpacked = false;
    buf_close(&preload->snapshot.stored);
    buf_close(&preload->snapshot.state);
}
