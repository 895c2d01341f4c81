/* What offset_row.stamp and offset_row.rest hold. Most rows have neither metadata, a time of expiry
 * nor another keeper than Roster, and their numbers are of the usual size. Such a row is plain:
 * [stamp] is the time of the commit, and [rest] has, from its highest bit down, the version, the
 * leader epoch + 1, and a set bit. In all other rows [rest] is the address of an annex, which is
 * even. A start writes millions of plain rows, so their functions are inline. */
#ifndef SERVER_CORE_FACTS_OFFSET_ROW_H
#define SERVER_CORE_FACTS_OFFSET_ROW_H

#include "server/core/facts/offsets.h"
#include "server/core/store/editions.h"
#include "server/core/store/hash.h"

enum {
    OFFSET_EPOCH_BITS = 16,
    OFFSET_EPOCH_MASK = (1 << OFFSET_EPOCH_BITS) - 1,
    OFFSET_VERSION_SHIFT = OFFSET_EPOCH_BITS + 1
};

/* All that a row says of its partition; offsets.h explains the fields. */
struct offset_value {
    int32_t leader_epoch;
    enum offset_keeper keeper;
    int64_t offset;
    int64_t commit_ms;
    int64_t expire_ms;
    uint64_t series;
    uint64_t version;
    struct span metadata;
};

static inline bool offset_row_is_plain(const struct offset_row *row)
{
    return (row->rest & 1) != 0;
}

static inline bool offset_row_fits_plainly(const struct offset_value *value)
{
    return value->metadata.len == 0 && value->expire_ms == -1 && value->keeper == KEEPER_ROSTER &&
           value->version >> (64 - OFFSET_VERSION_SHIFT) == 0 &&
           (uint64_t)value->commit_ms >> OFFSET_STAMP_BITS == 0 &&
           (uint32_t)value->leader_epoch + 1 <= OFFSET_EPOCH_MASK;
}

static inline void offset_row_set_plainly(struct offset_row *row, const struct offset_value *value)
{
    row->offset = value->offset;
    row->stamp = (uint64_t)value->commit_ms & ((UINT64_C(1) << OFFSET_STAMP_BITS) - 1);
    row->rest =
        value->version << OFFSET_VERSION_SHIFT | (uint64_t)(value->leader_epoch + 1) << 1 | 1;
}

/* The head of a hash is the same for all rows of one group and topic. */
static inline uint64_t offset_row_hash_head(uint64_t group, uint64_t topic)
{
    return hash_word(hash_word(hash_begin(1), group), topic);
}

/* The same as offset_row_hash(), for a plain row. */
static inline uint64_t offset_row_hash_plainly(uint64_t head, const struct offset_row *row)
{
    uint64_t partition = (uint32_t)row->partition;
    uint32_t epoch = (uint32_t)(row->rest >> 1 & OFFSET_EPOCH_MASK) - 1;
    uint64_t hash = hash_word(head, partition << 32 | epoch);
    hash = hash_word(hash, (uint64_t)row->offset);
    hash = hash_word(hash, row->stamp);
    hash = hash_word(hash, UINT64_MAX);
    hash = hash_word(hash, row->rest >> OFFSET_VERSION_SHIFT);
    return hash_end(hash_word(hash, 0));
}

/* Fills a row that is new or was dropped. */
void offset_row_set(const struct editions *editions,
                    struct offset_row *row,
                    const struct offset_value *value);
/* Drops what the row has outside its table. */
void offset_row_drop(struct editions *editions, const struct offset_row *row);
uint64_t offset_row_hash(uint64_t group, const struct offset_row *row);

#endif
