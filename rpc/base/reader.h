/* A bounds-checked cursor over untrusted bytes. Errors are sticky: after the first one all reads
 * return zero. A parser reads a whole structure and checks reader_is_failed() before using it. */
#ifndef RPC_BASE_READER_H
#define RPC_BASE_READER_H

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

static inline bool reader_is_failed(const struct reader *reader)
{
    return reader->failed;
}

static inline size_t reader_left(const struct reader *reader)
{
    return (size_t)(reader->end - reader->at);
}

void reader_fail(struct reader *reader);

/* Returns a pointer to the next [n] bytes, or NULL. */
static inline const uint8_t *reader_take(struct reader *reader, size_t n)
{
    if (__builtin_expect(reader->failed || n > reader_left(reader), 0)) {
        reader_fail(reader);
        return NULL;
    }
    const uint8_t *p = reader->at;
    reader->at += n;
    return p;
}

uint8_t reader_u8(struct reader *reader);
uint16_t reader_be16(struct reader *reader);
uint32_t reader_be32(struct reader *reader);
uint64_t reader_be64(struct reader *reader);

/* Fast path for varints of up to eight bytes. Returns false and consumes nothing if the varint is
 * longer, too close to the end, or possibly overlong. */
static inline __attribute__((always_inline)) bool reader_leb128_in_word(struct reader *reader,
                                                                        uint64_t *out)
{
    uint64_t word;
    if (reader_left(reader) < sizeof word) {
        return false;
    }
    memcpy(&word, reader->at, sizeof word);
    if (__BYTE_ORDER__ != __ORDER_LITTLE_ENDIAN__) {
        word = __builtin_bswap64(word);
    }

    /* The varint ends with the first byte whose high bit is clear. */
    uint64_t ends = ~word & 0x8080808080808080;
    if (ends == 0) {
        return false;
    }
    size_t last = (size_t)__builtin_ctzll(ends) / 8;
    if (reader->at[last] == 0) {
        return false;
    }
    reader->at += last + 1;

    /* Clear the bytes after it, and pack the low seven bits of each remaining byte. */
    word &= ends ^ (ends - 1);
    word = (word & 0x7f007f007f007f00) >> 1 | (word & 0x007f007f007f007f);
    word = (word & 0x3fff00003fff0000) >> 2 | (word & 0x00003fff00003fff);
    *out = (word & 0x0fffffff00000000) >> 4 | (word & 0x000000000fffffff);
    return true;
}

/* Reads a LEB128 number of at most [bits] bits; the functions below use this. */
uint64_t reader_leb128_long(struct reader *reader, unsigned bits);

static inline uint64_t reader_leb128(struct reader *reader, unsigned bits)
{
    /* Nearly all lengths on the wire, and most numbers in records, take one byte. */
    if (__builtin_expect(reader->at < reader->end && *reader->at < 0x80, 1)) {
        return *reader->at++;
    }
    return reader_leb128_long(reader, bits);
}

/* These functions read what buf_put_uvarint() and the others have written. They fail for numbers
 * that are too large or have more bytes than needed. */
static inline uint64_t reader_uvarint(struct reader *reader)
{
    return reader_leb128(reader, 64);
}

static inline uint32_t reader_uvarint32(struct reader *reader)
{
    return (uint32_t)reader_leb128(reader, 32);
}

static inline int64_t reader_signed(uint64_t zigzag)
{
    uint64_t sign = 0 - (zigzag & 1); /* all ones if the number is negative */
    return (int64_t)((zigzag >> 1) ^ sign);
}

static inline int64_t reader_varint(struct reader *reader)
{
    return reader_signed(reader_leb128(reader, 64));
}

/* Like reader_uvarint(), but optimized for large values. */
static inline __attribute__((always_inline)) uint64_t reader_large_uvarint(struct reader *reader)
{
    uint64_t value;
    if (__builtin_expect(reader_leb128_in_word(reader, &value), 1)) {
        return value;
    }
    return reader_uvarint(reader);
}

struct span reader_span(struct reader *reader);

/* Reads the count of elements that take at least [min_bytes] each. Fails if the remaining bytes
 * cannot hold that many, so that a wrong count never makes the caller allocate much memory. */
size_t reader_count(struct reader *reader, size_t min_bytes);

#endif
