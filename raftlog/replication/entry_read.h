/* Reads evicted entries (entry_cache.h) back from disk for an AppendEntries. The message waits
 * while the thread pool reads, and is then sent complete or dropped; libraft retries dropped
 * messages.
 *
 * Results are cached for one to two seconds, because the following messages need them too. */
#ifndef RAFTLOG_REPLICATION_ENTRY_READ_H
#define RAFTLOG_REPLICATION_ENTRY_READ_H

#include <raft.h>

enum {
    ENTRY_READ_BYTES = 8 << 20, /* a read stops at the entry that reaches this size */
    ENTRY_READS_MAX = 4,
    ENTRY_READ_WAITING_MAX = 8, /* messages waiting for one read */
    /* A read can fail while libraft renames a file. This many consecutive failures mean a lost
     * entry, which is fatal: G6 (fail-stop). EMFILE and ENFILE do not count, because clients can
     * exhaust descriptors. */
    ENTRY_READ_FAILURES_MAX = 100
};

struct entry_reads {
    /* The wrapped io.send(). */
    int (*send)(struct raft_io *,
                struct raft_io_send *,
                const struct raft_message *,
                raft_io_send_cb);
    struct entry_read *at[ENTRY_READS_MAX];
    unsigned failures;
    void (*closed)(void *log);
};

struct raftlog;

/* After raftlog_network_attach(), and before guard_attach(). */
void raftlog_entry_read_attach(struct raftlog *log);
void raftlog_entry_read_tick(struct raftlog *log);
/* Fails the messages that wait, so call it before libraft closes. Each search that still runs
 * becomes one of log->open_parts, and calls [closed]. */
void raftlog_entry_read_close(struct raftlog *log, void (*closed)(void *log));

#endif
