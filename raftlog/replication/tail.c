/* Exposes the end of the log that follows a state, for disaster recovery. For a running node these
 * are the unapplied entries, and for a stopped one those after its snapshot. Without a majority,
 * nobody can tell whether they are committed. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "raftlog/disk/disk_error.h"
#include "raftlog/disk/epoch_file.h"
#include "raftlog/disk/hash_file.h"
#include "raftlog/disk/log_reader.h"
#include "raftlog/raftlog_state.h"
#include "rpc/base/minmax.h"

struct walk {
    void (*visit)(void *ctx, const struct raftlog_entry *entry);
    void *ctx;
    struct raftlog_entry entry; /* has the index and the timestamp of the previous batch */
    struct buf scratch;
};

/* Visits the proposals of one command. Returns false if it cannot be read. */
static bool walk_batch(struct walk *walk, uint64_t index, struct span bytes)
{
    struct raftlog_batch batch;
    if (batch_open(&batch, bytes, &walk->scratch) != BATCH_OK) {
        return false;
    }
    if (batch.header.ends_epoch) {
        return true;
    }
    /* The index and the timestamp advance as they would if the batch were applied (fsm.c). */
    struct raftlog_entry *entry = &walk->entry;
    entry->index++;
    entry->raft_index = index;
    entry->term = batch.header.term;
    entry->stamp_ms = max(entry->stamp_ms, batch.header.stamp_ms);
    while (batch_next(&batch, &entry->number, &entry->data)) {
        walk->visit(walk->ctx, entry);
    }
    return true;
}

/* ---- A running node ---- */

static raft_index last_of(const struct raft_log *log)
{
    bool is_empty = log->size == 0 || log->back == log->front;
    if (is_empty) {
        return log->snapshot.last_index;
    }
    size_t count = (log->back + log->size - log->front) % log->size; /* in the ring buffer */
    return log->offset + count;
}

bool raftlog_tail_end(const struct raftlog *log, uint64_t *term, uint64_t *index)
{
    const struct raft_log *entries = &log->raft.log;
    *index = last_of(entries);
    *term = guard_verified_term_at(entries, *index);
    if (!log->is_started || *index == 0) {
        return false;
    }
    /* While a snapshot is installed, there is a gap between the state and the log. */
    return log->raft.last_applied >= entries->offset;
}

bool raftlog_tail_visit(const struct raftlog *log,
                        void (*visit)(void *ctx, const struct raftlog_entry *entry),
                        void *ctx)
{
    const struct raft_log *entries = &log->raft.log;
    struct walk walk = {.visit = visit,
                        .ctx = ctx,
                        .entry = {.index = log->fsm.index, .stamp_ms = log->fsm.stamp_ms}};
    bool is_readable = true;
    for (raft_index at = log->raft.last_applied + 1; is_readable && at <= last_of(entries); at++) {
        const struct raft_entry *next = entry_cache_entry(entries, at);
        if (next->type == RAFT_COMMAND) {
            is_readable = walk_batch(&walk, at, span_of(next->buf.base, next->buf.len));
        }
    }
    buf_close(&walk.scratch);
    return is_readable;
}

struct raftlog_saved_hash raftlog_tail_required_hash(const struct raftlog *log)
{
    const struct replay_check *check = &log->fsm.replay_check;
    if (!replay_check_awaits_other_release(check)) {
        return (struct raftlog_saved_hash){.index = 0};
    }
    return check->expected;
}

/* ---- A stopped node ---- */

struct reading {
    const struct raftlog_stopped_options *options;
    struct raftlog_stopped *log;
    struct log_reader reader;
    struct walk walk;
    char *message;
    size_t message_len;
};

static bool read_identity(struct reading *reading)
{
    const char *dir = reading->options->dir;
    struct config_epoch epoch = {0};
    uint64_t disk;
    int rv = epoch_file_read(dir, &disk, &epoch);
    if (rv != 0) {
        return disk_error_format(reading->message, reading->message_len, rv,
                                 "cannot read %s/config_epoch", dir);
    }
    reading->log->cluster_identity = epoch.identity;
    return true;
}

static bool check_index(const struct reading *reading)
{
    const struct log_reader *reader = &reading->reader;
    const char *dir = reading->options->dir;
    uint64_t index = reading->options->before_index;
    if (index <= reader->snapshot_index) {
        snprintf(reading->message, reading->message_len,
                 "the snapshot in %s covers index %" PRIu64 ", since it ends at %" PRIu64
                 "; use a node that crashed at that index, or restore an earlier backup",
                 dir, index, reader->snapshot_index);
        return false;
    }
    /* A node that has not received the entry may also lack committed ones before it. */
    if (index > reading->log->last_index) {
        snprintf(reading->message, reading->message_len,
                 "the log in %s has no index %" PRIu64 ", since it ends at %" PRIu64
                 "; use a node that crashed at that index",
                 dir, index, reading->log->last_index);
        return false;
    }
    if (reader->first > reader->snapshot_index + 1) {
        snprintf(reading->message, reading->message_len,
                 "the log in %s has lost the entries before index %" PRIu64 "; use another node",
                 dir, reader->first);
        return false;
    }
    return true;
}

static bool read_snapshot(struct reading *reading)
{
    if (!reading->reader.has_snapshot) {
        return true;
    }
    struct log_snapshot_header header;
    if (!log_snapshot_decode(reading->reader.snapshot, &header, &reading->log->snapshot)) {
        snprintf(reading->message, reading->message_len,
                 "the snapshot in %s is damaged, or of a newer release; use another node, or that "
                 "release",
                 reading->options->dir);
        return false;
    }
    reading->log->snapshot_hash = header.state_hash;
    reading->walk.entry.index = header.index;
    reading->walk.entry.stamp_ms = header.stamp_ms;
    return true;
}

/* Call it when the walk is at the snapshot. */
static bool read_saved_hash(struct reading *reading)
{
    const struct raftlog_stopped_options *options = reading->options;
    struct raftlog_saved_hash saved;
    int rv = hash_file_read(options->dir, &saved);
    if (rv != 0) {
        return disk_error_format(reading->message, reading->message_len, rv,
                                 "cannot read %s/state_hash", options->dir);
    }
    bool is_other_release = strcmp(saved.release, options->release) != 0;
    bool follows_snapshot = saved.index > reading->walk.entry.index;
    if (is_other_release && follows_snapshot) {
        reading->log->required_hash = saved;
    }
    return true;
}

/* Reads are empty proposals. An entry that cannot be read may hold anything. */
static bool may_have_write(struct span bytes, struct buf *scratch)
{
    struct raftlog_batch batch;
    if (batch_open(&batch, bytes, scratch) != BATCH_OK) {
        return true;
    }
    uint64_t number;
    struct span data;
    while (batch_next(&batch, &number, &data)) {
        if (data.len > 0) {
            return true;
        }
    }
    return false;
}

static bool read_entries(struct reading *reading)
{
    const struct log_reader *reader = &reading->reader;
    for (size_t i = 0; i < reader->count; i++) {
        struct log_reader_entry entry = log_reader_entry(reader, i);
        /* The log keeps some entries that the snapshot covers, for slow followers. */
        if (entry.kind != LOG_READER_COMMAND || entry.index <= reader->snapshot_index) {
            continue;
        }
        if (entry.index >= reading->options->before_index) {
            if (may_have_write(entry.bytes, &reading->walk.scratch)) {
                reading->log->writes_left_out++;
            }
            continue;
        }
        if (!walk_batch(&reading->walk, entry.index, entry.bytes)) {
            snprintf(reading->message, reading->message_len,
                     "entry %" PRIu64
                     " in %s is damaged, or of a newer release; use another node, or that release",
                     entry.index, reading->options->dir);
            return false;
        }
    }
    return true;
}

static bool read_loaded(struct reading *reading)
{
    const struct log_reader *reader = &reading->reader;
    reading->log->last_index = max(reader->first + reader->count - 1, reader->snapshot_index);
    reading->log->has_lost_end = reader->has_lost_end;
    if (!check_index(reading)) {
        return false;
    }
    if (!read_identity(reading)) {
        return false;
    }
    /* The entries continue the snapshot's batch index and timestamp. */
    if (!read_snapshot(reading)) {
        return false;
    }
    if (!read_saved_hash(reading)) {
        return false;
    }
    return read_entries(reading);
}

bool raftlog_read_stopped(const struct raftlog_stopped_options *options,
                          struct raftlog_stopped *log,
                          char *message,
                          size_t message_len)
{
    *log = (struct raftlog_stopped){.snapshot = BUF_EMPTY};
    struct reading reading = {.options = options,
                              .log = log,
                              .walk = {.visit = options->visit, .ctx = options->ctx},
                              .message = message,
                              .message_len = message_len};
    if (!log_reader_open_copy(&reading.reader, options->dir, options->scratch_prefix, message,
                              message_len)) {
        return false;
    }
    bool is_read = read_loaded(&reading);
    buf_close(&reading.walk.scratch);
    log_reader_close(&reading.reader);
    return is_read;
}
