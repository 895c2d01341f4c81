#include "raftlog/replication/entry_read.h"

#include <errno.h>
#include <string.h>

#include "raftlog/disk/log_search.h"
#include "raftlog/raftlog_state.h"
#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"

/* A copy of a message, whose entries point into an entry_read. */
struct sending {
    struct raft_io_send request;
    struct raft_io_send *asked; /* libraft's */
    raft_io_send_cb cb;
    struct entry_read *entry_read;
    struct raft_message message;
    struct raft_entry entries[];
};

struct entry_read {
    uv_work_t work;
    struct raftlog *log;
    unsigned users; /* references: the cache slot, the running search, and messages */
    bool is_read;
    bool was_used; /* within this second */
    int result;    /* of log_search() */
    struct sending *waiting[ENTRY_READ_WAITING_MAX];
    unsigned waiting_count;
    uint8_t *bytes;
    raft_index first;
    size_t count;
    struct log_search_entry entries[];
};

static void release(struct entry_read *entry_read)
{
    entry_read->users--;
    if (entry_read->users == 0) {
        free(entry_read->bytes);
        free(entry_read);
    }
}

static void forget(struct entry_reads *entry_reads, const struct entry_read *entry_read)
{
    for (int i = 0; i < ENTRY_READS_MAX; i++) {
        if (entry_reads->at[i] == entry_read) {
            release(entry_reads->at[i]);
            entry_reads->at[i] = NULL;
            return;
        }
    }
}

/* ---- Messages ---- */

static void discard(struct sending *sending)
{
    release(sending->entry_read);
    free(sending);
}

static void on_sent(struct raft_io_send *request, int status)
{
    struct sending *sending = request->data;
    sending->cb(sending->asked, status);
    discard(sending);
}

static struct sending *sending_new(struct entry_read *entry_read,
                                   const struct raft_message *message)
{
    const struct raft_append_entries *append = &message->append_entries;
    struct sending *sending =
        memory_new(sizeof *sending + append->n_entries * sizeof *append->entries);
    sending->request.data = sending;
    sending->entry_read = entry_read;
    sending->message = *message;
    sending->message.append_entries.entries = sending->entries;
    for (unsigned i = 0; i < append->n_entries; i++) {
        sending->entries[i] = append->entries[i];
        if (entry_cache_is_evicted(&append->entries[i])) {
            size_t at = (size_t)(append->prev_log_index + 1 + i - entry_read->first);
            sending->entries[i].buf.base = entry_read->entries[at].to;
        }
    }
    entry_read->users++;
    entry_read->was_used = true;
    return sending;
}

static int pass_on(struct raftlog *log, struct sending *sending)
{
    return log->entry_reads.send(&log->io, &sending->request, &sending->message, on_sent);
}

/* Sends the messages that have waited for the read, or fails them. */
static void end_waits(struct raftlog *log, struct entry_read *entry_read)
{
    unsigned count = entry_read->waiting_count;
    entry_read->waiting_count = 0;
    for (unsigned i = 0; i < count; i++) {
        struct sending *sending = entry_read->waiting[i];
        /* A leader that was deposed during the read must not send its old messages. */
        bool still_leads = log->raft.state == RAFT_LEADER &&
                           log->raft.current_term == sending->message.append_entries.term;
        int rv = RAFT_NOCONNECTION;
        if (entry_read->is_read && still_leads && !log->is_closing) {
            rv = pass_on(log, sending);
        }
        if (rv != 0) {
            on_sent(&sending->request, rv);
        }
    }
}

/* ---- Searches ---- */

static void search_in_thread(uv_work_t *work)
{
    struct entry_read *entry_read = work->data;
    entry_read->result = log_search(entry_read->log->data.raft_dir, entry_read->first,
                                    entry_read->entries, entry_read->count);
}

/* Clients can use up the descriptors, and must not be able to end the process by that. */
static bool is_disk_error(const struct entry_read *entry_read)
{
    return entry_read->result != -EMFILE && entry_read->result != -ENFILE;
}

static void on_failure(struct raftlog *log, const struct entry_read *entry_read)
{
    if (is_disk_error(entry_read)) {
        log->entry_reads.failures++;
    }
    if (log->entry_reads.failures >= ENTRY_READ_FAILURES_MAX) {
        report_fatal(&log->report,
                     "raftlog_entry_read_failed dir=%s first=%llu error='%s': another node needs "
                     "entries that cannot be read; check this disk, then restart the node",
                     log->data.raft_dir, entry_read->first, strerror(-entry_read->result));
    }
    /* libraft repeats its message, which then starts a new search. */
    forget(&log->entry_reads, entry_read);
}

static void on_searched(uv_work_t *work, int status)
{
    struct entry_read *entry_read = work->data;
    struct raftlog *log = entry_read->log;
    ensure(status == 0);
    entry_read->is_read = entry_read->result == 0;
    entry_read->was_used = true;
    end_waits(log, entry_read);
    if (log->is_closing) {
        release(entry_read);
        log->entry_reads.closed(log);
        return;
    }

    if (entry_read->is_read) {
        log->entry_reads.failures = 0;
        report_log(&log->report, RAFTLOG_INFO, "raftlog_entries_read first=%llu count=%zu",
                   entry_read->first, entry_read->count);
    } else {
        on_failure(log, entry_read);
    }
    release(entry_read);
}

/* Begins to search for the entries from [first] on, at least up to [last]. */
static struct entry_read *entry_read_new(struct raftlog *log, raft_index first, raft_index last)
{
    size_t count = 0;
    size_t bytes = 0;
    for (raft_index index = first;; index++) {
        /* The follower will need the following entries next. */
        bool may_read_ahead = index <= log->entry_cache.last && bytes < ENTRY_READ_BYTES;
        if (index > last && !may_read_ahead) {
            break;
        }
        bytes += entry_cache_entry(&log->raft.log, index)->buf.len;
        count++;
    }

    struct entry_read *entry_read =
        memory_new(sizeof *entry_read + count * sizeof *entry_read->entries);
    uint8_t *at = memory_alloc(bytes + 1);
    *entry_read = (struct entry_read){.log = log, .bytes = at, .first = first, .count = count};
    entry_read->users = 2; /* its slot and the search */
    for (size_t i = 0; i < count; i++) {
        const struct raft_entry *entry = entry_cache_entry(&log->raft.log, first + i);
        if (entry_cache_is_evicted(entry)) {
            uint64_t fingerprint = entry_cache_fingerprint(&log->entry_cache, first + i);
            entry_read->entries[i] =
                (struct log_search_entry){entry->term, fingerprint, entry->buf.len, at};
            at += entry->buf.len;
        }
    }
    entry_read->work.data = entry_read;
    ensure(uv_queue_work(log->loop, &entry_read->work, search_in_thread, on_searched) == 0);
    return entry_read;
}

static bool covers(const struct entry_read *entry_read, raft_index first, raft_index last)
{
    return entry_read->first <= first && last < entry_read->first + entry_read->count;
}

/* Returns an empty slot, or else that of the completed read with the lowest range, which a follower
 * that is catching up has passed. NULL: all reads are still running. */
static struct entry_read **choose_slot(struct entry_reads *entry_reads)
{
    struct entry_read **empty = NULL;
    struct entry_read **lowest = NULL;
    for (int i = 0; i < ENTRY_READS_MAX; i++) {
        const struct entry_read *entry_read = entry_reads->at[i];
        if (entry_read == NULL) {
            empty = &entry_reads->at[i];
            continue;
        }
        bool is_lowest = lowest == NULL || entry_read->first < (*lowest)->first;
        if (entry_read->is_read && is_lowest) {
            lowest = &entry_reads->at[i];
        }
    }
    return empty != NULL ? empty : lowest;
}

/* Returns a read that covers the range, or NULL if all slots are busy with others. */
static struct entry_read *find_or_start(struct raftlog *log, raft_index first, raft_index last)
{
    for (int i = 0; i < ENTRY_READS_MAX; i++) {
        struct entry_read *entry_read = log->entry_reads.at[i];
        if (entry_read != NULL && covers(entry_read, first, last)) {
            return entry_read;
        }
    }

    struct entry_read **slot = choose_slot(&log->entry_reads);
    if (slot == NULL) {
        return NULL;
    }
    if (*slot != NULL) {
        release(*slot);
    }
    *slot = entry_read_new(log, first, last);
    return *slot;
}

/* The last entry of the message that is evicted; 0: none is. */
static raft_index last_evicted(const struct raftlog *log, const struct raft_message *message)
{
    const struct raft_append_entries *append = &message->append_entries;
    if (message->type != RAFT_IO_APPEND_ENTRIES ||
        append->prev_log_index >= log->entry_cache.last) {
        return 0;
    }
    for (unsigned n = append->n_entries; n > 0; n--) {
        if (entry_cache_is_evicted(&append->entries[n - 1])) {
            return append->prev_log_index + n;
        }
    }
    return 0;
}

static int send_message(struct raft_io *io,
                        struct raft_io_send *request,
                        const struct raft_message *message,
                        raft_io_send_cb cb)
{
    struct raftlog *log = raftlog_of_io(io);
    raft_index last = last_evicted(log, message);
    if (last == 0) {
        return log->entry_reads.send(io, request, message, cb);
    }
    if (log->is_closing) {
        return RAFT_NOCONNECTION;
    }

    raft_index first = message->append_entries.prev_log_index + 1;
    struct entry_read *entry_read = find_or_start(log, first, last);
    if (entry_read == NULL || entry_read->waiting_count == ENTRY_READ_WAITING_MAX) {
        return RAFT_NOCONNECTION;
    }
    struct sending *sending = sending_new(entry_read, message);
    sending->asked = request;
    sending->cb = cb;
    if (!entry_read->is_read) {
        entry_read->waiting[entry_read->waiting_count++] = sending;
        return 0;
    }
    int rv = pass_on(log, sending);
    if (rv != 0) {
        discard(sending);
    }
    return rv;
}

void raftlog_entry_read_attach(struct raftlog *log)
{
    log->entry_reads.send = log->io.send;
    log->io.send = send_message;
}

void raftlog_entry_read_tick(struct raftlog *log)
{
    for (int i = 0; i < ENTRY_READS_MAX; i++) {
        struct entry_read *entry_read = log->entry_reads.at[i];
        if (entry_read == NULL) {
            continue;
        }
        if (entry_read->is_read && !entry_read->was_used) {
            forget(&log->entry_reads, entry_read);
        } else {
            entry_read->was_used = false;
        }
    }
}

void raftlog_entry_read_close(struct raftlog *log, void (*closed)(void *log))
{
    log->entry_reads.closed = closed;
    for (int i = 0; i < ENTRY_READS_MAX; i++) {
        struct entry_read *entry_read = log->entry_reads.at[i];
        if (entry_read != NULL) {
            if (!entry_read->is_read) {
                log->open_parts++;
            }
            end_waits(log, entry_read);
            forget(&log->entry_reads, entry_read);
        }
    }
}
