/* One HTTP request and its response.
 *
 *   incoming.h -> route.begin() -> exchange_call() -> coordinator -> route.respond() -> outgoing.h
 *
 * The connection is suspended while the coordinator works. The coordinator responds exactly once
 * and in bounded time, R11 (deadlines), so every exchange ends.
 *
 * The respond() of a read runs as a task (system/tasks/scheduler.h), which also suspends the
 * connection. */
#ifndef SERVER_HTTP_EXCHANGE_H
#define SERVER_HTTP_EXCHANGE_H

#include <stdint.h>
#include <sys/queue.h>

#include "rpc/base/arena.h"
#include "rpc/base/buf.h"
#include "server/auth/login.h"
#include "server/core/request/request.h"
#include "server/http/forward/forward.h"
#include "server/http/query.h"
#include "server/http/route.h"
#include "server/system/http_parser.h"
#include "server/system/tasks/request_quotas.h"

struct http_conn;
struct port;
struct server;
struct state;

struct exchange {
    struct server *server; /* for the route handlers */
    const struct port_env *env;
    struct port *port;
    struct http_conn *conn;
    struct arena arena; /* holds the exchange itself, and all its texts but the buffers */
    struct span target; /* path and query as the client sent them */
    const char *method;
    const char *agent;
    const char *headers[HEADERS_COUNT]; /* NULL: the request has none */
    const struct route *route;          /* NULL: there is no such route */
    struct span parts[ROUTE_PARTS];     /* what each {…} of the route stands for, decoded */
    struct query query;
    struct buf body;
    struct yyjson_val *json; /* the parsed body; nobody may change it */
    struct arena json_arena;
    int64_t began_ms;
    bool is_served;     /* it has an in-flight slot (inflight.h) */
    bool is_held;       /* it counts in port.held_count */
    bool is_suspended;  /* waits for the coordinator or a task */
    bool was_suspended; /* the request may be in the log, even if it failed */
    bool has_responded;
    bool is_logged;  /* access_log_write() has been called */
    bool has_backup; /* it has set backup_status.is_in_transit; backup.c responds to it */
    struct request req;
    const char *client_host;
    const char *kafka_host; /* the same with a leading slash */
    struct forward forward;

    /* Authentication (authn.h). */
    struct principal *principal;
    enum {
        AUTH_PERMANENT,
        AUTH_TOKEN_FILE,
        AUTH_GRANT
    } auth_kind;                             /* how to check for revocation */
    struct span claimed_user, login_failure; /* of a failed login; otherwise null */
    struct login_grant grant;
    uint64_t user_hash;  /* of a remote request (envelope.h) */
    struct login *login; /* NULL: it waits for none */
    LIST_ENTRY(exchange) login_link;

    struct request_quotas shares; /* rate_limit.h */
    size_t charged_bytes;         /* its part of port.queued_bytes */

    /* For long polls. Each may be NULL. */
    void *context;
    void (*on_disconnect)(struct exchange *exchange); /* the client has hung up: ends the wait */
    void (*ended)(struct exchange *exchange);         /* the exchange is about to be freed */

    /* The task. */
    void (*view)(struct exchange *exchange, const void *response);
    void (*deferred)(struct exchange *exchange);
    const void *response;
    struct yield *yield;
    struct buf scratch; /* for a temporary copy of state */

    /* The response. */
    unsigned status;
    int16_t error;   /* Kafka's number, for the log */
    struct span why; /* the message of an error, for the audit log */
    const char *type;
    struct buf text;
    size_t counted_bytes; /* of [text], by page_yield() */
    struct span tail;     /* follows the text; many exchanges may share it */
    const char *location; /* the Location header, or NULL */
    const char *allow;    /* the Allow header, or NULL */
    bool lacks_route;     /* the port does not serve this method and path */
    const char *policy;   /* the Content-Security-Policy header, or NULL */
    bool retry_later;     /* adds the Retry-After header */
    size_t sent_bytes;    /* of text and tail */
    bool is_sent;         /* the transport has all of it */
    bool is_last;         /* the connection ends with it */
};

/* Copies what it needs of [head]. */
struct exchange *exchange_new(struct http_conn *conn, const struct parser_part *head);
void exchange_free(struct exchange *exchange);

/* Counts the memory that a large exchange has now. Returns false if the others have taken all that
 * the port allows, in all or to this address. */
bool exchange_charge(struct exchange *exchange);
/* Whether HTTP_SYNC_QUEUED_BYTES applies. A port of small requests needs no limit but for syncs. */
bool exchange_has_own_memory_limit(const struct exchange *exchange);
/* Frees the body and its JSON, for a handler that has copied what it needs and will wait long. */
void exchange_drop_body(struct exchange *exchange);
/* Reports that a chunk of the body or response was transferred. */
void exchange_on_progress(const struct exchange *exchange);

/* The client's account (core/state/usage.h). */
uint64_t exchange_account(const struct exchange *exchange);
/* The committed state, for handlers. */
const struct state *exchange_state(const struct exchange *exchange);

/* Makes the exchange's one call to the coordinator. [request] must live in the exchange's arena.
 * The route's respond() gets the response, perhaps before this function returns. */
void exchange_call(struct exchange *exchange, int16_t key, int16_t version, const void *request);
/* The same for a request that may make many changes. It may be deferred (dispatch_write()), and
 * respond() is a task. */
void exchange_call_large(struct exchange *exchange,
                         int16_t key,
                         int16_t version,
                         const void *request);

/* A request in the client's name, for a handler that sets further fields. It then calls
 * exchange_submit(), or sets responded() and hands the request to the driver itself. */
struct request exchange_new_call(struct exchange *exchange, int16_t key, const void *request);
/* Continues as exchange_call() does, with a copy of [call]. */
void exchange_submit(struct exchange *exchange, const struct request *call);

/* Runs [view] as a task, which counts its steps in exchange->yield. If the node ends, the handler
 * is not continued. So while it yields, it may hold no memory but that of the exchange. */
void exchange_run_task(struct exchange *exchange,
                       void (*view)(struct exchange *exchange, const void *response));
/* The same, but if [prepare] has not responded, [next] follows on the loop's own stack. That
 * responds to the exchange or suspends it again. */
void exchange_defer(struct exchange *exchange,
                    void (*prepare)(struct exchange *exchange, const void *response),
                    void (*next)(struct exchange *exchange));
/* Resumes the connection, if it was suspended. The response must be set. */
void exchange_resume(struct exchange *exchange);

#endif
