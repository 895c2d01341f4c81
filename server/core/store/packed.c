/* The bytes are gaps with a UUID between each two. A gap is written as the bytes that it has in
 * common with the last gap at its beginning and at its end, and the middle:
 *
 *   u8 head, u8 tail, the middle with its length */
#include "server/core/store/packed.h"

#include <string.h>

#include "rpc/reader.h"
#include "server/core/store/uuid_text.h"

enum { DASH_AT = 8 };

static void write_gap(struct span gap, struct span last, struct buf *out)
{
    size_t most = gap.len < last.len ? gap.len : last.len;
    most = most < UINT8_MAX ? most : UINT8_MAX;
    size_t head = 0;
    size_t tail = 0;
    while (head < most && gap.data[head] == last.data[head]) {
        head++;
    }
    while (head + tail < most && gap.data[gap.len - 1 - tail] == last.data[last.len - 1 - tail]) {
        tail++;
    }
    buf_put_u8(out, (uint8_t)head);
    buf_put_u8(out, (uint8_t)tail);
    buf_put_span(out, span_of(gap.data + head, gap.len - head - tail));
}

void packed_write(struct span bytes, struct buf *out)
{
    struct span last = SPAN_EMPTY;
    size_t from = 0;
    for (size_t at = 0; at + UUID_TEXT_BYTES <= bytes.len; at++) {
        uint8_t uuid[UUID_PACKED_BYTES];
        if (bytes.data[at + DASH_AT] == '-' && uuid_text_read(bytes.data + at, uuid)) {
            struct span gap = span_of(bytes.data + from, at - from);
            write_gap(gap, last, out);
            buf_append(out, uuid, sizeof uuid);
            last = gap;
            from = at + UUID_TEXT_BYTES;
            at = from - 1;
        }
    }
    write_gap(span_of(bytes.data + from, bytes.len - from), last, out);
}

void packed_read(struct span packed, uint8_t *to)
{
    struct reader reader = reader_of(packed);
    struct span last = span_of(to, 0);
    for (;;) {
        size_t head = reader_u8(&reader);
        size_t tail = reader_u8(&reader);
        struct span middle = reader_span(&reader);
        memcpy(to, last.data, head);
        memcpy(to + head, middle.data, middle.len);
        memcpy(to + head + middle.len, last.data + last.len - tail, tail);
        last = span_of(to, head + middle.len + tail);
        to += last.len;
        if (reader_left(&reader) == 0) {
            return;
        }
        uuid_text_write(reader_take(&reader, UUID_PACKED_BYTES), to);
        to += UUID_TEXT_BYTES;
    }
}
