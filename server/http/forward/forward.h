/* The follower's side of request forwarding (envelope.h); remote.h is the leader's.
 *
 * Each port multiplexes its requests on one channel to the leader, so a backup cannot delay
 * heartbeats. A request is sent once. If the channel breaks or another node becomes the leader, a
 * write gets status 504, because its outcome is unknown, and any other request 503.
 *
 * The port's limits bound the channel's queues: a request keeps its connection, in-flight slot and
 * memory charge while it waits, and a response is fetched in chunks as the client reads it. */
#ifndef SERVER_HTTP_FORWARD_FORWARD_H
#define SERVER_HTTP_FORWARD_FORWARD_H

#include <stdint.h>

#include "rpc/base/span.h"

struct exchange;
struct port;

/* The state of one exchange. */
struct forward {
    enum {
        FORWARD_NONE, /* this node makes the response */
        FORWARD_OPEN,
        FORWARD_ENDED,       /* the last chunk has arrived */
        FORWARD_UNREACHABLE, /* the request has not left this node */
        FORWARD_LOST,        /* the leader may have executed it */
        FORWARD_NO_PORT
    } state;
    struct upstream *upstream; /* while it is open */
    uint32_t id;
};

/* Forwards a complete request and suspends the exchange, or rejects an abandoned one. Returns false
 * if this node is the leader, knows none or is stopping, or if the request has already been
 * forwarded once. */
bool forward_request(struct exchange *exchange);
/* Replaces outgoing_next() for a forwarded request. If the next chunk has yet to arrive, suspends
 * the exchange and returns no bytes. */
struct span forward_next(struct exchange *exchange);
/* Asks the leader to respond to the port's forwarded long polls now. */
void forward_end_waits(struct port *port);

#endif
