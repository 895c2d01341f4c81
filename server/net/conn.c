#include "server/net/conn.h"

#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "server/net/conn_input.h"
#include "server/net/conn_memory.h"
#include "server/net/conn_pending.h"
#include "server/net/conn_pipeline.h"
#include "server/net/conn_queue.h"
#include "server/net/conn_response.h"
#include "server/net/conn_tls.h"
#include "server/net/conn_unauth.h"
#include "server/net/conn_user.h"
#include "server/net/tls/tls_record.h"

enum { KEEPALIVE_SECONDS = 60 };

/* ---- Life cycle ---- */

static void on_closed(uv_handle_t *handle)
{
    struct conn *conn = handle->data;
    ensure(!conn->is_ready && !conn->is_dirty && !conn->is_waiting);
    free(conn);
}

static void link_conn(struct conns *conns, struct conn *conn)
{
    LIST_INSERT_HEAD(&conns->all, conn, link);
    conns->count++;
    conn->source = sources_add(&conns->sources, conn->address);
}

static void unlink_conn(struct conns *conns, struct conn *conn)
{
    LIST_REMOVE(conn, link);
    conns->count--;
}

struct conn *conn_open(struct conns *conns, const struct listener_conn *accepted)
{
    struct conn *conn = memory_new(sizeof *conn);
    ensure(uv_tcp_init(conns->loop, &conn->socket.tcp) == 0);
    ensure(uv_tcp_open(&conn->socket.tcp, accepted->fd) == 0);
    conn->socket.tcp.data = conn;

    conn->conns = conns;
    conn->listener = accepted->config;
    conn->last = &conn->first;
    conn->accepted_ms = (int64_t)uv_now(conns->loop);
    conn->active_ms = conn->accepted_ms;
    inbox_init(&conn->inbox);
    outbox_init(&conn->outbox);

    conn->address = accepted->address;
    conn->principal = principal_new(span_from_cstr(PRINCIPAL_ANONYMOUS), conn->address.bytes);
    conn->principal->listener = span_from_cstr(conn->listener->name);
    conn->socket.client = conn_user_client_key(conn->principal);
    address_format(&conn->address, conn->client_host);
    conn->client_host_len = (uint8_t)strlen(conn->client_host);
    link_conn(conns, conn);
    return conn;
}

static void drop_requests(struct conn *conn)
{
    conn_pending_drop(conn);
    if (conn->session != NULL) {
        conn->session->close(conn->session);
        conn->session = NULL;
    }
    if (conn->gateway != NULL) {
        conn->gateway->close(conn->gateway);
        conn->gateway = NULL;
    }
}

void conn_close(struct conn *conn)
{
    if (conn->is_closed) {
        return;
    }

    /* From here on, nothing can queue the connection again. */
    struct conns *conns = conn->conns;
    conn->is_closed = true;
    conns->counters.connections_closed++;
    conn_unauth_count_close(conn);
    conn_unauth_remove(conn);
    unlink_conn(conns, conn);
    conn_user_detach(conn);
    deadline_clear(&conns->holds, &conn->mute);
    conn_input_unpause(conn);

    /* This calls the handlers of running requests, so the connection must still be intact. */
    drop_requests(conn);
    if (conn->is_reading) {
        read_poller_remove(&conn->socket);
    }
    conn_queue_remove_ready(conn);
    conn_queue_remove_dirty(conn);
    conn_queue_remove_waiting(conn);

    conn_input_drop(conn);

    /* A TLS handshake counts against the source, so it ends before that is removed. */
    if (conn->tls != NULL) {
        conn_tls_close(conn);
    }
    sources_remove(&conns->sources, conn->source);
    conn->source = NULL;

    outbox_close(&conn->outbox, &conns->outbufs);
    memory_budget_subtract(&conns->budget, conn->charged);
    conn->charged = 0;
    principal_release(conn->principal);
    conn->principal = NULL;
    uv_close((uv_handle_t *)&conn->socket.tcp, on_closed);
}

/* Call this when the state of the connection has changed. Begins or stops reading as the state
 * demands. */
static void update_reading(struct conn *conn)
{
    conn_unauth_update_bytes(conn);
    if (!conn_input_update(conn)) {
        conn_close(conn);
    }
}

void conn_end(struct conn *conn)
{
    if (conn->is_closed || conn->is_ending) {
        return;
    }

    /* Finished responses move to the outbox first, or they would be dropped with the requests. */
    while (conn_response_is_due(conn)) {
        conn_response_send_due(conn);
    }
    conn->is_ending = true;
    conn_input_unpause(conn);
    drop_requests(conn);
    conn_input_drop(conn);
    update_reading(conn);
    conn_queue_add_dirty(conn); /* conn_flush() closes the connection */
}

/* ---- In ---- */

/* Takes requests out of the bytes that were kept before and of [chunk]. */
static void take_requests(struct conn *conn, struct span chunk)
{
    if (conn_input_take(conn, chunk)) {
        update_reading(conn);
    } else {
        conn_close(conn);
    }
}

/* The client has closed its side. */
static void shut(struct conn *conn)
{
    conn->is_shut = true;
    update_reading(conn);
    conn_queue_add_ready(conn);
}

static void on_tls_status(struct conn *conn, enum conn_tls_status status, struct span plain)
{
    if (status == CONN_TLS_BROKEN) {
        conn_close(conn);
        return;
    }
    take_requests(conn, plain);
    if (status == CONN_TLS_SHUT && !conn->is_closed) {
        shut(conn);
    }
}

static void decrypt(struct conn *conn, struct span bytes)
{
    enum conn_tls_status status = conn_tls_read(conn, &bytes);
    on_tls_status(conn, status, bytes);
}

static void on_stepped(void *ctx)
{
    struct conn *conn = ctx;
    if (!conn->is_ending) {
        decrypt(conn, SPAN_EMPTY);
    }
}

static void reject_tls(struct conn *conn)
{
    struct conns *conns = conn->conns;
    conns->counters.tls_unexpected++;
    tls_listeners_log_unexpected(conn->listener, &conns->rates.tls_unexpected, conn->client_host);
    conn_close(conn);
}

void conn_start(struct conn *conn)
{
    /* The connection works even if this option cannot be set. */
    uv_tcp_keepalive(&conn->socket.tcp, 1, KEEPALIVE_SECONDS);
    if (conn->listener->has_tls) {
        conn_tls_open(conn, on_stepped);
    }
    update_reading(conn);
}

static void on_eof(struct conn *conn)
{
    if (conn->tls == NULL) {
        shut(conn);
        return;
    }
    enum conn_tls_status status = conn_tls_end(conn);
    on_tls_status(conn, status, SPAN_EMPTY);
}

static bool looks_like_tls(struct span first_bytes)
{
    return first_bytes.len > 1 && tls_record_begins(first_bytes, TLS_RECORD_HANDSHAKE);
}

void conn_read(struct conn *conn, ssize_t got)
{
    if (got == UV_EOF) {
        on_eof(conn);
        return;
    }
    if (got < 0) {
        conn_close(conn);
        return;
    }

    struct span bytes = span_of(conn->conns->read_buffer, (size_t)got);
    bool is_first = !conn->has_received;
    conn->has_received = true;
    conn_unauth_count_step(conn);
    conn->active_ms = (int64_t)uv_now(conn->conns->loop);
    if (conn->tls != NULL) {
        decrypt(conn, bytes);
    } else if (is_first && looks_like_tls(bytes)) {
        reject_tls(conn); /* Read as a Kafka frame, it would claim 369 MB. */
    } else {
        take_requests(conn, bytes);
    }
}

void conn_resume(struct conn *conn)
{
    /* Responses go first, because they are what later requests wait for. */
    conn_pipeline_send_due(conn);
    if (conn_response_is_rejected(conn)) {
        conn_end(conn);
        return;
    }
    conn_pipeline_run(conn);
    if (conn->is_ready) {
        return; /* conns.c makes room in the budget, then calls this function again */
    }

    /* Requests that backpressure has left in the inbox cause no further event on the socket. */
    if (inbox_is_empty(&conn->inbox)) {
        update_reading(conn);
    } else {
        take_requests(conn, SPAN_EMPTY);
    }

    /* After a half-close, the connection ends only when all its requests have been served. */
    bool is_drained = conn->is_shut && conn->first == NULL;
    if (is_drained && !conn_input_has_request(conn)) {
        conn_end(conn);
    }
}

/* ---- Out ---- */

/* The bytes for the socket: the responses, or with TLS their next encrypted chunk. */
static struct outbox *wire_of(struct conn *conn)
{
    return conn->tls == NULL ? &conn->outbox : &conn->tls->wire;
}

static void account_sent(struct conn *conn, size_t bytes)
{
    if (conn->tls == NULL) {
        conn_memory_sent(conn, bytes);
    } else {
        conn_tls_charge(conn);
    }
    conn->active_ms = (int64_t)uv_now(conn->conns->loop);
}

static void on_written(uv_write_t *write, int status)
{
    struct conn *conn = write->data;
    struct conns *conns = conn->conns;
    if (conn->is_closed) {
        outbox_pool_release(&conns->outbufs, outbox_of_write(write));
        return;
    }

    size_t written = outbox_written(wire_of(conn), &conns->outbufs);
    account_sent(conn, written);
    /* After a half-close, the client's requests must be carried out even if it is gone. */
    if (status < 0 && !conn->is_shut) {
        conn_close(conn);
        return;
    }
    conn_queue_add_dirty(conn);
}

static void close_out_of_memory(struct conn *conn)
{
    struct conns *conns = conn->conns;
    conns->counters.limit_budget_closed++;
    log_limited(&conns->rates.limit_budget_closed, LOG_LEVEL_WARN,
                "limit key=queued.max.bytes effect=closed client=%s used=%zu", conn->client_host,
                conns->budget.used);
    conn_close(conn);
}

/* Writes what the socket takes of the next chunk. Returns false if the connection is broken. */
static bool write_chunk(struct conn *conn)
{
    if (conn->tls != NULL) {
        if (!conn_tls_write(conn)) {
            return false;
        }
    }

    struct outbox *wire = wire_of(conn);
    ssize_t sent =
        outbox_flush(wire, &conn->conns->outbufs, (uv_stream_t *)&conn->socket.tcp, on_written);
    if (sent < 0 && conn->is_shut) {
        /* The client is gone, but its requests must still be carried out. */
        sent = (ssize_t)outbox_drop(wire, &conn->conns->outbufs);
    }
    if (sent > 0) {
        account_sent(conn, (size_t)sent);
    }
    return sent >= 0;
}

static bool can_write_more(struct conn *conn)
{
    if (outbox_can_flush(wire_of(conn))) {
        return true;
    }
    return conn->tls != NULL && conn_tls_can_write(conn);
}

static bool has_sent_all(struct conn *conn)
{
    return outbox_is_empty(&conn->outbox) && outbox_is_empty(wire_of(conn));
}

void conn_flush(struct conn *conn)
{
    if (conn->is_out_of_memory) {
        close_out_of_memory(conn);
        return;
    }
    if (!write_chunk(conn)) {
        conn_close(conn);
        return;
    }

    /* The next chunk waits behind other connections, so that a large response does not delay
     * them. */
    if (can_write_more(conn)) {
        conn_queue_add_dirty(conn);
    }
    if (conn->is_ending && has_sent_all(conn)) {
        conn_close(conn);
    } else if (conn->todo != NULL || !conn->is_reading) {
        /* Unsent responses may be what has stopped the connection. */
        conn_queue_add_ready(conn);
    }
}
