/* The entries in one file of libraft's log (a "segment"), before libraft reads them.
 *
 * A segment begins with a format number; batches of entries follow, each one written at once:
 *
 *   u32 CRC of the headers, u32 CRC of the entries' bytes, u64 count n,
 *   n headers (u64 term, u8 type, 3 bytes, u32 length), the bytes of the n entries
 *
 * Numbers are little-endian. A segment has its full size before it is used, so zeros follow the
 * last batch.
 *
 * libraft takes any bad batch for the torn tail of the last write: it drops that batch and all that
 * follows in the file, and reads the next file as if nothing were missing. That is right only if
 * the write never ended, as nobody was told then that its entries are on the disk. Disks write
 * whole sectors, so a write that never ended has left a sector of zeros, and nothing after it.
 * Otherwise the bad batch, or one after it, was whole once, and entries that were acknowledged are
 * lost. */
#ifndef RAFTLOG_RAFT_SEGMENT_H
#define RAFTLOG_RAFT_SEGMENT_H

#include <stddef.h>
#include <stdint.h>

#include "rpc/base/span.h"

enum {
    RAFT_SEGMENT_FORMAT_LEN = 8, /* where the first batch begins */
    RAFT_SEGMENT_BATCH_LEN = 16, /* where its first head begins */
    RAFT_SEGMENT_HEAD_LEN = 16,
    RAFT_SEGMENT_SPARE_LEN = 8 /* can be left at the end, and is too short for a count of zero */
};

struct raft_segment {
    bool is_unused;   /* it has bytes, and all are zeros */
    bool has_batches; /* it begins with valid batches */
    bool is_cut;      /* after these, one would continue beyond the end of the file */
    bool has_spare;   /* after these, the file has only RAFT_SEGMENT_SPARE_LEN zeros */
    bool has_bad;     /* after these, there is something that is no valid batch */
    bool has_lost;    /* that was a valid batch once, or valid ones follow it: entries are lost */
    bool is_torn;     /* the file's first sector was never written, but a later one was */
};

void raft_segment_inspect(const uint8_t *bytes, size_t len, struct raft_segment *segment);

/* Calls [visit] with each entry of a segment, as far as the lengths fit. It checks no sum. */
void raft_segment_visit(const uint8_t *bytes,
                        size_t len,
                        void (*visit)(void *ctx, uint64_t term, struct span entry),
                        void *ctx);

#endif
