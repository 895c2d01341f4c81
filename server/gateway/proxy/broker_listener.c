#include "server/gateway/proxy/broker_listener.h"

#include <errno.h>
#include <unistd.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "server/gateway/proxy/downstream.h"
#include "server/system/listen_socket.h"

struct broker_listener_port {
    uv_poll_t poll;
    int fd;
    struct broker_listener *endpoint;
    size_t listener;
};

/* ---- One port ---- */

static void on_port_closed(uv_handle_t *poll)
{
    free(poll->data);
}

static void close_port(struct broker_listener_port **slot)
{
    if (*slot != NULL) {
        uv_close((uv_handle_t *)&(*slot)->poll, on_port_closed);
        close((*slot)->fd);
        *slot = NULL;
    }
}

static bool is_transient(int error)
{
    return error == EAGAIN || error == ECONNABORTED || error == EINTR;
}

/* Accepts one connection per loop iteration. The poll is level-triggered. */
static void on_ready(uv_poll_t *poll, int status, int events)
{
    struct broker_listener_port *port = poll->data;
    struct proxy *proxy = port->endpoint->proxy;
    union dns_lookup_address from;
    (void)status;
    (void)events;
    int fd = accept4(port->fd, &from.any, &(socklen_t){sizeof from}, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (fd >= 0) {
        downstream_accept(port->endpoint, port->listener, fd, &from.any);
    } else if (!is_transient(errno)) {
        log_limited(&proxy->rates.rejected, LOG_LEVEL_ERROR,
                    "accept_failed listener=%s error=\"%s\"",
                    proxy->server->config->listener[port->listener].name, strerror(errno));
        /* Make clients turn to another node, as in net/listener.h. Later ones wait for up to a
         * second, until the next attempt. */
        listen_socket_reset_backlog(port->fd, (int)proxy->server->config->listen_backlog);
        uv_poll_stop(poll); /* avoids spinning until the next broker_listener_update_ports() */
    }
}

/* Returns the socket, or -1 with errno. */
static int listen_at(union dns_lookup_address at, uint16_t port, int backlog)
{
    if (at.any.sa_family == AF_INET) {
        at.v4.sin_port = htons(port);
    } else {
        at.v6.sin6_port = htons(port);
    }
    return listen_socket_at(&at.any, backlog);
}

static struct broker_listener_port *open_port(struct broker_listener *endpoint,
                                              const struct proxy_address *address)
{
    struct server *server = endpoint->proxy->server;
    const struct config *config = server->config;
    const char *listener = config->listener[address->listener].name;
    int number = config->gateway.ports[address->listener].first + endpoint->slot;
    int fd = listen_at(address->at, (uint16_t)number, (int)config->listen_backlog);
    if (fd < 0) {
        bool is_retry = endpoint->counters.ports_failed > 0;
        if (!is_retry) {
            log_event(
                LOG_LEVEL_ERROR,
                "endpoint_port_failed broker=%d listener=%s port=%d error=\"%s\" advice=\"free "
                "the port, or change gateway.ports; until then other nodes serve this "
                "broker, and this one retries every second\"",
                endpoint->broker_id, listener, number, strerror(errno));
        }
        return NULL;
    }
    struct broker_listener_port *port = memory_alloc(sizeof *port);
    *port = (struct broker_listener_port){
        .fd = fd, .endpoint = endpoint, .listener = address->listener};
    ensure(uv_poll_init(&server->loop, &port->poll, fd) == 0);
    port->poll.data = port;
    log_event(LOG_LEVEL_INFO, "endpoint_opened broker=%d listener=%s port=%d", endpoint->broker_id,
              listener, number);
    return port;
}

/* ---- All ports ---- */

static void count_failed(struct broker_listener *endpoint, uint64_t failed)
{
    const struct proxy_owner *owner = &endpoint->proxy->owner;
    bool has_changed = (failed > 0) != (endpoint->counters.ports_failed > 0);
    endpoint->counters.ports_failed = failed;
    if (has_changed && !endpoint->proxy->is_stopped) {
        owner->cannot_serve(owner->ctx, endpoint->broker_id, failed > 0);
    }
}

/* Sends the clients of one port to other nodes, because this one has lost the broker. */
static void withdraw_port(struct broker_listener *endpoint, struct broker_listener_port **port)
{
    if (*port == NULL) {
        return;
    }
    const struct proxy *proxy = endpoint->proxy;
    const struct config_listener *listener = &proxy->server->config->listener[(*port)->listener];
    enum upstream_error error = kafka_client_status(proxy->owner.kafka, endpoint->broker_id).error;
    log_event(LOG_LEVEL_WARN, "endpoint_withdrawn broker=%d listener=%s error=%s",
              endpoint->broker_id, listener->name, upstream_error_name(error));
    close_port(port);

    /* Clients would wait on a broken route until their own timeouts. Other errors, such as an
     * expired certificate, leave the open connections intact. */
    bool is_route_broken = error == UPSTREAM_ERROR_TIMEOUT || error == UPSTREAM_ERROR_CONNECT;
    if (!is_route_broken) {
        return;
    }
    for (struct downstream *downstream = LIST_FIRST(&endpoint->downstreams), *next;
         downstream != NULL; downstream = next) {
        next = LIST_NEXT(downstream, in_endpoint);
        if (downstream->listener == listener) {
            downstream_close(downstream, MESSAGE_CLOSE);
        }
    }
}

void broker_listener_update_ports(struct broker_listener *endpoint)
{
    const struct proxy *proxy = endpoint->proxy;
    const struct config *config = proxy->server->config;
    bool is_lost = kafka_client_has_lost(proxy->owner.kafka, endpoint->broker_id);
    uint64_t failed = 0;
    for (size_t i = 0; i < proxy->addresses_count; i++) {
        const struct config_listener *listener = &config->listener[proxy->addresses[i].listener];
        if (is_lost && config_listener_has_shared_host(listener)) {
            withdraw_port(endpoint, &endpoint->ports[i]);
            continue;
        }
        if (endpoint->ports[i] == NULL) {
            endpoint->ports[i] = open_port(endpoint, &proxy->addresses[i]);
        }
        if (endpoint->ports[i] == NULL) {
            failed++;
        } else if (!uv_is_active((uv_handle_t *)&endpoint->ports[i]->poll)) {
            ensure(uv_poll_start(&endpoint->ports[i]->poll, UV_READABLE, on_ready) == 0);
        }
    }
    count_failed(endpoint, failed);
}

void broker_listener_close_ports(struct broker_listener *endpoint)
{
    for (size_t i = 0; i < endpoint->proxy->addresses_count; i++) {
        close_port(&endpoint->ports[i]);
    }
}

/* ---- Lifecycle ---- */

struct broker_listener *broker_listener_new(struct proxy *proxy,
                                            const struct broker_map_broker *broker)
{
    struct broker_listener *endpoint = memory_new(sizeof *endpoint);
    endpoint->proxy = proxy;
    endpoint->broker_id = broker->id;
    endpoint->slot = broker->slot;
    endpoint->at = broker->at;
    return endpoint;
}

void broker_listener_close_downstreams(struct broker_listener *endpoint, enum message_kind kind)
{
    for (struct downstream *downstream = LIST_FIRST(&endpoint->downstreams), *next;
         downstream != NULL; downstream = next) {
        next = LIST_NEXT(downstream, in_endpoint);
        downstream_close(downstream, kind);
    }
}

void broker_listener_free_if_unused(struct broker_listener *endpoint)
{
    if (endpoint->is_removed && LIST_EMPTY(&endpoint->downstreams)) {
        free(endpoint);
    }
}

void broker_listener_free(struct broker_listener *endpoint)
{
    broker_listener_close_ports(endpoint);
    count_failed(endpoint, 0);
    broker_listener_close_downstreams(endpoint, MESSAGE_CLOSE);
    endpoint->is_removed = true;
    broker_listener_free_if_unused(endpoint);
}
