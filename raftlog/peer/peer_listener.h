/* Accepts connections on the peer port, runs the handshake, and passes on the authenticated
 * ones. */
#ifndef RAFTLOG_PEER_LISTENER_H
#define RAFTLOG_PEER_LISTENER_H

#include <sys/queue.h>

#include "raftlog/peer/handshake.h"

enum {
    /* Concurrent handshakes. At the limit, the oldest from the source network with the most is
     * evicted, pre-authenticated ones (hello.h) last. A peer pre-authenticates after one round
     * trip, so unauthenticated clients cannot lock it out. */
    PEER_LISTENER_PENDING_MAX = 64,
    /* Connections that one loop iteration accepts, so that a flood cannot keep the loop from other
     * work. A connection is first read from in the next iteration, so the pending handshakes have
     * room for the connections of two. */
    PEER_LISTENER_ACCEPTS_MAX = PEER_LISTENER_PENDING_MAX / 2,
    PEER_LISTENER_BACKLOG = 128
};

struct peer_listener_pending;

struct peer_listener {
    uv_tcp_t tcp;
    const struct handshake_self *self;
    /* A peer has connected, and the handshake was good. */
    void (*accepted)(void *ctx, const struct handshake_result *result);
    /* The handshake with [from], an address, has failed. */
    void (*rejected)(void *ctx, const char *from, const struct handshake_result *result);
    /* No connection can be accepted or rejected any more, because of this libuv error. Must not
     * return. */
    void (*failed)(void *ctx, int error);
    void *ctx;
    LIST_HEAD(, peer_listener_pending) pending; /* newest first */
    size_t pending_count;
    size_t accepts;    /* connections accepted since the last peer_listener_poll() */
    bool has_deferred; /* libuv holds one more, which peer_listener_poll() will accept */
    int close_first;
    bool is_open;
    void (*closed)(void *ctx);
};

/* [host] NULL: any address, IPv6 and IPv4. 0, or a libuv error. The other members must be set. */
int peer_listener_open(struct peer_listener *listener,
                       uv_loop_t *loop,
                       const char *host,
                       uint16_t port);

/* Call this after the I/O of each loop iteration, until peer_listener_close(). It lets the listener
 * accept further connections. It does nothing if the listener was never opened. */
void peer_listener_poll(struct peer_listener *listener);

/* [closed] is called once, not from within this call if the listener was open. */
void peer_listener_close(struct peer_listener *listener, void (*closed)(void *ctx));

#endif
