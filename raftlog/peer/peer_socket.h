/* A connection between two nodes, with or without TLS. */
#ifndef RAFTLOG_PEER_SOCKET_H
#define RAFTLOG_PEER_SOCKET_H

#include <uv.h>

#include "raftlog/peer/security_params.h"
#include "rpc/base/buf.h"

enum {
    /* If the other machine does not acknowledge bytes for so long, the connection ends. */
    PEER_SOCKET_USER_TIMEOUT_MS = 2500,
    PEER_SOCKET_KEEPALIVE_IDLE_S = 2
};

struct peer_socket {
    uv_tcp_t tcp; /* the first member */
    struct security_params params;
    const struct raftlog_tls *tls;
    void *session;    /* NULL: there is no TLS, or not yet */
    struct buf plain; /* what was decrypted last */
};

struct peer_socket *peer_socket_new(uv_loop_t *loop);

/* Closes and frees it. */
void peer_socket_close(struct peer_socket *socket);
/* Frees one whose handle has been closed. */
void peer_socket_free(struct peer_socket *socket);

static inline uv_stream_t *peer_socket_stream(struct peer_socket *socket)
{
    return (uv_stream_t *)&socket->tcp;
}

/* Replaces the received [*bytes] by their plaintext, which may be empty and is valid until the next
 * call. Returns false on a TLS error. */
bool peer_socket_decrypt(struct peer_socket *socket, struct span *bytes);
/* Takes ownership of [plain], and returns the bytes that are to be written for it. */
struct buf peer_socket_encrypt(struct peer_socket *socket, struct buf plain);

/* Makes the kernel send small messages at once and before ordinary packets, and notice within
 * seconds that the other machine is gone. */
void peer_socket_tune(struct peer_socket *socket);

/* The most bytes that the kernel now puts into one packet of this connection. 0: unknown. */
size_t peer_socket_segment_bytes(const struct peer_socket *socket);

/* Writes [bytes] unchanged and frees them. [written], which may be NULL, gets 0 or a libuv error,
 * possibly before this returns. */
void peer_socket_write(uv_stream_t *stream,
                       struct buf bytes,
                       void (*written)(void *ctx, int status),
                       void *ctx);

#endif
