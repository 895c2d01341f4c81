/* One HTTP request and its answer.
 *
 *   port ---> incoming ---> begin() of the route ---> exchange_call() ---> coordinator
 *    ^                                                                         |
 *    '---- answer <--------- show() of the route <-----------------------------'
 *
 * libmicrohttpd suspends the connection while the coordinator works on the call. The coordinator
 * answers each call exactly once and in limited time, R11 (deadlines), so every exchange ends.
 *
 * The show() of a read is a chore (system/slicer.h), and the connection waits for that, too. */
#ifndef SERVER_ADMIN_EXCHANGE_H
#define SERVER_ADMIN_EXCHANGE_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "rpc/arena.h"
#include "rpc/buf.h"
#include "server/admin/query.h"
#include "server/admin/route.h"
#include "server/core/call/call.h"
#include "server/net/addresses.h"

struct MHD_Connection;
struct admin;
struct server;
struct state;

struct exchange {
    struct server *server;
    struct admin *admin;
    struct MHD_Connection *connection;
    struct arena arena; /* holds all texts below but the buffers */
    struct span target; /* path and query as the client sent them */
    const char *method;
    const char *agent;
    const struct route *route;      /* NULL: there is no such route */
    struct span parts[ROUTE_PARTS]; /* what each {…} of the route stands for, decoded */
    struct query query;
    struct buf body;
    json_t *json; /* the parsed body */
    int64_t began_ms;
    bool is_begun;         /* incoming_head() has been called */
    bool is_body_too_long; /* the rest of the body is read and dropped */
    bool is_suspended;     /* the coordinator works on the call, or a chore on the answer */
    bool was_suspended;    /* the call may be in the log, even if it failed */
    bool is_answered;
    bool has_backup; /* it has set server_backups.is_in_transit; backup.c answers it */
    struct call call;
    char client_host[ADDRESS_TEXT_BYTES];

    /* The chore. */
    void (*view)(struct exchange *exchange, const void *response);
    void (*deferred)(struct exchange *exchange);
    const void *response;
    struct pace *pace;
    struct buf scratch; /* for a copy of facts that is needed only for a while */

    /* The answer. */
    unsigned status;
    int16_t error; /* Kafka's number, for the log */
    const char *type;
    struct buf text;
    const char *location; /* the Location header, or NULL */
    const char *allow;    /* the Allow header, or NULL */
    bool retry_later;     /* adds the Retry-After header */
};

/* [target]: path and query of the request line. */
struct exchange *exchange_new(struct admin *admin,
                              struct MHD_Connection *connection,
                              const char *target);
void exchange_free(struct exchange *exchange);

/* The committed facts, for views. */
const struct state *exchange_state(const struct exchange *exchange);

/* Makes the exchange's one call to the coordinator. [request] must live in the exchange's arena.
 * The route's show() gets the response, perhaps before this function returns. */
void exchange_call(struct exchange *exchange, int16_t key, int16_t version, const void *request);

/* Runs [view] as a chore, which counts its steps in exchange->pace. If the node ends, the view is
 * not continued. So while it pauses, it may hold no memory but that of the exchange. */
void exchange_show_in_slices(struct exchange *exchange,
                             void (*view)(struct exchange *exchange, const void *response));
/* Calls [go_on] when a turn has time for a chore, but on the loop's own stack and without pauses.
 * It answers the exchange or makes its call. */
void exchange_defer(struct exchange *exchange, void (*go_on)(struct exchange *exchange));
/* The exchange has been answered: lets its connection go on, if that was suspended. */
void exchange_resume(struct exchange *exchange);

#endif
