/* The TLS that a node lends its log (raftlog/security.h): version 1.3 with a fresh key exchange,
 * and without resumption. The handshakes have a thread of their own, so that they never wait behind
 * those of clients. */
#ifndef SERVER_TLS_PEERS_H
#define SERVER_TLS_PEERS_H

#include "raftlog/security.h"
#include "server/tls/tls_doors.h"

struct tls_peers {
    struct raftlog_tls table;
    const struct tls_door *door; /* has the certificates, if there are any */
    SSL_CTX *keyed;              /* for sessions without certificates */
    struct threads threads;
};

void tls_peers_init(struct tls_peers *peers, uv_loop_t *loop, const struct tls_door *door);
/* Call this when the log is closed. The loop must run once more. */
void tls_peers_close(struct tls_peers *peers);

#endif
