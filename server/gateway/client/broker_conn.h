/* A framed connection to a Kafka broker, on the main loop. It handles DNS, connecting to each
 * address in turn, TLS and timeouts, but not SASL. Responses arrive in request order.
 *
 * Callbacks are never invoked from inside these functions. */
#ifndef SERVER_GATEWAY_CLIENT_BROKER_CONN_H
#define SERVER_GATEWAY_CLIENT_BROKER_CONN_H

#include "rpc/base/buf.h"
#include "server/gateway/client/dns_lookup.h"
#include "server/gateway/client/upstream_error.h"
#include "server/net/tls/tls_listeners.h"

/* State shared by all connections. Owned by the kafka_client. */
struct broker_conns {
    uv_loop_t *loop;
    const struct config *config;
    struct tls_listener *tls; /* its context is NULL for plaintext */
    struct dns_resolver *resolver;
    struct log_hints hints;
    TAILQ_HEAD(, broker_conn) due; /* the ready queue */
    uv_idle_t idle;                /* drains it */
    size_t count;                  /* of connections */
};

/* Each callback may free the connection. */
struct broker_conn_callbacks {
    /* The next response, with its length prefix. To keep it, replace it with BUF_EMPTY. */
    void (*responded)(void *ctx, struct buf *frame);
    /* Must free the connection. The error is already logged, except UPSTREAM_ERROR_CLOSED. */
    void (*failed)(void *ctx, enum upstream_error error);
    /* Optional. An incomplete response now occupies [bytes] of memory. */
    void (*partial)(void *ctx, size_t bytes);
};

void broker_conn_init_all(struct broker_conns *conns, uv_loop_t *loop, struct tls_listener *tls);
/* Free all connections first. The loop must run once more. */
void broker_conn_close_all(struct broker_conns *conns);

/* Starts connecting. Requests may be sent immediately, and are queued until connected. */
struct broker_conn *broker_conn_new(struct broker_conns *conns,
                                    const struct endpoint *broker,
                                    const struct broker_conn_callbacks *callbacks,
                                    void *ctx);
/* Closes the connection. No further callback runs. */
void broker_conn_free(struct broker_conn *conn);

/* Limits for a request's response. */
struct broker_conn_response {
    size_t bytes_max; /* without the prefix; 0: the request has no response (Produce with acks=0) */
    int64_t timeout_ms; /* starts once connected and all earlier responses have arrived */
};

/* Sends a request: [content] is a frame without its length prefix, and is copied. */
void broker_conn_send(struct broker_conn *conn,
                      struct span content,
                      struct broker_conn_response response);
/* The same for a whole frame with its prefix. Takes the buffer, and leaves BUF_EMPTY. */
void broker_conn_send_frame(struct broker_conn *conn,
                            struct buf *frame,
                            struct broker_conn_response response);

const struct endpoint *broker_conn_broker(const struct broker_conn *conn);
/* Whether it was ever established. If not, its requests are safe to retry. */
bool broker_conn_has_connected(const struct broker_conn *conn);
/* The number of requests that await a response. */
size_t broker_conn_in_flight(const struct broker_conn *conn);

#endif
