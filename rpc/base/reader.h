/* A bounds-checked cursor over untrusted bytes. Errors are sticky: after the first one all reads
 * return zero. A parser reads a whole structure and checks reader_is_failed() before using it. */
#ifndef RPC_BASE_READER_H
#define RPC_BASE_READER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "rpc/base/span.h"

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

/* Fast path for varints of up to eight bytes. Returns false and consumes nothing if the varint is
 * longer, too close to the end, or possibly overlong. */
static inline __attribute__((always_inline)) bool reader_leb128_in_word(struct reader *r,
                                                                        uint64_t *out)
{
    uint64_t word;
    if (reader_left(r) < sizeof word) {
        return false;
    }
    memcpy(&word, r->at, sizeof word);
    if (__BYTE_ORDER__ != __ORDER_LITTLE_ENDIAN__) {
        word = __builtin_bswap64(word);
    }

    /* The varint ends with the first byte whose high bit is clear. */
    uint64_t ends = ~word & 0x8080808080808080;
    if (ends == 0) {
        return false;
    }
    size_t last = (size_t)__builtin_ctzll(ends) / 8;
    if (r->at[last] == 0) {
        return false;
    }
    r->at += last + 1;

    /* Clear the bytes after it, and pack the low seven bits of each remaining byte. */
    word &= ends ^ (ends - 1);
    word = (word & 0x7f007f007f007f00) >> 1 | (word & 0x007f007f007f007f);
    word = (word & 0x3fff00003fff0000) >> 2 | (word & 0x00003fff00003fff);
    *out = (word & 0x0fffffff00000000) >> 4 | (word & 0x000000000fffffff);
    return true;
}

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

static inline int64_t reader_signed(uint64_t zigzag)
{
    uint64_t sign = 0 - (zigzag & 1); /* all ones if the number is negative */
    return (int64_t)((zigzag >> 1) ^ sign);
}

static inline int64_t reader_varint(struct reader *r)
{
    return reader_signed(reader_leb128(r, 64));
}

/* Like reader_uvarint(), but optimized for large values. */
static inline __attribute__((always_inline)) uint64_t reader_large_uvarint(struct reader *r)
{
    uint64_t v;
    if (__builtin_expect(reader_leb128_in_word(r, &v), 1)) {
        return v;
    }
    return reader_uvarint(r);
}

struct span reader_span(struct reader *r);

/* Reads the count of elements that take at least [min_bytes] each. Fails if the remaining bytes
 * cannot hold that many, so that a wrong count never makes the caller allocate much memory. */
size_t reader_count(struct reader *r, size_t min_bytes);

#endif
