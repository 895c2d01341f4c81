/* A cursor over bytes that may be wrong. Every read checks that enough bytes are left. After the
 * first failure all further reads return zeros. So a parser can read a whole structure, and must
 * then ask reader_is_failed() once before it uses the structure. */
#ifndef RPC_READER_H
#define RPC_READER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "rpc/span.h"

struct reader {
    const uint8_t *at;
    const uint8_t *end;
    bool failed;
};

struct reader reader_of(struct span bytes);

static inline bool reader_is_failed(const struct reader *r)
{
    return r->failed;
}

static inline size_t reader_left(const struct reader *r)
{
    return (size_t)(r->end - r->at);
}

void reader_fail(struct reader *r);

/* Returns a pointer to the next [n] bytes, or NULL. */
static inline const uint8_t *reader_take(struct reader *r, size_t n)
{
    if (__builtin_expect(r->failed || n > reader_left(r), 0)) {
        reader_fail(r);
        return NULL;
    }
    const uint8_t *p = r->at;
    r->at += n;
    return p;
}

uint8_t reader_u8(struct reader *r);
uint16_t reader_be16(struct reader *r);
uint32_t reader_be32(struct reader *r);
uint64_t reader_be64(struct reader *r);

/* Reads a LEB128 number of at most [bits] bits; the functions below use this. */
uint64_t reader_leb128_long(struct reader *r, unsigned bits);

static inline uint64_t reader_leb128(struct reader *r, unsigned bits)
{
    /* Nearly all lengths on the wire, and most numbers in records, take one byte. */
    if (__builtin_expect(r->at < r->end && *r->at < 0x80, 1)) {
        return *r->at++;
    }
    return reader_leb128_long(r, bits);
}

/* These functions read what buf_put_uvarint() and the others have written. They fail for numbers
 * that are too large or have more bytes than needed. */
static inline uint64_t reader_uvarint(struct reader *r)
{
    return reader_leb128(r, 64);
}

static inline uint32_t reader_uvarint32(struct reader *r)
{
    return (uint32_t)reader_leb128(r, 32);
}

static inline int64_t reader_varint(struct reader *r)
{
    uint64_t v = reader_leb128(r, 64);
    return (int64_t)(v >> 1 ^ (~(v & 1) + 1));
}

struct span reader_span(struct reader *r);

/* Reads the count of elements that take at least [min_bytes] each. Fails if the remaining bytes
 * cannot hold that many, so that a wrong count never makes the caller allocate much memory. */
size_t reader_count(struct reader *r, size_t min_bytes);

#endif
