#include "rpc/base/reader.h"

#include "rpc/base/ensure.h"

struct reader reader_of(struct span bytes)
{
    static const uint8_t nothing[1];
    const uint8_t *at = bytes.data == NULL ? nothing : bytes.data;
    return (struct reader){.at = at, .end = at + bytes.len};
}

void reader_fail(struct reader *reader)
{
    reader->failed = true;
    reader->at = reader->end;
}

uint8_t reader_u8(struct reader *reader)
{
    const uint8_t *p = reader_take(reader, 1);
    return p == NULL ? 0 : p[0];
}

uint16_t reader_be16(struct reader *reader)
{
    const uint8_t *p = reader_take(reader, 2);
    if (p == NULL) {
        return 0;
    }
    return (uint16_t)(p[0] << 8 | p[1]);
}

uint32_t reader_be32(struct reader *reader)
{
    const uint8_t *p = reader_take(reader, 4);
    if (p == NULL) {
        return 0;
    }
    return (uint32_t)p[0] << 24 | (uint32_t)p[1] << 16 | (uint32_t)p[2] << 8 | p[3];
}

uint64_t reader_be64(struct reader *reader)
{
    uint64_t high = reader_be32(reader);
    uint64_t low = reader_be32(reader);
    return reader->failed ? 0 : high << 32 | low;
}

static uint64_t read_bytewise(struct reader *reader, unsigned bits)
{
    uint64_t value = 0;
    const uint8_t *at = reader->at;
    for (unsigned shift = 0; shift < bits && at < reader->end; shift += 7) {
        uint64_t byte = *at++;
        value |= (byte & 0x7f) << shift;
        if (byte >= 0x80) {
            continue;
        }
        bool does_overflow = bits - shift < 7 && byte >> (bits - shift) != 0;
        bool is_overlong = byte == 0 && shift > 0;
        if (does_overflow || is_overlong) {
            break;
        }
        reader->at = at;
        return value;
    }
    reader_fail(reader);
    return 0;
}

uint64_t reader_leb128_long(struct reader *reader, unsigned bits)
{
    /* The fast path yields up to 56 bits, and does not check them against a narrower type. */
    if (bits == 64) {
        uint64_t value;
        if (reader_leb128_in_word(reader, &value)) {
            return value;
        }
    }
    return read_bytewise(reader, bits);
}

struct span reader_span(struct reader *reader)
{
    uint64_t prefix = reader_uvarint(reader); /* the length plus one, or 0 for null */
    if (reader->failed || prefix == 0) {
        return SPAN_NULL;
    }
    uint64_t len = prefix - 1;
    if (len > reader_left(reader)) {
        reader_fail(reader);
        return SPAN_NULL;
    }
    const uint8_t *bytes = reader_take(reader, (size_t)len);
    return span_of(bytes, (size_t)len);
}

size_t reader_count(struct reader *reader, size_t min_bytes)
{
    ensure(min_bytes >= 1);
    uint64_t n = reader_uvarint(reader);
    if (n > reader_left(reader) / min_bytes) {
        reader_fail(reader);
        return 0;
    }
    return (size_t)n;
}
