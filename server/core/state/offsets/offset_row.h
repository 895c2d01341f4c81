/* The encoding of offset_row.stamp and offset_row.rest. A row is *packed* if it has no metadata, no
 * expiry time, no mark, AUTHORITY_ROSTER, and values that fit. Then [stamp] is the commit
 * time, and [rest] holds, from the highest bit down, the version, the leader epoch + 1, and a 1
 * bit. Otherwise [rest] is the (even) address of a separate allocation. */
#ifndef SERVER_CORE_STATE_OFFSETS_OFFSET_ROW_H
#define SERVER_CORE_STATE_OFFSETS_OFFSET_ROW_H

#include "server/core/containers/cow.h"
#include "server/core/state/offsets/offsets.h"

enum {
    OFFSET_PACKED_BIT = 1,
    OFFSET_EPOCH_BITS = 16,
    OFFSET_EPOCH_MASK = (1 << OFFSET_EPOCH_BITS) - 1,
    OFFSET_VERSION_SHIFT = OFFSET_EPOCH_BITS + 1
};

/* The unpacked value of a row; offsets.h documents the fields. */
struct offset_value {
    int32_t leader_epoch;
    enum offset_authority authority;
    int64_t offset;
    int64_t commit_ms;
    int64_t expire_ms;
    uint64_t series;
    uint64_t version;
    struct span metadata;
    bool is_finished;
    bool is_skipped;
    int8_t kind; /* enum position_kind; ignored without metadata */
};

static inline bool offset_row_is_packed(const struct offset_row *row)
{
    return (row->rest & OFFSET_PACKED_BIT) != 0;
}

/* Fills a row that is new or was dropped. */
void offset_row_set(const struct cow *cow,
                    struct offset_row *row,
                    const struct offset_value *value);
/* Drops the row's separate allocation, if it has one. */
void offset_row_drop(struct cow *cow, const struct offset_row *row);
uint64_t offset_row_hash(uint64_t group, const struct offset_row *row);

#endif
