/* Processes an incoming request: finds its route, parses query and body, and runs the route
 * handler. keepalive.c calls these functions in order. */
#ifndef SERVER_HTTP_CONN_INCOMING_H
#define SERVER_HTTP_CONN_INCOMING_H

#include "rpc/base/span.h"

struct exchange;

/* Routes and authenticates the request once its headers are complete. May suspend the exchange. */
void incoming_head(struct exchange *exchange);
/* The login is over. If the exchange gets a response after this, the body is not read. */
void incoming_admit(struct exchange *exchange);
/* A chunk of the body. */
void incoming_body(struct exchange *exchange, struct span chunk);
/* The request is complete. Afterwards the exchange gets a response, or the coordinator has its
 * call. */
void incoming_run(struct exchange *exchange);

/* All of these steps, for a complete request that a follower has forwarded (remote.h). */
void incoming_remote(struct exchange *exchange);

#endif
