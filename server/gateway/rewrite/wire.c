#include "server/gateway/rewrite/wire.h"

#include "rpc/kafka/limits.h"

static void skip_tags(struct reader *reader)
{
    uint32_t count = reader_uvarint32(reader);
    if (count > RPC_TAGGED_FIELDS_MAX) {
        reader_fail(reader);
    }
    for (; count > 0 && !reader_is_failed(reader); count--) {
        reader_uvarint32(reader); /* the tag */
        uint32_t size = reader_uvarint32(reader);
        reader_take(reader, size);
    }
}

int32_t wire_read_count(struct wire *wire, int32_t limit)
{
    struct reader *reader = &wire->reader;
    int64_t count;
    if (wire->is_flexible) {
        count = (int64_t)reader_uvarint32(reader) - 1;
    } else {
        count = (int32_t)reader_be32(reader);
    }
    /* Each element takes at least a byte, so a false count cannot cause a large allocation. */
    bool is_in_range = count >= 0 && count <= limit;
    if (!is_in_range || (size_t)count > reader_left(reader)) {
        reader_fail(reader);
        return 0;
    }
    return (int32_t)count;
}

void wire_write_count(const struct wire *wire, int32_t count, struct buf *out)
{
    if (wire->is_flexible) {
        buf_put_uvarint(out, (uint64_t)count + 1);
    } else {
        buf_put_be32(out, (uint32_t)count);
    }
}

struct span wire_read_string(struct wire *wire)
{
    struct reader *reader = &wire->reader;
    int64_t len;
    if (wire->is_flexible) {
        len = (int64_t)reader_uvarint32(reader) - 1;
    } else {
        len = (int16_t)reader_be16(reader);
    }
    if (len < -1 || len > RPC_STRING_BYTES_MAX) {
        reader_fail(reader);
    }
    if (len < 0) {
        return SPAN_NULL;
    }
    const uint8_t *bytes = reader_take(reader, (size_t)len);
    return bytes == NULL ? SPAN_NULL : span_of(bytes, (size_t)len);
}

void wire_write_string(const struct wire *wire, struct span text, struct buf *out)
{
    if (wire->is_flexible) {
        buf_put_span(out, text);
    } else {
        buf_put_be16(out, span_is_null(text) ? UINT16_MAX : (uint16_t)text.len);
        buf_append(out, text.data, text.len);
    }
}

void wire_copy_since(const struct wire *wire, const uint8_t *from, struct buf *out)
{
    if (out != NULL && !reader_is_failed(&wire->reader)) {
        buf_append(out, from, (size_t)(wire->reader.at - from));
    }
}

void wire_end_struct(struct wire *wire, const uint8_t *from, struct buf *out)
{
    wire_copy_since(wire, from, out);
    wire_read_end(wire);
    if (out != NULL) {
        wire_write_end(wire, out);
    }
}

void wire_read_end(struct wire *wire)
{
    if (wire->is_flexible) {
        skip_tags(&wire->reader);
    }
}

void wire_write_end(const struct wire *wire, struct buf *out)
{
    if (wire->is_flexible) {
        buf_put_u8(out, 0);
    }
}
