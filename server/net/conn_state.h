/* The state of one Kafka connection (struct conn) and of all of them (struct conns). Each module
 * calls only those below it:
 *
 * - conns: admits connections and schedules their work in each loop iteration
 * - conns_reaper: closes connections to enforce timeouts and shared limits
 * - conn: the life cycle of one connection
 * - conn_input: framing and read backpressure
 * - conn_pipeline: starts requests in order
 * - conn_response: completes requests and sends responses in order
 * - conn_tls: decrypts and encrypts
 * - conn_unauth: tracks unauthenticated connections
 * - conn_pending: the pending requests of a connection
 * - conn_user: per-user connection limits
 * - conn_queue: work deferred to the end of the iteration
 * - conn_memory: per-connection memory accounting */
#ifndef SERVER_CONN_STATE_H
#define SERVER_CONN_STATE_H

#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>
#include <uv.h>

#include "rpc/base/durations.h"
#include "rpc/base/span.h"
#include "rpc/kafka/client_info.h"
#include "rpc/kafka/errors.h"
#include "server/config/config_listener.h"
#include "server/core/containers/deadline.h"
#include "server/core/containers/token_buckets.h"
#include "server/net/addresses.h"
#include "server/net/conn_request.h"
#include "server/net/inbox.h"
#include "server/net/listener.h"
#include "server/net/loop_budget.h"
#include "server/net/memory_budget.h"
#include "server/net/outbox.h"
#include "server/net/read_poller.h"
#include "server/net/sources.h"
#include "server/net/tls/tls_listeners.h"
#include "server/system/alarm.h"
#include "server/system/log/log.h"

/* config.def has a key for each of these limits. */
struct conns_limits {
    size_t request_bytes_max;
    size_t connections_max;
    size_t connections_per_ip_max;
    size_t unauth_max;
    int64_t unauth_timeout_ms;
    size_t connections_per_user_max; /* 0: no limit, here and in the next two */
    size_t connection_rate_per_user_max;
    size_t connection_rate_max;
    size_t pipeline_max;
    size_t unsent_bytes_max;
    size_t queued_bytes_max;
    int64_t idle_ms;
    int descriptors_max; /* connections with this descriptor or a higher one are rejected */
};

/* server/admin/metrics/metrics_expand.h explains the rows. */
#define CONNS_COUNTERS(X, LIMIT)                                                                \
    X(connections_accepted, EXPERIMENTAL, "connections accepted")                               \
    X(connections_closed, EXPERIMENTAL, "connections closed, by either side")                   \
    X(requests, EXPERIMENTAL, "requests read")                                                  \
    X(accept_failed, EXPERIMENTAL, "connections that could not be accepted or polled")          \
    X(tls_unexpected, EXPERIMENTAL, "connections closed for using TLS on a plaintext listener") \
    X(tls_broken, EXPERIMENTAL, "connections closed for a TLS error after the handshake")       \
    X(bad_requests, EXPERIMENTAL, "connections closed for a malformed or unsupported request")  \
    LIMIT(limit_connections, "max.connections", REPORTED)                                       \
    LIMIT(limit_per_ip, "max.connections.per.ip", REPORTED)                                     \
    LIMIT(limit_per_user, "max.connections.per.user", REPORTED)                                 \
    LIMIT(limit_user_rate, "max.connection.creation.rate.per.user", REPORTED)                   \
    LIMIT(limit_accept_rate, "max.connection.creation.rate", REPORTED)                          \
    LIMIT(limit_unauthenticated, "max.connections.unauthenticated", REPORTED)                   \
    LIMIT(limit_unauthenticated_ms, "connections.max.unauthenticated.ms", ROUTINE)              \
    LIMIT(limit_descriptors, "open_files", REPORTED)                                            \
    LIMIT(limit_open_files, "open_files", REPORTED)                                             \
    LIMIT(limit_request_bytes, "socket.request.max.bytes", REPORTED)                            \
    LIMIT(limit_idle, "connections.max.idle.ms", ROUTINE)                                       \
    LIMIT(limit_pipeline, "connection.max.pipelined.requests", ROUTINE)                         \
    LIMIT(limit_unsent, "connection.max.unsent.bytes", ROUTINE)                                 \
    LIMIT(limit_budget_paused, "queued.max.bytes", ROUTINE)                                     \
    LIMIT(limit_budget_closed, "queued.max.bytes", REPORTED)

struct conns_counters {
#define X(name, ...) uint64_t name;
    CONNS_COUNTERS(X, X)
#undef X
};

/* The responses to the requests of one API. */
struct conns_responses {
    uint64_t by_error[KAFKA_ERRORS]; /* by their first error, from KAFKA_UNKNOWN_SERVER_ERROR on */
    struct durations waits;          /* in the coordinator */
};

/* Limits the log lines; each kind has a rate of its own. */
struct conns_rates {
#define X(name, ...) struct log_rate name;
    CONNS_COUNTERS(X, X)
#undef X
};

/* Callbacks into the request handler. */
struct conns_events {
    /* Begins a request. The handler ends it by exactly one call of conn_response(),
     * conn_respond_later() or conn_response_reject() (conn_response.h). It may do so after this
     * function has returned. If the connection is gone by then, it calls conn_response(). */
    void (*request)(void *ctx, struct conn_request *request);
    /* The connection of a running request is gone. The handler must still respond to the
     * request. */
    void (*gone)(void *ctx, struct conn_request *request);
    struct loop_budget_clocks clocks;
    /* Whether a new connection may stay. NULL: each one may. */
    bool (*admits)(void *ctx, const struct conn *conn);
};

enum { CONNS_READ_BYTES = 65536 };

TAILQ_HEAD(conn_queue, conn);

/* conn_unauth.h */
struct conns_unauth {
    struct conn_queue all; /* the oldest first */
    size_t count;
    struct conn_queue large; /* those with [unauth_bytes], in the order in which they got them */
    size_t bytes;            /* the sum of their [unauth_bytes] */
    struct deadlines ranks;
    struct alarm alarm;
    struct log_rate floods;
};

struct conns {
    uv_loop_t *loop;
    struct conns_limits limits;
    struct conns_events events;
    void *events_ctx;
    struct tls_listeners *tls; /* the owner sets this if a listener has TLS */

    struct listener listener;
    struct read_poller poller;
    LIST_HEAD(, conn) all;
    size_t count;
    struct sources sources;
    struct conns_unauth unauth;
    struct addresses users;
    struct token_buckets logins;  /* by user, for max.connection.creation.rate.per.user */
    struct token_buckets accepts; /* one, for max.connection.creation.rate */
    struct memory_budget budget;
    struct conn_queue ready; /* await conn_resume() at the end of the iteration */
    struct conn_queue dirty; /* conn_flush() is called for these: they have responses to send */
    struct fair_queue dirty_backlog; /* replaces [dirty] while the loop does not keep up */
    struct fair_queue waiting;       /* their requests wait for loop budget */
    struct loop_budget loop_budget;
    struct alarm wakeup; /* keeps the loop from blocking */
    size_t paused;       /* number of connections that are not read from because of the budget */
    bool is_over;        /* the budget was exceeded when it was last checked */
    bool is_stopping;

    struct conn_request_pool requests;
    struct outbox_pool outbufs;
    struct deadlines holds; /* deadlines of held responses and of muted connections */
    struct alarm hold_alarm;
    struct alarm sweep_alarm;
    int64_t active_ms; /* no connection has been idle since before this */

    struct conns_counters counters;
    struct conns_responses responses[API_ROWS];
    struct conns_rates rates;
    /* Handlers use or copy every byte before the next read. */
    uint8_t read_buffer[CONNS_READ_BYTES];
    struct buf plain; /* the same bytes, decrypted */
};

/* Per-connection state of a higher layer, such as SASL (auth/sasl_session.h). */
struct conn_session {
    /* No further request begins. Those that ran are abandoned, and must still get a response. */
    void (*close)(struct conn_session *session);
};

struct conn {
    struct read_poller_socket socket;
    struct conns *conns;
    LIST_ENTRY(conn) link; /* in conns->all */
    TAILQ_ENTRY(conn) ready, dirty, unauth, unauth_large, in_network;
    struct fair_queue_entry dirty_backlog, waiting;
    struct conn_tls *tls;  /* NULL: its listener has no TLS */
    struct source *source; /* NULL once the connection is closed */
    int64_t accepted_ms;

    struct inbox inbox;
    size_t inbox_charged;
    struct conn_request *first, **last; /* all requests, in the order of arrival */
    struct conn_request *todo;          /* the first request that has not begun; NULL: none */
    size_t pending;                     /* the number of requests */
    int32_t begun;                      /* requests started in iteration [begun_in] */
    uint32_t begun_in;
    struct outbox outbox;
    size_t unsent;       /* bytes of responses that the socket has not taken yet */
    size_t sent_kept;    /* bytes that it has taken, of a buffer that is not freed yet */
    size_t charged;      /* bytes that the connection holds of the budget */
    size_t unauth_bytes; /* conn_unauth_update_bytes() */

    int64_t active_ms;                      /* when the last byte passed in either direction */
    const struct config_listener *listener; /* the settings of its listener */
    struct deadline mute;                   /* conn_pipeline_mute() */
    struct client_info memo;
    struct address address;
    struct principal *principal;  /* who the client is */
    struct conn_session *session; /* NULL: there is none */
    struct conn_session *gateway; /* the same for gateway/listener/listener_session.h */
    char client_host[ADDRESS_TEXT_BYTES];
    uint8_t client_host_len;
    uint8_t unauth_steps; /* conn_unauth_count_step() */

    bool has_received;    /* a byte has come */
    bool is_group_member; /* probably, since it has sent a coordinator request */
    bool has_logged_in;   /* by SASL */
    bool is_counted;      /* by conn_user.h */
    bool is_excess;       /* exceeds a per-user limit */
    bool is_unauth;       /* conn_unauth.h */
    bool is_reading;
    bool is_paused;    /* the budget prevents reading from it */
    bool is_beginning; /* conn_pipeline_run() is beginning its requests */
    bool is_held;      /* conn_pipeline_hold() */
    bool is_ready;     /* in conns->ready */
    bool is_dirty;     /* in conns->dirty or conns->dirty_backlog */
    bool is_waiting;   /* in conns->waiting */
    bool is_rejecting; /* a request was rejected; no later one is read or begun */
    bool is_shut;   /* the client has closed its side; closed after all requests get a response */
    bool is_ending; /* closed after its responses have left */
    bool is_out_of_memory; /* a response was dropped for lack of memory; closed at the next flush */
    bool is_closed;
};

#endif
