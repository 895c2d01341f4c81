/* The broker proxy. Each gateway listener has one extra port per Kafka broker, called the broker's
 * endpoint. Every client connection to it gets its own connection to that broker, and worker
 * threads forward the bytes.
 *
 *   main loop   broker_listener.h        accepts connections on a broker's ports
 *               downstream.h             connection limits and logging
 *               downstream_intercept.h   SASL and intercepted requests
 *   mailbox.h   messages between the main loop and the threads
 *   threads     proxy_thread.h, proxy_session.h, request_path.h, response_path.h
 *
 * Call these functions on the main loop only. */
#ifndef SERVER_GATEWAY_PROXY_PROXY_H
#define SERVER_GATEWAY_PROXY_PROXY_H

#include "server/gateway/client/kafka_client.h"
#include "server/gateway/rewrite/broker_map.h"

struct proxy;
struct frontend;

struct proxy_owner {
    struct frontend *frontend;
    struct kafka_client *kafka;
    /* Reports that this node cannot listen on a broker's port, or has recovered. */
    void (*cannot_serve)(void *ctx, int32_t broker_id, bool cannot);
    void *ctx;
};

/* Per-broker counters, since this node first saw the broker. */
struct proxy_counters {
    uint64_t connections; /* currently open */
    uint64_t accepted;
    uint64_t rejected;      /* because of a connection limit */
    uint64_t client_errors; /* connections closed because of a client error */
    uint64_t broker_errors; /* ... because the broker was unreachable or misbehaved */
    uint64_t request_bytes, response_bytes;
    uint64_t ports_failed; /* ports that currently cannot be bound */
};

/* Starts the threads. Returns NULL, with the error in [message], if the file descriptor limit
 * leaves no room for connections. */
struct proxy *proxy_new(struct server *server,
                        const struct proxy_owner *owner,
                        char *message,
                        size_t message_len);
/* Closes all connections and joins the threads. The loop must run once more. */
void proxy_free(struct proxy *proxy);

/* Opens ports for new brokers and closes those of removed ones. Closes the connections to brokers
 * that were removed or have changed their address. */
void proxy_update_brokers(struct proxy *proxy, struct broker_map *broker_map);

/* Closes the ports and drains the connections: each stops reading requests and closes after its
 * last response, so the client learns the result of everything that the broker received. */
void proxy_stop(struct proxy *proxy);
/* Whether any connection is still open. */
bool proxy_is_busy(const struct proxy *proxy);

/* Returns zeros for a broker without an endpoint. */
struct proxy_counters proxy_counters(const struct proxy *proxy, int32_t broker_id);

#endif
