/* This node's endpoint for one Kafka broker: a listening port on each listener address, the client
 * connections, and their counters.
 *
 * Behind gateway.shared.host, a port is open only while this node reaches the broker. A refused
 * connection is the one signal that every load balancer and client understands. It concerns a
 * single broker and needs no other node, so a dead broker or a lost majority stops no other
 * traffic. */
#ifndef SERVER_GATEWAY_PROXY_BROKER_LISTENER_H
#define SERVER_GATEWAY_PROXY_BROKER_LISTENER_H

#include "server/gateway/proxy/proxy_state.h"

struct broker_listener {
    struct proxy *proxy;
    int32_t broker_id;
    int32_t slot;
    struct endpoint at; /* the broker's */
    /* By proxy->addresses; NULL: closed. */
    struct broker_listener_port *ports[LISTENER_SOCKETS_MAX];
    LIST_HEAD(, downstream) downstreams;
    bool is_removed;
    struct proxy_counters counters; /* byte counts are in [traffic] */
    struct proxy_session_traffic traffic;
};

/* Does not listen yet. */
struct broker_listener *broker_listener_new(struct proxy *proxy,
                                            const struct broker_map_broker *broker);
/* Closes the ports and connections. The memory is freed when the last connection has ended. */
void broker_listener_free(struct broker_listener *endpoint);
/* Call after removing a connection. */
void broker_listener_free_if_unused(struct broker_listener *endpoint);

/* Opens the ports that should be open, and closes the others. If one cannot be opened, logs that
 * and notifies the owner. Call it periodically. */
void broker_listener_update_ports(struct broker_listener *endpoint);
void broker_listener_close_ports(struct broker_listener *endpoint);
/* Sends MESSAGE_CLOSE or MESSAGE_DRAIN to all connections. */
void broker_listener_close_downstreams(struct broker_listener *endpoint, enum message_kind kind);

#endif
