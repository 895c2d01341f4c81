#include "raftlog/peer/peer_listener.h"

#include <netdb.h>
#include <stdio.h>
#include <string.h>

#include "raftlog/peer/close_first.h"
#include "raftlog/peer/peer_socket.h"
#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/network.h"

struct peer_listener_pending {
    LIST_ENTRY(peer_listener_pending) link;
    struct peer_listener *listener;
    struct handshake *handshake;
    char from[INET6_ADDRSTRLEN + 8];
    uint8_t network[NETWORK_BYTES];
    size_t same_network; /* other handshakes from the same network */
};

static void link_pending(struct peer_listener_pending *pending)
{
    struct peer_listener *listener = pending->listener;
    struct peer_listener_pending *other;
    LIST_FOREACH (other, &listener->pending, link) {
        if (memcmp(other->network, pending->network, NETWORK_BYTES) == 0) {
            other->same_network++;
            pending->same_network++;
        }
    }
    LIST_INSERT_HEAD(&listener->pending, pending, link);
    listener->pending_count++;
}

static void unlink_pending(struct peer_listener_pending *pending)
{
    struct peer_listener *listener = pending->listener;
    LIST_REMOVE(pending, link);
    listener->pending_count--;
    struct peer_listener_pending *other;
    LIST_FOREACH (other, &listener->pending, link) {
        if (memcmp(other->network, pending->network, NETWORK_BYTES) == 0) {
            other->same_network--;
        }
    }
}

static void on_handshake_done(void *ctx, const struct handshake_result *result)
{
    struct peer_listener_pending *pending = ctx;
    struct peer_listener *listener = pending->listener;
    unlink_pending(pending);
    if (result->socket != NULL) {
        listener->accepted(listener->ctx, result);
    } else {
        listener->rejected(listener->ctx, pending->from, result);
    }
    free(pending);
}

/* A flood of connections evicts its own handshakes before those of real peers. */
static size_t eviction_rank(const struct peer_listener_pending *pending)
{
    return handshake_is_preauthenticated(pending->handshake) ? 0 : 1 + pending->same_network;
}

/* Evicts the oldest handshake of the highest rank. */
static void drop_one(struct peer_listener *listener)
{
    struct peer_listener_pending *oldest = LIST_FIRST(&listener->pending);
    struct peer_listener_pending *other;
    LIST_FOREACH (other, &listener->pending, link) {
        if (eviction_rank(other) >= eviction_rank(oldest)) {
            oldest = other;
        }
    }
    unlink_pending(oldest);
    handshake_cancel(oldest->handshake);
    listener->rejected(listener->ctx, oldest->from,
                       &(struct handshake_result){.error = UV_ECONNABORTED});
    free(oldest);
}

static void record_source(struct peer_listener_pending *pending, const uv_tcp_t *tcp)
{
    struct sockaddr_storage address;
    int address_len = sizeof address;
    char host[INET6_ADDRSTRLEN] = "?";
    unsigned port = 0;
    if (uv_tcp_getpeername(tcp, (struct sockaddr *)&address, &address_len) == 0) {
        if (address.ss_family == AF_INET6) {
            const struct sockaddr_in6 *v6 = (const struct sockaddr_in6 *)&address;
            uv_ip6_name(v6, host, sizeof host);
            port = ntohs(v6->sin6_port);
            memcpy(pending->network, &v6->sin6_addr, NETWORK_BYTES);
            network_from_address(pending->network);
        } else {
            const struct sockaddr_in *v4 = (const struct sockaddr_in *)&address;
            uv_ip4_name(v4, host, sizeof host);
            port = ntohs(v4->sin_port);
            memcpy(pending->network, &v4->sin_addr, sizeof v4->sin_addr);
        }
    }
    snprintf(pending->from, sizeof pending->from, "%s:%u", host, port);
}

static void accept_one(struct peer_listener *listener)
{
    uv_stream_t *server = (uv_stream_t *)&listener->tcp;
    listener->accepts++;
    struct peer_socket *socket = peer_socket_new(server->loop);
    if (uv_accept(server, peer_socket_stream(socket)) != 0) {
        peer_socket_close(socket);
        return;
    }
    peer_socket_tune(socket);
    if (listener->pending_count == PEER_LISTENER_PENDING_MAX) {
        drop_one(listener);
    }
    struct peer_listener_pending *pending = memory_new(sizeof *pending);
    pending->listener = listener;
    record_source(pending, &socket->tcp);
    link_pending(pending);
    pending->handshake = handshake_accept(socket, listener->self, on_handshake_done, pending);
}

static void on_connection(uv_stream_t *server, int status)
{
    struct peer_listener *listener = server->data;
    /* Without a free descriptor, libuv closes new connections by means of a spare one. It reports
     * this error only if that has failed too, and would then repeat the accept forever. */
    if (status == UV_EMFILE || status == UV_ENFILE) {
        listener->failed(listener->ctx, status);
    }
    if (status != 0) {
        return;
    }
    /* libuv 1.44 calls this until the backlog is empty, which a flood can prevent. It stops polling
     * while a connection is left unaccepted, and resumes with uv_accept(). */
    if (listener->accepts == PEER_LISTENER_ACCEPTS_MAX) {
        listener->has_deferred = true;
        return;
    }
    accept_one(listener);
}

void peer_listener_poll(struct peer_listener *listener)
{
    listener->accepts = 0;
    if (listener->has_deferred) {
        listener->has_deferred = false;
        accept_one(listener);
    }
}

static int bind_any(uv_tcp_t *tcp, uint16_t port)
{
    struct sockaddr_in6 v6;
    struct sockaddr_in v4;
    uv_ip6_addr("::", port, &v6);
    int rv = uv_tcp_bind(tcp, (const struct sockaddr *)&v6, 0);
    if (rv == UV_EAFNOSUPPORT || rv == UV_EADDRNOTAVAIL) { /* the host has no IPv6 */
        uv_ip4_addr("0.0.0.0", port, &v4);
        rv = uv_tcp_bind(tcp, (const struct sockaddr *)&v4, 0);
    }
    return rv;
}

static int bind_host(uv_tcp_t *tcp, const char *host, uint16_t port)
{
    char service[8];
    snprintf(service, sizeof service, "%u", (unsigned)port);
    uv_getaddrinfo_t resolve;
    const struct addrinfo hints = {.ai_family = AF_UNSPEC,
                                   .ai_socktype = SOCK_STREAM,
                                   .ai_flags = AI_NUMERICSERV | AI_PASSIVE};
    int rv = uv_getaddrinfo(tcp->loop, &resolve, NULL, host, service, &hints);
    if (rv != 0) {
        return rv;
    }
    rv = uv_tcp_bind(tcp, resolve.addrinfo->ai_addr, 0);
    uv_freeaddrinfo(resolve.addrinfo);
    return rv;
}

static void forget(uv_handle_t *handle)
{
    (void)handle;
}

int peer_listener_open(struct peer_listener *listener,
                       uv_loop_t *loop,
                       const char *host,
                       uint16_t port)
{
    ensure(uv_tcp_init(loop, &listener->tcp) == 0);
    listener->tcp.data = listener;
    int rv;
    if (host == NULL) {
        rv = bind_any(&listener->tcp, port);
    } else {
        rv = bind_host(&listener->tcp, host, port);
    }
    if (rv == 0) {
        rv = uv_listen((uv_stream_t *)&listener->tcp, PEER_LISTENER_BACKLOG, on_connection);
    }
    if (rv != 0) {
        uv_close((uv_handle_t *)&listener->tcp, forget);
        return rv;
    }
    listener->is_open = true;
    listener->close_first = close_first_open(&listener->tcp, CLOSE_FIRST_LISTENER);
    return 0;
}

static void on_closed(uv_handle_t *handle)
{
    struct peer_listener *listener = handle->data;
    listener->closed(listener->ctx);
}

void peer_listener_close(struct peer_listener *listener, void (*closed)(void *ctx))
{
    while (!LIST_EMPTY(&listener->pending)) {
        struct peer_listener_pending *pending = LIST_FIRST(&listener->pending);
        unlink_pending(pending);
        handshake_cancel(pending->handshake);
        free(pending);
    }
    listener->closed = closed;
    if (!listener->is_open) {
        closed(listener->ctx);
        return;
    }
    listener->is_open = false;
    close_first_close(listener->close_first);
    uv_close((uv_handle_t *)&listener->tcp, on_closed);
}
