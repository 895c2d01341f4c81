/* Leadership transfer (Raft thesis, section 3.10). Pending proposals are applied first. Then the
 * most up-to-date voter gets TimeoutNow, then the next, until another node leads or the timeout
 * expires. Implements raftlog_transfer(), raftlog_transfer_to() and raftlog_is_peer_active().
 *
 * A node is *impaired* if its disk is nearly full or stalled, it can open no file, or its network
 * loses large packets. It then campaigns after the others (G18, impaired nodes last). If it leads,
 * it begins a transfer by itself once the others are known to be better off. So nodes with the same
 * impairment do not pass leadership back and forth. */
#ifndef RAFTLOG_REPLICATION_LEADER_TRANSFER_H
#define RAFTLOG_REPLICATION_LEADER_TRANSFER_H

#include <raft.h>
#include <stdint.h>

struct raftlog;

/* How well a node could lead, from worst to best. */
enum leader_fitness {
    LEADER_UNFIT,         /* it would accept no proposals or no clients, or does not campaign */
    LEADER_LOSES_PACKETS, /* it would serve only small requests (mtu_probe.h) */
    LEADER_STALLED,       /* it would commit slowly, or not at all (disk_stall.h) */
    LEADER_UNPROVEN,      /* nothing is known against it */
    LEADER_FIT,
    LEADER_ANY_SUCCESSOR = LEADER_LOSES_PACKETS /* as a minimum: all that can lead at all */
};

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
    uint64_t backoff_until_ms;       /* after a failed transfer */
    uint64_t transferee_id;          /* 0: any voter */
    enum leader_fitness fitness_min; /* of that voter */
    uint64_t tried_id;               /* the target of the last attempt */
    void (*done)(void *ctx, bool transferred);
    void *ctx;
    struct leader_transfer_request *requests;
};

/* Call in each loop iteration. Advances a transfer. */
void raftlog_leader_transfer_poll(struct raftlog *log);

/* Acts on this node's impairment, and begins the transfer of an impaired leader. Call once a
 * second, and more often while a write is in progress. Does not call libraft. */
void raftlog_leader_transfer_tick(struct raftlog *log);

void raftlog_leader_transfer_close(struct raftlog *log);

#endif
