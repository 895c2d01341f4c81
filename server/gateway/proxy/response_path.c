#include "server/gateway/proxy/response_path.h"

#include "rpc/base/minmax.h"
#include "rpc/kafka/api.h"
#include "rpc/kafka/frame.h"
#include "server/gateway/proxy/proxy_thread.h"

enum { CORRELATION_BYTES = 4 };

bool response_path_expect(struct proxy_session *session, const struct request_head *head)
{
    if (session->in_flight_count == PROXY_IN_FLIGHT_MAX) {
        return false;
    }
    unsigned next = (session->in_flight_first + session->in_flight_count) % PROXY_IN_FLIGHT_MAX;
    session->in_flight[next] = *head;
    session->in_flight_count++;
    return true;
}

bool response_path_is_idle(const struct proxy_session *session)
{
    bool has_passed_all = session->in_flight_count == 0 && session->response_left == 0;
    return has_passed_all && session->intercept == SESSION_INTERCEPT_NONE;
}

static size_t fail(struct proxy_session *session, const char *why)
{
    proxy_session_end(session, SESSION_END_RESPONSE, "%s", why);
    return 0;
}

/* ---- Tagged fields ---- */

static bool map_broker(const void *ctx, int32_t broker_id, struct span *host, int32_t *port)
{
    const struct proxy_session *session = ctx;
    const struct broker_map_endpoint *endpoint =
        broker_map_endpoint(session->thread->broker_map, session->config.listener, broker_id);
    if (endpoint != NULL) {
        *host = endpoint->host;
        *port = endpoint->port;
    }
    return endpoint != NULL;
}

/* Sends a fully buffered response with rewritten addresses. The scan must have been started. */
static size_t rewrite(struct proxy_session *session, struct span frame)
{
    struct span content = span_of(frame.data + FRAME_PREFIX_BYTES, frame.len - FRAME_PREFIX_BYTES);
    size_t body = response_tail_scan(&session->tail, content);
    struct span tail = span_of(content.data + body, content.len - body);
    if (session->tail.state != RESPONSE_TAIL_FOUND) {
        return fail(session, "a response to Produce or Fetch is malformed");
    }
    bool has_no_tagged_fields = tail.len == 1 && tail.data[0] == 0;
    if (has_no_tagged_fields) {
        proxy_socket_write(&session->client, frame);
        return frame.len;
    }
    struct buf rewritten = BUF_EMPTY;
    buf_append(&rewritten, frame.data, FRAME_PREFIX_BYTES + body);
    bool ok = response_tail_rewrite(session->tail.key, tail, map_broker, session, &rewritten);
    if (ok) {
        frame_end_response(&rewritten, 0);
        proxy_socket_write(&session->client, buf_span(&rewritten));
    }
    buf_close(&rewritten);
    if (!ok) {
        return fail(session, "the tagged fields of a response are malformed");
    }
    return frame.len;
}

/* The length prefix has already been sent, so the replacement must have the same size. */
static size_t blank(struct proxy_session *session, struct span bytes)
{
    size_t len = session->response_left;
    if (len > PROXY_TAIL_BYTES_MAX) {
        return fail(session, "the tagged fields of a response are too long");
    }
    if (bytes.len < len) {
        return 0;
    }
    struct buf nothing = BUF_EMPTY;
    if (!response_tail_blank(session->tail.key, len, &nothing)) {
        buf_close(&nothing);
        return fail(session, "the tagged fields of a response are malformed");
    }
    proxy_socket_write(&session->client, buf_span(&nothing));
    buf_close(&nothing);
    session->response_left = 0;
    session->is_scanning = false;
    return len;
}

/* ---- Frames. Each function returns the bytes consumed; 0 means that it needs more. ---- */

static size_t resume(struct proxy_session *session, struct span bytes)
{
    if (session->is_scanning && session->tail.state == RESPONSE_TAIL_FOUND) {
        return blank(session, bytes);
    }
    size_t len = min(bytes.len, session->response_left);
    if (session->is_scanning) {
        len = response_tail_scan(&session->tail, bytes);
        if (session->tail.state == RESPONSE_TAIL_INVALID) {
            return fail(session, "a response to Produce or Fetch is malformed");
        }
    }
    proxy_socket_write(&session->client, span_of(bytes.data, len));
    session->response_left -= len;
    return len;
}

static size_t buffer_intercepted(struct proxy_session *session, struct span bytes, size_t len)
{
    if ((int64_t)len > session->config.held_response_bytes_max) {
        proxy_session_end(session, SESSION_END_LARGE_RESPONSE, "a response has %zu bytes", len);
        return 0;
    }
    if (bytes.len < FRAME_PREFIX_BYTES + len) {
        return 0;
    }
    proxy_session_intercept(session, MESSAGE_RESPONSE,
                            span_of(bytes.data, FRAME_PREFIX_BYTES + len));
    return FRAME_PREFIX_BYTES + len;
}

static size_t begin(struct proxy_session *session, struct span bytes)
{
    if (session->intercept != SESSION_INTERCEPT_AT_BROKER && session->in_flight_count == 0) {
        return fail(session, "unsolicited data from the broker");
    }
    if (bytes.len < FRAME_PREFIX_BYTES) {
        return 0;
    }
    struct reader reader = reader_of(bytes);
    uint32_t len = reader_be32(&reader);
    if (session->intercept == SESSION_INTERCEPT_AT_BROKER) {
        return buffer_intercepted(session, bytes, len);
    }
    if (len < CORRELATION_BYTES || len > INT32_MAX) {
        return fail(session, "a response has an invalid length");
    }

    /* Rewriting addresses changes the length, so a response that may have some is held until it is
     * complete. A large one is streamed instead, and its addresses are blanked. */
    const struct request_head *head = &session->in_flight[session->in_flight_first];
    size_t frame_len = FRAME_PREFIX_BYTES + (size_t)len;
    bool has_tail = response_tail_exists(head->key, head->version);
    uint32_t held_max =
        head->key == API_Produce ? PROXY_PRODUCE_HELD_BYTES : PROXY_FETCH_HELD_BYTES;
    bool is_held = has_tail && len <= held_max;
    size_t needed = is_held ? frame_len : FRAME_PREFIX_BYTES + CORRELATION_BYTES;
    if (bytes.len < needed) {
        return 0;
    }

    int32_t correlation_id = (int32_t)reader_be32(&reader);
    if (correlation_id != head->correlation_id) {
        return fail(session, "a response does not match the oldest request");
    }
    session->in_flight_first = (session->in_flight_first + 1) % PROXY_IN_FLIGHT_MAX;
    session->in_flight_count--;

    if (has_tail) {
        response_tail_begin(&session->tail, head->key, head->version, len);
    }
    if (is_held) {
        return rewrite(session, span_of(bytes.data, frame_len));
    }
    proxy_socket_write(&session->client, span_of(bytes.data, FRAME_PREFIX_BYTES));
    proxy_socket_expect(&session->broker, len, session->in_flight_count == 0);
    session->response_left = len;
    session->is_scanning = has_tail;
    return FRAME_PREFIX_BYTES;
}

static void parse(struct proxy_session *session)
{
    struct span in = buf_span(&session->broker.in);
    size_t at = 0;
    while (at < in.len) {
        struct span rest = span_of(in.data + at, in.len - at);
        size_t taken;
        if (session->response_left == 0) {
            taken = begin(session, rest);
        } else {
            taken = resume(session, rest);
        }
        if (taken == 0) {
            break;
        }
        at += taken;
    }
    if (session->phase != SESSION_ENDED) {
        proxy_socket_consume(&session->broker, at);
    }
}

bool response_path_may_read(const struct proxy_session *session)
{
    return !proxy_socket_has_backlog(&session->client);
}

size_t response_path_forward(struct proxy_session *session)
{
    size_t got = 0;
    if (response_path_may_read(session)) {
        /* Only bytes that nothing has to look at can be spliced. */
        got = session->is_scanning ? session->tail.skippable : session->response_left;
        if (proxy_socket_splice(&session->broker, &session->client, &got)) {
            if (session->is_scanning) {
                response_tail_skip(&session->tail, got);
            }
            session->response_left -= got;
            return got;
        }
        got = proxy_socket_receive(&session->broker);
    }
    parse(session);
    return got;
}
