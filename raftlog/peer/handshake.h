/* Runs the peer handshake (hello.h) on a connection, with a timeout. */
#ifndef RAFTLOG_HANDSHAKE_H
#define RAFTLOG_HANDSHAKE_H

#include <uv.h>

#include "raftlog/peer/peer_socket.h"

enum {
    /* For a handshake without TLS, and for the part before TLS. It is short, because anyone can
     * connect, and because a hung node must be noticed. */
    HANDSHAKE_TIMEOUT_MS_MIN = 2000,
    /* From the start of TLS on. That costs both nodes CPU time, for all connections at once when a
     * cluster starts. On a starved machine a retry would only add to the work. */
    HANDSHAKE_TLS_TIMEOUT_MS_MIN = 20000
};

/* What all handshakes of this node have in common. */
struct handshake_self {
    const struct raftlog_security *security;
    uint64_t timeout_ms; /* raised to the minimums above if lower */
    /* Fills in the hello for [peer_id]. */
    void (*describe)(void *ctx, uint64_t peer_id, struct hello *hello);
    /* Validates the hello of an authenticated peer. */
    enum hello_status (*validate)(void *ctx, const struct hello *hello);
    /* The host that the certificate of a node must name if that node has dialed. */
    struct span (*host_of)(void *ctx, const struct hello *hello);
    void *ctx;
};

struct handshake_result {
    enum hello_status status; /* HELLO_OK: done */
    bool is_theirs;           /* the peer rejected us with [status] */
    int error;                /* a libuv error; 0: see [status] */
    bool is_stalled;          /* [error] is a timeout, or the peer gave up after its opening */
    const char *detail;       /* the TLS error of HELLO_BAD_TLS; valid during the callback */
    enum hello_purpose purpose;
    struct hello peer;    /* valid during the callback */
    struct span leftover; /* bytes received after the hello; likewise */
    /* After a good handshake the callback owns the connection; else NULL, and it is closed. */
    struct peer_socket *socket;
};
typedef void (*handshake_cb)(void *ctx, const struct handshake_result *result);

struct handshake;

/* Both take ownership of [socket], which is connected. [done] is called once unless the handshake
 * is cancelled, and never from within these calls. [host] must outlive the handshake. */
struct handshake *handshake_dial(struct peer_socket *socket,
                                 enum hello_purpose purpose,
                                 uint64_t peer_id,
                                 const char *host,
                                 const struct handshake_self *self,
                                 handshake_cb done,
                                 void *ctx);
struct handshake *handshake_accept(struct peer_socket *socket,
                                   const struct handshake_self *self,
                                   handshake_cb done,
                                   void *ctx);

/* Whether the dialer has shown an acceptor that it knows a secret. */
bool handshake_is_preauthenticated(const struct handshake *handshake);

/* Closes the connection; [done] is not called. */
void handshake_cancel(struct handshake *handshake);

#endif
