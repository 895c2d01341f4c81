/* A batch: the proposals that are submitted together, packed into one entry of the log.
 *
 *    0  u32 magic "RLB1"          24  u64 origin: node id of the submitter
 *    4  u16 version (1)           32  u64 session: of its leadership, random
 *    6  u16 flags (below)         40  u64 term in which it was submitted
 *    8  u32 length of the body    48  i64 stamp, ms
 *   12  u32 its raw length        56  the body, zero-padded to a multiple of 8
 *   16  u32 count of proposals
 *   20  u32 CRC-32C of all other bytes
 *
 * The body has for each proposal u64 number, u32 length, and the bytes. All numbers are big-endian.
 * The batch is padded because libraft, when it starts, silently drops entries whose length is not a
 * multiple of 8.
 *
 * Flag 1 says that the body is compressed with LZ4. Flag 2 marks the closing entry of a
 * configuration epoch. Its one proposal is the record of the next epoch (config_epoch.h). The
 * application never sees such a batch, and our index does not count it.
 *
 * Pure: no clock, no I/O. */
#ifndef RAFTLOG_BATCH_H
#define RAFTLOG_BATCH_H

#include <stdint.h>

#include "rpc/base/buf.h"
#include "rpc/base/span.h"

enum {
    /* [replicated] */
    BATCH_VERSION = 1,
    BATCH_HEADER_LEN = 56,
    BATCH_ITEM_LEN = 12,            /* header of one proposal */
    BATCH_ITEM_LEN_AT = 8,          /* where that header has the proposal's length */
    BATCH_RAW_BYTES_MAX = 16 << 20, /* of the body before it is compressed */

    BATCH_COMPRESS_BYTES_MIN = 4096,           /* smaller bodies are stored as they are */
    BATCH_FAST_COMPRESS_BYTES_MIN = 256 << 10, /* larger bodies favor speed over ratio */
};

struct batch_header {
    uint64_t origin;
    uint64_t session;
    uint64_t term;
    int64_t stamp_ms;
    uint32_t count;
    bool ends_epoch;
};

/* Appends one proposal to a body. */
void batch_put(struct buf *body, uint64_t number, struct span data);

/* Appends the sealed batch to [out]. */
void batch_seal(const struct batch_header *header, struct span body, struct buf *out);

enum batch_error {
    BATCH_OK = 0,
    BATCH_MALFORMED = -1, /* not a batch, wrong lengths, padding not zero */
    BATCH_BAD_SUM = -2,   /* the checksum does not match */
    BATCH_BAD_BODY = -3,  /* cannot be decompressed, or the proposals do not fill it exactly */
    BATCH_NEWER = -4      /* a version or flag that this release does not know */
};
const char *batch_error_text(enum batch_error error);

struct raftlog_batch {
    struct batch_header header;
    struct span body; /* borrows from the entry or from the scratch buffer */
    size_t at;
};

/* Checks all of [entry]. A compressed body is unpacked into [scratch], which is reused. */
enum batch_error batch_open(struct raftlog_batch *batch, struct span entry, struct buf *scratch);

/* The checks of batch_open() that need no allocation. Used for entries received from peers. */
enum batch_error batch_check(struct span entry);

/* Whether [entry] is a valid closing entry. */
bool batch_ends_epoch(struct span entry);

/* Distinguishes valid entries of one term by their checksum and timestamp. */
uint64_t batch_fingerprint(struct span entry);

/* The next proposal; false after the last one. */
bool batch_next(struct raftlog_batch *batch, uint64_t *number, struct span *data);

#endif
