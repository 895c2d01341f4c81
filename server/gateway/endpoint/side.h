/* One socket of a pair, towards the client or towards the broker, with its TLS and its bytes in
 * both directions. No call waits. A side that cannot send at once is behind, and its owner then
 * reads nothing that would have to go there. */
#ifndef SERVER_GATEWAY_ENDPOINT_SIDE_H
#define SERVER_GATEWAY_ENDPOINT_SIDE_H

#include <uv.h>

#include "server/gateway/endpoint/pipes.h"
#include "server/tls/tls_session.h"

/* What all sides of one thread share. */
struct sides {
    uv_loop_t loop;
    struct threads handshakes;
    struct pipes pipes;
    bool is_short_of_memory; /* sides then read small pieces */
    uint8_t cipher[RELAY_READ_BYTES_MAX];
};

struct side {
    struct sides *sides;
    void (*stirred)(void *ctx); /* the socket is ready, or a step of the handshake is done */
    void (*closed)(void *ctx);
    void *ctx;

    int fd; /* -1: there is none */
    uv_poll_t poll;
    int watched;
    struct tls_session *tls; /* NULL: plain */

    struct buf in;    /* plain bytes that have come; side_consume() takes them away */
    size_t room;      /* for the next read. It grows while reads fill it. */
    size_t part;      /* so much of the present frame is worth waking for */
    int low_water;    /* the socket's SO_RCVLOWAT; 0: any byte makes it readable */
    struct pipe pipe; /* its bytes leave first */
    struct buf out;   /* for the socket, from [sent] on */
    size_t sent;

    bool is_readable, is_writable; /* as the last event has said */
    bool has_hung_up;              /* the other end sends no more, but bytes may wait to be read */
    bool has_ended;                /* no byte will come */
    bool is_deaf;                  /* a write has failed, and all further ones are dropped */
    bool is_corked;                /* the kernel may keep the last packet: see side_send() */
    bool is_shut;
};

/* Takes [fd]. Set the first four fields before. */
void side_open(struct side *side, int fd);
/* Takes [ssl], and begins its handshake. */
void side_secure(struct side *side, SSL *ssl, bool is_crowded);
/* Says goodbye, if the socket takes that at once. closed() is called later in the turn; then the
 * side may be opened again. */
void side_close(struct side *side);
/* Like side_close(), but says no goodbye, and resets the connection. */
void side_reset(struct side *side);
/* Makes close() reset the connection, also of a socket that has no side yet. */
void side_reset_at_close(int fd);

/* Reads once, if the socket is readable. Returns the number of bytes from the socket. */
size_t side_receive(struct side *side);
void side_consume(struct side *side, size_t len);
/* Moves up to [*len] bytes that nobody needs to see, and sets [*len] to their number. Returns false
 * if they have to be read instead. [to] must not be behind. */
bool side_splice(struct side *from, struct side *to, size_t *len);
/* Returns whether plain bytes wait in the socket, and lets the next read take them. */
bool side_has_more(struct side *side);
/* A frame of [len] bytes begins. [is_alone]: the client has no other request under way. */
void side_expect(struct side *side, size_t len, bool is_alone);
/* Lets the socket become readable only when a part of the frame has come, or the other side has
 * hung up. [left] bytes of the frame are not consumed yet; with 0, any byte will do. */
void side_gather(struct side *side, size_t left);

void side_put(struct side *side, struct span plain);
/* Sends as much as the socket takes, and returns how much that was. */
size_t side_flush(struct side *side);
/* With [has_more], the kernel keeps a packet that is not full for up to 200 ms. So the owner must
 * send again in this turn, even if it has no further bytes by then. */
size_t side_send(struct side *side, bool has_more);
/* Tells the other end that no more will come. The side must not be behind. */
void side_shut(struct side *side);
/* Says which events the owner wants. A hang-up is always told, and room to write when behind. */
void side_watch(struct side *side, bool reads, bool writes);

bool side_is_behind(const struct side *side);
bool side_is_shaking(const struct side *side);
/* NULL unless TLS has failed. */
const char *side_failure(const struct side *side);
size_t side_held(const struct side *side);

#endif
