/* Maps each Kafka broker to its real address and to the proxy endpoint advertised to clients. A map
 * is immutable and reference-counted, so any thread may use it. The frontend builds a new one when
 * the metadata or node liveness changes.
 *
 * An *alias* is a second broker id for an endpoint, derived from its address. librdkafka copies a
 * coordinator's address only when the coordinator's id changes, so it would dial a lost node for
 * ever. While any node cannot serve a broker, librdkafka is therefore told that the alias
 * coordinates its transactions; rewrite_coordinator.c has the remedy for groups. That holds even if
 * the endpoint has not moved: a client stays on the node that was advertised when it connected,
 * which may be any.
 *
 * franz-go takes a coordinator's address from its cached Metadata, and refreshes that only for an
 * unknown id. It gets the alias for transactions and for groups.
 *
 * A listener with gateway.shared.host needs none of this. A load balancer chooses the node, so the
 * address of an endpoint never changes. */
#ifndef SERVER_GATEWAY_REWRITE_BROKER_MAP_H
#define SERVER_GATEWAY_REWRITE_BROKER_MAP_H

#include <stdatomic.h>

#include "rpc/base/arena.h"
#include "server/config/config.h"

struct kafka_cluster;
struct node;

/* The endpoint of a broker, for the clients of one listener. */
struct broker_map_endpoint {
    struct span host;
    int32_t port;
    uint64_t node_id; /* 0: no endpoint. With a shared host, clients may reach any other node too */
    bool is_served;   /* false: no node reaches the broker, so it is probably dead */
    int32_t alias_id; /* 0: none is needed */
};

struct broker_map_broker {
    int32_t id;
    int32_t slot;                          /* -1: no free port, or its id is too high */
    bool is_listed;                        /* in Kafka's Metadata at the last refresh */
    struct endpoint at;                    /* the real address, never shown to clients */
    struct span rack;                      /* null: none */
    struct broker_map_endpoint *endpoints; /* one for each of config->listener */
};

struct broker_map {
    struct span cluster_id;            /* Kafka's, NUL-terminated; null: unknown */
    struct broker_map_broker *brokers; /* by ascending id */
    int32_t brokers_count;

    struct arena arena;
    atomic_int refs;
};

/* A node of the cluster, and whether clients may be sent there. */
struct broker_map_node {
    const struct node *registration;
    bool is_alive;
};

/* Builds a map with one reference, copying its inputs. [cluster] may be NULL. [nodes] is sorted by
 * id. [has_removed_node] says that clients may still use a node that [nodes] lacks.
 *
 * Slots are assigned to nodes round-robin, within the broker's rack if that has nodes. If the
 * chosen node is down or cannot serve the broker, rendezvous hashing picks another. Nodes with the
 * same view therefore agree, and only a failed node's endpoints move. */
struct broker_map *broker_map_new(const struct config *config,
                                  const struct kafka_cluster *cluster,
                                  const struct broker_map_node *nodes,
                                  size_t nodes_count,
                                  bool has_removed_node);
/* Takes a reference, and returns its argument. */
struct broker_map *broker_map_hold(struct broker_map *broker_map);
/* Drops a reference. Accepts NULL. */
void broker_map_release(struct broker_map *broker_map);

/* O(log n) lookups; NULL if not found. [listener] is an index into config->listener. */
const struct broker_map_broker *broker_map_broker(const struct broker_map *broker_map, int32_t id);
const struct broker_map_endpoint *broker_map_endpoint(const struct broker_map *broker_map,
                                                      size_t listener,
                                                      int32_t id);

/* Whether some node serves some broker for the clients of this listener. */
bool broker_map_serves_any(const struct broker_map *broker_map, size_t listener);

/* Whether [text] contains a broker's real host:port. */
bool broker_map_leaks_address(const struct broker_map *broker_map, struct span text);

#endif
