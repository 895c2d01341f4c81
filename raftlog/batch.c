#include "raftlog/batch.h"

#include <lz4.h>
#include <string.h>

#include "raftlog/bytes.h"
#include "raftlog/crc32c.h"
#include "rpc/base/ensure.h"

enum { FLAG_LZ4 = 1, FLAG_ENDS_EPOCH = 2, PAD = 8 };
/* Offsets of the header's fields. */
enum {
    VERSION_AT = 4,
    FLAGS_AT = 6,
    LEN_AT = 8,
    RAW_LEN_AT = 12,
    COUNT_AT = 16,
    SUM_AT = 20,
    ORIGIN_AT = 24,
    SESSION_AT = 32,
    TERM_AT = 40,
    STAMP_AT = 48
};
/* LZ4's acceleration factor for large bodies. It skips short matches, which save little, and takes
 * a quarter of the time. */
enum { LZ4_SPEED = 64 };
static const uint32_t magic = 0x524c4231; /* "RLB1" */

static size_t padded(size_t len)
{
    return (len + PAD - 1) / PAD * PAD;
}

static bool has_flag(struct span entry, uint16_t flag)
{
    return (bytes_be16(entry.data + FLAGS_AT) & flag) != 0;
}

static uint32_t sum_of(struct span entry)
{
    uint32_t sum = crc32c(0, entry.data, SUM_AT);
    return crc32c(sum, entry.data + SUM_AT + 4, entry.len - SUM_AT - 4);
}

void batch_put(struct buf *body, uint64_t number, struct span data)
{
    buf_put_be64(body, number);
    buf_put_be32(body, (uint32_t)data.len);
    if (data.len > 0) {
        buf_append(body, data.data, data.len);
    }
}

/* Appends the body, compressed if that saves at least an eighth. Returns how long it is then. */
static size_t put_body(struct span body, struct buf *out, uint16_t *flags)
{
    *flags = 0;
    if (body.len >= BATCH_COMPRESS_BYTES_MIN) {
        /* LZ4 returns 0 if its output does not fit. */
        size_t len_max = body.len - body.len / 8;
        uint8_t *at = buf_reserve(out, len_max);
        int lz4_speed = body.len < BATCH_FAST_COMPRESS_BYTES_MIN ? 1 : LZ4_SPEED;
        int len = LZ4_compress_fast((const char *)body.data, (char *)at, (int)body.len,
                                    (int)len_max, lz4_speed);
        if (len > 0) {
            out->len += (size_t)len;
            *flags = FLAG_LZ4;
            return (size_t)len;
        }
    }
    if (body.len > 0) {
        buf_append(out, body.data, body.len);
    }
    return body.len;
}

void batch_seal(const struct batch_header *header, struct span body, struct buf *out)
{
    ensure(body.len <= BATCH_RAW_BYTES_MAX);
    size_t start = out->len;
    buf_put_be32(out, magic);
    buf_put_be16(out, BATCH_VERSION);
    buf_put_be16(out, 0); /* the flags, set below */
    buf_put_be32(out, 0); /* the stored length, set below */
    buf_put_be32(out, (uint32_t)body.len);
    buf_put_be32(out, header->count);
    buf_put_be32(out, 0); /* the checksum, set below */
    buf_put_be64(out, header->origin);
    buf_put_be64(out, header->session);
    buf_put_be64(out, header->term);
    buf_put_be64(out, (uint64_t)header->stamp_ms);
    ensure(out->len - start == BATCH_HEADER_LEN);

    uint16_t flags = 0;
    size_t len = put_body(body, out, &flags);
    /* libraft needs a length that is a multiple of 8. Built without assertions, it writes any other
     * entry, and drops it as a torn write at the next start. */
    static const uint8_t zeros[PAD];
    buf_append(out, zeros, padded(len) - len);

    if (header->ends_epoch) {
        flags |= FLAG_ENDS_EPOCH;
    }
    out->data[start + FLAGS_AT + 1] = (uint8_t)flags; /* all are in the low byte */
    buf_set_be32(out, start + LEN_AT, (uint32_t)len);
    buf_set_be32(out, start + SUM_AT, sum_of(span_of(out->data + start, out->len - start)));
}

enum batch_error batch_check(struct span entry)
{
    bool has_valid_len = entry.len >= BATCH_HEADER_LEN && entry.len % PAD == 0;
    if (!has_valid_len || bytes_be32(entry.data) != magic) {
        return BATCH_MALFORMED;
    }
    /* Checked before the version, so that corruption is not reported as a newer release. */
    if (bytes_be32(entry.data + SUM_AT) != sum_of(entry)) {
        return BATCH_BAD_SUM;
    }
    uint16_t flags = bytes_be16(entry.data + FLAGS_AT);
    bool has_unknown_flag = (flags & ~(FLAG_LZ4 | FLAG_ENDS_EPOCH)) != 0;
    if (bytes_be16(entry.data + VERSION_AT) != BATCH_VERSION || has_unknown_flag) {
        return BATCH_NEWER;
    }

    size_t len = bytes_be32(entry.data + LEN_AT);
    size_t raw_len = bytes_be32(entry.data + RAW_LEN_AT);
    if (raw_len > BATCH_RAW_BYTES_MAX || entry.len - BATCH_HEADER_LEN != padded(len)) {
        return BATCH_MALFORMED;
    }
    if (!has_flag(entry, FLAG_LZ4) && len != raw_len) {
        return BATCH_MALFORMED;
    }
    for (size_t i = BATCH_HEADER_LEN + len; i < entry.len; i++) {
        if (entry.data[i] != 0) {
            return BATCH_MALFORMED;
        }
    }
    return BATCH_OK;
}

bool batch_ends_epoch(struct span entry)
{
    return batch_check(entry) == BATCH_OK && has_flag(entry, FLAG_ENDS_EPOCH);
}

uint64_t batch_fingerprint(struct span entry)
{
    ensure(entry.len >= BATCH_HEADER_LEN);
    uint64_t sum = bytes_be32(entry.data + SUM_AT);
    uint32_t stamp_low = (uint32_t)bytes_be64(entry.data + STAMP_AT);
    return sum << 32 | stamp_low;
}

static bool unpack(struct span stored, size_t raw_len, struct buf *scratch)
{
    scratch->len = 0;
    uint8_t *to = buf_reserve(scratch, raw_len);
    int n =
        LZ4_decompress_safe((const char *)stored.data, (char *)to, (int)stored.len, (int)raw_len);
    if (n < 0 || (size_t)n != raw_len) {
        return false;
    }
    scratch->len = raw_len;
    return true;
}

/* Whether the proposals fill the body exactly. */
static bool is_whole(struct span body, uint32_t count)
{
    size_t at = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (body.len - at < BATCH_ITEM_LEN) {
            return false;
        }
        size_t len = bytes_be32(body.data + at + BATCH_ITEM_LEN_AT);
        at += BATCH_ITEM_LEN;
        if (body.len - at < len) {
            return false;
        }
        at += len;
    }
    return at == body.len;
}

enum batch_error batch_open(struct raftlog_batch *batch, struct span entry, struct buf *scratch)
{
    enum batch_error error = batch_check(entry);
    if (error != BATCH_OK) {
        return error;
    }
    const uint8_t *at = entry.data;
    batch->header = (struct batch_header){.origin = bytes_be64(at + ORIGIN_AT),
                                          .session = bytes_be64(at + SESSION_AT),
                                          .term = bytes_be64(at + TERM_AT),
                                          .stamp_ms = (int64_t)bytes_be64(at + STAMP_AT),
                                          .count = bytes_be32(at + COUNT_AT),
                                          .ends_epoch = has_flag(entry, FLAG_ENDS_EPOCH)};
    batch->at = 0;
    batch->body = span_of(at + BATCH_HEADER_LEN, bytes_be32(at + LEN_AT));

    if (has_flag(entry, FLAG_LZ4)) {
        if (!unpack(batch->body, bytes_be32(at + RAW_LEN_AT), scratch)) {
            return BATCH_BAD_BODY;
        }
        batch->body = buf_span(scratch);
    }
    return is_whole(batch->body, batch->header.count) ? BATCH_OK : BATCH_BAD_BODY;
}

bool batch_next(struct raftlog_batch *batch, uint64_t *number, struct span *data)
{
    if (batch->at == batch->body.len) {
        return false;
    }
    const uint8_t *at = batch->body.data + batch->at;
    *number = bytes_be64(at);
    *data = span_of(at + BATCH_ITEM_LEN, bytes_be32(at + BATCH_ITEM_LEN_AT));
    batch->at += BATCH_ITEM_LEN + data->len;
    return true;
}

const char *batch_error_text(enum batch_error error)
{
    switch (error) {
        case BATCH_OK:
            return "ok";
        case BATCH_MALFORMED:
            return "malformed";
        case BATCH_BAD_SUM:
            return "bad checksum";
        case BATCH_BAD_BODY:
            return "bad body";
        case BATCH_NEWER:
            return "written by a newer release";
    }
    return "unknown";
}
