/* Detects a network that drops large packets and delivers small ones, as a wrong MTU does (a "black
 * hole", RFC 2923). Raft does not notice one, because its heartbeats are small. Such a leader would
 * keep leading, while none of its larger responses arrives.
 *
 * Once a second, every member sends each other one a probe that fills a TCP segment, and gets it
 * back. Probes have a connection of their own, since a lost segment blocks everything behind it.
 *
 * A missing echo alone proves nothing: the peer may be dead, paused or far away. So the evidence is
 * not a time. It is the number of status requests, which are small, that were sent after the probe
 * and got a response before it. */
#ifndef RAFTLOG_MTU_PROBE_H
#define RAFTLOG_MTU_PROBE_H

#include "raftlog/peer/peer_status.h"

struct handshake_result;
struct raftlog;
struct raftlog_channel;

enum {
    /* A path drops large packets once this many status requests have overtaken a probe. At most one
     * counts per second. */
    MTU_PROBE_OVERTAKEN_MAX = 5,
    /* More than a jumbo frame. Only a loopback device has much larger segments. */
    MTU_PROBE_BYTES_MAX = 9216
};

/* The path to one other member. Times are those of uv_now(). */
struct mtu_probe_path {
    uint64_t node_id;                /* 0: the slot is free */
    struct raftlog_channel *channel; /* NULL: none is open or connecting */
    uint64_t sent_ms;                /* of the probe in flight on [channel]; 0: none */
    uint64_t passed_ms;              /* when the last probe that came back was sent; 0: never */
    bool awaits_echo;                /* no probe has come back since one was sent, on any channel */
    unsigned overtaken;              /* status requests that have got a response meanwhile */
    uint64_t count_from_ms; /* requests that were sent earlier do not count, or have counted */
};

struct mtu_probe {
    struct mtu_probe_path paths[CONFIG_EPOCH_NODES_MAX];
    bool has_logged_loss; /* and no recovery since */
};

/* Call once a second. Sends the probes, and logs when large packets get lost or pass again. */
void raftlog_mtu_probe_tick(struct raftlog *log);

/* What the probes say about this node's network now. */
enum peer_status_mtu raftlog_mtu_probe_verdict(const struct raftlog *log);

/* A peer has connected to us (HELLO_PROBE): takes ownership of result->socket, and echoes the
 * peer's probes. */
void raftlog_mtu_probe_accept(struct raftlog *log, const struct handshake_result *result);

#endif
