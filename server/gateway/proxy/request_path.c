#include "server/gateway/proxy/request_path.h"

#include "rpc/base/minmax.h"
#include "rpc/kafka/api.h"
#include "rpc/kafka/frame.h"
#include "server/gateway/proxy/response_path.h"
#include "server/gateway/rewrite/routes.h"

/* Hands the request to the main loop once it is complete, and all earlier responses are sent.
 * Returns the bytes consumed. */
static size_t intercept(struct proxy_session *session, struct span bytes, size_t frame_len)
{
    if (bytes.len < frame_len) {
        return 0;
    }
    session->is_stalled =
        !response_path_is_idle(session) || proxy_socket_has_backlog(&session->client);
    if (session->is_stalled) {
        return 0;
    }
    proxy_session_intercept(session, MESSAGE_REQUEST, span_of(bytes.data, frame_len));
    return frame_len;
}

static void pass_through(struct proxy_session *session,
                         const struct request_head *head,
                         size_t frame_len)
{
    bool is_alone = head->has_response && response_path_is_idle(session);
    proxy_socket_expect(&session->client, frame_len, is_alone);
    if (head->has_response) {
        if (!response_path_expect(session, head)) {
            session->is_stalled = true; /* it is routed again after the next response */
            return;
        }
    }
    session->request_left = frame_len;
}

/* Ends the session and returns false if a request of [len] bytes is too large. */
static bool check_size(struct proxy_session *session, size_t len)
{
    int64_t limit = session->config.request_bytes_max;
    const char *setting = "socket.request.max.bytes";
    if (!session->is_authenticated) {
        limit = session->config.unauthenticated_bytes_max;
        setting = "sasl.server.max.receive.size";
    }
    if ((int64_t)len > limit) {
        proxy_session_end(session, SESSION_END_REQUEST, "a request of %zu bytes exceeds %s", len,
                          setting);
        return false;
    }
    return true;
}

/* Routes the request at the start of [bytes] once enough of it has arrived. Returns the bytes
 * consumed, which is 0 unless it was intercepted. */
static size_t begin(struct proxy_session *session, struct span bytes)
{
    session->is_stalled = session->intercept != SESSION_INTERCEPT_NONE || session->is_draining;
    if (session->is_stalled || bytes.len < FRAME_PREFIX_BYTES) {
        return 0;
    }

    struct reader reader = reader_of(bytes);
    size_t len = reader_be32(&reader);
    size_t frame_len = FRAME_PREFIX_BYTES + len;
    if (!check_size(session, len)) {
        return 0;
    }
    if (!session->is_authenticated) { /* may be a raw SASL token without a header */
        return intercept(session, bytes, frame_len);
    }

    struct request_head head;
    enum request_head_status status =
        request_head_read(span_of(reader.at, reader_left(&reader)), len, &head);
    if (status != REQUEST_HEAD_READ) {
        if (status == REQUEST_HEAD_INVALID) {
            proxy_session_end(session, SESSION_END_REQUEST, "the header of a request is malformed");
        }
        return 0;
    }

    enum route_action action = routes_at_endpoint(head.key, head.version);
    if (action == ROUTE_CLOSE) {
        proxy_session_end(session, SESSION_END_REQUEST,
                          "the gateway does not support API %d version %d", head.key, head.version);
        return 0;
    }
    /* The main loop must observe a re-authentication too. */
    bool is_sasl = head.key == API_SaslHandshake || head.key == API_SaslAuthenticate;
    bool is_login = is_sasl && session->config.needs_login;
    if (action != ROUTE_PASS || is_login) {
        return intercept(session, bytes, frame_len);
    }
    pass_through(session, &head, frame_len);
    return 0;
}

static void parse(struct proxy_session *session)
{
    struct span in = buf_span(&session->client.in);
    size_t at = 0;
    session->is_stalled = false;
    while (at < in.len) {
        struct span rest = span_of(in.data + at, in.len - at);
        size_t taken = 0;
        if (session->request_left == 0) {
            taken = begin(session, rest);
        }
        if (session->phase == SESSION_ENDED) {
            return; /* the input buffer has been freed */
        }
        if (session->request_left > 0) {
            taken = min(rest.len, session->request_left);
            proxy_socket_write(&session->broker, span_of(rest.data, taken));
            session->request_left -= taken;
        }
        if (taken == 0) {
            break; /* the next request is incomplete or stalled */
        }
        at += taken;
    }
    proxy_socket_consume(&session->client, at);
}

void request_path_pass(struct proxy_session *session, struct span frame)
{
    struct request_head head;
    size_t len = frame.len - FRAME_PREFIX_BYTES;
    /* Neither can fail: the head was read before, and no other request is in flight. */
    request_head_read(span_of(frame.data + FRAME_PREFIX_BYTES, len), len, &head);
    response_path_expect(session, &head);
    proxy_socket_write(&session->broker, frame);
}

bool request_path_may_read(const struct proxy_session *session)
{
    return !session->is_stalled && !proxy_socket_has_backlog(&session->broker);
}

size_t request_path_forward(struct proxy_session *session)
{
    size_t got = 0;
    if (request_path_may_read(session)) {
        got = session->request_left;
        if (proxy_socket_splice(&session->client, &session->broker, &got)) {
            session->request_left -= got;
            return got;
        }
        got = proxy_socket_receive(&session->client);
    }
    /* Even without new bytes, a stalled request may be able to proceed now. */
    parse(session);
    return got;
}
