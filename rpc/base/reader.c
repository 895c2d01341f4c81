#include "rpc/base/reader.h"

#include "rpc/base/ensure.h"

struct reader reader_of(struct span bytes)
{
    static const uint8_t nothing[1];
    const uint8_t *at = bytes.data == NULL ? nothing : bytes.data;
    return (struct reader){.at = at, .end = at + bytes.len};
}

void reader_fail(struct reader *r)
{
    r->failed = true;
    r->at = r->end;
}

uint8_t reader_u8(struct reader *r)
{
    const uint8_t *p = reader_take(r, 1);
    return p == NULL ? 0 : p[0];
}

uint16_t reader_be16(struct reader *r)
{
    const uint8_t *p = reader_take(r, 2);
    if (p == NULL) {
        return 0;
    }
    return (uint16_t)(p[0] << 8 | p[1]);
}

uint32_t reader_be32(struct reader *r)
{
    const uint8_t *p = reader_take(r, 4);
    if (p == NULL) {
        return 0;
    }
    return (uint32_t)p[0] << 24 | (uint32_t)p[1] << 16 | (uint32_t)p[2] << 8 | p[3];
}

uint64_t reader_be64(struct reader *r)
{
    uint64_t high = reader_be32(r);
    uint64_t low = reader_be32(r);
    return r->failed ? 0 : high << 32 | low;
}

static uint64_t read_bytewise(struct reader *r, unsigned bits)
{
    uint64_t v = 0;
    const uint8_t *at = r->at;
    for (unsigned shift = 0; shift < bits && at < r->end; shift += 7) {
        uint64_t byte = *at++;
        v |= (byte & 0x7f) << shift;
        if (byte >= 0x80) {
            continue;
        }
        bool does_overflow = bits - shift < 7 && byte >> (bits - shift) != 0;
        bool is_overlong = byte == 0 && shift > 0;
        if (does_overflow || is_overlong) {
            break;
        }
        r->at = at;
        return v;
    }
    reader_fail(r);
    return 0;
}

uint64_t reader_leb128_long(struct reader *r, unsigned bits)
{
    /* The fast path yields up to 56 bits, and does not check them against a narrower type. */
    if (bits == 64) {
        uint64_t v;
        if (reader_leb128_in_word(r, &v)) {
            return v;
        }
    }
    return read_bytewise(r, bits);
}

struct span reader_span(struct reader *r)
{
    uint64_t prefix = reader_uvarint(r); /* the length plus one, or 0 for null */
    if (r->failed || prefix == 0) {
        return SPAN_NULL;
    }
    uint64_t len = prefix - 1;
    if (len > reader_left(r)) {
        reader_fail(r);
        return SPAN_NULL;
    }
    const uint8_t *bytes = reader_take(r, (size_t)len);
    return span_of(bytes, (size_t)len);
}

size_t reader_count(struct reader *r, size_t min_bytes)
{
    ensure(min_bytes >= 1);
    uint64_t n = reader_uvarint(r);
    if (n > reader_left(r) / min_bytes) {
        reader_fail(r);
        return 0;
    }
    return (size_t)n;
}
