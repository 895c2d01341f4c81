/* A growable byte buffer that owns its memory. */
#ifndef RPC_BASE_BUF_H
#define RPC_BASE_BUF_H

#include <stddef.h>
#include <stdint.h>

#include "rpc/base/span.h"

struct buf {
    uint8_t *data;
    size_t len;
    size_t cap;
};

#define BUF_EMPTY ((struct buf){NULL, 0, 0})

void buf_close(struct buf *buf);

/* Makes room for more than [more] further bytes. Only buf_reserve() calls this. */
void buf_grow(struct buf *buf, size_t more);

/* Reserves [more] bytes at the end and returns a pointer to them, without changing len. Aborts if
 * out of memory. */
static inline uint8_t *buf_reserve(struct buf *buf, size_t more)
{
    if (__builtin_expect(more >= buf->cap - buf->len, 0)) {
        buf_grow(buf, more);
    }
    return buf->data + buf->len;
}

void buf_append(struct buf *buf, const void *data, size_t len);

/* Numbers are big-endian, as everywhere in Kafka's protocol. */
void buf_put_u8(struct buf *buf, uint8_t value);
void buf_put_be16(struct buf *buf, uint16_t value);
void buf_put_be32(struct buf *buf, uint32_t value);
void buf_put_be64(struct buf *buf, uint64_t value);
void buf_set_be32(struct buf *buf, size_t at, uint32_t value);

/* LEB128, at most 10 bytes. buf_put_varint() uses the zig-zag form, for negative numbers. */
void buf_put_uvarint(struct buf *buf, uint64_t value);
void buf_put_varint(struct buf *buf, int64_t value);
/* Writes a uvarint into reserved space. Returns a pointer past its last byte. */
enum { BUF_VARINT_BYTES = 10 };
static inline uint8_t *buf_set_uvarint(uint8_t *at, uint64_t value)
{
    for (; value >= 0x80; value >>= 7) {
        *at++ = (uint8_t)(value | 0x80);
    }
    *at = (uint8_t)value;
    return at + 1;
}

/* Writes uvarint(len + 1) and the bytes, or 0 for null. Strings in records have this form. */
void buf_put_span(struct buf *buf, struct span s);

static inline struct span buf_span(const struct buf *buf)
{
    return (struct span){buf->data, buf->len};
}

#endif
