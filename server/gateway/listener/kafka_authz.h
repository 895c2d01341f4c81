/* Kafka's authorization decisions for one connection with a relayed login: R33 (no wider access).
 *
 * This is the delegate of the connection's principal (core/request/access.h). A check that finds no
 * decision, or one older than half of gateway.acl.cache.ms, queues a probe (acl_probe.h) under the
 * client's login. Only a request that needs a missing or expired decision waits, and then starts
 * again. A write looks its permissions up before it runs. What a read needs
 * depends on the state, so it runs, and its response is discarded if a decision was missing.
 *
 * Connections share no decisions, because two tokens of one user may have different rights. */
#ifndef SERVER_GATEWAY_LISTENER_KAFKA_AUTHZ_H
#define SERVER_GATEWAY_LISTENER_KAFKA_AUTHZ_H

#include "server/gateway/listener/frontend.h"

enum {
    KAFKA_AUTHZ_BYTES = 32 << 20, /* a connection that needs more for its decisions is closed */
    KAFKA_AUTHZ_KEPT = 1024,      /* beyond this many, expired decisions are dropped */
};

/* Call at the start of each request after the login, which [upstream] carries. */
void kafka_authz_begin(struct frontend *frontend,
                       struct upstream_conn *upstream,
                       struct conn_request *request);
/* Implement dispatch_gateway.look_up() and awaits_kafka(). */
void kafka_authz_look_up(struct conn_request *request, struct yield *yield);
bool kafka_authz_awaits(struct conn_request *request);

/* Call one of these when the upstream connection is freed: for a new login, which lets all
 * decisions expire, or because the client is gone. They accept any connection. */
void kafka_authz_expire(struct conn *conn);
void kafka_authz_close(struct conn *conn);

#endif
