/* Leadership transfer (Raft thesis, section 3.10). Pending proposals are applied first. Then the
 * most up-to-date voter gets TimeoutNow, then the next, until another node leads or the timeout
 * expires. Implements raftlog_transfer(), raftlog_transfer_to() and raftlog_is_peer_active(). */
#ifndef RAFTLOG_REPLICATION_LEADER_TRANSFER_H
#define RAFTLOG_REPLICATION_LEADER_TRANSFER_H

#include <raft.h>
#include <stdbool.h>
#include <stdint.h>

struct raftlog;

/* libraft writes to a request after its callback, so all requests are kept until the log is
 * closed. */
struct leader_transfer_request {
    struct raft_transfer request;
    struct leader_transfer_request *next;
};

struct leader_transfer {
    bool is_active;
    bool is_requested; /* raft_transfer() has not called back yet */
    uint64_t deadline_ms;
    uint64_t next_try_ms;
    uint64_t backoff_until_ms; /* raftlog_transfer_to() begins none before this */
    uint64_t transferee_id;    /* 0: any voter */
    uint64_t tried_id;         /* the target of the last attempt */
    void (*done)(void *ctx, bool transferred);
    void *ctx;
    struct leader_transfer_request *requests;
};

/* Call in each loop iteration. */
void raftlog_leader_transfer_poll(struct raftlog *log);

/* Whether any peer is eligible to lead. */
bool raftlog_leader_transfer_is_possible(const struct raftlog *log);

void raftlog_leader_transfer_close(struct raftlog *log);

#endif
