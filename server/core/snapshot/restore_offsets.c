/* Reads a row of offsets. A start reads millions of them, so they go from the bytes to the group
 * without the row's table. The table takes over at the first offset that is unusual. */
#include "rpc/codec.h"
#include "server/core/facts/offsets_pen.h"
#include "server/core/limits.h"
#include "server/core/snapshot/restore.h"

struct filling {
    struct state *state;
    struct offsets_pen pen;
    uint64_t least; /* partitions must ascend, so that none gets two rows */
};

static inline __attribute__((always_inline)) bool add(struct filling *to,
                                                      const struct snapshot_offset *from)
{
    if (from->partition < to->least || from->partition >= LIMIT_PARTITIONS ||
        from->leader_epoch < -1 || from->leader_epoch > INT32_MAX || from->expire_ms < -1 ||
        from->keeper > KEEPER_KAFKA) {
        return false;
    }
    struct offset_value value = {
        .leader_epoch = (int32_t)from->leader_epoch,
        .offset = from->offset,
        .commit_ms = from->commit_ms,
        .expire_ms = from->expire_ms,
        .version = from->version,
        .metadata = from->metadata,
        .keeper = (enum offset_keeper)from->keeper,
        .series = from->series,
    };
    state_add_offset(to->state, &to->pen, (int32_t)from->partition, &value);
    to->least = from->partition + 1;
    return true;
}

/* Most endings are one or two words long, and need no call. */
static inline bool has_ending(const struct reader *reader, struct span ending)
{
    enum { WORD = 8 };
    size_t last = ending.len - WORD;
    return ending.len <= reader_left(reader) &&
           (last <= WORD ? memcmp(reader->at, ending.data, WORD) == 0 &&
                               memcmp(reader->at + last, ending.data + last, WORD) == 0
                         : memcmp(reader->at, ending.data, ending.len) == 0);
}

/* Adds up to [count] offsets, and returns how many. It stops at one that has tagged fields, or is
 * not sound. Offsets of one commit end with the same bytes, from the time on. It decodes these
 * once. */
static uint32_t add_quickly(struct filling *to, struct reader *reader, uint32_t count)
{
    struct reader copy = *reader;
    struct snapshot_offset offset = {0};
    struct span ending = SPAN_EMPTY;
    uint32_t done = 0;
    for (; done < count; done++) {
        offset.partition = codec_read_number(&copy);
        offset.leader_epoch = reader_signed(codec_read_number(&copy));
        offset.offset = reader_signed(codec_read_number(&copy));
        const uint8_t *at = copy.at;
        if (done > 0 && has_ending(&copy, ending)) {
            copy.at += ending.len;
        } else {
            offset.commit_ms = reader_signed(codec_read_number(&copy));
            offset.expire_ms = reader_signed(codec_read_number(&copy));
            offset.version = codec_read_number(&copy);
            offset.metadata = codec_read_string(&copy);
            if (!codec_read_end(&copy, reader)) {
                break;
            }
            ending = span_of(at, (size_t)(copy.at - at));
        }
        if (!add(to, &offset)) {
            break;
        }
    }
    reader->at = copy.at;
    return done;
}

/* Decodes the whole row, and adds its offsets but for the first [done]. */
static bool add_by_table(struct filling *to, struct reader *reader, uint32_t done)
{
    struct snapshot_offsets row = {0};
    bool is_sound =
        codec_decode_own(snapshot_offsets_schema(), 0, reader, &to->state->arena, &row) == CODEC_OK;
    for (int32_t i = (int32_t)done; is_sound && i < row.offsets_count; i++) {
        is_sound = add(to, &row.offsets[i]);
    }
    return is_sound;
}

static uint64_t least_partition(const struct offsets *offsets, uint64_t topic)
{
    const struct offset_row *last =
        offsets->count == 0 ? NULL : offsets_at(offsets, offsets->count - 1);
    if (last == NULL || last->topic < topic) {
        return 0;
    }
    return last->topic == topic ? (uint64_t)last->partition + 1 : LIMIT_PARTITIONS;
}

bool restore_offsets(struct restoring *r, unsigned version)
{
    struct reader reader = r->reader;
    struct offsets *offsets = &r->group->offsets;
    uint64_t topic = reader_uvarint(&reader);
    uint32_t count = reader_uvarint32(&reader) - 1;
    if (version != 0 || topic == 0 || topic >= r->state->next_id || count > reader_left(&reader)) {
        return false;
    }
    struct filling to = {r->state, state_open_pen(r->group, topic),
                         least_partition(offsets, topic)};
    offsets_reserve(offsets, offsets->count + count);
    uint32_t done = add_quickly(&to, &reader, count);
    bool is_sound = (done == count && codec_read_end(&reader, &r->reader)) ||
                    add_by_table(&to, &r->reader, done);
    state_close_pen(r->state, &to.pen);
    return is_sound;
}
