/* Carries libraft's messages. A node sends on a connection that it has dialed (peer_sender.h), and
 * receives on one that the peer has dialed (peer_receiver.h). Each begins with a handshake
 * (dial.h).
 *
 * libraft gets no connection, and its raft_uv_transport serves only to close this one. For libraft
 * the address of a node is the text of its id; where the node is, find() says at each dial. */
#ifndef RAFTLOG_PEER_TRANSPORT_H
#define RAFTLOG_PEER_TRANSPORT_H

#include <raft.h>
#include <raft/uv.h>
#include <sys/queue.h>

#include "raftlog/peer/dial.h"
#include "raftlog/peer/peer_message.h"

enum { PEER_TRANSPORT_RETRY_MS = 100 }; /* after a failed dial */

struct transport_outbound;
struct transport_inbound;

struct peer_transport {
    struct raft_uv_transport raft;
    uv_loop_t *loop;
    const struct handshake_self *self;
    struct span configuration; /* as libraft encodes it */
    /* Fills in where a node is. False: no other node has this id. */
    bool (*find)(void *ctx, uint64_t node_id, struct dial_target *target);
    /* An attempt to dial a node has ended, successfully or not. */
    void (*dialed)(void *ctx, uint64_t node_id, const struct handshake_result *result);
    /* A connection has ended. [error] is PEER_MESSAGE_OK, unless an invalid message was why. */
    void (*ended)(void *ctx, uint64_t node_id, enum peer_message_error error, const char *reason);
    void *ctx;

    struct raft_io *io;
    raft_io_recv_cb receive; /* NULL: libraft has not started */
    LIST_HEAD(, transport_outbound) outbound;
    LIST_HEAD(, transport_inbound) inbound;
    raft_uv_transport_close_cb closed;
    bool is_closing;
};

/* The caller must have set all fields from [loop] to [ctx]. */
void peer_transport_init(struct peer_transport *transport);

/* From now on, the peers' messages go to [receive]. */
void peer_transport_start(struct peer_transport *transport,
                          struct raft_io *io,
                          raft_io_recv_cb receive);

/* As raft_io.send(). Without a connection the message waits for the next dial. Only votes outlive
 * one that fails, so a dead node keeps no entries of the log in use: L23 (pinned entries). */
int peer_transport_send(struct peer_transport *transport,
                        struct raft_io_send *request,
                        const struct raft_message *message,
                        raft_io_send_cb cb);

/* Dials the node, unless there is a connection to it or an attempt. */
void peer_transport_connect(struct peer_transport *transport, uint64_t node_id);
/* Ends the connection to the node, if there is one. The next message dials again. */
void peer_transport_disconnect(struct peer_transport *transport,
                               uint64_t node_id,
                               const char *reason);

/* A peer has connected to us (HELLO_RAFT): takes ownership of result->socket. An older connection
 * of the same peer ends. */
void peer_transport_accept(struct peer_transport *transport, const struct handshake_result *result);

/* Closes inbound connections with outdated security parameters. */
void peer_transport_revalidate(struct peer_transport *transport);

#endif
