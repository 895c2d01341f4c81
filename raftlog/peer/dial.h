/* One attempt to reach another node: it resolves the host's name, tries the addresses one after the
 * other, and carries out the handshake. */
#ifndef RAFTLOG_DIAL_H
#define RAFTLOG_DIAL_H

#include "raftlog/peer/handshake.h"

enum { DIAL_CONNECT_TIMEOUT_MS = 1000 }; /* per address */

struct dial;

struct dial_target {
    uint64_t node_id;
    const char *host;
    uint16_t port;
    const char *bind_host; /* NULL, or the address to connect from */
    /* If its family is set, this address is dialed without a lookup of [host]. */
    struct sockaddr_storage resolved;
};

/* [done] is called once, and never from within this call. [target] is copied, but bind_host must
 * outlive the attempt. */
struct dial *dial_start(uv_loop_t *loop,
                        const struct dial_target *target,
                        enum hello_purpose purpose,
                        const struct handshake_self *self,
                        handshake_cb done,
                        void *ctx);

/* Calls done() with UV_ECANCELED. Must not be called after done(). */
void dial_cancel(struct dial *dial);

#endif
