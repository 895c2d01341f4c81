#include "raftlog/recall.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftlog/disk/log_search.h"
#include "raftlog/internal.h"
#include "rpc/ensure.h"

/* A message with entries of its own, which borrow from a recall. */
struct sending {
    struct raft_io_send request;
    struct raft_io_send *asked; /* the library's */
    raft_io_send_cb cb;
    struct recall *recall;
    struct raft_message message;
    struct raft_entry entries[];
};

struct recall {
    uv_work_t work;
    struct raftlog *log;
    unsigned users; /* its place in log->recalls, its search, and messages */
    bool is_read;
    bool was_used; /* within this second */
    int result;    /* of log_search() */
    struct sending *waiting[RECALL_WAITING_MAX];
    unsigned waiting_count;
    uint8_t *bytes;
    raft_index first;
    size_t count;
    struct log_search_entry entries[];
};

static void release(struct recall *recall)
{
    if (--recall->users == 0) {
        free(recall->bytes);
        free(recall);
    }
}

static void forget(struct recalls *recalls, const struct recall *recall)
{
    for (int i = 0; i < RECALLS_MAX; i++) {
        if (recalls->at[i] == recall) {
            release(recalls->at[i]);
            recalls->at[i] = NULL;
            return;
        }
    }
}

/* ---- Messages ---- */

static void discard(struct sending *sending)
{
    release(sending->recall);
    free(sending);
}

static void on_sent(struct raft_io_send *request, int status)
{
    struct sending *sending = request->data;
    sending->cb(sending->asked, status);
    discard(sending);
}

static struct sending *sending_new(struct recall *recall, const struct raft_message *message)
{
    const struct raft_append_entries *append = &message->append_entries;
    struct sending *sending =
        calloc(1, sizeof *sending + append->n_entries * sizeof *append->entries);
    ensure(sending != NULL);
    sending->request.data = sending;
    sending->recall = recall;
    sending->message = *message;
    sending->message.append_entries.entries = sending->entries;
    for (unsigned i = 0; i < append->n_entries; i++) {
        sending->entries[i] = append->entries[i];
        if (shed_has(&append->entries[i])) {
            size_t at = (size_t)(append->prev_log_index + 1 + i - recall->first);
            sending->entries[i].buf.base = recall->entries[at].to;
        }
    }
    recall->users++;
    recall->was_used = true;
    return sending;
}

static int pass_on(struct raftlog *log, struct sending *sending)
{
    return log->recalls.send(&log->io, &sending->request, &sending->message, on_sent);
}

static void end_waits(struct raftlog *log, struct recall *recall)
{
    unsigned count = recall->waiting_count;
    recall->waiting_count = 0;
    for (unsigned i = 0; i < count; i++) {
        struct sending *sending = recall->waiting[i];
        bool is_current = recall->is_read && !log->is_closing && log->raft.state == RAFT_LEADER &&
                          log->raft.current_term == sending->message.append_entries.term;
        int rv = is_current ? pass_on(log, sending) : RAFT_NOCONNECTION;
        if (rv != 0) {
            on_sent(&sending->request, rv);
        }
    }
}

/* ---- Searches ---- */

static void search_in_thread(uv_work_t *work)
{
    struct recall *recall = work->data;
    recall->result =
        log_search(recall->log->data.raft_dir, recall->first, recall->entries, recall->count);
}

/* Clients can use up the descriptors, and must not be able to end the process by that. */
static bool blames_disk(const struct recall *recall)
{
    return recall->result != -EMFILE && recall->result != -ENFILE;
}

static void on_searched(uv_work_t *work, int status)
{
    struct recall *recall = work->data;
    struct raftlog *log = recall->log;
    ensure(status == 0);
    recall->is_read = recall->result == 0;
    recall->was_used = true;
    end_waits(log, recall);
    if (log->is_closing) {
        release(recall);
        log->recalls.closed(log);
        return;
    }
    log->recalls.failures = recall->is_read ? 0 : log->recalls.failures + blames_disk(recall);
    if (recall->is_read) {
        report_log(&log->report, RAFTLOG_INFO, "raftlog_entries_recalled first=%llu count=%zu",
                   recall->first, recall->count);
    } else if (log->recalls.failures < RECALL_FAILURES_MAX) {
        forget(&log->recalls, recall);
    } else {
        report_fatal(&log->report,
                     "raftlog_recall_failed dir=%s first=%llu error='%s': another node needs "
                     "entries that cannot be read; check this disk, then start the node again",
                     log->data.raft_dir, recall->first, strerror(-recall->result));
    }
    release(recall);
}

/* Begins to search for the entries from [first] on, at least up to [last]. */
static struct recall *recall_new(struct raftlog *log, raft_index first, raft_index last)
{
    size_t count = 0;
    size_t bytes = 0;
    while (first + count <= last || (first + count <= log->shed.last && bytes < RECALL_BYTES)) {
        bytes += shed_entry(&log->raft.log, first + count++)->buf.len;
    }
    struct recall *recall = calloc(1, sizeof *recall + count * sizeof *recall->entries);
    uint8_t *at = malloc(bytes + 1);
    ensure(recall != NULL && at != NULL);
    *recall = (struct recall){.log = log, .users = 2, .bytes = at, .first = first, .count = count};
    for (size_t i = 0; i < count; i++) {
        const struct raft_entry *entry = shed_entry(&log->raft.log, first + i);
        if (shed_has(entry)) {
            uint64_t mark = shed_mark(&log->shed, first + i);
            recall->entries[i] = (struct log_search_entry){entry->term, mark, entry->buf.len, at};
            at += entry->buf.len;
        }
    }
    recall->work.data = recall;
    ensure(uv_queue_work(log->loop, &recall->work, search_in_thread, on_searched) == 0);
    return recall;
}

/* NULL: there is no room for another one. A node that catches up leaves the lowest one behind. */
static struct recall *find(struct raftlog *log, raft_index first, raft_index last)
{
    struct recall **place = NULL;
    for (struct recall **at = log->recalls.at; at < log->recalls.at + RECALLS_MAX; at++) {
        if (*at != NULL && (*at)->first <= first && last < (*at)->first + (*at)->count) {
            return *at;
        }
        bool is_better =
            place == NULL || (*place != NULL && *at != NULL && (*at)->first < (*place)->first);
        if (*at == NULL || ((*at)->is_read && is_better)) {
            place = at;
        }
    }
    if (place == NULL) {
        return NULL;
    }
    if (*place != NULL) {
        release(*place);
    }
    *place = recall_new(log, first, last);
    return *place;
}

/* The last entry of the message that is shed; 0: none is. */
static raft_index last_shed(const struct raftlog *log, const struct raft_append_entries *append)
{
    unsigned n = append->prev_log_index < log->shed.last ? append->n_entries : 0;
    while (n > 0 && !shed_has(&append->entries[n - 1])) {
        n--;
    }
    return n == 0 ? 0 : append->prev_log_index + n;
}

static int send_message(struct raft_io *io,
                        struct raft_io_send *request,
                        const struct raft_message *message,
                        raft_io_send_cb cb)
{
    struct raftlog *log = (struct raftlog *)(void *)((char *)io - offsetof(struct raftlog, io));
    const struct raft_append_entries *append = &message->append_entries;
    raft_index last = message->type == RAFT_IO_APPEND_ENTRIES ? last_shed(log, append) : 0;
    if (last == 0) {
        return log->recalls.send(io, request, message, cb);
    }
    struct recall *recall = log->is_closing ? NULL : find(log, append->prev_log_index + 1, last);
    if (recall == NULL || recall->waiting_count == RECALL_WAITING_MAX) {
        return RAFT_NOCONNECTION;
    }
    struct sending *sending = sending_new(recall, message);
    sending->asked = request;
    sending->cb = cb;
    if (!recall->is_read) {
        recall->waiting[recall->waiting_count++] = sending;
        return 0;
    }
    int rv = pass_on(log, sending);
    if (rv != 0) {
        discard(sending);
    }
    return rv;
}

void raftlog_recall_attach(struct raftlog *log)
{
    log->recalls.send = log->io.send;
    log->io.send = send_message;
}

void raftlog_recall_second(struct raftlog *log)
{
    for (int i = 0; i < RECALLS_MAX; i++) {
        struct recall *recall = log->recalls.at[i];
        if (recall != NULL && recall->is_read && !recall->was_used) {
            forget(&log->recalls, recall);
        } else if (recall != NULL) {
            recall->was_used = false;
        }
    }
}

void raftlog_recall_close(struct raftlog *log, void (*closed)(void *log))
{
    log->recalls.closed = closed;
    for (int i = 0; i < RECALLS_MAX; i++) {
        struct recall *recall = log->recalls.at[i];
        if (recall != NULL) {
            log->open_parts += !recall->is_read;
            end_waits(log, recall);
            forget(&log->recalls, recall);
        }
    }
}
