/* Gives libraft its connections: implements its raft_uv_transport. Each connection begins with a
 * handshake (dial.h), and what a peer sends is checked (peer_pump.h). For libraft the address of a
 * node is the text of its id; where the node is, find() says at each connect. */
#ifndef RAFTLOG_PEER_TRANSPORT_H
#define RAFTLOG_PEER_TRANSPORT_H

#include <raft.h>
#include <raft/uv.h>
#include <sys/queue.h>

#include "raftlog/peer/dial.h"
#include "raftlog/peer/peer_pump.h"

struct transport_dial;
struct transport_pump;

struct peer_transport {
    struct raft_uv_transport raft;
    uv_loop_t *loop;
    const struct handshake_self *self;
    struct span configuration; /* as libraft encodes it */
    /* Fills in where a node is. False: no other node has this id. */
    bool (*find)(void *ctx, uint64_t node_id, struct dial_target *target);
    /* An attempt to dial a node has ended, successfully or not. */
    void (*dialed)(void *ctx, uint64_t node_id, const struct handshake_result *result);
    /* A connection with a pump has ended; see peer_pump_ended_cb. */
    void (*ended)(void *ctx, uint64_t node_id, enum peer_message_error error, const char *reason);
    void *ctx;
    raft_uv_accept_cb accept;
    LIST_HEAD(, transport_dial) dials;
    LIST_HEAD(, transport_pump) pumps;
    raft_uv_transport_close_cb closed;
    bool is_closing;
};

/* The caller must have set all fields from [loop] to [ctx]. */
void peer_transport_init(struct peer_transport *transport);

/* A peer has connected to us (HELLO_RAFT): takes ownership of result->socket. An older connection
 * of the same peer ends. */
void peer_transport_accept(struct peer_transport *transport, const struct handshake_result *result);

/* Closes inbound connections with outdated security parameters. */
void peer_transport_revalidate(struct peer_transport *transport);

#endif
