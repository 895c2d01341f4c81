/* The messages with which a follower forwards HTTP requests to the leader, over a channel
 * (raftlog/channel.h). As in Kafka's Envelope API (KIP-590), the follower authenticates the client
 * and the leader authorizes it. No password or token is passed on.
 *
 * A message is a type (u8), a stream id (u32) and a payload. Each request is a stream. The follower
 * takes the lowest id that it has never used, or one whose stream the leader has ended. */
#ifndef SERVER_HTTP_FORWARD_ENVELOPE_H
#define SERVER_HTTP_FORWARD_ENVELOPE_H

#include "raftlog/channel.h"
#include "rpc/base/reader.h"
#include "server/auth/login.h"
#include "server/net/addresses.h"

enum envelope_type {
    /* From the follower. */
    ENVELOPE_REQUEST, /* struct envelope */
    ENVELOPE_HANG_UP, /* ends a long poll early; the response is still expected */
    ENVELOPE_MORE,    /* the client has taken the last ENVELOPE_DATA */
    ENVELOPE_CANCEL,  /* the client is gone */
    /* From the leader. All but the first end the stream. */
    ENVELOPE_DATA,   /* the status (u16), and the next bytes of the HTTP/1.1 response */
    ENVELOPE_END,    /* the same, with its last bytes */
    ENVELOPE_RESET,  /* the rest of the response was dropped */
    ENVELOPE_NO_PORT /* the leader has this port disabled */
};

/* A request and its client. Spans are borrowed. */
struct envelope {
    struct span port; /* its name */
    struct address address;
    struct span user; /* null: not authenticated */
    struct login_grant grant;
    uint64_t user_hash; /* of the credentials that a password was checked against */
    struct span method, target, agent, body;
};

/* Begins a message. Append the payload, then call raftlog_channel_send(). */
struct buf *envelope_begin(struct raftlog_channel *channel, enum envelope_type type, uint32_t id);
/* Sends a message without a payload. */
void envelope_signal(struct raftlog_channel *channel, enum envelope_type type, uint32_t id);

void envelope_encode(const struct envelope *envelope, struct buf *out);
/* Returns false if the payload is malformed. */
bool envelope_decode(struct reader *in, struct envelope *envelope);

#endif
