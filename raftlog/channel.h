/* Channels carry the application's own messages between two nodes, in order and at most once.
 *
 * A channel is a connection to the peer port, with the same authentication and encryption as Raft's
 * connections (peer/hello.h). It shares no socket or queue with them. The send queue is unbounded,
 * so the application must provide flow control. */
#ifndef RAFTLOG_CHANNEL_H
#define RAFTLOG_CHANNEL_H

#include <stdint.h>

#include "rpc/base/buf.h"

struct handshake_result;
struct raftlog;
struct raftlog_channel;

/* A longer message closes the channel. */
enum { RAFTLOG_CHANNEL_MESSAGE_BYTES = 17 << 20 };

struct raftlog_channel_events {
    /* [message] is borrowed. Returning false closes the channel. */
    bool (*received)(void *ctx, struct span message);
    /* Called once, at the latest when the log closes. The channel must not be used afterwards.
     * Unless [was_connected], no message has left this node. */
    void (*closed)(void *ctx, bool was_connected);
};

struct raftlog_channel_acceptor {
    /* Returns the context for the new channel's [events]. */
    void *(*accepted)(void *ctx, struct raftlog_channel *channel);
    const struct raftlog_channel_events *events;
    void *ctx;
};

/* Accepts channels from other nodes from now on. */
void raftlog_channel_listen(struct raftlog *log, struct raftlog_channel_acceptor acceptor);
/* Starts connecting; messages are queued meanwhile. Returns NULL if the node's address is unknown
 * or the log is closing. Calls no event itself. */
struct raftlog_channel *raftlog_channel_dial(struct raftlog *log,
                                             uint64_t node_id,
                                             const struct raftlog_channel_events *events,
                                             void *ctx);
/* Calls closed() before it returns. Queued messages may be lost. */
void raftlog_channel_close(struct raftlog_channel *channel);

/* Returns the buffer to which the caller appends one message, before raftlog_channel_send(). */
struct buf *raftlog_channel_begin(struct raftlog_channel *channel);
/* Queues the message. Those of one loop iteration share a write. Calls no event itself. */
void raftlog_channel_send(struct raftlog_channel *channel);

/* ---- For this folder ---- */

/* Like raftlog_channel_dial(), but [purpose], an enum hello_purpose, says who accepts it. */
struct raftlog_channel *raftlog_channel_dial_for(struct raftlog *log,
                                                 int purpose,
                                                 uint64_t node_id,
                                                 const struct raftlog_channel_events *events,
                                                 void *ctx);
/* Takes ownership of result->socket. */
void raftlog_channel_accept(struct raftlog *log,
                            const struct raftlog_channel_acceptor *acceptor,
                            const struct handshake_result *result);
/* The size of a message that fills a packet. 0: the channel is still connecting. */
size_t raftlog_channel_segment_bytes(const struct raftlog_channel *channel);
/* Closes the channels with outdated security parameters, or all if the log is closing. */
void raftlog_channel_revalidate(struct raftlog *log);

#endif
