#include <criterion/criterion.h>

#include "rpc/base/buf.h"
#include "server/gateway/proxy/limits.h"
#include "server/gateway/proxy/request_head.h"

/* [bytes] are just the head of a longer request. */
static void check(struct span bytes, bool has_response)
{
    struct request_head head;
    for (size_t len = 0; len < bytes.len; len++) {
        cr_assert_eq(request_head_read(span_of(bytes.data, len), 1000, &head),
                     REQUEST_HEAD_INCOMPLETE);
        cr_assert_eq(request_head_read(bytes, len, &head), REQUEST_HEAD_INVALID);
    }
    cr_assert_eq(request_head_read(bytes, 1000, &head), REQUEST_HEAD_READ);
    cr_assert(head.key == bytes.data[1] && head.version == bytes.data[3]);
    cr_assert(head.correlation_id == 7 && head.has_response == has_response);
}

Test(request_head, only_produce_with_acks_0_has_no_response)
{
    check(SPAN_LITERAL("\0\1\0\4\0\0\0\7"), true);
    check(SPAN_LITERAL("\0\0\0\2\0\0\0\7\0\1c\0\0"), false);
    check(SPAN_LITERAL("\0\0\0\2\0\0\0\7\xff\xff\0\1"), true);
    check(SPAN_LITERAL("\0\0\0\3\0\0\0\7\0\1c\0\1t\0\0"), false);
    check(SPAN_LITERAL("\0\0\0\10\0\0\0\7\0\0\0\0\xff\xff"), true);
    check(SPAN_LITERAL("\0\0\0\11\0\0\0\7\0\1c\1\5\2xx\2t\0\0"), false);
    check(SPAN_LITERAL("\0\0\0\15\0\0\0\7\0\0\0\0\0\1"), true);
}

/* The first field takes all the bytes that the rest leaves of [len]. */
static enum request_head_status read_long(unsigned tags, size_t len)
{
    struct buf buf = BUF_EMPTY;
    struct request_head head;
    buf_append(&buf, "\0\0\0\11\0\0\0\7\0\0", 10);
    buf_put_uvarint(&buf, tags);
    buf_put_u8(&buf, 0);
    buf_put_uvarint(&buf, len - buf.len - 3 - 2 * (tags - 1) - 3);
    memset(buf_reserve(&buf, len), 0, len);
    enum request_head_status status = request_head_read(span_of(buf.data, len), 2 * len, &head);
    buf_close(&buf);
    return status;
}

Test(request_head, has_limits)
{
    cr_assert_eq(read_long(PROXY_HEAD_TAGS_MAX, PROXY_HEAD_BYTES_MAX), REQUEST_HEAD_READ);
    cr_assert_eq(read_long(PROXY_HEAD_TAGS_MAX + 1, PROXY_HEAD_BYTES_MAX), REQUEST_HEAD_INVALID);
    cr_assert_eq(read_long(PROXY_HEAD_TAGS_MAX, PROXY_HEAD_BYTES_MAX + 1), REQUEST_HEAD_INVALID);
}
