/* What offset_row.rest holds. Most rows have neither metadata, a time of expiry nor another
 * keeper than Roster. Then it is the row's version, shifted left by one, with the lowest bit set.
 * Otherwise it is the address of a struct annex, which is even. */
#include "server/core/facts/state_internal.h"
#include "server/core/store/hash.h"

/* It never changes, so versions of a group share it. */
struct annex {
    uint64_t version;
    int64_t expire_ms; /* Rows of transactions have none, and keep their series here. */
    uint32_t made;     /* in which edition (copy on write) */
    uint32_t len : 30;
    uint32_t keeper : 2;
    uint8_t metadata[];
};

static struct annex *annex_of(const struct offset_row *row)
{
    return (row->rest & 1) != 0 ? NULL : (struct annex *)(uintptr_t)row->rest;
}

enum offset_keeper offset_row_keeper(const struct offset_row *row)
{
    const struct annex *annex = annex_of(row);
    return annex == NULL ? KEEPER_ROSTER : (enum offset_keeper)annex->keeper;
}

struct span offset_row_metadata(const struct offset_row *row)
{
    const struct annex *annex = annex_of(row);
    return annex == NULL ? SPAN_EMPTY : span_of(annex->metadata, annex->len);
}

int64_t offset_row_expire_ms(const struct offset_row *row)
{
    const struct annex *annex = annex_of(row);
    return annex == NULL || annex->keeper != KEEPER_ROSTER ? -1 : annex->expire_ms;
}

uint64_t offset_row_series(const struct offset_row *row)
{
    const struct annex *annex = annex_of(row);
    return annex == NULL || annex->keeper == KEEPER_ROSTER ? 0 : (uint64_t)annex->expire_ms;
}

uint64_t offset_row_version(const struct offset_row *row)
{
    const struct annex *annex = annex_of(row);
    return annex == NULL ? row->rest >> 1 : annex->version;
}

void offset_row_set(const struct editions *editions,
                    struct offset_row *row,
                    const struct offset_value *value)
{
    size_t len = value->metadata.len;
    row->leader_epoch = value->leader_epoch;
    row->offset = value->offset;
    row->commit_ms = value->commit_ms;
    if (len == 0 && value->expire_ms == -1 && value->version <= INT64_MAX &&
        value->keeper == KEEPER_ROSTER) {
        row->rest = value->version << 1 | 1;
        return;
    }
    struct annex *annex = memory_resize(NULL, sizeof *annex + len);
    *annex = (struct annex){value->version, value->expire_ms, editions->current,
                            (uint32_t)len & 0x3fffffff, value->keeper & 3};
    if (value->keeper != KEEPER_ROSTER) {
        annex->expire_ms = (int64_t)value->series;
    }
    if (len > 0) {
        memcpy(annex->metadata, value->metadata.data, len);
    }
    row->rest = (uintptr_t)annex;
}

void offset_row_drop(struct editions *editions, const struct offset_row *row)
{
    struct annex *annex = annex_of(row);
    if (annex != NULL) {
        editions_drop(editions, annex, annex->made);
    }
}

uint64_t offset_row_hash(uint64_t group, const struct offset_row *row)
{
    uint64_t hash = hash_begin(1);
    hash = hash_word(hash, group);
    hash = hash_word(hash, row->topic);
    hash = hash_word(hash, (uint64_t)(uint32_t)row->partition << 32 | (uint32_t)row->leader_epoch);
    hash = hash_word(hash, (uint64_t)row->offset);
    hash = hash_word(hash, (uint64_t)row->commit_ms);
    hash = hash_word(hash, (uint64_t)offset_row_expire_ms(row));
    hash = hash_word(hash, offset_row_version(row));
    /* hash_span() makes the same of empty metadata. */
    return annex_of(row) == NULL
               ? hash_end(hash_word(hash, 0))
               : hash_end(hash_span(hash + offset_row_keeper(row) + (offset_row_series(row) << 2),
                                    offset_row_metadata(row)));
}
