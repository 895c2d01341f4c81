/* Writes libraft's messages to one peer, in their order. They wait while there is no connection.
 *
 * A message is complete when the kernel has all of its bytes, or when it is dropped. Its callback
 * is then called in the loop's next iteration, since libraft still uses a request after sending. */
#ifndef RAFTLOG_PEER_SENDER_H
#define RAFTLOG_PEER_SENDER_H

#include <raft.h>
#include <sys/queue.h>

#include "raftlog/peer/peer_socket.h"

/* The most that one write copies and encrypts, so that a snapshot does not block the loop. */
enum { PEER_SENDER_WRITE_BYTES = 512 << 10 };

STAILQ_HEAD(peer_sender_queue, outgoing_message);

struct peer_sender_events {
    /* The connection has ended, and all messages are dropped. */
    void (*ended)(void *ctx, const char *reason);
    /* After peer_sender_close(): all callbacks have been called, and the sender may be freed. */
    void (*closed)(void *ctx);
};

struct peer_sender {
    const struct peer_sender_events *events;
    void *ctx;
    struct peer_socket *socket; /* NULL: there is no connection */
    struct peer_sender_queue waiting;
    struct peer_sender_queue writing; /* their last bytes are in the current write */
    struct peer_sender_queue complete;
    uv_idle_t next_iteration;
    bool is_writing;
    bool is_idle_closed;
    char ignored[64];
};

void peer_sender_init(struct peer_sender *sender,
                      uv_loop_t *loop,
                      const struct peer_sender_events *events,
                      void *ctx);
/* Drops the connection and all messages. Nothing may be sent afterwards. */
void peer_sender_close(struct peer_sender *sender);

/* The message's entries or snapshot must stay valid until it is complete. [cb] may be NULL. */
void peer_sender_send(struct peer_sender *sender,
                      struct raft_io_send *request,
                      const struct raft_message *message,
                      raft_io_send_cb cb);

/* Takes ownership of [socket]. The sender must have no connection. */
void peer_sender_attach(struct peer_sender *sender, struct peer_socket *socket);
/* Ends the connection, if there is one. All messages fail with RAFT_NOCONNECTION. */
void peer_sender_drop(struct peer_sender *sender, const char *reason);
/* For a sender without a connection: all messages fail with RAFT_NOCONNECTION, except the newest
 * request for a vote and the newest vote. Only a later election would repeat those. */
void peer_sender_keep_only_votes(struct peer_sender *sender);

#endif
