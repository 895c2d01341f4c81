#include <errno.h>
#include <stdio.h>

#include "rpc/base/minmax.h"
#include "rpc/kafka/frame.h"
#include "server/gateway/client/broker_conn_state.h"
#include "server/net/tls/tls_record.h"
#include "server/system/tasks/lazy_free.h"

static_assert((int)BROKER_CONN_CHUNK_BYTES <= (int)TLS_READ_BYTES, "TLS takes a piece at once");

/* ---- Output ---- */

/* Ignores write errors. The read side detects the failure after draining the broker's data. */
static size_t put(struct broker_conn *conn, struct span bytes)
{
    if (bytes.len == 0) {
        return 0;
    }
    ssize_t n = send(conn->socket, bytes.data, bytes.len, MSG_NOSIGNAL);
    return n < 0 ? 0 : (size_t)n;
}

static struct span next_chunk(const struct broker_conn *conn)
{
    const struct broker_conn_request *request = conn->unsent;
    if (request == NULL || conn->phase != BROKER_CONN_OPEN) {
        return SPAN_EMPTY;
    }
    size_t left = request->frame.len - request->sent;
    return span_of(request->frame.data + request->sent, min(left, BROKER_CONN_CHUNK_BYTES));
}

static void count_sent(struct broker_conn *conn, size_t len)
{
    struct broker_conn_request *request = conn->unsent;
    if (len == 0) {
        return;
    }
    request->sent += len;
    if (request->sent < request->frame.len) {
        return;
    }
    conn->unsent = TAILQ_NEXT(request, entry);
    lazy_free_buf(conn->conns->loop, &request->frame);
    if (request->response.bytes_max == 0) {
        broker_conn_retire(conn, request);
    }
}

static void write_tls_chunk(struct broker_conn *conn)
{
    /* Nothing more is encrypted until the socket has taken the previous chunk. */
    struct buf *cipher = &conn->cipher;
    struct span chunk = SPAN_EMPTY;
    if (cipher->len == 0) {
        chunk = next_chunk(conn);
    }
    tls_session_write(conn->tls, chunk, cipher);
    count_sent(conn, chunk.len);

    size_t taken = put(conn, buf_span(cipher));
    if (taken == cipher->len) {
        buf_close(cipher);
    } else {
        cipher->len -= taken;
        memmove(cipher->data, cipher->data + taken, cipher->len);
    }
}

static void write_chunk(struct broker_conn *conn)
{
    if (conn->tls != NULL) {
        write_tls_chunk(conn);
        return;
    }
    size_t taken = put(conn, next_chunk(conn));
    count_sent(conn, taken);
}

/* ---- Input ---- */

static void reject_response(struct broker_conn *conn, size_t bytes_max)
{
    struct span first = buf_span(&conn->response);
    struct reader prefix = reader_of(first);
    char detail[100];
    if (conn->tls == NULL && tls_record_begins(first, TLS_RECORD_ALERT)) {
        broker_conn_fail(conn, UPSTREAM_ERROR_PROTOCOL, "the broker uses TLS");
    } else {
        snprintf(detail, sizeof detail, "a response has %u bytes, and the limit is %zu",
                 reader_be32(&prefix), bytes_max);
        broker_conn_fail(conn, UPSTREAM_ERROR_TOO_LARGE, detail);
    }
}

static void deliver(struct broker_conn *conn)
{
    struct broker_conns *conns = conn->conns;
    struct buf frame = conn->response;
    conn->response = BUF_EMPTY;
    broker_conn_retire(conn, TAILQ_FIRST(&conn->requests));
    conn->callbacks->responded(conn->ctx, &frame);
    lazy_free_buf(conns->loop, &frame);
}

static void on_plaintext(struct broker_conn *conn, struct span bytes)
{
    while (conn->phase == BROKER_CONN_OPEN && bytes.len > 0) {
        const struct broker_conn_request *first = TAILQ_FIRST(&conn->requests);
        if (first == NULL || first == conn->unsent) {
            broker_conn_fail(conn, UPSTREAM_ERROR_PROTOCOL, "unsolicited data from the broker");
            return;
        }

        /* Take only what this response lacks: first its length prefix, and then its content. */
        struct frame frame;
        frame_parse(buf_span(&conn->response), first->response.bytes_max, &frame);
        size_t len = min(frame.missing, bytes.len);
        buf_append(&conn->response, bytes.data, len);
        bytes = span_of(bytes.data + len, bytes.len - len);

        enum frame_status status =
            frame_parse(buf_span(&conn->response), first->response.bytes_max, &frame);
        /* An empty frame is valid: it ends a login after SaslHandshake v0. */
        bool is_empty = span_equal(buf_span(&conn->response), SPAN_LITERAL("\0\0\0\0"));
        if (status == FRAME_COMPLETE || is_empty) {
            deliver(conn);
        } else if (status == FRAME_INVALID) {
            reject_response(conn, first->response.bytes_max);
        } else if (bytes.len == 0 && conn->callbacks->partial != NULL) {
            conn->callbacks->partial(conn->ctx, conn->response.cap);
        }
    }
}

static void on_ciphertext(struct broker_conn *conn, struct span bytes)
{
    struct buf plain = BUF_EMPTY;
    tls_session_read(conn->tls, bytes, &plain);
    enum tls_state state = tls_session_state(conn->tls);
    if (conn->phase == BROKER_CONN_HANDSHAKING && state == TLS_OPEN) {
        broker_conn_open(conn);
    }
    on_plaintext(conn, buf_span(&plain));
    buf_close(&plain);
    if (!broker_conn_can_do_io(conn)) {
        return;
    }
    if (state == TLS_SHUT) {
        broker_conn_fail(conn, UPSTREAM_ERROR_CLOSED, "");
    } else if (state == TLS_FAILED || state == TLS_NOT_TLS) {
        write_chunk(conn); /* sends the TLS alert */
        broker_conn_fail(conn, state == TLS_FAILED ? UPSTREAM_ERROR_TLS : UPSTREAM_ERROR_PROTOCOL,
                         tls_session_failure(conn->tls));
    }
}

static bool is_waiting_for_thread(const struct broker_conn *conn)
{
    return conn->tls != NULL && tls_session_is_busy(conn->tls);
}

static void on_disconnect(struct broker_conn *conn)
{
    if (conn->phase == BROKER_CONN_OPEN) {
        broker_conn_fail(conn, UPSTREAM_ERROR_CLOSED, "");
    } else if (conn->phase == BROKER_CONN_HANDSHAKING && !is_waiting_for_thread(conn)) {
        broker_conn_fail(conn, UPSTREAM_ERROR_PROTOCOL,
                         "the broker disconnected in the TLS handshake");
    }
}

static bool read_chunk(struct broker_conn *conn)
{
    uint8_t chunk[BROKER_CONN_CHUNK_BYTES];
    ssize_t n = recv(conn->socket, chunk, sizeof chunk, 0);
    bool is_over = n == 0;
    if (n < 0) {
        is_over = errno != EAGAIN && errno != EINTR;
    }

    struct span bytes = span_of(chunk, n < 0 ? 0 : (size_t)n);
    if (conn->tls != NULL) {
        on_ciphertext(conn, bytes);
    } else {
        on_plaintext(conn, bytes);
    }
    if (is_over) {
        on_disconnect(conn);
    }
    return n > 0;
}

bool broker_conn_io_step(struct broker_conn *conn)
{
    if (is_waiting_for_thread(conn)) {
        return false;
    }
    write_chunk(conn);
    return read_chunk(conn);
}

int broker_conn_io_events(const struct broker_conn *conn)
{
    if (is_waiting_for_thread(conn)) {
        return 0;
    }
    bool has_unsent = next_chunk(conn).len > 0 || conn->cipher.len > 0;
    bool has_tls_output = conn->tls != NULL && tls_session_has_output(conn->tls);
    if (has_unsent || has_tls_output) {
        return UV_READABLE | UV_WRITABLE;
    }
    return UV_READABLE;
}
