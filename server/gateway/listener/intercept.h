/* Runs one intercepted request on the main loop: ROUTE_REWRITE, _DECLINE or _GROUP from a listener
 * or the proxy, or ROUTE_PASS from a listener. It adds scheduling and memory accounting
 * (queued.max.bytes) to rewrite/rewrite.h.
 *
 *   intercept_begin() --+---------------------------------------+--> end()
 *                       '--> forward() --> intercept_responded() --'
 *
 * Callbacks are asynchronous, except in intercept_resume_all(). */
#ifndef SERVER_GATEWAY_LISTENER_INTERCEPT_H
#define SERVER_GATEWAY_LISTENER_INTERCEPT_H

#include "rpc/base/buf.h"
#include "rpc/kafka/client_info.h"
#include "server/config/config_listener.h"
#include "server/core/request/principal.h"

struct conn;
struct intercept;
struct frontend;
struct heartbeat_state;

struct intercept_client {
    const struct config_listener *listener; /* its listener */
    /* The interception takes a reference. NULL: not authenticated; only ApiVersions is served. */
    struct principal *principal;
    struct conn *conn;                 /* NULL for a proxy client */
    struct heartbeat_state *heartbeat; /* of a proxy client; updated before end() or pass() */
    struct client_info *memo;          /* of its connection; borrowed until end() or cancellation */
};

/* Frames include the length prefix. To keep one, replace it with BUF_EMPTY. */
struct intercept_events {
    /* Send this request to the broker, then call intercept_responded(). May be called again. */
    void (*forward)(void *ctx, struct buf *frame);
    /* Send this response to the client, or close its connection if NULL. The interception then
     * frees itself. */
    void (*end)(void *ctx, struct buf *frame);
    /* At an endpoint, instead of the others: proxy the request unchanged. */
    void (*pass)(void *ctx);
};

/* [frame] is the request with its length prefix. It is borrowed until end() or cancellation. */
struct intercept *intercept_begin(struct frontend *frontend,
                                  const struct intercept_client *client,
                                  struct span frame,
                                  const struct intercept_events *events,
                                  void *ctx);
/* Takes ownership of [frame]. NULL: the broker did not respond. */
void intercept_responded(struct intercept *intercept, struct buf *frame);
/* Frees the interception. No further callback runs. */
void intercept_cancel(struct intercept *intercept);

/* Resumes the requests whose wait for metadata, memory or a move is over. May run callbacks. */
void intercept_resume_all(struct frontend *frontend);

#endif
