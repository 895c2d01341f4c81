#include "server/core/state/offsets/offset_row.h"
#include "rpc/base/memory.h"
#include "server/core/containers/hash.h"
#include "server/core/state/row_hash.h"

enum { LEN_BITS = 29, AUTHORITY_BITS = 2 };

/* The fields of a row that cannot be packed. Immutable, so versions of a group share it. */
struct offset_ext {
    uint64_t version;
    int64_t commit_ms;
    int64_t expire_ms; /* transactional rows store their series here instead */
    int32_t leader_epoch;
    uint32_t cow_epoch; /* see containers/cow.h */
    uint32_t len : LEN_BITS;
    uint32_t authority : AUTHORITY_BITS;
    uint32_t is_finished : 1;
    int8_t kind;
    bool is_skipped;
    uint8_t metadata[];
};

static_assert(sizeof(struct offset_row) == 32, "partition and stamp share a word");

static struct offset_ext *ext_of(const struct offset_row *row)
{
    return offset_row_is_packed(row) ? NULL : (struct offset_ext *)(uintptr_t)row->rest;
}

int32_t offset_row_leader_epoch(const struct offset_row *row)
{
    const struct offset_ext *ext = ext_of(row);
    if (ext != NULL) {
        return ext->leader_epoch;
    }
    return (int32_t)((row->rest >> 1) & OFFSET_EPOCH_MASK) - 1;
}

int64_t offset_row_commit_ms(const struct offset_row *row)
{
    const struct offset_ext *ext = ext_of(row);
    return ext == NULL ? (int64_t)row->stamp : ext->commit_ms;
}

enum offset_authority offset_row_authority(const struct offset_row *row)
{
    const struct offset_ext *ext = ext_of(row);
    return ext == NULL ? AUTHORITY_ROSTER : (enum offset_authority)ext->authority;
}

struct span offset_row_metadata(const struct offset_row *row)
{
    const struct offset_ext *ext = ext_of(row);
    return ext == NULL ? SPAN_EMPTY : span_of(ext->metadata, ext->len);
}

enum position_kind offset_row_kind(const struct offset_row *row)
{
    if (row == NULL) {
        return POSITION_OFFSET;
    }
    const struct offset_ext *ext = ext_of(row);
    return ext == NULL ? POSITION_OFFSET : (enum position_kind)ext->kind;
}

bool offset_row_is_skipped(const struct offset_row *row)
{
    const struct offset_ext *ext = ext_of(row);
    return ext != NULL && ext->is_skipped;
}

int64_t offset_row_expire_ms(const struct offset_row *row)
{
    const struct offset_ext *ext = ext_of(row);
    bool has_expiry = ext != NULL && ext->authority == AUTHORITY_ROSTER;
    return has_expiry ? ext->expire_ms : -1;
}

uint64_t offset_row_series(const struct offset_row *row)
{
    const struct offset_ext *ext = ext_of(row);
    bool has_series = ext != NULL && ext->authority != AUTHORITY_ROSTER;
    return has_series ? (uint64_t)ext->expire_ms : 0;
}

uint64_t offset_row_version(const struct offset_row *row)
{
    const struct offset_ext *ext = ext_of(row);
    return ext == NULL ? row->rest >> OFFSET_VERSION_SHIFT : ext->version;
}

bool offset_row_is_finished(const struct offset_row *row)
{
    if (row == NULL) {
        return false;
    }
    const struct offset_ext *ext = ext_of(row);
    return ext != NULL && ext->is_finished;
}

static int8_t stored_kind(const struct offset_value *value)
{
    if (value->metadata.len == 0) {
        return POSITION_OFFSET;
    }
    /* No correct leader writes an unknown kind. As a cursor, its text cannot be erased by mistake.
     */
    if (value->kind < 0 || value->kind >= POSITION_KINDS) {
        return POSITION_CURSOR;
    }
    return value->kind;
}

static struct offset_ext *ext_new(const struct cow *cow, const struct offset_value *value)
{
    size_t len = value->metadata.len;
    struct offset_ext *ext = memory_alloc(sizeof *ext + len);
    *ext = (struct offset_ext){
        .version = value->version,
        .commit_ms = value->commit_ms,
        .expire_ms =
            value->authority == AUTHORITY_ROSTER ? value->expire_ms : (int64_t)value->series,
        .leader_epoch = value->leader_epoch,
        .kind = stored_kind(value),
        .cow_epoch = cow->current,
        .len = (uint32_t)len & ((1u << LEN_BITS) - 1),
        .authority = value->authority & ((1u << AUTHORITY_BITS) - 1),
        .is_finished = value->is_finished,
        .is_skipped = value->is_skipped,
    };
    if (len > 0) {
        memcpy(ext->metadata, value->metadata.data, len);
    }
    return ext;
}

static bool can_pack(const struct offset_value *value)
{
    bool has_mark = value->is_finished || value->is_skipped;
    bool has_extras = value->metadata.len > 0 || value->expire_ms != -1 || has_mark;
    if (has_extras || value->authority != AUTHORITY_ROSTER) {
        return false;
    }
    bool version_fits = value->version >> (64 - OFFSET_VERSION_SHIFT) == 0;
    bool time_fits = (uint64_t)value->commit_ms >> OFFSET_STAMP_BITS == 0;
    bool epoch_fits = (uint32_t)value->leader_epoch + 1 <= OFFSET_EPOCH_MASK;
    return version_fits && time_fits && epoch_fits;
}

static void pack(struct offset_row *row, const struct offset_value *value)
{
    row->offset = value->offset;
    row->stamp = (uint64_t)value->commit_ms & ((UINT64_C(1) << OFFSET_STAMP_BITS) - 1);
    uint64_t epoch = (uint64_t)(value->leader_epoch + 1); /* -1, for none, becomes 0 */
    row->rest = value->version << OFFSET_VERSION_SHIFT | epoch << 1 | OFFSET_PACKED_BIT;
}

void offset_row_set(const struct cow *cow, struct offset_row *row, const struct offset_value *value)
{
    if (can_pack(value)) {
        pack(row, value);
    } else {
        row->offset = value->offset;
        row->rest = (uintptr_t)ext_new(cow, value);
    }
}

void offset_row_drop(struct cow *cow, const struct offset_row *row)
{
    struct offset_ext *ext = ext_of(row);
    if (ext != NULL) {
        cow_drop(cow, ext, ext->cow_epoch);
    }
}

uint64_t offset_row_hash(uint64_t group, const struct offset_row *row)
{
    uint64_t partition = (uint32_t)row->partition;
    uint64_t hash = hash_begin(ROW_HASH_OFFSET);
    hash = hash_word(hash, group);
    hash = hash_word(hash, row->topic);
    hash = hash_word(hash, partition << 32 | (uint32_t)offset_row_leader_epoch(row));
    hash = hash_word(hash, (uint64_t)row->offset);
    hash = hash_word(hash, (uint64_t)offset_row_commit_ms(row));
    hash += offset_row_is_skipped(row);
    hash = hash_word(hash, (uint64_t)offset_row_expire_ms(row));
    hash += offset_row_kind(row);
    hash = hash_word(hash, offset_row_version(row));
    hash += offset_row_authority(row) + (offset_row_series(row) << AUTHORITY_BITS);
    hash = hash_span(hash, offset_row_metadata(row));
    if (offset_row_is_finished(row)) {
        hash = hash_word(hash, true);
    }
    return hash_end(hash);
}
