/* Reads libraft's messages from a connection that a peer has dialed:
 *
 *   the connection -> TLS -> checks (peer_frame.h) -> libraft's decoder -> received()
 *
 * libraft could only read them from a socket, and knows neither TLS nor the checks. */
#ifndef RAFTLOG_PEER_RECEIVER_H
#define RAFTLOG_PEER_RECEIVER_H

#include <raft.h>

#include "raftlog/peer/peer_frame.h"
#include "raftlog/peer/peer_socket.h"

enum { PEER_RECEIVER_READ_BYTES = 16 << 10 }; /* libuv reads up to 32 times in an iteration */

struct peer_receiver;

struct peer_receiver_events {
    /* Takes ownership of the message's entries or snapshot, as libraft's raft_io_recv_cb does. */
    void (*received)(void *ctx, struct raft_message *message);
    /* The connection has closed. [error] is the validation error, or PEER_MESSAGE_OK if it closed
     * for another [reason]. The receiver frees itself after this call. */
    void (*ended)(void *ctx, enum peer_message_error error, const char *reason);
};

/* Takes ownership of [socket]. [leftover] is the plaintext that followed the handshake, whose
 * messages are received during this call. */
struct peer_receiver *peer_receiver_start(struct peer_socket *socket,
                                          struct peer_message_sender sender,
                                          struct span leftover,
                                          const struct peer_receiver_events *events,
                                          void *ctx);

/* Ends the connection. No further message is received, and ended() is called later. */
void peer_receiver_stop(struct peer_receiver *receiver, const char *reason);

#endif
