#include "raftlog/disk/log_snapshot.h"

#include <lz4.h>

#include "raftlog/bytes.h"
#include "raftlog/crc32c.h"
#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"

/* Offsets of the fields in the snapshot's header, and in a frame's. */
enum {
    VERSION_AT = 4,
    INDEX_AT = 8,
    STAMP_AT = 16,
    RAW_LEN_AT = 24,
    LEN_AT = 32,
    HASH_AT = 40,
    SUM_AT = 52
};
enum { FRAME_STORED_LEN_AT = 4, FRAME_SUM_AT = 8 };

enum { LARGE_BYTES = 2 << 20, LZ4_RATIO_MAX = 255 };
static const uint32_t magic = 0x524c5331; /* "RLS1" */

static uint32_t frame_sum(const uint8_t *frame, size_t stored_len)
{
    uint32_t sum = crc32c(0, frame, FRAME_SUM_AT);
    return crc32c(sum, frame + LOG_SNAPSHOT_FRAME_HEADER_LEN, stored_len);
}

static void put_frame(struct span raw, struct buf *out)
{
    size_t start = out->len;
    buf_put_be32(out, (uint32_t)raw.len);
    buf_put_be32(out, 0); /* the stored length, set below */
    buf_put_be32(out, 0); /* the checksum, set below */

    /* Equal lengths mean "not compressed", so LZ4 must save a byte. Otherwise it returns 0. */
    uint8_t *at = buf_reserve(out, raw.len);
    int len = 0;
    if (raw.len >= 2) {
        len = LZ4_compress_default((const char *)raw.data, (char *)at, (int)raw.len,
                                   (int)raw.len - 1);
    }
    if (len > 0) {
        out->len += (size_t)len;
    } else {
        buf_append(out, raw.data, raw.len);
    }
    size_t stored_len = out->len - start - LOG_SNAPSHOT_FRAME_HEADER_LEN;
    buf_set_be32(out, start + FRAME_STORED_LEN_AT, (uint32_t)stored_len);
    buf_set_be32(out, start + FRAME_SUM_AT, frame_sum(out->data + start, stored_len));
}

static void put_be64_at(struct buf *out, size_t at, uint64_t v)
{
    buf_set_be32(out, at, (uint32_t)(v >> 32));
    buf_set_be32(out, at + 4, (uint32_t)v);
}

void log_snapshot_encode(struct log_snapshot_header *header, struct span state, struct buf *out)
{
    size_t start = out->len;
    header->raw_len = state.len;
    buf_put_be32(out, magic);
    buf_put_be16(out, LOG_SNAPSHOT_VERSION);
    buf_put_be16(out, 0);
    buf_put_be64(out, header->index);
    buf_put_be64(out, (uint64_t)header->stamp_ms);
    buf_put_be64(out, header->raw_len);
    buf_put_be64(out, 0); /* the length, set below */
    buf_put_be64(out, header->state_hash);
    buf_put_be32(out, 0);
    buf_put_be32(out, 0); /* the checksum, set below */
    ensure(out->len - start == LOG_SNAPSHOT_HEADER_LEN);

    for (size_t at = 0; at < state.len;) {
        size_t n = min(state.len - at, LOG_SNAPSHOT_FRAME_RAW_MAX);
        put_frame(span_of(state.data + at, n), out);
        at += n;
    }
    header->len = out->len - start;
    put_be64_at(out, start + LEN_AT, header->len);
    buf_set_be32(out, start + SUM_AT, crc32c(0, out->data + start, SUM_AT));
}

static bool is_header_intact(const uint8_t *at)
{
    return bytes_be32(at) == magic && bytes_be32(at + SUM_AT) == crc32c(0, at, SUM_AT);
}

static bool read_header(const uint8_t *at, struct log_snapshot_header *header)
{
    *header = (struct log_snapshot_header){.index = bytes_be64(at + INDEX_AT),
                                           .stamp_ms = (int64_t)bytes_be64(at + STAMP_AT),
                                           .raw_len = bytes_be64(at + RAW_LEN_AT),
                                           .len = bytes_be64(at + LEN_AT),
                                           .state_hash = bytes_be64(at + HASH_AT)};
    if (!is_header_intact(at) || bytes_be16(at + VERSION_AT) != LOG_SNAPSHOT_VERSION) {
        return false;
    }
    return header->len >= LOG_SNAPSHOT_HEADER_LEN && header->len <= LOG_SNAPSHOT_BYTES_MAX;
}

bool log_snapshot_is_newer(struct span snapshot)
{
    if (snapshot.len < LOG_SNAPSHOT_HEADER_LEN || !is_header_intact(snapshot.data)) {
        return false;
    }
    return bytes_be16(snapshot.data + VERSION_AT) > LOG_SNAPSHOT_VERSION;
}

/* Reads the lengths of the frame at [at]. Returns false if they are invalid. */
static bool read_frame_header(const uint8_t *at, size_t *raw_len, size_t *stored_len)
{
    *raw_len = bytes_be32(at);
    *stored_len = bytes_be32(at + FRAME_STORED_LEN_AT);
    if (*raw_len == 0 || *raw_len > LOG_SNAPSHOT_FRAME_RAW_MAX) {
        return false;
    }
    return *stored_len > 0 && *stored_len <= *raw_len;
}

static bool unpack(const uint8_t *stored, size_t stored_len, size_t raw_len, struct buf *state)
{
    if (stored_len == raw_len) {
        buf_append(state, stored, stored_len);
        return true;
    }
    uint8_t *to = buf_reserve(state, raw_len);
    int n = LZ4_decompress_safe((const char *)stored, (char *)to, (int)stored_len, (int)raw_len);
    if (n < 0 || (size_t)n != raw_len) {
        return false;
    }
    state->len += raw_len;
    return true;
}

/* Allocates the output in one piece, so that it can use huge pages at startup. */
static void make_room(const struct log_snapshot_header *header, struct buf *state)
{
    bool is_large = header->raw_len >= LARGE_BYTES;
    bool is_plausible = header->raw_len / LZ4_RATIO_MAX <= header->len;
    if (is_large && is_plausible && state->len == 0) {
        size_t cap = header->raw_len + 1; /* buf_reserve() keeps a byte free */
        buf_close(state);
        *state = (struct buf){.data = memory_alloc(cap), .cap = cap};
    }
}

/* Appends the content of [frame] to [state]. Returns the frame's length, or 0 if it is damaged or
 * longer than [left]. */
static size_t decode_frame(const uint8_t *frame, size_t left, struct buf *state)
{
    if (left < LOG_SNAPSHOT_FRAME_HEADER_LEN) {
        return 0;
    }
    size_t raw_len = 0;
    size_t stored_len = 0;
    if (!read_frame_header(frame, &raw_len, &stored_len)) {
        return 0;
    }
    size_t len = LOG_SNAPSHOT_FRAME_HEADER_LEN + stored_len;
    if (len > left || bytes_be32(frame + FRAME_SUM_AT) != frame_sum(frame, stored_len)) {
        return 0;
    }
    if (!unpack(frame + LOG_SNAPSHOT_FRAME_HEADER_LEN, stored_len, raw_len, state)) {
        return 0;
    }
    return len;
}

bool log_snapshot_decode(struct span snapshot,
                         struct log_snapshot_header *header,
                         struct buf *state)
{
    if (snapshot.len < LOG_SNAPSHOT_HEADER_LEN) {
        return false;
    }
    if (!read_header(snapshot.data, header) || header->len != snapshot.len) {
        return false;
    }
    make_room(header, state);
    size_t start = state->len;
    size_t at = LOG_SNAPSHOT_HEADER_LEN;
    while (at < snapshot.len) {
        size_t frame_len = decode_frame(snapshot.data + at, snapshot.len - at, state);
        if (frame_len == 0) {
            return false;
        }
        at += frame_len;
    }
    return state->len - start == header->raw_len;
}

void log_snapshot_check_init(struct log_snapshot_check *check)
{
    *check = (struct log_snapshot_check){.pending = BUF_EMPTY};
}

void log_snapshot_check_close(struct log_snapshot_check *check)
{
    buf_close(&check->pending);
    *check = (struct log_snapshot_check){.pending = BUF_EMPTY};
}

/* [*len]: how many bytes must be in check->pending before they can be checked. They are a header,
 * or a frame, whose length its own header tells. False: a frame cannot have such lengths. */
static bool find_len(const struct log_snapshot_check *check, size_t *len, size_t *raw_len)
{
    *raw_len = 0;
    if (!check->has_header) {
        *len = LOG_SNAPSHOT_HEADER_LEN;
        return true;
    }
    *len = LOG_SNAPSHOT_FRAME_HEADER_LEN;
    if (check->pending.len < LOG_SNAPSHOT_FRAME_HEADER_LEN) {
        return true;
    }
    size_t stored_len = 0;
    if (!read_frame_header(check->pending.data, raw_len, &stored_len)) {
        return false;
    }
    *len += stored_len;
    return true;
}

static bool check_pending(struct log_snapshot_check *check, size_t raw_len)
{
    const uint8_t *at = check->pending.data;
    size_t len = check->pending.len;
    if (!check->has_header) {
        check->has_header = read_header(at, &check->header);
        return check->has_header;
    }
    check->raw_seen += raw_len;
    return check->raw_seen <= check->header.raw_len &&
           bytes_be32(at + FRAME_SUM_AT) == frame_sum(at, len - LOG_SNAPSHOT_FRAME_HEADER_LEN);
}

bool log_snapshot_check_add(struct log_snapshot_check *check, struct span piece)
{
    while (piece.len > 0) {
        if (log_snapshot_check_is_done(check)) {
            return false; /* bytes after the end */
        }
        size_t len = 0;
        size_t raw_len = 0;
        if (!find_len(check, &len, &raw_len)) {
            return false;
        }
        size_t n = min(len - check->pending.len, piece.len);
        buf_append(&check->pending, piece.data, n);
        piece = span_of(piece.data + n, piece.len - n);
        check->seen += n;

        /* These bytes may have completed a frame's header, which gives the frame's full length. */
        if (!find_len(check, &len, &raw_len)) {
            return false;
        }
        if (check->pending.len == len) {
            if (!check_pending(check, raw_len)) {
                return false;
            }
            check->pending.len = 0;
        }
    }
    return !check->has_header || check->seen <= check->header.len;
}

bool log_snapshot_check_is_done(const struct log_snapshot_check *check)
{
    if (!check->has_header || check->pending.len > 0) {
        return false;
    }
    return check->seen == check->header.len && check->raw_seen == check->header.raw_len;
}
