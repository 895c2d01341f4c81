/* Route tables (routes.def), and the lookup of a request's route. */
#ifndef SERVER_HTTP_ROUTE_H
#define SERVER_HTTP_ROUTE_H

#include "rpc/base/arena.h"
#include "rpc/base/span.h"
#include "server/core/state/security/acl.h"

struct exchange;

enum { ROUTE_PARTS = 3, ROUTE_ALLOWED_BYTES = 64 };

enum route_kind {
    /* Any node responds from its own data, in respond(). */
    ROUTE_LOCAL,
    /* The leader responds in respond(), after a majority has confirmed that it leads. */
    ROUTE_READ,
    /* Any node takes a file: begin() may reject it unread, and respond() gets it. */
    ROUTE_UPLOAD,
    /* Like ROUTE_WRITE, but frequent and harmless to repeat, so it is not audited. */
    ROUTE_HEARTBEAT,
    /* The same for a whole list of shards, which has its own limits (HTTP_SYNC_*). respond() is a
     * task. */
    ROUTE_SYNC,
    /* The leader changes something: begin() makes the request, and respond() its response. */
    ROUTE_WRITE
};

/* The resource on which a route needs a permission; see route_macros.h. */
enum route_scope {
    ROUTE_CLUSTER,
    ROUTE_METRICS,
    ROUTE_GROUP,
    ROUTE_TOPIC,
    ROUTE_EACH_ITEM,
    ROUTE_LOGIN,
    ROUTE_LOGOUT,
    ROUTE_ANYBODY
};

struct route_needs {
    enum route_scope scope;
    enum acl_operation operation;
};

struct route {
    const char *method; /* "GET" also serves HEAD */
    const char *path;   /* {…} matches one segment */
    enum route_kind kind;
    const char *query; /* the names of its parameters, separated by commas */
    /* Makes the exchange's call to the coordinator, or responds with an error. NULL: there is
     * nothing to check; the exchange just reads the state. */
    void (*begin)(struct exchange *exchange);
    /* Responds. [response]: the coordinator's, or NULL if there was no call. */
    void (*respond)(struct exchange *exchange, const void *response);
    struct route_needs needs;
};

/* Returns NULL if there is no such route. [allowed] then lists the methods of the path,
 * separated by ", "; it is empty if no route has this path. [parts] get the segments that {…}
 * has matched, still encoded, or null. */
const struct route *route_find(const struct route *routes,
                               const char *method,
                               struct span path,
                               struct span parts[ROUTE_PARTS],
                               char allowed[ROUTE_ALLOWED_BYTES]);

/* Whether requests to this route have a JSON body. */
bool route_has_body(const struct route *route);

bool route_has_parameter(const struct route *route, struct span name);

#endif
