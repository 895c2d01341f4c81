/* Fuzzes the HTTP parser. The requests must not depend on how the input is split, and the parser
 * must never need more than a request head to be buffered. */
#include "rpc/base/buf.h"
#include "rpc/base/ensure.h"
#include "server/system/http_parser.h"

enum { HEAD_BYTES = 200 };

static void note_head(struct buf *trace, const struct parser_part *part)
{
    ensure(part->method.len > 0 && part->target.len > 0);
    size_t begin = trace->len;
    buf_append(trace, part->method.data, part->method.len);
    buf_append(trace, part->target.data, part->target.len);
    for (int i = 0; i < HEADERS_COUNT; i++) {
        buf_put_u8(trace, span_is_null(part->headers[i]) ? '-' : '+');
        if (part->headers[i].len > 0) {
            buf_append(trace, part->headers[i].data, part->headers[i].len);
        }
    }
    for (size_t i = begin; i < trace->len; i++) { /* a response may repeat these texts */
        ensure(trace->data[i] >= ' ' || trace->data[i] == '\t');
    }
}

static struct buf trace_of(struct span all, size_t piece)
{
    struct buf trace = BUF_EMPTY;
    struct parser parser;
    struct parser_part part;
    struct span left = span_of(all.data, 0);
    parser_init(&parser, HEAD_BYTES);
    for (;;) {
        enum parser_event event = parser_next(&parser, &left, &part);
        size_t unseen = (size_t)(all.data + all.len - (left.data + left.len));
        if (event == PARSER_HEAD) {
            note_head(&trace, &part);
        } else if (event == PARSER_BODY) {
            buf_append(&trace, part.body.data, part.body.len);
        } else if (event == PARSER_END) {
            buf_put_be64(&trace, (uint64_t)(left.data - all.data));
            parser_init(&parser, HEAD_BYTES);
        } else if (event == PARSER_ERROR) {
            ensure(part.error != NULL);
            buf_put_be32(&trace, part.status);
            return trace;
        } else {
            ensure(left.len < HEAD_BYTES && (parser.data_left == 0 || left.len == 0));
            if (unseen == 0) {
                return trace;
            }
            left.len += unseen < piece ? unseen : piece;
        }
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0) {
        return 0;
    }
    struct buf whole = trace_of(span_of(data, size), size);
    for (size_t piece = 1; piece < 10; piece += 6) {
        struct buf cut = trace_of(span_of(data, size), piece);
        ensure(span_equal(buf_span(&whole), buf_span(&cut)));
        buf_close(&cut);
    }
    buf_close(&whole);
    return 0;
}
