#include "raftlog/disk/raft_segment.h"

#include <string.h>

#include "raftlog/bytes.h"
#include "raftlog/disk/raft_crc.h"
#include "rpc/base/minmax.h"

enum { SUMS_LEN = 8, ENTRIES_MAX = 1 << 18, SECTOR_LEN = 512 };

/* The entry count in the header of the batch at [at], or 0 if it is implausible. */
static uint64_t count_at(const uint8_t *at, size_t left)
{
    uint64_t n = left < RAFT_SEGMENT_BATCH_LEN ? 0 : bytes_le64(at + SUMS_LEN);
    return n <= ENTRIES_MAX ? n : 0;
}

/* The length of everything before the entries' bytes. */
static size_t heads_end(uint64_t n)
{
    return RAFT_SEGMENT_BATCH_LEN + (size_t)n * RAFT_SEGMENT_HEAD_LEN;
}

static bool are_headers_valid(const uint8_t *at, uint64_t n)
{
    return raft_crc(0, at + SUMS_LEN, heads_end(n) - SUMS_LEN) == bytes_le32(at);
}

static size_t data_len_of(const uint8_t *at, uint64_t n)
{
    size_t data_len = 0;
    for (uint64_t i = 0; i < n; i++) {
        data_len += bytes_le32(at + heads_end(i) + 12);
    }
    return data_len;
}

/* The length of the batch at [at], or 0 if none is there that is whole and valid. */
static size_t batch_len(const uint8_t *at, size_t left)
{
    uint64_t n = count_at(at, left);
    size_t len = heads_end(n);
    if (n == 0 || left < len || !are_headers_valid(at, n)) {
        return 0;
    }
    size_t data_len = data_len_of(at, n);
    if (left - len < data_len || raft_crc(0, at + len, data_len) != bytes_le32(at + 4)) {
        return 0;
    }
    return len + data_len;
}

void raft_segment_visit(const uint8_t *bytes,
                        size_t len,
                        void (*visit)(void *ctx, uint64_t term, struct span entry),
                        void *ctx)
{
    for (size_t at = RAFT_SEGMENT_FORMAT_LEN; at < len;) {
        const uint8_t *batch = bytes + at;
        uint64_t n = count_at(batch, len - at);
        if (n == 0 || len - at < heads_end(n) || len - at - heads_end(n) < data_len_of(batch, n)) {
            return;
        }
        at += heads_end(n);
        for (uint64_t i = 0; i < n; i++) {
            const uint8_t *head = batch + heads_end(i);
            visit(ctx, bytes_le64(head), span_of(bytes + at, bytes_le32(head + 12)));
            at += bytes_le32(head + 12);
        }
    }
}

static bool is_zero(const uint8_t *at, size_t len)
{
    return len == 0 || (at[0] == 0 && memcmp(at, at + 1, len - 1) == 0);
}

/* Whether the bad batch at [at] would continue beyond the end of the file. */
static bool is_cut(const uint8_t *at, size_t left)
{
    if (left < RAFT_SEGMENT_BATCH_LEN) {
        return left > 0;
    }
    uint64_t n = count_at(at, left);
    if (n == 0) {
        return false;
    }
    return left < heads_end(n) ||
           (are_headers_valid(at, n) && left - heads_end(n) < data_len_of(at, n));
}

/* How long the bad batch at [at] was to be, as far as its headers can be trusted. */
static size_t claimed_len(const uint8_t *at, size_t left)
{
    size_t len = RAFT_SEGMENT_BATCH_LEN;
    uint64_t n = count_at(at, left);
    if (n > 0 && left >= heads_end(n)) {
        len = heads_end(n) + (are_headers_valid(at, n) ? data_len_of(at, n) : 0);
    }
    return min(len, left);
}

/* Whether a sector of the bad batch at [at] was never written. */
static bool is_torn_batch(const uint8_t *bytes, size_t len, size_t at)
{
    size_t end = at + claimed_len(bytes + at, len - at);
    for (size_t from = at; from < end; from = (from / SECTOR_LEN + 1) * SECTOR_LEN) {
        size_t to = (from / SECTOR_LEN + 1) * SECTOR_LEN;
        if (is_zero(bytes + from, min(to, end) - from)) {
            return true;
        }
    }
    return false;
}

void raft_segment_inspect(const uint8_t *bytes, size_t len, struct raft_segment *segment)
{
    *segment = (struct raft_segment){.is_unused = len > 0 && is_zero(bytes, len)};
    if (len < RAFT_SEGMENT_FORMAT_LEN || segment->is_unused) {
        return;
    }
    size_t at = RAFT_SEGMENT_FORMAT_LEN;
    for (size_t n = batch_len(bytes + at, len - at); n != 0; n = batch_len(bytes + at, len - at)) {
        segment->has_batches = true;
        at += n;
    }
    segment->is_cut = segment->has_batches && is_cut(bytes + at, len - at);
    segment->has_bad = !is_zero(bytes + at, len - at);
    /* libraft silently drops everything from a bad batch on. That is right for a torn write, which
     * was never acknowledged, and which leaves a sector of the preallocated zeros. A bad batch
     * without such a sector, or with a valid one after it, may have been acknowledged: R18 (lost
     * disks). */
    segment->has_lost = segment->has_bad && !is_torn_batch(bytes, len, at);
    /* Lengths are multiples of 8, and so is the place of each batch. */
    for (; segment->has_bad && !segment->has_lost && at + RAFT_SEGMENT_BATCH_LEN <= len; at += 8) {
        segment->has_lost = batch_len(bytes + at, len - at) != 0;
    }
    segment->is_torn = bytes_le64(bytes) == 0 && !segment->has_batches;
}
