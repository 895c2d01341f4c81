/* Node registrations: each node's advertised listeners and capabilities. They are replicated, so
 * any node can serve Metadata and FindCoordinator right after it starts, and list nodes that are
 * down. */
#ifndef SERVER_CORE_STATE_NODE_H
#define SERVER_CORE_STATE_NODE_H

#include <stdint.h>

#include "rpc/base/buf.h"
#include "rpc/base/span.h"

struct record_kafka_broker;

/* A client gets the addresses of the listeners named like the one it connected to. */
struct node_listener {
    struct span name; /* PLAINTEXT, INTERNAL, … */
    struct span host;
    int32_t port;
    /* The first port and the number of ports for proxied brokers; 0: not a gateway. */
    int32_t gateway_port;
    int32_t gateway_ports;
};

struct node {
    uint64_t id;
    struct span registration; /* the encoded form, from which the spans below borrow */
    struct span rack;         /* null: none */
    struct node_listener *listeners;
    int32_t listeners_count;
    struct span admin_host; /* of the admin listener; null: none */
    int32_t admin_port;
    struct span workers_host; /* of the workers' listener; null: none */
    int32_t workers_port;
    bool has_admin_tls, has_workers_tls;
    int32_t feature_level; /* the highest that its build supports */
    /* The ids of Kafka's brokers that it cannot reach, or whose port it cannot open, ascending. */
    int32_t *unserved;
    int32_t unserved_count;

    /* Derived and node-local data. */
    uint64_t hash;
    uint32_t cow_epoch; /* see containers/cow.h */
};

/* A registration that exceeds these limits is rejected. [replicated] */
enum {
    NODE_REGISTRATION_BYTES_MAX = 65536,
    NODE_LISTENERS_MAX = 32,
    NODE_NAME_BYTES_MAX = 255, /* of a listener's name, of a host, and of a rack */
};

/* Appends the encoded registration (storage-format.md) to [out], ignoring node.id and
 * node.registration. Decoders skip trailing bytes, so a later release can append fields. */
void node_encode_registration(const struct node *node, struct buf *out);

/* Decodes a copy of [registration]. The caller frees the result; NULL: it is malformed. */
struct node *node_new(uint64_t id, struct span registration);

/* NULL: the node has no such listener. */
const struct node_listener *node_listener(const struct node *node, struct span name);

bool node_lists_unserved(const struct node *node, int32_t broker_id);
/* Whether the node can proxy [broker] on [listener], which may be NULL: the listener has a port for
 * the broker's slot, and the broker is not in [unserved]. */
bool node_serves(const struct node *node,
                 const struct node_listener *listener,
                 const struct record_kafka_broker *broker);

#endif
