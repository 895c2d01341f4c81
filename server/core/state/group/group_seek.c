#include "server/core/state/group/group_seek.h"

#include "rpc/base/memory.h"
#include "server/core/state/group/group_pause.h"
#include "server/core/state/group/position.h"
#include "server/core/state/row_hash.h"
#include "server/core/state/state_edit.h"
#include "server/core/state/state_size.h"
#include "server/core/state/topic/lineage.h"
#include "server/core/state/topic/shard_names.h"

uint64_t group_seek_hash_id(struct span id)
{
    return hash_end(hash_span(hash_begin(ROW_HASH_SEEK), id));
}

bool group_seek_has_id(const struct group *group, struct span id)
{
    const struct seek_state *seek = group_seek_of(group);
    if (seek == NULL) {
        return false;
    }
    uint64_t hash = group_seek_hash_id(id);
    for (int32_t i = 0; i < seek->earlier_count; i++) {
        if (seek->earlier[i] == hash) {
            return true;
        }
    }
    return span_equal(seek->id, id);
}

bool group_seek_is_valid(const struct seek_state *seek)
{
    for (int32_t i = 0; i < seek->shards_count; i++) {
        const struct seek_shard *shard = &seek->shards[i];
        bool has_valid_offset = shard->offset >= 0 && shard->offset < OFFSET_UNBOUNDED;
        if (shard->partition < 0 || !has_valid_offset) {
            return false;
        }
    }
    if (seek->shards_count <= 0 || seek->shards_count > LIMIT_SEEK_SHARDS) {
        return false;
    }
    if (seek->id.len > LIMIT_SEEK_ID_BYTES || seek->earlier_count > LIMIT_SEEK_EARLIER_IDS) {
        return false;
    }
    if (seek->status < 0 || seek->status >= SEEK_STATUSES) {
        return false;
    }

    /* The deadline is the sum of these two, and must not overflow. */
    bool has_valid_timeout = seek->timeout_ms >= 0 && seek->timeout_ms <= LIMIT_SEEK_MS;
    bool has_valid_start = seek->began_ms >= 0 && seek->began_ms <= INT64_MAX - LIMIT_SEEK_MS;
    return has_valid_timeout && has_valid_start;
}

int64_t group_seek_size(const struct seek_state *seek)
{
    int64_t size = STATE_SIZE_SEEK + (int64_t)seek->id.len;
    for (int32_t i = 0; i < seek->shards_count; i++) {
        size += STATE_SIZE_SEEK_SHARD + (int64_t)seek->shards[i].metadata.len;
        size += (int64_t)seek->shards[i].previous_metadata.len;
    }
    return size;
}

bool group_seek_has_shard(const struct seek_state *seek, const struct seek_shard *shard)
{
    for (int32_t i = 0; i < seek->shards_count; i++) {
        if (seek->shards[i].topic == shard->topic &&
            seek->shards[i].partition == shard->partition) {
            return true;
        }
    }
    return false;
}

static bool has_shard(const struct topic *topic, const struct seek_shard *shard)
{
    return shard->partition < topic->partitions_count &&
           shard_names_exists(topic, shard->partition);
}

const struct topic *group_seek_topic(const struct state *state, const struct seek_shard *shard)
{
    const struct topic *topic = state_topic_by_id(state, shard->topic);
    bool exists = topic != NULL && has_shard(topic, shard);
    return exists ? topic : NULL;
}

bool group_seek_names_deleted(const struct group *group, const struct topic *topic)
{
    const struct seek_state *seek = group_seek_of(group);
    for (int32_t i = 0; seek != NULL && i < seek->shards_count; i++) {
        if (seek->shards[i].topic == topic->id && !has_shard(topic, &seek->shards[i])) {
            return true;
        }
    }
    return false;
}

bool group_seek_rewinds_retired(const struct state *state, const struct seek_state *seek)
{
    for (int32_t i = 0; i < seek->shards_count; i++) {
        const struct seek_shard *shard = &seek->shards[i];
        const struct topic *topic = group_seek_topic(state, shard);
        if (topic == NULL || shard->is_finished) {
            continue;
        }
        if (lineage_is_retired_from(topic, shard->partition, shard->offset)) {
            return true;
        }
    }
    return false;
}

/* Whether the seek stores the very cursor that the shard has, as when an import is repeated. */
static bool keeps_cursor(const struct group *group, const struct seek_shard *shard)
{
    const struct offset_row *row = offsets_find(&group->offsets, shard->topic, shard->partition);
    if (row == NULL || shard->kind != POSITION_CURSOR) {
        return false;
    }
    return span_equal(offset_row_metadata(row), shard->metadata);
}

const struct seek_shard *group_seek_erased_cursor(const struct state *state,
                                                  const struct group *group,
                                                  const struct seek_state *seek)
{
    for (int32_t i = 0; i < seek->shards_count; i++) {
        const struct seek_shard *shard = &seek->shards[i];
        if (shard->may_replace_cursor) {
            continue;
        }
        const struct topic *topic = group_seek_topic(state, shard);
        if (topic == NULL || !position_is_cursor(group, topic, shard->partition)) {
            continue;
        }
        if (!keeps_cursor(group, shard)) {
            return shard;
        }
    }
    return NULL;
}

const struct seek_shard *group_seek_outdated_shard(const struct group *group,
                                                   const struct seek_state *seek)
{
    for (int32_t i = 0; i < seek->shards_count; i++) {
        const struct seek_shard *shard = &seek->shards[i];
        if (shard->if_offset < 0) {
            continue;
        }
        const struct offset_row *row =
            offsets_find(&group->offsets, shard->topic, shard->partition);
        if (row == NULL || row->offset != shard->if_offset) {
            return shard;
        }
    }
    return NULL;
}

void group_seek_save_previous(const struct group *group,
                              const struct topic *topic,
                              struct seek_shard *shard,
                              struct arena *arena)
{
    struct position position = position_of(group, topic, shard->partition, arena);
    shard->previous = position.offset;
    shard->previous_metadata = position.metadata;
    shard->previous_kind = (int8_t)position.kind;
    shard->was_finished =
        offset_row_is_finished(offsets_find(&group->offsets, topic->id, shard->partition));
}

enum seek_status group_seek_progress(const struct state *state,
                                     const struct group *group,
                                     const struct seek_state *seek)
{
    if (group_seek_rewinds_retired(state, seek)) {
        return SEEK_CANCELLED;
    }
    if (group->members_count == 0) {
        return SEEK_DONE;
    }

    enum seek_status status = SEEK_DONE;
    for (int32_t i = 0; i < seek->shards_count; i++) {
        const struct seek_shard *shard = &seek->shards[i];
        if (group_seek_topic(state, shard) == NULL ||
            group_pause_is_released(group, shard->topic, shard->partition)) {
            continue;
        }

        /* Without a pause, the owner will not release the shard. */
        if (group_policy_pause(group, shard->topic, shard->partition) == NULL) {
            return SEEK_CANCELLED;
        }
        status = SEEK_WAITING;
    }
    return status;
}

void group_seek_drop(struct cow *cow, struct group_seek *seek)
{
    if (seek != NULL) {
        cow_drop(cow, seek, seek->cow_epoch);
    }
}

static uint64_t hash_of(uint64_t group, const struct seek_state *seek)
{
    uint64_t hash = hash_begin(ROW_HASH_SEEK);
    hash = hash_word(hash, group);
    hash = hash_span(hash, seek->id);
    hash = hash_word(hash, (uint64_t)seek->status << 32 | (uint32_t)seek->timeout_ms);
    hash = hash_word(hash, (uint64_t)seek->began_ms);
    hash = hash_word(hash, (uint64_t)seek->is_import << 1 | seek->removes_owner);
    for (int32_t i = 0; i < seek->earlier_count; i++) {
        hash = hash_word(hash, seek->earlier[i]);
    }
    for (int32_t i = 0; i < seek->shards_count; i++) {
        const struct seek_shard *shard = &seek->shards[i];
        hash = hash_word(hash, shard->topic);
        hash = hash_word(hash, (uint64_t)shard->partition);
        hash = hash_word(hash, (uint64_t)shard->offset);
        hash = hash_word(hash, (uint64_t)shard->if_offset);
        hash = hash_word(hash, (uint64_t)shard->previous);
        hash = hash_span(hash, shard->metadata);
        hash += (uint64_t)shard->is_finished << 1 | shard->was_finished;
        hash = hash_span(hash, shard->previous_metadata);
        hash = hash_word(hash, (uint8_t)shard->kind);
        hash = hash_word(hash, (uint8_t)shard->previous_kind);
        hash = hash_word(hash, shard->may_replace_cursor);
    }
    return hash_end(hash);
}

void group_seek_set(struct cow *cow, struct group *group, const struct seek_state *from)
{
    static_assert(sizeof(struct group_seek) <= STATE_SIZE_SEEK &&
                      sizeof(struct seek_shard) <= STATE_SIZE_SEEK_SHARD,
                  "a seek is allocated with its accounted size");
    int64_t size = group_seek_size(from);
    struct group_seek *seek = memory_new((size_t)size);
    uint8_t *strings = (uint8_t *)(seek->shards + from->shards_count);
    *seek = (struct group_seek){.size = size, .cow_epoch = cow->current, .state = *from};
    seek->state.id = memory_put(&strings, from->id);
    seek->state.shards = seek->shards;
    seek->state.earlier = seek->earlier;
    for (int32_t i = 0; i < from->earlier_count; i++) {
        seek->earlier[i] = from->earlier[i];
    }
    for (int32_t i = 0; i < from->shards_count; i++) {
        seek->shards[i] = from->shards[i];
        seek->shards[i].metadata = memory_put(&strings, from->shards[i].metadata);
        seek->shards[i].previous_metadata = memory_put(&strings, from->shards[i].previous_metadata);
    }
    seek->hash = hash_of(group->id, from);

    /* The old seek is dropped last, since [from] may borrow from it. */
    group_seek_drop(cow, group_ext(group)->seek);
    group_edit_ext(group)->seek = seek;
}

const char *group_seek_status_name(int8_t status)
{
    static const char *const names[SEEK_STATUSES] = {"waiting", "done",     "cancelled",
                                                     "expired", "rejected", "outdated"};
    return names[status];
}
