#include "rpc/base/buf.h"

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"

enum { CAP_MIN = 64 };

void buf_close(struct buf *buf)
{
    free(buf->data);
    *buf = BUF_EMPTY;
}

void buf_grow(struct buf *buf, size_t more)
{
    ensure(more < SIZE_MAX / 2 - buf->len);
    size_t cap = max(buf->cap, CAP_MIN);
    while (cap <= buf->len + more) {
        cap *= 2;
    }
    buf->data = memory_resize(buf->data, cap);
    buf->cap = cap;
}

void buf_append(struct buf *buf, const void *data, size_t len)
{
    if (len == 0) {
        return;
    }
    uint8_t *at = buf_reserve(buf, len);
    memcpy(at, data, len);
    buf->len += len;
}

void buf_put_u8(struct buf *buf, uint8_t value)
{
    *buf_reserve(buf, 1) = value;
    buf->len += 1;
}

void buf_put_be16(struct buf *buf, uint16_t value)
{
    uint8_t *at = buf_reserve(buf, 2);
    at[0] = (uint8_t)(value >> 8);
    at[1] = (uint8_t)value;
    buf->len += 2;
}

static void set_be32(uint8_t *at, uint32_t value)
{
    at[0] = (uint8_t)(value >> 24);
    at[1] = (uint8_t)(value >> 16);
    at[2] = (uint8_t)(value >> 8);
    at[3] = (uint8_t)value;
}

void buf_put_be32(struct buf *buf, uint32_t value)
{
    uint8_t *at = buf_reserve(buf, 4);
    set_be32(at, value);
    buf->len += 4;
}

void buf_put_be64(struct buf *buf, uint64_t value)
{
    uint8_t *at = buf_reserve(buf, 8);
    set_be32(at, (uint32_t)(value >> 32));
    set_be32(at + 4, (uint32_t)value);
    buf->len += 8;
}

void buf_set_be32(struct buf *buf, size_t at, uint32_t value)
{
    ensure(buf->len >= 4 && at <= buf->len - 4);
    set_be32(buf->data + at, value);
}

void buf_put_uvarint(struct buf *buf, uint64_t value)
{
    uint8_t *at = buf_reserve(buf, BUF_VARINT_BYTES);
    uint8_t *end = buf_set_uvarint(at, value);
    buf->len += (size_t)(end - at);
}

void buf_put_varint(struct buf *buf, int64_t value)
{
    /* Zig-zag maps 0, -1, 1, -2 to 0, 1, 2, 3, so that a small negative number stays short. */
    uint64_t sign = value < 0 ? UINT64_MAX : 0;
    buf_put_uvarint(buf, ((uint64_t)value << 1) ^ sign);
}

void buf_put_span(struct buf *buf, struct span s)
{
    if (span_is_null(s)) {
        buf_put_uvarint(buf, 0);
        return;
    }
    buf_put_uvarint(buf, (uint64_t)s.len + 1);
    buf_append(buf, s.data, s.len);
}
