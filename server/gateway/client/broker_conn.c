/* Events only add a connection to the ready queue. All work runs from that queue. */
#include <errno.h>
#include <netinet/tcp.h>
#include <unistd.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/kafka/frame.h"
#include "server/gateway/client/broker_conn_state.h"
#include "server/system/tasks/lazy_free.h"

static void serve_some(uv_idle_t *idle);

static void schedule(void *ctx)
{
    struct broker_conn *conn = ctx;
    if (!conn->is_due && conn->phase != BROKER_CONN_CLOSED) {
        conn->is_due = true;
        TAILQ_INSERT_TAIL(&conn->conns->due, conn, in_due);
        ensure(uv_idle_start(&conn->conns->idle, serve_some) == 0);
    }
}

/* ---- Timeouts ---- */

static void on_timer(uv_timer_t *timer)
{
    struct broker_conn *conn = timer->data;
    conn->has_timed_out = true;
    schedule(conn);
}

static void set_timeout(struct broker_conn *conn, int64_t ms)
{
    conn->has_timed_out = false;
    ensure(uv_timer_start(&conn->timer, on_timer, (uint64_t)ms, 0) == 0);
}

static void time_first_request(struct broker_conn *conn)
{
    const struct broker_conn_request *first = TAILQ_FIRST(&conn->requests);
    conn->has_timed_out = false;
    uv_timer_stop(&conn->timer);
    if (first != NULL) {
        set_timeout(conn, first->response.timeout_ms > 0 ? first->response.timeout_ms
                                                         : conn->conns->config->gateway_request_ms);
    }
}

/* ---- The socket ---- */

static void on_poll(uv_poll_t *poll, int status, int events)
{
    struct broker_conn *conn = poll->data;
    (void)events;
    if (status < 0) { /* libuv stopped polling; the next socket call gets the error */
        conn->events = 0;
    }
    schedule(conn);
}

static void watch(struct broker_conn *conn, int events)
{
    if (events != conn->events) {
        conn->events = events;
        ensure(uv_poll_start(conn->poll, events, on_poll) == 0);
    }
}

static void free_poll(uv_handle_t *poll)
{
    free(poll);
}

static void disconnect(struct broker_conn *conn)
{
    if (conn->socket >= 0) {
        uv_close((uv_handle_t *)conn->poll, free_poll);
        close(conn->socket);
        conn->socket = -1;
        conn->events = 0;
    }
}

void broker_conn_fail(struct broker_conn *conn, enum upstream_error error, const char *detail)
{
    struct broker_conns *conns = conn->conns;
    if (error != UPSTREAM_ERROR_CLOSED) {
        upstream_error_log(&conns->hints, (int64_t)uv_now(conns->loop), error, &conn->broker,
                           detail);
    }
    dns_lookup_cancel(&conn->lookup);
    disconnect(conn);
    conn->phase = BROKER_CONN_FAILED;
    conn->error = error;
    schedule(conn);
}

/* ---- Connecting ---- */

static void on_resolved(struct dns_lookup *lookup)
{
    struct broker_conn *conn = (struct broker_conn *)lookup;
    conn->phase = BROKER_CONN_DIALING;
    schedule(conn);
    if (lookup->count == 0) {
        broker_conn_fail(conn, UPSTREAM_ERROR_DNS, lookup->failure);
    }
}

static void skip_address(struct broker_conn *conn, int error)
{
    disconnect(conn);
    conn->phase = BROKER_CONN_DIALING;
    schedule(conn);
    if (conn->tried == conn->lookup.count) {
        broker_conn_fail(conn, UPSTREAM_ERROR_CONNECT, strerror(error));
    }
}

/* The connect timeout is split between the addresses, so that one cannot use it all. */
static void dial(struct broker_conn *conn)
{
    const union dns_lookup_address *address = &conn->lookup.address[conn->tried++];
    int family = address->any.sa_family;
    conn->socket = socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (conn->socket < 0) {
        skip_address(conn, errno);
        return;
    }
    conn->poll = memory_alloc(sizeof *conn->poll);
    ensure(uv_poll_init(conn->conns->loop, conn->poll, conn->socket) == 0);
    conn->poll->data = conn;
    setsockopt(conn->socket, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));

    socklen_t size = family == AF_INET ? sizeof address->v4 : sizeof address->v6;
    int result = connect(conn->socket, &address->any, size);
    if (result != 0 && errno != EINPROGRESS) {
        skip_address(conn, errno);
        return;
    }
    conn->phase = BROKER_CONN_CONNECTING;
    set_timeout(conn, conn->conns->config->gateway_connect_ms / conn->lookup.count);
    watch(conn, UV_WRITABLE);
}

void broker_conn_open(struct broker_conn *conn)
{
    conn->phase = BROKER_CONN_OPEN;
    conn->has_connected = true;
    time_first_request(conn);
}

static void end_connecting(struct broker_conn *conn)
{
    struct broker_conns *conns = conn->conns;
    union dns_lookup_address peer;
    int error = 0;
    bool is_connected = getpeername(conn->socket, &peer.any, &(socklen_t){sizeof peer}) == 0;
    if (!is_connected) {
        /* Without an error or a timeout, the attempt is still in progress. */
        getsockopt(conn->socket, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){sizeof error});
        if (error != 0 || conn->has_timed_out) {
            skip_address(conn, error != 0 ? error : ETIMEDOUT);
        }
    } else if (conns->tls->context == NULL) {
        broker_conn_open(conn);
    } else {
        SSL *ssl = tls_context_connect(conns->tls->context, conn->broker.host,
                                       conns->config->gateway.checks_host);
        conn->tls = tls_session_new(ssl, conns->tls->listeners->threads, schedule, conn);
        conn->phase = BROKER_CONN_HANDSHAKING;
        set_timeout(conn, conns->config->gateway_connect_ms);
    }
}

/* ---- Serving ---- */

static void fail_with_timeout(struct broker_conn *conn)
{
    if (conn->has_connected) {
        broker_conn_fail(conn, UPSTREAM_ERROR_TIMEOUT, "the request timed out");
    } else {
        broker_conn_fail(conn, UPSTREAM_ERROR_CONNECT, "the TLS handshake timed out");
    }
}

static void do_io(struct broker_conn *conn)
{
    bool has_read = broker_conn_io_step(conn);
    if (!broker_conn_can_do_io(conn)) {
        return;
    }
    /* The response may be in the socket already, so a timeout counts only once that is drained. */
    if (conn->has_timed_out && has_read) {
        schedule(conn);
    } else if (conn->has_timed_out) {
        fail_with_timeout(conn);
        return;
    }
    watch(conn, broker_conn_io_events(conn));
}

static void serve(struct broker_conn *conn)
{
    if (conn->phase == BROKER_CONN_FAILED) {
        conn->phase = BROKER_CONN_CLOSED;
        conn->callbacks->failed(conn->ctx, conn->error);
    } else if (conn->phase == BROKER_CONN_RESOLVING && conn->has_timed_out) {
        broker_conn_fail(conn, UPSTREAM_ERROR_DNS, "the DNS lookup timed out");
    } else if (conn->phase == BROKER_CONN_DIALING) {
        dial(conn);
    } else if (conn->phase == BROKER_CONN_CONNECTING) {
        end_connecting(conn);
    }
    /* If failed() has freed the connection, its memory remains until libuv has closed the timer. */
    if (broker_conn_can_do_io(conn)) {
        do_io(conn);
    }
}

static void take_from_due(struct broker_conn *conn)
{
    if (conn->is_due) {
        conn->is_due = false;
        TAILQ_REMOVE(&conn->conns->due, conn, in_due);
    }
}

static void serve_some(uv_idle_t *idle)
{
    struct broker_conns *conns = idle->data;
    uint64_t end_ns = uv_hrtime() + BROKER_CONN_ITERATION_US * UINT64_C(1000);
    for (int i = 0; i < BROKER_CONN_ITERATION_CHUNKS && !TAILQ_EMPTY(&conns->due); i++) {
        struct broker_conn *conn = TAILQ_FIRST(&conns->due);
        take_from_due(conn);
        serve(conn);
        if (uv_hrtime() >= end_ns) {
            break;
        }
    }
    if (TAILQ_EMPTY(&conns->due)) {
        uv_idle_stop(idle);
    }
}

/* ---- Requests ---- */

void broker_conn_send_frame(struct broker_conn *conn,
                            struct buf *frame,
                            struct broker_conn_response response)
{
    struct broker_conn_request *request = memory_alloc(sizeof *request);
    ensure(frame->len >= FRAME_PREFIX_BYTES);
    *request = (struct broker_conn_request){.frame = *frame, .response = response};
    *frame = BUF_EMPTY;
    TAILQ_INSERT_TAIL(&conn->requests, request, entry);
    if (response.bytes_max > 0) {
        conn->in_flight++;
    }
    if (conn->unsent == NULL) {
        conn->unsent = request;
    }

    if (conn->phase == BROKER_CONN_OPEN) {
        if (request == TAILQ_FIRST(&conn->requests)) {
            time_first_request(conn);
        }
        schedule(conn);
    }
}

void broker_conn_send(struct broker_conn *conn,
                      struct span content,
                      struct broker_conn_response response)
{
    struct buf frame = BUF_EMPTY;
    buf_put_be32(&frame, (uint32_t)content.len);
    buf_append(&frame, content.data, content.len);
    broker_conn_send_frame(conn, &frame, response);
}

void broker_conn_retire(struct broker_conn *conn, struct broker_conn_request *request)
{
    bool was_first = request == TAILQ_FIRST(&conn->requests);
    TAILQ_REMOVE(&conn->requests, request, entry);
    if (request->response.bytes_max > 0) {
        conn->in_flight--;
    }
    lazy_free_buf(conn->conns->loop, &request->frame);
    free(request);
    if (was_first) {
        time_first_request(conn);
    }
}

/* ---- Lifecycle and accessors ---- */

struct broker_conn *broker_conn_new(struct broker_conns *conns,
                                    const struct endpoint *broker,
                                    const struct broker_conn_callbacks *callbacks,
                                    void *ctx)
{
    struct broker_conn *conn = memory_alloc(sizeof *conn);
    *conn = (struct broker_conn){
        .conns = conns, .broker = *broker, .callbacks = callbacks, .ctx = ctx, .socket = -1};
    TAILQ_INIT(&conn->requests);
    ensure(uv_timer_init(conns->loop, &conn->timer) == 0);
    conn->timer.data = conn;
    conns->count++;
    set_timeout(conn, conns->config->gateway_connect_ms);
    if (dns_lookup_begin(&conn->lookup, conns->resolver, broker, on_resolved)) {
        on_resolved(&conn->lookup);
    }
    return conn;
}

static void free_conn(uv_handle_t *timer)
{
    free(timer->data);
}

void broker_conn_free(struct broker_conn *conn)
{
    conn->phase = BROKER_CONN_CLOSED;
    take_from_due(conn);
    dns_lookup_cancel(&conn->lookup);
    disconnect(conn);
    if (conn->tls != NULL) {
        tls_session_free(conn->tls);
    }
    while (!TAILQ_EMPTY(&conn->requests)) {
        broker_conn_retire(conn, TAILQ_FIRST(&conn->requests));
    }
    conn->conns->count--;
    lazy_free_buf(conn->conns->loop, &conn->response);
    buf_close(&conn->cipher);
    uv_close((uv_handle_t *)&conn->timer, free_conn);
}

void broker_conn_init_all(struct broker_conns *conns, uv_loop_t *loop, struct tls_listener *tls)
{
    *conns = (struct broker_conns){.loop = loop, .config = tls->listeners->config, .tls = tls};
    TAILQ_INIT(&conns->due);
    conns->resolver = dns_resolver_new(loop);
    ensure(uv_idle_init(loop, &conns->idle) == 0);
    conns->idle.data = conns;
}

void broker_conn_close_all(struct broker_conns *conns)
{
    ensure(conns->count == 0);
    dns_resolver_free(conns->resolver);
    uv_close((uv_handle_t *)&conns->idle, NULL);
}

const struct endpoint *broker_conn_broker(const struct broker_conn *conn)
{
    return &conn->broker;
}

bool broker_conn_has_connected(const struct broker_conn *conn)
{
    return conn->has_connected;
}

size_t broker_conn_in_flight(const struct broker_conn *conn)
{
    return conn->in_flight;
}
