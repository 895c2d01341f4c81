#include "server/gateway/proxy/request_path.h"

#include "rpc/base/minmax.h"
#include "rpc/kafka/api.h"
#include "rpc/kafka/frame.h"
#include "server/gateway/proxy/response_path.h"
#include "server/gateway/rewrite/routes.h"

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
    proxy_socket_expect(&session->client, frame_len,
                        head->has_response && response_path_is_idle(session));
    session->is_stalled = head->has_response && !response_path_expect(session, head);
    session->request_left = session->is_stalled ? 0 : frame_len;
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
    const struct proxy_session_config *config = &session->config;
    if ((int64_t)len > (session->is_authenticated ? config->request_bytes_max
                                                  : config->unauthenticated_bytes_max)) {
        proxy_session_end(session, SESSION_END_REQUEST, "a request of %zu bytes exceeds %s", len,
                          session->is_authenticated ? "socket.request.max.bytes"
                                                    : "sasl.server.max.receive.size");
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
    bool is_login = head.key == API_SaslHandshake || head.key == API_SaslAuthenticate;
    if (action == ROUTE_CLOSE) {
        proxy_session_end(session, SESSION_END_REQUEST,
                          "the gateway does not support API %d version %d", head.key, head.version);
    } else if (action != ROUTE_PASS || (is_login && config->needs_login)) {
        return intercept(session, bytes, frame_len);
    } else {
        pass_through(session, &head, frame_len);
    }
    return 0;
}

static void parse(struct proxy_session *session)
{
    struct span in = buf_span(&session->client.in);
    size_t at = 0;
    session->is_stalled = false;
    for (size_t taken = 1; taken > 0 && at < in.len; at += taken) {
        struct span rest = span_of(in.data + at, in.len - at);
        taken = session->request_left == 0 ? begin(session, rest) : 0;
        if (session->phase == SESSION_ENDED) {
            return;
        }
        if (session->request_left > 0) {
            taken = min(rest.len, session->request_left);
            proxy_socket_write(&session->broker, span_of(rest.data, taken));
            session->request_left -= taken;
        }
    }
    proxy_socket_consume(&session->client, at);
}

void request_path_pass(struct proxy_session *session, struct span frame)
{
    struct request_head head;
    size_t len = frame.len - FRAME_PREFIX_BYTES;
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
    parse(session);
    return got;
}
