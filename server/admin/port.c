#include "server/admin/port.h"

#include <microhttpd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "rpc/ensure.h"
#include "server/admin/audit_line.h"
#include "server/admin/exchange.h"
#include "server/admin/incoming.h"
#include "server/admin/limits.h"
#include "server/admin/listen.h"
#include "server/admin/metrics/status.h"
#include "server/server.h"
#include "server/system/clock.h"

/* ---- Connections and their time ---- */

static int64_t now_of(const struct admin *admin)
{
    return (int64_t)uv_now(&admin->server->loop);
}

static void unlink_conn(struct admin *admin, struct admin_conn *conn)
{
    if (!conn->is_linked) {
        return;
    }
    *(conn->prev != NULL ? &conn->prev->next : &admin->first) = conn->next;
    *(conn->next != NULL ? &conn->next->prev : &admin->last) = conn->prev;
    conn->is_linked = false;
}

static void give_time(struct admin *admin, struct admin_conn *conn)
{
    unlink_conn(admin, conn);
    conn->since_ms = now_of(admin);
    conn->prev = admin->last;
    conn->next = NULL;
    *(conn->prev != NULL ? &conn->prev->next : &admin->first) = conn;
    admin->last = conn;
    conn->is_linked = true;
}

static int64_t due_ms(const struct admin *admin, const struct admin_conn *conn)
{
    return conn->since_ms + admin->server->config->admin_timeout_ms;
}

/* The library cannot be told to close a connection, but closes it when its socket has ended. */
static void end_conn(struct admin *admin, struct admin_conn *conn)
{
    unlink_conn(admin, conn);
    shutdown(conn->fd, SHUT_RDWR);
}

static void end_late(struct admin *admin)
{
    while (admin->first != NULL && due_ms(admin, admin->first) <= now_of(admin)) {
        end_conn(admin, admin->first);
        admin->counters.limit_time++;
    }
}

static bool is_full(const struct admin *admin)
{
    return admin->conns_count >= (size_t)admin->server->config->admin_connections_max;
}

static void end_silent(struct admin *admin)
{
    int64_t since_ms = now_of(admin) - ADMIN_SILENT_MS;
    struct admin_conn *conn = is_full(admin) ? admin->first : NULL;
    while (conn != NULL && conn->since_ms <= since_ms) {
        struct admin_conn *next = conn->next;
        if (!conn->is_waiting) {
            end_conn(admin, conn);
            admin->counters.limit_silent++;
        }
        conn = next;
    }
}

static void count_in(struct admin *admin)
{
    admin->counters.connections++;
    admin->conns_count++;
    if (admin->conns_count == (size_t)admin->server->config->admin_connections_max) {
        admin->counters.limit_connections++;
        log_limited(&admin->limits, LOG_LEVEL_WARN,
                    "limit key=admin.max.connections effect=\"further ones wait\" limit=%zu",
                    admin->conns_count);
    }
}

static void on_connection(void *ctx,
                          struct MHD_Connection *connection,
                          void **socket_context,
                          enum MHD_ConnectionNotificationCode code)
{
    struct admin *admin = ctx;
    if (code == MHD_CONNECTION_NOTIFY_STARTED) {
        struct admin_conn *conn = calloc(1, sizeof *conn);
        ensure(conn != NULL);
        conn->fd =
            MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
        conn->admin = admin;
        *socket_context = conn;
        give_time(admin, conn);
        count_in(admin);
    } else {
        unlink_conn(admin, *socket_context);
        free(*socket_context);
        *socket_context = NULL;
        admin->conns_count--;
    }
}

static struct admin_conn *conn_of(struct MHD_Connection *connection)
{
    return MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context;
}

/* ---- Requests ---- */

static void *on_target(void *ctx, const char *target, struct MHD_Connection *connection)
{
    return exchange_new(ctx, connection, target);
}

static void count_answer(struct admin_counters *counters, const struct exchange *exchange)
{
    counters->requests++;
    counters->redirected += exchange->status == MHD_HTTP_TEMPORARY_REDIRECT;
    counters->unavailable += exchange->status == MHD_HTTP_SERVICE_UNAVAILABLE;
    counters->limit_body_bytes += exchange->status == MHD_HTTP_CONTENT_TOO_LARGE;
}

/* A backup may take any time, as long as each piece comes in time. */
static void note_piece(const struct exchange *exchange)
{
    struct admin_conn *conn = conn_of(exchange->connection);
    if (exchange->has_backup && conn->is_linked) {
        conn->is_waiting = true;
        give_time(conn->admin, conn);
    }
}

static ssize_t read_piece(void *ctx, uint64_t at, char *to, size_t most)
{
    const struct exchange *exchange = ctx;
    const struct buf *text = &exchange->text;
    note_piece(exchange);
    size_t len = text->len - at < most ? text->len - at : most;
    memcpy(to, text->data + at, len);
    return (ssize_t)len;
}

/* The library sends one piece each time that it runs. The exchange outlives the sending. */
static struct MHD_Response *response_of(struct exchange *exchange)
{
    const struct buf *text = &exchange->text;
    if (text->len <= ADMIN_PIECE_BYTES) {
        return MHD_create_response_from_buffer(text->len, text->data, MHD_RESPMEM_PERSISTENT);
    }
    return MHD_create_response_from_callback(text->len, ADMIN_PIECE_BYTES, read_piece, exchange,
                                             NULL);
}

static enum MHD_Result queue(struct admin *admin, struct exchange *exchange)
{
    struct MHD_Response *response = response_of(exchange);
    ensure(response != NULL);
    if (exchange->type != NULL) {
        MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, exchange->type);
    }
    if (exchange->location != NULL) {
        MHD_add_response_header(response, MHD_HTTP_HEADER_LOCATION, exchange->location);
    }
    if (exchange->allow != NULL) {
        MHD_add_response_header(response, MHD_HTTP_HEADER_ALLOW, exchange->allow);
    }
    if (exchange->retry_later) {
        MHD_add_response_header(response, MHD_HTTP_HEADER_RETRY_AFTER, "1");
    }
    MHD_add_response_header(response, MHD_HTTP_HEADER_CACHE_CONTROL, "no-store");
    enum MHD_Result result = MHD_queue_response(exchange->connection, exchange->status, response);
    MHD_destroy_response(response);
    count_answer(&admin->counters, exchange);
    audit_line_write(exchange);
    return result;
}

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
    (void)connection;
    (void)url;
    (void)version;
    if (!exchange->is_begun) {
        incoming_head(exchange, method);
        return exchange->is_answered ? queue(ctx, exchange) : MHD_YES;
    }
    if (*upload_len > 0) {
        if (exchange->body.len % ADMIN_PIECE_BYTES + *upload_len >= ADMIN_PIECE_BYTES) {
            note_piece(exchange);
        }
        incoming_body(exchange, upload, *upload_len);
        *upload_len = 0;
        return MHD_YES;
    }
    if (!exchange->is_answered) {
        incoming_run(exchange);
    }
    if (exchange->is_suspended) {
        struct admin_conn *conn = conn_of(exchange->connection);
        conn->is_waiting = true;
        if (conn->is_linked) { /* a scraper may have left it idle for nearly all its time */
            give_time(ctx, conn);
        }
        MHD_suspend_connection(exchange->connection);
        return MHD_YES;
    }
    return queue(ctx, exchange);
}

static void on_completed(void *ctx,
                         struct MHD_Connection *connection,
                         void **request_context,
                         enum MHD_RequestTerminationCode code)
{
    struct admin *admin = ctx;
    (void)code;
    struct exchange *exchange = *request_context;
    if (exchange != NULL) {
        exchange_free(exchange);
        *request_context = NULL;
    }
    struct admin_conn *conn = conn_of(connection);
    if (conn != NULL && conn->is_linked) {
        conn->is_waiting = false;
        give_time(admin, conn);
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
    struct admin *admin = ctx;
    char text[256];
    vsnprintf(text, sizeof text, format, arguments);
    struct log_sentence shown;
    log_limited(&admin->complaints, LOG_LEVEL_DEBUG, "admin_complaint text=\"%s\"",
                log_sentence(&shown, span_from_cstr(text)));
}

/* ---- In the loop ---- */

static void run(struct admin *admin)
{
    MHD_UNSIGNED_LONG_LONG wait_ms;
    bool was_full = is_full(admin);
    ensure(MHD_run(admin->daemon) == MHD_YES);
    if (MHD_get_timeout(admin->daemon, &wait_ms) == MHD_YES) {
        /* Go on in the next turn of the loop at the earliest, however much there is to read. */
        alarm_ask(&admin->alarm, now_of(admin) + 1 + (int64_t)(wait_ms < 1000 ? wait_ms : 1000));
    }
    if (admin->first != NULL) {
        alarm_ask(&admin->alarm, due_ms(admin, admin->first));
    }
    if (is_full(admin)) {
        alarm_ask(&admin->alarm, now_of(admin) + ADMIN_SILENT_MS);
    } else if (was_full) {
        /* The library looks at the connections that wait only when it runs again. */
        alarm_ask(&admin->alarm, now_of(admin) + 1);
    }
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
    (void)status;
    (void)events;
    run(poll->data);
}

static void on_alarm(void *ctx)
{
    struct admin *admin = ctx;
    end_late(admin);
    end_silent(admin);
    run(admin);
}

static void report(void *ctx)
{
    status_log(ctx);
}

static void close_port(void *ctx)
{
    struct admin *admin = ctx;
    MHD_stop_daemon(admin->daemon);
    ensure(admin->first == NULL);
    uv_close((uv_handle_t *)&admin->poll, NULL);
    alarm_close(&admin->alarm);
}

bool port_open(struct admin *admin, struct server *server, char *message, size_t message_len)
{
    const struct config *config = server->config;
    memset(admin, 0, sizeof *admin);
    admin->server = server;
    admin->started_ms = clock_wall_ms();
    server->part = (struct server_part){.report = report, .ctx = admin};
    if (!config->has_admin) {
        return true;
    }
    int fd = listen_open(&config->admin, message, message_len);
    if (fd < 0) {
        return false;
    }
    admin->daemon = MHD_start_daemon(
        MHD_USE_EPOLL | MHD_ALLOW_SUSPEND_RESUME | MHD_USE_ERROR_LOG, 0, NULL, NULL, on_request,
        admin, MHD_OPTION_EXTERNAL_LOGGER, on_complaint, admin, MHD_OPTION_LISTEN_SOCKET, fd,
        MHD_OPTION_CONNECTION_LIMIT, (unsigned)config->admin_connections_max,
        MHD_OPTION_CONNECTION_MEMORY_LIMIT, (size_t)ADMIN_HEAD_BYTES, MHD_OPTION_NOTIFY_CONNECTION,
        on_connection, admin, MHD_OPTION_NOTIFY_COMPLETED, on_completed, admin,
        MHD_OPTION_URI_LOG_CALLBACK, on_target, admin, MHD_OPTION_UNESCAPE_CALLBACK, keep_escapes,
        NULL, MHD_OPTION_END);
    ensure(admin->daemon != NULL);
    int epoll_fd = MHD_get_daemon_info(admin->daemon, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd;
    ensure(uv_poll_init(&server->loop, &admin->poll, epoll_fd) == 0);
    admin->poll.data = admin;
    ensure(uv_poll_start(&admin->poll, UV_READABLE, on_readable) == 0);
    alarm_init(&admin->alarm, &server->loop, on_alarm, admin);
    server->part.close = close_port;
    log_event(LOG_LEVEL_INFO, "listening listener=admin host=%s port=%u advertised=%s:%u",
              config->admin.host[0] == '\0' ? "*" : config->admin.host, config->admin.port,
              config->admin_redirect.host, config->admin_redirect.port);
    return true;
}
