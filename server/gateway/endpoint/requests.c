#include "server/gateway/endpoint/requests.h"

#include "rpc/api.h"
#include "rpc/frame.h"
#include "server/gateway/endpoint/replies.h"
#include "server/gateway/rewrite/routes.h"

static size_t consult(struct pair *pair, struct span bytes, size_t frame_len)
{
    if (bytes.len < frame_len) {
        return 0;
    }
    pair->is_stalled = !replies_are_in(pair) || side_is_behind(&pair->client);
    if (pair->is_stalled) {
        return 0;
    }
    pair_consult(pair, LETTER_REQUEST, span_of(bytes.data, frame_len));
    return frame_len;
}

static void let_pass(struct pair *pair, const struct head *head, size_t frame_len)
{
    side_expect(&pair->client, frame_len, head->has_reply && replies_are_in(pair));
    pair->is_stalled = head->has_reply && !replies_await(pair, head);
    pair->request_left = pair->is_stalled ? 0 : frame_len;
}

/* Decides about the request at the beginning of [bytes], if enough of it has come. Returns how many
 * bytes it has taken for a consultation. */
static size_t begin(struct pair *pair, struct span bytes)
{
    pair->is_stalled = pair->talk != PAIR_TALK_NONE || pair->is_draining;
    if (pair->is_stalled || bytes.len < FRAME_PREFIX_BYTES) {
        return 0;
    }
    struct reader reader = reader_of(bytes);
    size_t len = reader_be32(&reader);
    size_t frame_len = FRAME_PREFIX_BYTES + len;
    const struct pair_terms *terms = &pair->terms;
    if ((int64_t)len > (pair->is_trusted ? terms->request_bytes_max : terms->stranger_bytes_max)) {
        pair_end(pair, PAIR_END_REQUEST, "a request of %zu bytes is above %s", len,
                 pair->is_trusted ? "socket.request.max.bytes" : "sasl.server.max.receive.size");
        return 0;
    }
    if (!pair->is_trusted) { /* the frame may be a raw token of SASL, which has no head */
        return consult(pair, bytes, frame_len);
    }
    struct head head;
    enum head_status status = head_read(span_of(reader.at, reader_left(&reader)), len, &head);
    if (status != HEAD_READ) {
        if (status == HEAD_INVALID) {
            pair_end(pair, PAIR_END_REQUEST, "the header of a request is malformed");
        }
        return 0;
    }
    enum route_way way = routes_at_endpoint(head.key, head.version);
    bool is_login = head.key == API_SaslHandshake || head.key == API_SaslAuthenticate;
    if (way == ROUTE_CLOSE) {
        pair_end(pair, PAIR_END_REQUEST, "the gateway does not let API %d pass in version %d",
                 head.key, head.version);
    } else if (way != ROUTE_PASS || (is_login && terms->needs_login)) {
        return consult(pair, bytes, frame_len);
    } else {
        let_pass(pair, &head, frame_len);
    }
    return 0;
}

static void parse(struct pair *pair)
{
    struct span in = buf_span(&pair->client.in);
    size_t at = 0;
    pair->is_stalled = false;
    for (size_t taken = 1; taken > 0 && at < in.len; at += taken) {
        struct span rest = span_of(in.data + at, in.len - at);
        taken = pair->request_left == 0 ? begin(pair, rest) : 0;
        if (pair->phase == PAIR_ENDED) {
            return;
        }
        if (pair->request_left > 0) {
            taken = rest.len < pair->request_left ? rest.len : pair->request_left;
            side_put(&pair->broker, span_of(rest.data, taken));
            pair->request_left -= taken;
        }
    }
    side_consume(&pair->client, at);
}

bool requests_may_read(const struct pair *pair)
{
    return !pair->is_stalled && !side_is_behind(&pair->broker);
}

size_t requests_move(struct pair *pair)
{
    size_t got = 0;
    if (requests_may_read(pair)) {
        got = pair->request_left;
        if (side_splice(&pair->client, &pair->broker, &got)) {
            pair->request_left -= got;
            return got;
        }
        got = side_receive(&pair->client);
    }
    parse(pair);
    return got;
}
