/* An HTTP server on the node's event loop. A node has two, with different routes and limits: one
 * for operators (admin/) and one for workers (workers/).
 *
 * All connections are in one epoll set, which the loop watches. Runnable
 * connections are served for at most a millisecond in each loop iteration, in the order of
 * run_queue.h.
 *
 * The listener's settings (config/config_listener.h) select TLS (transport.h) and authentication
 * (authn.h). authz.h authorizes each request. */
#ifndef SERVER_HTTP_PORT_H
#define SERVER_HTTP_PORT_H

#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>
#include <uv.h>

#include "server/config/config_listener.h"
#include "server/config/endpoint.h"
#include "server/core/state/node.h"
#include "server/http/auth/tokens.h"
#include "server/http/conn/run_queue.h"
#include "server/http/port_env.h"
#include "server/net/addresses.h"
#include "server/net/listener.h"
#include "server/net/sources.h"
#include "server/system/alarm.h"
#include "server/system/log/log.h"

struct route;

/* server/admin/metrics/metrics_expand.h explains the rows. */
#define PORT_WORKERS_COUNTERS(X, LIMIT)                                                         \
    X(connections, EXPERIMENTAL, "connections accepted")                                        \
    X(requests, EXPERIMENTAL, "requests served")                                                \
    X(forwarded, EXPERIMENTAL, "requests forwarded to the leader")                              \
    X(unavailable, EXPERIMENTAL, "requests rejected because there is no leader or no majority") \
    X(failed_logins, EXPERIMENTAL,                                                              \
      "requests rejected because the password or the token was wrong")                          \
    X(listings, EXPERIMENTAL, "owner lists encoded; watchers share them")                       \
    LIMIT(limit_connections, "workers.max.connections", REPORTED)                               \
    LIMIT(limit_idle, "workers.max.connections", ROUTINE)                                       \
    LIMIT(limit_time, "workers.request.timeout.ms", ROUTINE)                                    \
    LIMIT(limit_body_bytes, "workers.request.max.bytes", REPORTED)                              \
    LIMIT(limit_connections_per_ip, "workers.max.connections.per.ip", REPORTED)                 \
    LIMIT(limit_queued_bytes, "workers.queued.max.bytes", REPORTED)

/* The limits of the admin port are routine, because they affect no application. */
#define PORT_ADMIN_COUNTERS(X, LIMIT)                                                           \
    X(connections, EXPERIMENTAL, "connections accepted")                                        \
    X(requests, EXPERIMENTAL, "requests served")                                                \
    X(forwarded, EXPERIMENTAL, "requests forwarded to the leader")                              \
    X(unavailable, EXPERIMENTAL, "requests rejected because there is no leader or no majority") \
    X(failed_logins, EXPERIMENTAL,                                                              \
      "requests rejected because the password or the token was wrong")                          \
    LIMIT(limit_connections, "admin.max.connections", ROUTINE)                                  \
    LIMIT(limit_idle, "admin.max.connections", ROUTINE)                                         \
    LIMIT(limit_time, "admin.request.timeout.ms", ROUTINE)                                      \
    LIMIT(limit_body_bytes, "admin.request.max.bytes", ROUTINE)                                 \
    LIMIT(limit_requests, "admin.max.requests", ROUTINE)

enum { PORT_STATUSES = 600 }; /* every HTTP status is lower */

struct port_counters {
    uint64_t responses[PORT_STATUSES]; /* to this node's own clients, by status */
#define X(name, ...) uint64_t name;
    PORT_WORKERS_COUNTERS(X, X)
#undef X
    uint64_t limit_requests; /* the only counter that the workers' port lacks */
};

struct port_options {
    const char *name; /* its configuration keys begin with this */
    const struct config_listener *listener;
    const struct route *routes; /* the last one has no method */
    void *owner;                /* for the handlers */
    const struct endpoint *at;
    const struct endpoint *advertised;
    size_t connections_max;
    size_t connections_per_ip_max;
    size_t requests_max; /* in flight; SIZE_MAX: unlimited */
    size_t body_bytes_max;
    size_t queued_bytes_max;
    size_t queued_bytes_per_ip_max;
    int64_t timeout_ms;
};

struct port {
    struct listener listener;
    struct port_env env;
    struct port_options options;
    int poll_set;
    uv_poll_t poll;
    uv_timer_t batch_timer; /* replaces [poll] while there are many connections */
    uv_idle_t idle;         /* keeps the loop from waiting while connections have work */
    struct alarm alarm;
    struct run_queue runnable; /* the connections that have work */
    int64_t paused_us;         /* when the last iteration left work undone; 0: it did not */
    struct buf received, decrypted, encrypted; /* for one step of a transport */
    struct buf scratch;                        /* for a chunk of a response, or for a login */
    int64_t date_s;
    char date[32]; /* that second, as the header Date has it */
    LIST_HEAD(, exchange) logging_in;
    size_t logins_count; /* of these */
    struct tokens tokens;
    struct upstream *upstream;     /* to the leader (forward.h), or NULL */
    TAILQ_HEAD(, http_conn) timed; /* ordered by timeout */
    struct sources sources;
    struct addresses inflight; /* in-flight slots by client (inflight.h) */
    size_t conns_count;        /* without remote ones */
    size_t served_count;       /* in-flight slots in use */
    size_t held_count;         /* requests that had to wait, until their response has left */
    size_t queued_bytes;       /* of large requests and responses */
    struct port_counters counters;
    struct log_rate limits;
    struct log_rate floods;
    struct log_rate unauthenticated_floods;
    struct log_rate hosts;
    struct log_rate failed_logins;
    struct log_rate kafka_clients;
    struct log_rate tls_mismatches; /* plaintext on a TLS port, or the reverse */
    struct log_rate unrouted;       /* requests that have not reached their route */
};

/* Initializes [port] and binds it to [at], the value of the configuration key [key]. Needs no loop.
 * On failure, returns false and fills [message]. */
bool port_bind(struct port *port,
               const char *key,
               const struct config_listener *config,
               const struct endpoint *at,
               char *message,
               size_t message_len);
/* Starts serving on a bound port, which must live until the loop has ended. */
void port_open(struct port *port, struct port_env env, const struct port_options *options);
/* Every exchange that waited must have received a response. */
void port_close(struct port *port);
/* Whether a request is suspended or a connection is runnable. */
bool port_is_busy(const struct port *port);

/* ---- For this folder ---- */

static inline bool port_is_full(const struct port *port)
{
    return port->conns_count >= port->options.connections_max;
}

/* Whether every request but a probe needs credentials or a client certificate. */
bool port_requires_login(const struct port *port);
/* Schedules the run queue. */
void port_wake(struct port *port);
/* Counts and logs, rate-limited, that the client at [host] has reached the limit [key]. */
void port_report_limit(struct port *port,
                       uint64_t *counter,
                       const char *key,
                       size_t limit,
                       const char *host);

#endif
