/* What the gateway reads of the frames that it relays. The first byte says what the rest is:
 *
 *   f, p, i  a response to Fetch, or to Produce with names or with ids    h  the head of a request
 *   w        the frames of a login, each behind one byte of length */
#include "rpc/base/ensure.h"
#include "rpc/base/reader.h"
#include "rpc/kafka/api.h"
#include "server/gateway/listener/sasl_observer.h"
#include "server/gateway/proxy/request_head.h"
#include "server/gateway/proxy/response_tail.h"
#include "server/gateway/rewrite/routes.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool name_odd_brokers(const void *ctx, int32_t broker_id, struct span *host, int32_t *port)
{
    (void)ctx;
    *host = SPAN_LITERAL("roster");
    *port = 1;
    return broker_id % 2 != 0;
}

/* A rewritten tail is valid, and rewriting it again changes nothing. */
static void try_tail(int key, struct span bytes)
{
    struct buf once = BUF_EMPTY;
    struct buf twice = BUF_EMPTY;
    if (response_tail_rewrite(key, bytes, name_odd_brokers, NULL, &once)) {
        ensure(response_tail_rewrite(key, buf_span(&once), name_odd_brokers, NULL, &twice));
        ensure(span_equal(buf_span(&once), buf_span(&twice)));
        once.len = twice.len = 0;
        ensure(response_tail_blank(key, bytes.len, &once) && once.len == bytes.len);
        ensure(response_tail_rewrite(key, buf_span(&once), name_odd_brokers, NULL, &twice) &&
               twice.len == (key == ROUTE_KEY_ShareFetch ? 2 : 1));
    }
    buf_close(&once);
    buf_close(&twice);
}

/* One scanner gets the whole response. The other gets single bytes, and skips what it can. */
static void try_respond(int key, int version, struct span response)
{
    struct response_tail whole;
    struct response_tail sparing;
    response_tail_begin(&whole, key, version, (uint32_t)response.len);
    response_tail_begin(&sparing, key, version, (uint32_t)response.len);
    size_t body = response_tail_scan(&whole, response);
    while (sparing.state == RESPONSE_TAIL_SCANNING) {
        if (sparing.skippable > 0) {
            response_tail_skip(&sparing, sparing.skippable);
        } else {
            ensure(response_tail_scan(
                       &sparing, span_of(response.data + response.len - sparing.left, 1)) == 1);
        }
    }
    ensure(whole.state == sparing.state && whole.left == sparing.left);
    if (whole.state == RESPONSE_TAIL_FOUND) {
        ensure(whole.left > 0 && body + whole.left == response.len);
        try_tail(key, span_of(response.data + body, whole.left));
    }
}

static void try_login(struct reader reader)
{
    static const struct sasl_observer_config rules = {(1 << CONFIG_MECHANISMS) - 1, "sub"};
    struct sasl_observer observer = {0};
    struct buf frame = BUF_EMPTY;
    struct buf response = BUF_EMPTY;
    int response_path = 0;
    for (bool is_response = false; reader_left(&reader) > 0;) {
        uint8_t len = reader_u8(&reader);
        const uint8_t *bytes = reader_take(&reader, len);
        frame.len = 0;
        buf_put_be32(&frame, len);
        buf_append(&frame, bytes, bytes == NULL ? 0 : len);
        if (is_response) {
            sasl_observer_response(&observer, buf_span(&frame), 0);
            response_path++;
        }
        is_response = !is_response && sasl_observer_request(&observer, &rules, buf_span(&frame), 0,
                                                            &response) == SASL_OBSERVER_RELAY;
        ensure(observer.state != SASL_OBSERVER_ACCEPTED || response_path >= 2);
    }
    sasl_observer_close(&observer);
    buf_close(&frame);
    buf_close(&response);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0) {
        return 0;
    }
    struct span rest = span_of(data + 1, size - 1);
    struct request_head head;
    if (data[0] == 'w') {
        try_login(reader_of(rest));
    } else if (data[0] == 'h') {
        ensure(request_head_read(rest, rest.len, &head) != REQUEST_HEAD_INCOMPLETE);
    } else if (data[0] == 's') {
        try_respond(ROUTE_KEY_ShareFetch, 2, rest);
    } else if (data[0] == 'f') {
        try_respond(API_Fetch, 16, rest);
    } else {
        try_respond(API_Produce, data[0] == 'p' ? 10 : 13, rest);
    }
    return 0;
}
