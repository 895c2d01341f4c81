#include <criterion/criterion.h>

#include "rpc/base/reader.h"
#include "rpc/kafka/api.h"
#include "server/gateway/proxy/response_tail.h"

/* Bytes with the high bit set, which derail a scanner that reads them as a length. */
static void put_noise(struct buf *buf, size_t len)
{
    memset(buf_reserve(buf, len), 0xee, len);
    buf->len += len;
}

static void put_compact(struct buf *buf, size_t len)
{
    buf_put_uvarint(buf, len + 1);
    put_noise(buf, len);
}

static void put_tags(struct buf *buf, unsigned count)
{
    buf_put_uvarint(buf, count);
    for (unsigned tag = 0; tag < count; tag++) {
        buf_put_uvarint(buf, tag * 200);
        buf_put_uvarint(buf, tag * 130);
        put_noise(buf, tag * 130);
    }
}

/* The n-th partition has n of everything; the first has nulls. */
static void put_partition(struct buf *buf, int key, unsigned n)
{
    put_noise(buf, 4 + 2 + 8 + 8 + 8);
    buf_put_uvarint(buf, n);
    for (unsigned i = 1; i < n; i++) {
        put_noise(buf, key == API_Fetch ? 16 : 4);
        if (key == API_Produce) {
            put_compact(buf, i);
        }
        put_tags(buf, i);
    }
    put_noise(buf, key == API_Fetch ? 4 : 0);
    if (n == 0) {
        buf_put_u8(buf, 0);
    } else {
        put_compact(buf, (n - 1) * 9000);
    }
    put_tags(buf, n);
}

static struct buf body_of(int key, int version, unsigned topics)
{
    struct buf buf = BUF_EMPTY;
    put_noise(&buf, 4);
    put_tags(&buf, topics % 3);
    put_noise(&buf, key == API_Fetch ? 4 + 2 + 4 : 0);
    buf_put_uvarint(&buf, topics + 1);
    for (unsigned topic = 0; topic < topics; topic++) {
        if (key == API_Produce && version < 13) {
            put_compact(&buf, topic * 100);
        } else {
            put_noise(&buf, 16);
        }
        buf_put_uvarint(&buf, topic + 1);
        for (unsigned n = 0; n < topic; n++) {
            put_partition(&buf, key, n);
        }
        put_tags(&buf, topic % 3);
    }
    put_noise(&buf, key == API_Produce ? 4 : 0);
    return buf;
}

static const struct {
    int key, version;
} kinds[] = {{API_Fetch, 16}, {API_Produce, 10}, {API_Produce, 12}, {API_Produce, 13}};

Test(response_tail, is_found_in_pieces_of_any_size_and_behind_what_passes_unseen)
{
    for (size_t k = 0; k < sizeof kinds / sizeof kinds[0]; k++) {
        for (unsigned topics = 0; topics < 6; topics++) {
            struct buf response = body_of(kinds[k].key, kinds[k].version, topics);
            size_t body = response.len;
            put_tags(&response, 2);
            for (size_t piece = 1; piece < 2 * response.len; piece = piece * 2 + 1) {
                struct response_tail tail;
                size_t at = 0;
                response_tail_begin(&tail, kinds[k].key, kinds[k].version, (uint32_t)response.len);
                while (tail.state == RESPONSE_TAIL_SCANNING) {
                    size_t unseen = piece % 3 == 0 ? tail.skippable : 0;
                    response_tail_skip(&tail, unseen);
                    at += unseen;
                    size_t len = response.len - at < piece ? response.len - at : piece;
                    at += response_tail_scan(&tail, span_of(response.data + at, len));
                }
                cr_assert(tail.state == RESPONSE_TAIL_FOUND && at == body &&
                          tail.left == response.len - body);
            }
            buf_close(&response);
        }
    }
}

Test(response_tail, a_response_that_ends_before_its_tail_is_broken)
{
    struct buf response = body_of(API_Fetch, 16, 3);
    for (size_t len = 0; len <= response.len; len++) {
        struct response_tail tail;
        response_tail_begin(&tail, API_Fetch, 16, (uint32_t)len);
        response_tail_scan(&tail, span_of(response.data, len));
        cr_assert_eq(tail.state, RESPONSE_TAIL_INVALID, "%zu", len);
    }
    buf_close(&response);
}

Test(response_tail, exists_from_produce_10_and_fetch_16_on)
{
    cr_assert(response_tail_exists(API_Produce, 10) && response_tail_exists(API_Fetch, 16));
    cr_assert(!response_tail_exists(API_Produce, 9) && !response_tail_exists(API_Fetch, 15));
    cr_assert(!response_tail_exists(API_Metadata, 16));
}

static bool name_broker_1(const void *ctx, int32_t broker_id, struct span *host, int32_t *port)
{
    (void)ctx;
    *host = SPAN_LITERAL("roster");
    *port = 0x0102;
    return broker_id == 1;
}

static void check_rewrite(struct span from, struct span to)
{
    struct buf out = BUF_EMPTY;
    cr_assert_eq(response_tail_rewrite(API_Fetch, from, name_broker_1, NULL, &out),
                 !span_is_null(to));
    cr_assert(span_is_null(to) || span_equal(buf_span(&out), to));
    buf_close(&out);
}

/* An id, the host "k", a port, the rack "r", and a tagged field. */
#define BROKER(id) "\0\0\0" id "\2k\0\0\0\7\2r\1\5\1k"

Test(response_tail, keeps_only_the_brokers_that_have_an_endpoint)
{
    check_rewrite(SPAN_LITERAL("\2\0\x21\3" BROKER("\2") BROKER("\1") "\7\1k"),
                  SPAN_LITERAL("\1\0\x13\2\0\0\0\1\7roster\0\0\1\2\2r\0"));
    check_rewrite(SPAN_LITERAL("\1\0\x11\2" BROKER("\2")), SPAN_LITERAL("\0"));
    check_rewrite(SPAN_LITERAL("\1\0\x11\3" BROKER("\1")), SPAN_NULL);
    check_rewrite(SPAN_LITERAL("\0\0"), SPAN_NULL);
}

Test(response_tail, a_blank_one_has_any_length_that_a_real_one_can_have)
{
    for (size_t len = 0; len < 17000; len++) {
        struct buf out = BUF_EMPTY;
        cr_assert_eq(response_tail_blank(API_Fetch, len, &out), len != 0 && len != 2);
        if (len > 2) {
            struct reader reader = reader_of(buf_span(&out));
            cr_assert(reader_uvarint(&reader) == 1 && reader_uvarint(&reader) > 100);
            size_t zeros = reader_uvarint(&reader);
            cr_assert(out.len == len && !reader.failed && reader_left(&reader) == zeros);
        }
        buf_close(&out);
    }
}
