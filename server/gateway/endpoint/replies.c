#include "server/gateway/endpoint/replies.h"

#include "rpc/api.h"
#include "rpc/frame.h"
#include "server/gateway/endpoint/carrier.h"

enum { CORRELATION_BYTES = 4 };

bool replies_await(struct pair *pair, const struct head *head)
{
    if (pair->awaited_count == RELAY_AWAITED_MAX) {
        return false;
    }
    pair->awaited[(pair->awaited_first + pair->awaited_count++) % RELAY_AWAITED_MAX] = *head;
    return true;
}

bool replies_are_in(const struct pair *pair)
{
    return pair->awaited_count == 0 && pair->reply_left == 0 && pair->talk == PAIR_TALK_NONE;
}

static size_t refuse(struct pair *pair, const char *why)
{
    pair_end(pair, PAIR_END_REPLY, "%s", why);
    return 0;
}

/* ---- Tails ---- */

static bool name_broker(const void *ctx, int32_t broker_id, struct span *host, int32_t *port)
{
    const struct pair *pair = ctx;
    const struct directory_place *place =
        directory_place(pair->carrier->directory, pair->terms.listener, broker_id);
    if (place != NULL) {
        *host = place->host;
        *port = place->port;
    }
    return place != NULL;
}

/* Sends a whole reply with a tail of its own. The walk has begun. */
static size_t rewrite(struct pair *pair, struct span frame)
{
    struct span content = span_of(frame.data + FRAME_PREFIX_BYTES, frame.len - FRAME_PREFIX_BYTES);
    size_t body = tail_walk(&pair->tail, content);
    struct span tail = span_of(content.data + body, content.len - body);
    if (pair->tail.state != TAIL_FOUND) {
        return refuse(pair, "a reply to Produce or Fetch is malformed");
    }
    if (tail.len == 1 && tail.data[0] == 0) {
        side_put(&pair->client, frame);
        return frame.len;
    }
    struct buf anew = BUF_EMPTY;
    buf_append(&anew, frame.data, FRAME_PREFIX_BYTES + body);
    bool is_good = tail_rewrite(tail, name_broker, pair, &anew);
    if (is_good) {
        frame_end_response(&anew, 0);
        side_put(&pair->client, buf_span(&anew));
    }
    buf_close(&anew);
    return is_good ? frame.len : refuse(pair, "the tagged fields of a reply are malformed");
}

/* The client has been told the reply's length, so the tail must keep its own. */
static size_t blank(struct pair *pair, struct span bytes)
{
    size_t len = pair->reply_left;
    if (len > RELAY_TAIL_BYTES_MAX) {
        return refuse(pair, "the tagged fields of a reply are too long");
    }
    if (bytes.len < len) {
        return 0;
    }
    struct buf nothing = BUF_EMPTY;
    if (!tail_blank(len, &nothing)) {
        return refuse(pair, "the tagged fields of a reply are malformed");
    }
    side_put(&pair->client, buf_span(&nothing));
    buf_close(&nothing);
    pair->reply_left = 0;
    pair->is_walking = false;
    return len;
}

/* ---- Frames. Each function returns how many bytes it has taken; with 0 it waits for more. ---- */

static size_t go_on(struct pair *pair, struct span bytes)
{
    if (pair->is_walking && pair->tail.state == TAIL_FOUND) {
        return blank(pair, bytes);
    }
    size_t len = bytes.len < pair->reply_left ? bytes.len : pair->reply_left;
    if (pair->is_walking) {
        len = tail_walk(&pair->tail, bytes);
        if (pair->tail.state == TAIL_BROKEN) {
            return refuse(pair, "a reply to Produce or Fetch is malformed");
        }
    }
    side_put(&pair->client, span_of(bytes.data, len));
    pair->reply_left -= len;
    return len;
}

static size_t hold_for_loop(struct pair *pair, struct span bytes, size_t len)
{
    if ((int64_t)len > pair->terms.held_reply_bytes_max) {
        pair_end(pair, PAIR_END_LARGE_REPLY, "a reply has %zu bytes", len);
        return 0;
    }
    if (bytes.len < FRAME_PREFIX_BYTES + len) {
        return 0;
    }
    pair_consult(pair, LETTER_REPLY, span_of(bytes.data, FRAME_PREFIX_BYTES + len));
    return FRAME_PREFIX_BYTES + len;
}

static size_t begin(struct pair *pair, struct span bytes)
{
    if (pair->talk != PAIR_TALK_AT_BROKER && pair->awaited_count == 0) {
        return refuse(pair, "the broker sends bytes that nobody has asked for");
    }
    if (bytes.len < FRAME_PREFIX_BYTES) {
        return 0;
    }
    struct reader reader = reader_of(bytes);
    uint32_t len = reader_be32(&reader);
    if (pair->talk == PAIR_TALK_AT_BROKER) {
        return hold_for_loop(pair, bytes, len);
    }
    if (len < CORRELATION_BYTES || len > INT32_MAX) {
        return refuse(pair, "a reply has an impossible length");
    }
    const struct head *head = &pair->awaited[pair->awaited_first];
    size_t frame_len = FRAME_PREFIX_BYTES + (size_t)len;
    bool has_tail = tail_exists(head->key, head->version);
    bool is_held = has_tail && len <= (head->key == API_Fetch ? RELAY_FETCH_HELD_BYTES
                                                              : RELAY_PRODUCE_HELD_BYTES);
    if (bytes.len < (is_held ? frame_len : FRAME_PREFIX_BYTES + CORRELATION_BYTES)) {
        return 0;
    }
    if ((int32_t)reader_be32(&reader) != head->correlation_id) {
        return refuse(pair, "a reply does not answer the oldest request");
    }
    pair->awaited_first = (pair->awaited_first + 1) % RELAY_AWAITED_MAX;
    pair->awaited_count--;
    if (has_tail) {
        tail_begin(&pair->tail, head->key, head->version, len);
    }
    if (is_held) {
        return rewrite(pair, span_of(bytes.data, frame_len));
    }
    side_put(&pair->client, span_of(bytes.data, FRAME_PREFIX_BYTES));
    side_expect(&pair->broker, len, pair->awaited_count == 0);
    pair->reply_left = len;
    pair->is_walking = has_tail;
    return FRAME_PREFIX_BYTES;
}

static void parse(struct pair *pair)
{
    struct span in = buf_span(&pair->broker.in);
    size_t at = 0;
    for (size_t taken = 1; taken > 0 && at < in.len; at += taken) {
        struct span rest = span_of(in.data + at, in.len - at);
        taken = pair->reply_left == 0 ? begin(pair, rest) : go_on(pair, rest);
    }
    if (pair->phase != PAIR_ENDED) {
        side_consume(&pair->broker, at);
    }
}

bool replies_may_read(const struct pair *pair)
{
    return !side_is_behind(&pair->client);
}

size_t replies_move(struct pair *pair)
{
    size_t got = 0;
    if (replies_may_read(pair)) {
        got = pair->is_walking ? pair->tail.unread : pair->reply_left;
        if (side_splice(&pair->broker, &pair->client, &got)) {
            if (pair->is_walking) {
                tail_pass(&pair->tail, got);
            }
            pair->reply_left -= got;
            return got;
        }
        got = side_receive(&pair->broker);
    }
    parse(pair);
    return got;
}
