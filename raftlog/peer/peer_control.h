/* Control connections. Every node dials every other node and requests its status once a second, and
 * more often until libraft has started, or to confirm reads. It responds to requests on inbound
 * connections. */
#ifndef RAFTLOG_PEER_CONTROL_H
#define RAFTLOG_PEER_CONTROL_H

#include <sys/queue.h>

#include "raftlog/peer/dial.h"
#include "raftlog/peer/peer_status.h"

enum {
    PEER_CONTROL_PERIOD_MS = 1000,
    PEER_CONTROL_FAST_PERIOD_MS = 100,
    PEER_CONTROL_SILENCE_MS = 5000, /* reconnect after this long without a response */
    PEER_CONTROL_FRESH_MS = 2500,
    /* When a connection ends, this node dials again to learn whether the peer's process has ended.
     * These are the number of tries and the pause between them. */
    PEER_CONTROL_QUICK_TRIES = 5,
    PEER_CONTROL_QUICK_MS = 10
};

struct peer_link;

struct peer_control_events {
    /* Fills in where a node is. False: it is not to be dialed now. */
    bool (*find)(void *ctx, uint64_t node_id, struct dial_target *target);
    /* Fills in this node's status, except kind and number. */
    void (*describe)(void *ctx, uint64_t node_id, struct peer_status *status);
    /* A status has arrived: a response, or a request if [round_trip_ms] is -1. */
    void (*on_status)(void *ctx,
                      uint64_t node_id,
                      const struct peer_status *status,
                      int64_t round_trip_ms);
    /* An attempt to dial a node has ended, successfully or not. */
    void (*dialed)(void *ctx, uint64_t node_id, const struct handshake_result *result);
    /* The process of a node has ended: the connection broke, and its port refuses new ones. */
    void (*died)(void *ctx, uint64_t node_id);
};

struct peer_control_out; /* to one node */

struct peer_control {
    uv_loop_t *loop;
    const struct handshake_self *self;
    const struct peer_control_events *events;
    void *ctx;
    struct peer_control_out *outs; /* a list */
    LIST_HEAD(, peer_link) inbound;
    size_t open_count; /* links, dials and timers that have not come back from libuv */
    uint64_t period_ms;
    uint64_t last_request; /* the requests to all nodes are numbered in one sequence */
    bool is_closing;
    void (*closed)(void *ctx);
};

/* loop, self, events and ctx must be set. */
void peer_control_start(struct peer_control *control);

/* Dials this node from now on, whenever find() knows it. */
void peer_control_add(struct peer_control *control, uint64_t node_id);

/* Requests the node's status now, unless a request is in flight. */
void peer_control_request_status(struct peer_control *control, uint64_t node_id);

/* Asks all connected nodes now, and then once in [period_ms]. */
void peer_control_set_period(struct peer_control *control, uint64_t period_ms);

/* The boot id (struct hello) of the process that responds at the address of this node; 0: none
 * does, or it has been silent for PEER_CONTROL_FRESH_MS. */
uint64_t peer_control_boot_id(const struct peer_control *control, uint64_t node_id);

/* Sets target->resolved to the address of that process, if there is one. Further connections to a
 * live node then do not depend on DNS. */
void peer_control_resolve(const struct peer_control *control, struct dial_target *target);

/* A peer has connected to us (HELLO_CONTROL): takes ownership of result->socket, and dials the peer
 * unless there is a connection to it. */
void peer_control_accept(struct peer_control *control, const struct handshake_result *result);

/* Closes connections with outdated security parameters. They are redialed immediately. */
void peer_control_revalidate(struct peer_control *control);

/* Ends the connections that others have dialed. They dial again at once, and get a new hello. */
void peer_control_close_inbound(struct peer_control *control);

void peer_control_close(struct peer_control *control, void (*closed)(void *ctx));

#endif
