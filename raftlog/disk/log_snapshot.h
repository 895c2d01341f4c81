/* The form of a snapshot on the disk and on its way to a peer: a header and frames.
 *
 *    0  u32 magic "RLS1"          24  u64 raw length of the state
 *    4  u16 version (1)           32  u64 length of all, this header included
 *    6  u16 0                     40  u64 state hash
 *    8  u64 index (ours)          48  u32 0
 *   16  i64 last timestamp, ms    52  u32 CRC-32C of the bytes before it
 *   56  frames
 *
 * A frame: u32 raw length, u32 stored length, u32 CRC-32C of these eight bytes and the stored
 * bytes, then the stored bytes. These are compressed with LZ4 if they are fewer than the raw ones.
 * Each frame has a checksum of its own, so a receiver stops at the first bad one. All numbers are
 * big-endian.
 *
 * libraft's own compression is switched off, since it would compress all of this again.
 *
 * Pure: no clock, no I/O. */
#ifndef RAFTLOG_LOG_SNAPSHOT_H
#define RAFTLOG_LOG_SNAPSHOT_H

#include <stdint.h>

#include "rpc/base/buf.h"
#include "rpc/base/span.h"

/* [replicated] */
enum {
    LOG_SNAPSHOT_HEADER_LEN = 56,
    LOG_SNAPSHOT_FRAME_HEADER_LEN = 12,
    LOG_SNAPSHOT_FRAME_RAW_MAX = 1 << 20,
    LOG_SNAPSHOT_VERSION = 1
};

/* libraft cannot read a larger file. A receiver holds all of a snapshot in memory. */
#define LOG_SNAPSHOT_BYTES_MAX ((uint64_t)2047 << 20)

struct log_snapshot_header {
    uint64_t index;
    int64_t stamp_ms;
    uint64_t state_hash;
    uint64_t raw_len;
    uint64_t len;
};

/* Appends the snapshot to [out]; raw_len and len of [header] are filled in. */
void log_snapshot_encode(struct log_snapshot_header *header, struct span state, struct buf *out);

/* Appends the state to [state]. False: [snapshot] is damaged, not whole, or of a newer release. */
bool log_snapshot_decode(struct span snapshot,
                         struct log_snapshot_header *header,
                         struct buf *state);

/* Whether the header is intact, and has a version that this release does not know. */
bool log_snapshot_is_newer(struct span snapshot);

/* Checks a snapshot piece by piece, as it arrives from a peer. */
struct log_snapshot_check {
    struct buf pending; /* an incomplete header or frame */
    uint64_t seen;
    uint64_t raw_seen;
    struct log_snapshot_header header; /* valid once has_header */
    bool has_header;
};
void log_snapshot_check_init(struct log_snapshot_check *check);
void log_snapshot_check_close(struct log_snapshot_check *check);

/* Checks the next piece. False: it is damaged. */
bool log_snapshot_check_add(struct log_snapshot_check *check, struct span piece);

/* Whether all of the snapshot has arrived and was valid. */
bool log_snapshot_check_is_done(const struct log_snapshot_check *check);

#endif
