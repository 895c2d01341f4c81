#include "server/http/desk.h"

#include <microhttpd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "rpc/ensure.h"
#include "server/http/audit_line.h"
#include "server/http/caller.h"
#include "server/http/exchange.h"
#include "server/http/incoming.h"
#include "server/http/limits.h"
#include "server/http/outgoing.h"
#include "server/http/tunnel.h"

struct desk {
    struct port_source source;
    struct port *port;
    struct MHD_Daemon *daemon;
    LIST_HEAD(, caller) callers;
    int conns_count;
    bool is_busy; /* it is in port.busy_desks */
    SLIST_ENTRY(desk) link;
    TAILQ_ENTRY(desk) busy_link;
};

/* ---- What the library calls ---- */

static void on_connection(void *ctx,
                          struct MHD_Connection *connection,
                          void **socket_context,
                          enum MHD_ConnectionNotificationCode code)
{
    struct desk *desk = ctx;
    if (code == MHD_CONNECTION_NOTIFY_STARTED) {
        struct caller *caller = caller_new(desk->port, &desk->source, connection);
        *socket_context = caller;
        LIST_INSERT_HEAD(&desk->callers, caller, desk_link);
        desk->conns_count++;
    } else {
        struct caller *caller = *socket_context;
        LIST_REMOVE(caller, desk_link);
        caller_leave(caller);
        desk->conns_count--;
    }
}

/* The library is about to take the query apart, in this very buffer. If the parameters do not fit
 * into the connection's memory, version 0.9.75 neither answers nor calls on_completed(). query.c
 * reads the exchange's copy, so the library needs none of them. */
static void hide_query(const char *target)
{
    char *mark = strchr((char *)(uintptr_t)target, '?');
    if (mark != NULL) {
        mark[1] = '\0';
    }
}

static void *on_target(void *ctx, const char *target, struct MHD_Connection *connection)
{
    (void)ctx;
    struct caller *caller =
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context;
    struct exchange *exchange = exchange_new(caller, target);
    caller->has_spoken = true;
    hide_query(target);
    return exchange;
}

static enum MHD_Result send_answer(struct exchange *exchange)
{
    return outgoing_queue(exchange) ? MHD_YES : MHD_NO;
}

static enum MHD_Result hold(struct exchange *exchange)
{
    exchange->port->held_count += !exchange->is_held;
    exchange->is_held = true;
    caller_hold(exchange->caller, exchange);
    return MHD_YES;
}

/* When a connection is resumed, the library repeats the call in which it was suspended. */
static enum MHD_Result on_request(void *ctx,
                                  struct MHD_Connection *connection,
                                  const char *url,
                                  const char *method,
                                  const char *version,
                                  const char *upload,
                                  size_t *upload_len,
                                  void **request_context)
{
    struct exchange *exchange = *request_context;
    (void)ctx;
    (void)connection;
    (void)url;
    (void)version;
    if (!exchange->is_begun) {
        incoming_head(exchange, method);
    }
    if (!exchange->is_admitted) {
        if (exchange->is_suspended) {
            return hold(exchange);
        }
        incoming_admit(exchange);
        return exchange->is_answered ? send_answer(exchange) : MHD_YES;
    }
    if (*upload_len > 0) {
        if (exchange->body.len % HTTP_PIECE_BYTES + *upload_len >= HTTP_PIECE_BYTES) {
            exchange_note_piece(exchange);
        }
        incoming_body(exchange, upload, *upload_len);
        *upload_len = 0;
        return MHD_YES;
    }
    if (!exchange->is_answered) {
        incoming_run(exchange);
    }
    return exchange->is_suspended ? hold(exchange) : send_answer(exchange);
}

static void on_completed(void *ctx,
                         struct MHD_Connection *connection,
                         void **request_context,
                         enum MHD_RequestTerminationCode code)
{
    struct exchange *exchange = *request_context;
    (void)ctx;
    (void)connection;
    (void)code;
    if (exchange != NULL) {
        if (exchange->is_answered && !exchange->is_logged) {
            audit_line_write(exchange); /* the client has hung up, but its change may be made */
        }
        caller_give_time(exchange->caller, false);
        if (exchange->caller->tunnel != NULL) {
            tunnel_wake(exchange->caller->tunnel);
        }
        exchange->port->held_count -= exchange->is_held;
        exchange_free(exchange);
        *request_context = NULL;
    }
}

/* The library must not decode paths: a decoded %2F would look like the end of a segment.
 * incoming.c decodes each segment by itself. */
static size_t keep_escapes(void *ctx, struct MHD_Connection *connection, char *text)
{
    (void)ctx;
    (void)connection;
    return strlen(text);
}

static void on_complaint(void *ctx, const char *format, va_list arguments)
    __attribute__((format(printf, 2, 0)));

static void on_complaint(void *ctx, const char *format, va_list arguments)
{
    struct port *port = ctx;
    char text[256];
    /* With each answer, the library tries options of TCP on the socket pair of a tunnel. */
    if (!log_has_level(LOG_LEVEL_DEBUG) ||
        (port->options.door->has_tls &&
         (strstr(format, "option") != NULL || strstr(format, "push the data") != NULL))) {
        return;
    }
    vsnprintf(text, sizeof text, format, arguments);
    struct log_sentence shown;
    log_limited(&port->complaints, LOG_LEVEL_DEBUG, "%s_complaint text=\"%s\"", port->options.name,
                log_sentence(&shown, span_from_cstr(text)));
}

/* ---- The desks of a port ---- */

static void line_up(struct port_source *source)
{
    struct desk *desk = (struct desk *)source;
    if (!desk->is_busy) {
        desk->is_busy = true;
        TAILQ_INSERT_TAIL(&desk->port->busy_desks, desk, busy_link);
        port_wake(desk->port);
    }
}

/* Returns NULL if the process has no descriptors left. */
static struct desk *open_desk(struct port *port)
{
    struct desk *desk = malloc(sizeof *desk);
    ensure(desk != NULL);
    *desk = (struct desk){.source = {line_up}, .port = port};
    desk->daemon = MHD_start_daemon(
        MHD_USE_EPOLL | MHD_ALLOW_SUSPEND_RESUME | MHD_USE_ERROR_LOG | MHD_USE_NO_LISTEN_SOCKET, 0,
        NULL, NULL, on_request, NULL, MHD_OPTION_EXTERNAL_LOGGER, on_complaint, port,
        MHD_OPTION_CONNECTION_MEMORY_LIMIT, port->options.head_bytes, MHD_OPTION_NOTIFY_CONNECTION,
        on_connection, desk, MHD_OPTION_NOTIFY_COMPLETED, on_completed, NULL,
        MHD_OPTION_URI_LOG_CALLBACK, on_target, NULL, MHD_OPTION_UNESCAPE_CALLBACK, keep_escapes,
        NULL, MHD_OPTION_END);
    if (desk->daemon == NULL) {
        free(desk);
        return NULL;
    }
    int fd = MHD_get_daemon_info(desk->daemon, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd;
    port_watch(port, fd, EPOLLIN, &desk->source);
    SLIST_INSERT_HEAD(&port->desks, desk, link);
    return desk;
}

struct caller *desk_take(struct port *port, int fd, const struct sockaddr *from, socklen_t from_len)
{
    struct desk *desk = SLIST_FIRST(&port->desks);
    while (desk != NULL && desk->conns_count >= DESK_CONNECTIONS) {
        desk = SLIST_NEXT(desk, link);
    }
    desk = desk != NULL ? desk : open_desk(port);
    if (desk == NULL) {
        close(fd);
        return NULL;
    }
    if (MHD_add_connection(desk->daemon, fd, from, from_len) != MHD_YES) {
        return NULL;
    }
    line_up(&desk->source);
    return LIST_FIRST(&desk->callers);
}

void desk_run_next(struct port *port)
{
    MHD_UNSIGNED_LONG_LONG wait_ms;
    struct desk *desk = TAILQ_FIRST(&port->busy_desks);
    if (desk == NULL) {
        return;
    }
    TAILQ_REMOVE(&port->busy_desks, desk, busy_link);
    desk->is_busy = false;
    for (struct caller *caller = LIST_FIRST(&desk->callers); caller != NULL;
         caller = LIST_NEXT(caller, desk_link)) {
        caller_refuse_tls(caller);
    }
    ensure(MHD_run(desk->daemon) == MHD_YES);
    for (struct caller *caller = LIST_FIRST(&desk->callers); caller != NULL;
         caller = LIST_NEXT(caller, desk_link)) {
        caller_tell_end(caller);
    }
    /* The library has no timeouts of its own, so it names one only if it has more to do now. */
    if (MHD_get_timeout(desk->daemon, &wait_ms) == MHD_YES) {
        line_up(&desk->source);
    }
}

void desk_close_all(struct port *port)
{
    TAILQ_INIT(&port->busy_desks);
    while (!SLIST_EMPTY(&port->desks)) {
        struct desk *desk = SLIST_FIRST(&port->desks);
        SLIST_REMOVE_HEAD(&port->desks, link);
        MHD_stop_daemon(desk->daemon);
        free(desk);
    }
}
