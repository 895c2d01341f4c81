#include "server/http/conn/keepalive.h"

#include <strings.h>

#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/http/access_log.h"
#include "server/http/conn/http_conn.h"
#include "server/http/conn/incoming.h"
#include "server/http/conn/outgoing.h"
#include "server/http/exchange.h"
#include "server/http/limits.h"
#include "server/http/respond.h"

static void await_request(struct http_conn *conn)
{
    struct keepalive *keepalive = &conn->keepalive;
    keepalive->phase = KEEPALIVE_HEAD;
    keepalive->needs_input = keepalive->kept.len == 0;
    parser_init(&keepalive->parser, HTTP_HEAD_BYTES);
}

static void end_exchange(struct http_conn *conn)
{
    struct exchange *exchange = conn->keepalive.exchange;
    if (exchange == NULL) {
        return;
    }
    if (exchange->has_responded && !exchange->is_logged) {
        access_log_write(exchange); /* the client has hung up, but its change may be made */
    }
    if (exchange->is_held) {
        conn->port->held_count--;
    }
    conn->keepalive.exchange = NULL;
    exchange_free(exchange);
}

static void begin_linger(struct http_conn *conn)
{
    end_exchange(conn);
    buf_close(&conn->keepalive.kept);
    conn->keepalive.phase = KEEPALIVE_LINGER;
}

/* ---- The request ---- */

void keepalive_hold_if_suspended(struct exchange *exchange)
{
    if (exchange->is_suspended) {
        if (!exchange->is_held) {
            exchange->port->held_count++;
        }
        exchange->is_held = true;
        http_conn_suspend(exchange->conn);
    }
}

/* Whether the client withholds its body until it gets status 100, which HTTP/1.0 does not have. */
static bool expects_continue(const struct keepalive *keepalive)
{
    const char *expect = keepalive->exchange->headers[HEADER_EXPECT];
    if (expect == NULL || keepalive->parser.is_complete) {
        return false;
    }
    return strcasecmp(expect, "100-continue") == 0 && keepalive->parser.lib.http_minor == 1;
}

static void admit(struct http_conn *conn)
{
    struct keepalive *keepalive = &conn->keepalive;
    incoming_admit(keepalive->exchange);
    if (keepalive->exchange->has_responded) {
        keepalive->phase = KEEPALIVE_RESPONSE;
        return;
    }

    keepalive->phase = KEEPALIVE_BODY;
    if (expects_continue(keepalive)) {
        transport_write(conn, SPAN_LITERAL("HTTP/1.1 100 Continue\r\n\r\n"));
    }
}

static void reject(struct http_conn *conn, const struct parser_part *part)
{
    struct keepalive *keepalive = &conn->keepalive;
    if (keepalive->exchange == NULL) {
        keepalive->exchange = exchange_new(conn, &(struct parser_part){0});
    }
    if (!keepalive->exchange->has_responded) {
        respond_error(
            keepalive->exchange, part->status, KAFKA_INVALID_REQUEST,
            "Malformed request: %s. This port accepts HTTP/1.1, with at most %d headers, %d bytes "
            "for the request line, and %d including the headers.",
            part->error, HTTP_HEADERS_MAX, HTTP_REQUEST_LINE_BYTES, HTTP_HEAD_BYTES);
    }

    /* After malformed input, the start of the next request is unknown. */
    keepalive->parser.keeps_alive = false;
    keepalive->phase = KEEPALIVE_RESPONSE;
}

static void take_part(struct http_conn *conn, struct span *bytes)
{
    struct keepalive *keepalive = &conn->keepalive;
    struct exchange *exchange = keepalive->exchange;
    struct parser_part part;
    switch (parser_next(&keepalive->parser, bytes, &part)) {
        case PARSER_MORE:
            keepalive->needs_input = true;
            break;
        case PARSER_HEAD:
            keepalive->exchange = exchange_new(conn, &part);
            keepalive->phase = KEEPALIVE_LOGIN;
            incoming_head(keepalive->exchange);
            keepalive_hold_if_suspended(keepalive->exchange);
            break;
        case PARSER_BODY:
            /* Only a whole chunk is progress, or single bytes could keep an upload alive. */
            if (exchange->body.len % HTTP_CHUNK_BYTES + part.body.len >= HTTP_CHUNK_BYTES) {
                exchange_on_progress(exchange);
            }
            incoming_body(exchange, part.body);
            break;
        case PARSER_END:
            keepalive->phase = KEEPALIVE_RESPONSE;
            if (!exchange->has_responded) {
                incoming_run(exchange);
            }
            keepalive_hold_if_suspended(exchange);
            break;
        case PARSER_ERROR:
            reject(conn, &part);
            break;
    }
}

/* What is kept, and further bytes if the parser needs them. */
static struct span gather(struct http_conn *conn)
{
    struct keepalive *keepalive = &conn->keepalive;
    struct buf *kept = &keepalive->kept;
    if (keepalive->needs_input) {
        /* Only a body is read in larger pieces than a head, so pipelined requests stay in the
         * kernel. */
        size_t head_room = keepalive->parser.head_bytes - kept->len;
        size_t wanted = (size_t)max(keepalive->parser.data_left, head_room);
        if (http_conn_lacks_login(conn)) {
            wanted = min(wanted, HTTP_ANONYMOUS_READ_BYTES);
        }
        struct span bytes = transport_read(conn, wanted);
        if (transport_has_ended(&conn->transport)) {
            conn->has_hung_up = true;
        }
        keepalive->needs_input = bytes.len == 0;
        if (kept->len == 0) {
            return bytes;
        }
        buf_append(kept, bytes.data, bytes.len);
    }
    return kept->len > 0 ? buf_span(kept) : SPAN_EMPTY;
}

/* [rest] is the end of what gather() has returned. An idle connection has no buffer. */
static void keep(struct buf *kept, struct span rest)
{
    if (rest.len == 0) {
        buf_close(kept);
    } else if (kept->len == 0) {
        buf_append(kept, rest.data, rest.len);
    } else if (rest.len < kept->len) {
        memmove(kept->data, rest.data, rest.len);
        kept->len = rest.len;
    }
}

static bool is_reading_request(const struct http_conn *conn)
{
    return conn->keepalive.phase < KEEPALIVE_RESPONSE && !conn->is_held;
}

static void take_request(struct http_conn *conn)
{
    struct keepalive *keepalive = &conn->keepalive;
    struct span bytes = gather(conn);
    while (is_reading_request(conn) && !keepalive->needs_input) {
        if (keepalive->phase == KEEPALIVE_LOGIN) {
            admit(conn);
        } else {
            take_part(conn, &bytes);
        }
    }

    /* The bytes may be in the port's buffer, which the next connection overwrites. */
    keep(&keepalive->kept, bytes);
    if (keepalive->needs_input && transport_has_ended(&conn->transport)) {
        begin_linger(conn);
    }
}

/* ---- The response ---- */

static void send_chunk(struct http_conn *conn)
{
    const struct parser *parser = &conn->keepalive.parser;
    struct exchange *exchange = conn->keepalive.exchange;
    /* A request that was rejected early has an unread body, so no other request can follow it. */
    if (!parser->keeps_alive || !parser->is_complete) {
        exchange->is_last = true;
    }

    struct span chunk;
    if (exchange->forward.state == FORWARD_NONE) {
        chunk = outgoing_next(exchange);
    } else {
        chunk = forward_next(exchange);
    }
    transport_write(conn, chunk);
    keepalive_hold_if_suspended(exchange);
}

/* The exchange ends when the socket has taken all. Until then its memory counts. */
static void send_response(struct http_conn *conn)
{
    struct keepalive *keepalive = &conn->keepalive;
    struct exchange *exchange = keepalive->exchange;
    if (conn->transport.unsent.len == 0 && !exchange->is_sent) {
        send_chunk(conn);
    }
    if (conn->transport.unsent.len > 0 || !exchange->is_sent) {
        return;
    }

    http_conn_reset_timeout(conn, false);
    if (exchange->is_last) {
        begin_linger(conn);
    } else {
        end_exchange(conn);
        keepalive->is_reused = true;
        await_request(conn);
    }
}

/* ---- The connection ---- */

static bool has_work(const struct http_conn *conn)
{
    const struct http_transport *transport = &conn->transport;
    if (conn->keepalive.phase == KEEPALIVE_LINGER) {
        return transport->may_read && !transport->is_at_end;
    }
    if (conn->keepalive.phase == KEEPALIVE_RESPONSE) {
        return transport->unsent.len == 0;
    }
    if (!conn->keepalive.needs_input) {
        return true; /* pipelined bytes have yet to be parsed */
    }
    return transport_has_input(transport) || transport_has_ended(transport);
}

enum keepalive_need keepalive_step(struct http_conn *conn)
{
    struct keepalive *keepalive = &conn->keepalive;
    if (conn->transport.unsent.len > 0) {
        transport_write(conn, SPAN_EMPTY);
    }

    /* Each phase may lead to the next, so a simple request is served in one step. */
    if (is_reading_request(conn)) {
        take_request(conn);
    }
    if (keepalive->phase == KEEPALIVE_RESPONSE && !conn->is_held) {
        send_response(conn);
    }
    if (conn->is_held) {
        return KEEPALIVE_EVENT;
    }

    bool has_ended = conn->transport.is_shut;
    if (keepalive->phase == KEEPALIVE_LINGER) {
        has_ended = transport_linger(conn);
    }
    if (has_ended) {
        return KEEPALIVE_END;
    }
    return has_work(conn) ? KEEPALIVE_AGAIN : KEEPALIVE_EVENT;
}

bool keepalive_is_between_requests(const struct keepalive *keepalive)
{
    return keepalive->is_reused && keepalive->phase == KEEPALIVE_HEAD && keepalive->kept.len == 0;
}

void keepalive_open(struct http_conn *conn)
{
    conn->keepalive = (struct keepalive){0};
    await_request(conn);
}

void keepalive_close(struct http_conn *conn)
{
    begin_linger(conn);
}
