/* The proxy's main-loop state. Private to this folder. */
#ifndef SERVER_GATEWAY_PROXY_PROXY_STATE_H
#define SERVER_GATEWAY_PROXY_PROXY_STATE_H

#include "server/gateway/proxy/proxy.h"
#include "server/gateway/proxy/proxy_thread.h"

/* A listener's bound address. Its endpoints use the same IP address with other ports. */
struct proxy_address {
    union dns_lookup_address at;
    size_t listener;
};

struct proxy {
    struct server *server;
    struct proxy_owner owner;
    struct proxy_address addresses[LISTENER_SOCKETS_MAX];
    size_t addresses_count;

    struct proxy_threads pool;
    struct proxy_thread **threads;

    struct broker_listener *endpoints[CONFIG_GATEWAY_PORTS_MAX]; /* by slot; NULL: unused */
    struct alarm alarm;                                          /* updates the ports */
    bool is_stopped;

    size_t downstreams, downstreams_max;      /* the limit derives from RLIMIT_NOFILE */
    struct addresses clients;                 /* connections per IP address */
    TAILQ_HEAD(, downstream) unauthenticated; /* oldest first */
    size_t unauthenticated_count;
    struct addresses networks; /* unauthenticated connections per source network */

    struct {
        struct log_rate rejected, closed, login;
    } rates;
};

#endif
