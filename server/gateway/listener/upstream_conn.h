/* The broker connection that belongs to one client of the node's listener. It forwards that
 * client's requests to an arbitrary broker, one at a time. It connects on demand and, unless it
 * carries a SASL login, disconnects when idle. Responses are charged to the client's connection
 * (queued.max.bytes) from their first byte. */
#ifndef SERVER_GATEWAY_LISTENER_UPSTREAM_CONN_H
#define SERVER_GATEWAY_LISTENER_UPSTREAM_CONN_H

#include "server/gateway/client/kafka_client.h"

enum {
    UPSTREAM_CONN_IDLE_MS = 10000,
    UPSTREAM_CONN_TRIES = 3,      /* attempts per request */
    UPSTREAM_CONN_WATCH_MS = 500, /* interval of reachability checks during a request */
};

struct upstream_conn;

struct upstream_conns {
    struct kafka_client *kafka;
    const struct config *config;
    uv_loop_t *loop;
    struct deadlines deadlines; /* request and idle timeouts */
    struct alarm alarm;
    size_t count;     /* open connections */
    size_t count_max; /* from RLIMIT_NOFILE; requests fail beyond it */
    struct log_rate limit_log_rate;
};

void upstream_conn_init_all(struct upstream_conns *all,
                            struct server *server,
                            struct kafka_client *kafka);
/* The clients' connections must be closed. */
void upstream_conn_close_all(struct upstream_conns *all);

/* Does not connect yet. Must be freed before [conn]. */
struct upstream_conn *upstream_conn_new(struct upstream_conns *all, struct conn *conn);
/* Cancels a request in flight without calling done(). */
void upstream_conn_free(struct upstream_conn *upstream);

/* [response] includes the length prefix; NULL: failure. To keep it, replace it with BUF_EMPTY. */
typedef void upstream_conn_done(void *ctx, struct buf *response);

/* Sends [frame], which includes the length prefix, and takes ownership of it. Tries other brokers
 * if connecting fails. The response must start within [timeout_ms] and finish within
 * gateway.request.timeout.ms. The request fails early if the broker becomes unreachable.
 *
 * One request may be sent while another is in flight. It waits, and its timeout applies to both.
 *
 * done() is called once, in a later loop iteration, and may free [upstream]. */
void upstream_conn_send(struct upstream_conn *upstream,
                        struct buf *frame,
                        int64_t timeout_ms,
                        upstream_conn_done *done,
                        void *ctx);

/* Disables reconnecting, because the current connection carries the client's login. */
void upstream_conn_bind(struct upstream_conn *upstream);
bool upstream_conn_is_open(const struct upstream_conn *upstream);
/* Whether a bound connection has closed although Kafka is reachable. The client must then
 * authenticate again, so close its connection when it next needs Kafka. */
bool upstream_conn_is_lost(struct upstream_conn *upstream);

#endif
