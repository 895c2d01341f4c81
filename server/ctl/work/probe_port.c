#include "server/ctl/work/probe_port.h"

#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/work/worker.h"
#include "server/system/http_parser.h"
#include "server/system/listen_socket.h"

enum {
    ROUND_MS = 10,
    ROUND_ACCEPTS = 8,
    CONNS_MAX = 32, /* a further one replaces the oldest, so idle clients cannot block a probe */
    CONN_ROUNDS_MAX = 3000,
    HEAD_BYTES = 8 << 10,
    BACKLOG = 256,
};

struct probe_conn {
    int fd;
    int rounds_left; /* 0: the entry is free */
    struct parser parser;
    size_t parsed, received;
    uint8_t head[HEAD_BYTES];
};

struct probe_port {
    uv_timer_t timer; /* runs while there are connections */
    uv_poll_t poll;   /* runs otherwise */
    const struct worker *worker;
    int fd;
    struct probe_conn conns[CONNS_MAX];
};

/* ---- Requests ---- */

/* Returns the status line's code and phrase. */
static const char *route(const struct worker *worker, struct span target, struct buf *body)
{
    const uint8_t *query = memchr(target.data, '?', target.len);
    struct span path = query == NULL ? target : span_of(target.data, (size_t)(query - target.data));
    const char *problem = NULL;
    if (span_equal(path, SPAN_LITERAL("/metrics"))) {
        stats_write_metrics(worker, body);
        return "200 OK";
    }
    if (span_equal(path, SPAN_LITERAL("/readyz"))) {
        problem = stats_unready_reason(worker);
    } else if (!span_equal(path, SPAN_LITERAL("/livez"))) {
        static const char hint[] = "unknown path; use /readyz, /livez or /metrics\n";
        buf_append(body, hint, sizeof hint - 1);
        return "404 Not Found";
    }

    const char *line = problem == NULL ? "ok" : problem;
    buf_append(body, line, strlen(line));
    buf_put_u8(body, '\n');
    return problem == NULL ? "200 OK" : "503 Service Unavailable";
}

/* The response is small, so it fits into the empty send buffer. */
static void respond(const struct worker *worker, int fd, const struct parser_part *request)
{
    struct buf body = BUF_EMPTY;
    char head[256];
    bool is_get = span_equal(request->method, SPAN_LITERAL("GET"));
    bool is_allowed = is_get || span_equal(request->method, SPAN_LITERAL("HEAD"));
    const char *status;
    if (request->error != NULL) {
        status = "400 Bad Request";
    } else if (!is_allowed) {
        status = "405 Method Not Allowed";
    } else {
        status = route(worker, request->target, &body);
    }

    int len = snprintf(head, sizeof head,
                       "HTTP/1.1 %s\r\nContent-Type: text/plain; version=0.0.4; charset=utf-8\r\n"
                       "Content-Length: %zu\r\nAllow: GET, HEAD\r\nConnection: close\r\n\r\n",
                       status, body.len);
    struct iovec parts[] = {{head, (size_t)len}, {body.data, is_get ? body.len : 0}};
    sendmsg(fd, &(struct msghdr){.msg_iov = parts, .msg_iovlen = 2}, MSG_NOSIGNAL);
    buf_close(&body);
}

/* Returns whether the request is still incomplete. */
static bool serve(const struct worker *worker, struct probe_conn *conn)
{
    ssize_t count = recv(conn->fd, conn->head + conn->received, HEAD_BYTES - conn->received, 0);
    if (count <= 0) {
        return count < 0 && errno == EAGAIN;
    }
    conn->received += (size_t)count;
    struct span bytes = span_of(conn->head + conn->parsed, conn->received - conn->parsed);
    struct parser_part request;
    if (parser_next(&conn->parser, &bytes, &request) == PARSER_MORE) {
        conn->parsed = conn->received - bytes.len;
        return conn->received < HEAD_BYTES;
    }
    respond(worker, conn->fd, &request);
    return false;
}

/* ---- Connections ---- */

static void close_conn(struct probe_conn *conn)
{
    if (conn->rounds_left > 0) {
        listen_socket_close(conn->fd);
        conn->rounds_left = 0;
    }
}

/* Takes a free entry, or else that of the oldest connection. */
static void add_conn(struct probe_port *port, int fd)
{
    struct probe_conn *conn = port->conns;
    for (size_t i = 1; i < CONNS_MAX; i++) {
        if (port->conns[i].rounds_left < conn->rounds_left) {
            conn = &port->conns[i];
        }
    }
    close_conn(conn);
    *conn = (struct probe_conn){.fd = fd, .rounds_left = CONN_ROUNDS_MAX};
    parser_init(&conn->parser, HEAD_BYTES);
}

static void on_connection(uv_poll_t *poll, int status, int events);

static void on_round(uv_timer_t *timer)
{
    struct probe_port *port = timer->data;
    struct sockaddr_storage from;
    bool is_idle = true;
    for (int i = 0; i < ROUND_ACCEPTS; i++) {
        int fd = listen_socket_accept(port->fd, &from);
        if (fd < 0) {
            break;
        }
        add_conn(port, fd);
    }

    for (struct probe_conn *conn = port->conns; conn < port->conns + CONNS_MAX; conn++) {
        bool stays_open = false;
        if (conn->rounds_left > 1) {
            stays_open = serve(port->worker, conn);
        }
        if (stays_open) {
            conn->rounds_left--;
            is_idle = false;
        } else {
            close_conn(conn);
        }
    }
    if (is_idle) {
        uv_timer_stop(timer);
        uv_poll_start(&port->poll, UV_READABLE, on_connection);
    }
}

static void on_connection(uv_poll_t *poll, int status, int events)
{
    struct probe_port *port = poll->data;
    (void)status;
    (void)events;
    uv_poll_stop(poll);
    uv_timer_start(&port->timer, on_round, ROUND_MS, ROUND_MS);
}

/* ---- The port ---- */

/* Listens at the host's first usable address. Returns the descriptor, or -1 and [*problem]. */
static int listen_at(const char *host, uint16_t port, const char **problem)
{
    struct addrinfo *found;
    char service[8];
    int fd = -1;
    snprintf(service, sizeof service, "%u", port);
    int error = getaddrinfo(host, service, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &found);
    if (error != 0) {
        *problem = gai_strerror(error);
        return -1;
    }
    for (const struct addrinfo *at = found; at != NULL && fd < 0; at = at->ai_next) {
        fd = listen_socket_at(at->ai_addr, BACKLOG);
    }
    *problem = strerror(errno);
    freeaddrinfo(found);
    return fd;
}

struct probe_port *probe_port_new(struct worker *worker)
{
    const struct endpoint *at = &worker->options.metrics_address;
    const char *problem;
    int fd = listen_at(at->host[0] == '\0' ? "::" : at->host, at->port, &problem);
    if (fd < 0 && at->host[0] == '\0') { /* the machine may lack IPv6 */
        fd = listen_at("0.0.0.0", at->port, &problem);
    }
    if (fd < 0) {
        terminal_print_to(
            stderr,
            "rosterctl work: cannot listen on %s:%u: %s. Choose another --metrics-address.\n",
            at->host, at->port, problem);
        return NULL;
    }

    struct probe_port *port = memory_new(sizeof *port);
    port->worker = worker;
    port->fd = fd;
    uv_timer_init(&worker->loop, &port->timer);
    ensure(uv_poll_init(&worker->loop, &port->poll, fd) == 0);
    port->timer.data = port;
    port->poll.data = port;
    uv_poll_start(&port->poll, UV_READABLE, on_connection);
    return port;
}

static void on_timer_closed(uv_handle_t *timer)
{
    free(timer->data);
}

static void on_poll_closed(uv_handle_t *poll)
{
    struct probe_port *port = poll->data;
    for (size_t i = 0; i < CONNS_MAX; i++) {
        close_conn(&port->conns[i]);
    }
    listen_socket_close(port->fd);
    uv_close((uv_handle_t *)&port->timer, on_timer_closed);
}

void probe_port_free(struct probe_port *port)
{
    if (port != NULL) {
        uv_timer_stop(&port->timer);
        uv_close((uv_handle_t *)&port->poll, on_poll_closed);
    }
}
