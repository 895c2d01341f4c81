#include "server/net/listener.h"

#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "server/net/loop_budget.h"
#include "server/system/listen_socket.h"
#include "server/system/socket_priority.h"

enum { RETRY_MS = 100 };

/* ---- Binding ---- */

static const char *advice(int error)
{
    switch (error) {
        case UV_EADDRINUSE:
            return "; another process uses this port";
        case UV_EACCES:
            return "; ports below 1024 need the capability CAP_NET_BIND_SERVICE";
        case UV_EADDRNOTAVAIL:
            return "; this machine does not have the address";
        default:
            return "";
    }
}

/* Returns 0 or a libuv error. */
static int bind_address(struct listener *listener,
                        const struct listener_spec *spec,
                        const struct sockaddr *address)
{
    if (listener->count == LISTENER_SOCKETS_MAX) {
        return UV_EMFILE;
    }
    int fd = listen_socket_at(address, spec->backlog);
    if (fd < 0) {
        return -errno;
    }
    listener->sockets[listener->count++] =
        (struct listener_socket){.fd = fd, .backlog = spec->backlog, .config = spec->config};
    return 0;
}

static bool is_unavailable(int error)
{
    return error == UV_EAFNOSUPPORT || error == UV_EADDRNOTAVAIL || error == UV_EINVAL;
}

/* The address "::" also accepts IPv4. A machine without IPv6 only has "0.0.0.0". */
static int bind_wildcard(struct listener *listener, const struct listener_spec *spec)
{
    struct sockaddr_in6 v6;
    struct sockaddr_in v4;
    ensure(uv_ip6_addr("::", spec->at->port, &v6) == 0);
    ensure(uv_ip4_addr("0.0.0.0", spec->at->port, &v4) == 0);
    int error = bind_address(listener, spec, (const struct sockaddr *)&v6);
    if (is_unavailable(error)) {
        error = bind_address(listener, spec, (const struct sockaddr *)&v4);
    }
    return error;
}

/* Skips unavailable addresses, because "localhost" may resolve to ::1 even without IPv6. */
static int bind_resolved(struct listener *listener,
                         const struct listener_spec *spec,
                         const struct addrinfo *found)
{
    size_t before = listener->count;
    int error = 0;
    for (; found != NULL; found = found->ai_next) {
        error = bind_address(listener, spec, found->ai_addr);
        if (error != 0 && !is_unavailable(error)) {
            while (listener->count > before) {
                listener->count--;
                listen_socket_close(listener->sockets[listener->count].fd);
            }
            return error;
        }
    }
    return listener->count > before ? 0 : error;
}

bool listener_bind(struct listener *listener,
                   const struct listener_spec *spec,
                   char *message,
                   size_t message_len)
{
    const char *host = spec->at->host;
    char port[8];
    snprintf(port, sizeof port, "%u", spec->at->port);

    int error;
    if (host[0] == '\0') {
        error = bind_wildcard(listener, spec);
    } else {
        struct addrinfo hints = {.ai_family = AF_UNSPEC,
                                 .ai_socktype = SOCK_STREAM,
                                 .ai_flags = AI_PASSIVE | AI_NUMERICSERV};
        struct addrinfo *found;
        int resolve_error = getaddrinfo(host, port, &hints, &found);
        if (resolve_error != 0) {
            snprintf(message, message_len, "%s%s:%s: cannot resolve the host: %s; %s", spec->label,
                     host, port, gai_strerror(resolve_error), spec->hint);
            return false;
        }
        error = bind_resolved(listener, spec, found);
        freeaddrinfo(found);
    }

    if (error != 0) {
        snprintf(message, message_len, "%s%s:%s: %s%s; %s", spec->label, host, port,
                 uv_strerror(error), advice(error), spec->hint);
    }
    return error == 0;
}

void listener_log_open(const struct config_listener *config,
                       const struct endpoint *at,
                       const struct endpoint *advertised)
{
    log_event(LOG_LEVEL_INFO, "listening listener=%s host=%s port=%u advertised=%s:%u protocol=%s",
              config->name, at->host[0] == '\0' ? "*" : at->host, at->port, advertised->host,
              advertised->port, config->protocol);
}

/* ---- Accepting ---- */

static void on_readable(uv_poll_t *poll, int status, int events);

static void update_polling(struct listener *listener)
{
    bool awaits_retry = listener->retry.at_ms != INT64_MAX;
    bool must_poll = !listener->is_paused && !awaits_retry;
    if (must_poll == listener->is_polling) {
        return;
    }
    listener->is_polling = must_poll;
    for (size_t i = 0; i < listener->count; i++) {
        uv_poll_t *poll = &listener->sockets[i].poll;
        if (must_poll) {
            ensure(uv_poll_start(poll, UV_READABLE, on_readable) == 0);
        } else {
            ensure(uv_poll_stop(poll) == 0);
        }
    }
}

static void on_retry(void *ctx)
{
    update_polling(ctx);
}

static void report_error(struct listener *listener, const struct listener_socket *socket, int error)
{
    if (error == EMFILE || error == ENFILE) {
        ++*listener->protocol.file_descriptors_exhausted;
        log_limited(&listener->errors, LOG_LEVEL_ERROR,
                    "file_descriptors_exhausted listener=%s effect=\"new connections are closed\" "
                    "error=\"%s\"",
                    socket->config->name, strerror(error));
    } else {
        ++*listener->protocol.accept_failed;
        log_limited(&listener->errors, LOG_LEVEL_ERROR, "accept_failed listener=%s error=\"%s\"",
                    socket->config->name, strerror(error));
    }
}

/* Handles the errno value of an accept. Returns whether the socket may have more connections. */
static bool handle_error(struct listener *listener, const struct listener_socket *socket, int error)
{
    if (error == EAGAIN) {
        return false;
    }
    bool is_transient = error == ECONNABORTED || error == EINTR;
    if (is_transient) {
        return true;
    }
    report_error(listener, socket, error);

    /* Make clients turn to another node. While one of its connections awaits a first response,
     * Kafka's Java client may send nothing to the other nodes either, and so lose its session. */
    for (size_t i = 0; i < listener->count; i++) {
        listen_socket_reset_backlog(listener->sockets[i].fd, listener->sockets[i].backlog);
    }

    /* Clients reconnect at once, and an error may persist. Neither must keep the loop busy. */
    alarm_schedule(&listener->retry, (int64_t)uv_now(socket->poll.loop) + RETRY_MS);
    update_polling(listener);
    return false;
}

static void offer(struct listener *listener, struct listener_conn conn)
{
    bool is_taken = listener->protocol.accept(listener->protocol.ctx, &conn);
    listener->has_deferred = !is_taken;
    if (listener->has_deferred) {
        listener->deferred = conn;
        listener_pause(listener);
    }
}

/* Returns whether the socket may have more connections. */
static bool accept_one(struct listener *listener, const struct listener_socket *socket)
{
    struct sockaddr_storage from;
    int fd = listen_socket_accept(socket->fd, &from);
    if (fd < 0) {
        return handle_error(listener, socket, errno);
    }
    socket_priority_raise(fd);
    offer(listener,
          (struct listener_conn){fd, address_of((struct sockaddr *)&from), socket->config});
    return true;
}

/* Tries all sockets, so that a flood on one cannot use up a limit that they share. Polling is
 * level-triggered, so the next loop iteration accepts what is left. */
static void on_readable(uv_poll_t *poll, int status, int events)
{
    struct listener *listener = poll->data;
    bool is_drained[LISTENER_SOCKETS_MAX] = {false};
    size_t drained = 0;
    int accepted = 0;
    (void)status;
    (void)events;

    while (drained < listener->count && accepted < LOOP_BUDGET_ACCEPTS) {
        if (!listener->is_polling) {
            return; /* the protocol has paused the listener, or an accept has failed */
        }
        size_t i = listener->next;
        listener->next = (i + 1) % listener->count;
        if (is_drained[i]) {
            continue;
        }
        if (accept_one(listener, &listener->sockets[i])) {
            accepted++;
        } else {
            is_drained[i] = true;
            drained++;
        }
    }
}

void listener_pause(struct listener *listener)
{
    listener->is_paused = true;
    update_polling(listener);
}

void listener_resume(struct listener *listener)
{
    listener->is_paused = false;
    if (listener->has_deferred) {
        offer(listener, listener->deferred);
    }
    update_polling(listener);
}

size_t listener_backlog(const struct listener *listener)
{
    size_t count = 0;
    for (size_t i = 0; i < listener->count; i++) {
        count += listen_socket_backlog(listener->sockets[i].fd);
    }
    return count;
}

/* ---- Life cycle ---- */

void listener_start(struct listener *listener, uv_loop_t *loop, struct listener_protocol protocol)
{
    listener->protocol = protocol;
    alarm_init(&listener->retry, loop, on_retry, listener);
    for (size_t i = 0; i < listener->count; i++) {
        struct listener_socket *socket = &listener->sockets[i];
        ensure(uv_poll_init(loop, &socket->poll, socket->fd) == 0);
        socket->poll.data = listener;
    }
    update_polling(listener);
}

void listener_stop(struct listener *listener)
{
    while (listener->count > 0) {
        listener->count--;
        struct listener_socket *socket = &listener->sockets[listener->count];
        uv_close((uv_handle_t *)&socket->poll, NULL);
        listen_socket_close(socket->fd);
    }
    if (listener->has_deferred) {
        listener->has_deferred = false;
        listen_socket_close(listener->deferred.fd);
    }
    alarm_close(&listener->retry);
}
