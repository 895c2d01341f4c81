/* Invalid rows of offsets in a snapshot are rejected. */
#include <criterion/criterion.h>

#include "rpc/kafka/codec.h"
#include "server/core/limits.h"
#include "server/core/state/snapshot/restore.h"
#include "tests/unit/rpc/leaks.h"

TestSuite(rows, .fini = leaks_abort);

static void put(struct buf *bytes, enum snapshot_row row, const void *body)
{
    const struct kafka_schema *schema = snapshot_schema(row);
    buf_put_u8(bytes, (uint8_t)row);
    buf_put_u8(bytes, (uint8_t)schema->max_version);
    codec_encode(schema, schema->max_version, body, bytes);
}

enum { OFFSETS = 3 };

/* Reads a group with a row for partition 4 of topic 2, and then this row. */
static bool is_valid(uint64_t topic, struct snapshot_offset offsets[OFFSETS])
{
    struct snapshot_offset first = {.partition = 4, .expire_ms = -1};
    struct buf bytes = BUF_EMPTY;
    buf_append(&bytes, SNAPSHOT_MAGIC, SNAPSHOT_MAGIC_BYTES);
    buf_put_u8(&bytes, SNAPSHOT_VERSION);
    put(&bytes, SNAPSHOT_HEADER, &(struct snapshot_header){.feature_level = 1, .next_id = 5});
    put(&bytes, SNAPSHOT_GROUP,
        &(struct snapshot_group){.id = 4, .protocol_name = SPAN_NULL, .empty_since_ms = -1});
    put(&bytes, SNAPSHOT_OFFSETS,
        &(struct snapshot_offsets){.topic = 2, .offsets = &first, .offsets_count = 1});
    put(&bytes, SNAPSHOT_OFFSETS,
        &(struct snapshot_offsets){.topic = topic, .offsets = offsets, .offsets_count = OFFSETS});
    put(&bytes, SNAPSHOT_END, &(struct snapshot_end){0});
    struct state *state = state_new();
    bool is_read = snapshot_read(state, buf_span(&bytes)) != SNAPSHOT_INVALID;
    for (int i = 0; is_read && i < OFFSETS; i++) {
        const struct offsets *all = &state_group_by_id(state, 4)->committed->offsets;
        const struct offset_row *row = offsets_find(all, topic, (int32_t)offsets[i].partition);
        cr_assert(all->count == 1 + OFFSETS && row->offset == offsets[i].offset);
        cr_assert_eq(offset_row_authority(row), offsets[i].authority);
        cr_assert_eq(offset_row_commit_ms(row), offsets[i].commit_ms);
        cr_assert(span_equal(offset_row_metadata(row), offsets[i].metadata));
    }
    state_free(state);
    buf_close(&bytes);
    return is_read;
}

static void fill(struct snapshot_offset offsets[OFFSETS], int tagged)
{
    for (int i = 0; i < OFFSETS; i++) {
        offsets[i] =
            (struct snapshot_offset){.partition = 5 + (uint64_t)i,
                                     .offset = 1000 + i,
                                     .commit_ms = 1700000000000,
                                     .expire_ms = -1,
                                     .metadata = SPAN_EMPTY,
                                     .authority = i == tagged ? AUTHORITY_KAFKA : AUTHORITY_ROSTER};
    }
}

Test(rows, an_unsound_offset_is_rejected_before_and_behind_a_tagged_one)
{
    for (int tagged = 0; tagged <= OFFSETS; tagged++) {
        struct snapshot_offset offsets[OFFSETS];
        fill(offsets, tagged);
        cr_assert(is_valid(2, offsets) && is_valid(3, offsets));
        cr_assert(!is_valid(0, offsets) && !is_valid(1, offsets) && !is_valid(5, offsets));
        offsets[OFFSETS - 1].partition = LIMIT_PARTITIONS - 1;
        cr_assert(is_valid(2, offsets));
        offsets[OFFSETS - 1].partition++;
        cr_assert(!is_valid(2, offsets));
        for (int i = 0; i < OFFSETS * 4; i++) {
            struct snapshot_offset *bad = &offsets[i / 4];
            fill(offsets, tagged);
            bad->partition -= i % 4 == 0;
            bad->leader_epoch = i % 4 == 1 ? -2 : i % 4 == 2 ? INT32_MAX + INT64_C(1) : 0;
            bad->expire_ms -= i % 4 == 3;
            cr_assert(!is_valid(2, offsets), "tagged %d, fault %d", tagged, i);
        }
    }
}
