/* The gateway's own Kafka client. It keeps a connection to every known broker, authenticated with
 * gateway.sasl.*, and tracks which are reachable. Send requests with kafka_request.h. The only
 * client request that uses these connections is TxnOffsetCommit (listener/txn_authz.h). */
#ifndef SERVER_GATEWAY_CLIENT_KAFKA_CLIENT_H
#define SERVER_GATEWAY_CLIENT_KAFKA_CLIENT_H

#include "server/gateway/client/broker_conn.h"
#include "server/server.h"

struct kafka_client;

struct kafka_client_broker {
    int32_t id;
    struct endpoint at;
};

/* A broker's health as seen from this node. */
struct kafka_client_status {
    /* False from a failed attempt until the broker responds again. True for a broker not tried yet,
     * and for one that only rejects the gateway's login. */
    bool is_reachable;
    enum upstream_error error; /* of the last attempt */
    int64_t since_ms;          /* when is_reachable last changed, by the loop's clock */
};

/* Starts connecting to gateway.bootstrap.servers. These connections are kept only while no known
 * broker is reachable. */
struct kafka_client *kafka_client_new(struct server *server);
/* Free all requests and connections first. The loop must run once more. */
void kafka_client_free(struct kafka_client *kafka);

/* For broker_conn_new(). */
struct broker_conns *kafka_client_conns(struct kafka_client *kafka);

/* Replaces the broker list with a copy of [brokers]. Unchanged brokers keep their connections. */
void kafka_client_set_brokers(struct kafka_client *kafka,
                              const struct kafka_client_broker *brokers,
                              size_t count);
/* An unknown broker is unreachable, with UPSTREAM_ERROR_NO_BROKER. */
struct kafka_client_status kafka_client_status(const struct kafka_client *kafka, int32_t id);
/* Whether a broker has been unreachable for KAFKA_CLIENT_LOST_MS. False for an unknown one. */
bool kafka_client_has_lost(const struct kafka_client *kafka, int32_t id);

/* Picks an address round-robin: a reachable broker, or else a bootstrap server. Returns false if
 * all are unreachable; the client keeps retrying in the background. */
bool kafka_client_pick(struct kafka_client *kafka, struct endpoint *broker);
/* Whether the last attempt to reach this address failed. Linear in the number of brokers. */
bool kafka_client_is_unreachable(const struct kafka_client *kafka, const struct endpoint *broker);

#endif
