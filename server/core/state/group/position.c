#include "server/core/state/group/position.h"

#include "server/core/state/group/group.h"
#include "server/core/state/group/group_start.h"
#include "server/core/state/records/record.h"
#include "server/core/state/state.h"
#include "server/core/state/topic/lineage.h"

const char *position_kind_name(enum position_kind kind)
{
    static const char *const names[POSITION_KINDS] = {
        [POSITION_OFFSET] = "offset",
        [POSITION_CURSOR] = "cursor",
        [POSITION_CRON] = "cron",
    };
    return names[kind];
}

bool position_is_cursor(const struct group *group, const struct topic *topic, int32_t partition)
{
    const struct offset_row *row = offsets_find(&group->offsets, topic->id, partition);
    if (row != NULL) {
        return offset_row_kind(row) == POSITION_CURSOR;
    }
    /* Workers that count offsets get the start time too, but ignore it. */
    return lineage_shard(topic, partition)->is_stream && group_start_time_ms(group, topic->id) >= 0;
}

struct position position_of(const struct group *group,
                            const struct topic *topic,
                            int32_t partition,
                            struct arena *arena)
{
    const struct offset_row *row = offsets_find(&group->offsets, topic->id, partition);
    if (row != NULL) {
        return (struct position){
            .offset = row->offset,
            .metadata = arena_copy(arena, offset_row_metadata(row)),
            .kind = offset_row_kind(row),
        };
    }
    int64_t start_time_ms = group_start_time_ms(group, topic->id);
    return (struct position){
        .offset = -1,
        .metadata = offset_metadata_encode(arena, start_time_ms, SPAN_EMPTY),
        .kind = position_is_cursor(group, topic, partition) ? POSITION_CURSOR : POSITION_OFFSET,
    };
}

enum position_kind position_kind_after_save(const struct group *group,
                                            const struct topic *topic,
                                            const struct record_worker_offset *saved)
{
    if (saved->metadata.len == 0) {
        return POSITION_OFFSET;
    }
    bool has_text = offset_metadata_decode(saved->metadata).text.len > 0;
    if (has_text && saved->text_kind != POSITION_CURSOR) {
        return (enum position_kind)saved->text_kind;
    }
    /* The position in a partition of Kafka is always its offset. */
    if (topic->is_upstream) {
        return POSITION_OFFSET;
    }
    if (has_text) {
        return POSITION_CURSOR;
    }

    /* A time remains a start time while the offset stays. Otherwise it is that of a record. */
    int32_t partition = (int32_t)saved->partition;
    const struct offset_row *row = offsets_find(&group->offsets, topic->id, partition);
    int64_t stored_offset = row == NULL ? 0 : row->offset;
    bool keeps_start_time =
        saved->offset == stored_offset && position_is_cursor(group, topic, partition);
    return keeps_start_time ? POSITION_CURSOR : POSITION_OFFSET;
}
