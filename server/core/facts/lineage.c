#include "server/core/facts/lineage.h"

#include "rpc/ensure.h"
#include "server/core/facts/group.h"
#include "server/core/facts/shard_names.h"
#include "server/core/facts/topic.h"

const struct shard lineage_plain = {.end = -1, .parents = {-1, -1}, .first_child = -1};

const char *lineage_state_name(enum shard_state state)
{
    static const char *const names[] = {
        [SHARD_ACTIVE] = "active",
        [SHARD_SEALED] = "sealed",
        [SHARD_RETIRED] = "retired",
    };
    return names[state];
}

const struct shard *lineage_shard(const struct topic *topic, int32_t partition)
{
    ensure(partition >= 0 && partition < topic->partitions_count);
    return topic->lineage == NULL ? &lineage_plain : lineage_at(topic->lineage, partition);
}

int64_t lineage_latest(const struct topic *topic, int32_t partition)
{
    int64_t high = topic_high(topic, partition);
    int64_t end = lineage_shard(topic, partition)->end;
    int64_t latest = end > high ? end : high;
    return latest > 0 ? latest : 0;
}

bool lineage_is_consumed(const struct group *group, const struct topic *topic, int32_t partition)
{
    const struct shard *shard = lineage_shard(topic, partition);
    if (shard->state != SHARD_SEALED) {
        return shard->state == SHARD_RETIRED;
    }
    if (shard->end == 0) {
        return true;
    }
    const struct offset_row *row = offsets_find(&group->offsets, topic->id, partition);
    if (row == NULL) {
        return group_shards_passes(group, topic->id, partition);
    }
    return row->offset >= shard->end;
}

bool lineage_continues(const struct group *group, const struct topic *topic, int32_t partition)
{
    const struct shard *child = lineage_shard(topic, partition);
    for (int32_t i = 0; i < SHARD_PARENTS && child->parents[i] >= 0; i++) {
        if (lineage_shard(topic, child->parents[i])->end <= 0 ||
            offsets_find(&group->offsets, topic->id, child->parents[i]) != NULL) {
            return true;
        }
    }
    return false;
}

/* If all parents are retired, so are their parents, since a shard is retired after its parents. */
static bool all_retired(const struct topic *topic, const struct shard *child)
{
    for (int32_t i = 0; i < SHARD_PARENTS && child->parents[i] >= 0; i++) {
        if (lineage_shard(topic, child->parents[i])->state != SHARD_RETIRED) {
            return false;
        }
    }
    return true; /* so it is, too, if there are no parents */
}

static bool is_owned(const struct group *group, const struct topic *topic, int32_t partition)
{
    return group->consumer != NULL && consumer_owner(group, topic->id, partition) != NULL;
}

enum lineage_hold lineage_hold_of(const struct group *group,
                                  const struct topic *topic,
                                  int32_t partition,
                                  bool has_owner)
{
    if (lineage_shard(topic, partition)->state != SHARD_SEALED) {
        return LINEAGE_PAST;
    }
    if (has_owner) {
        return LINEAGE_HELD;
    }
    if (lineage_is_consumed(group, topic, partition)) {
        return LINEAGE_PAST;
    }
    return offsets_find(&group->offsets, topic->id, partition) != NULL ? LINEAGE_HELD
                                                                       : LINEAGE_HELD_IF_SUBSCRIBED;
}

bool lineage_can_retire(const struct topic *topic, int32_t partition)
{
    const struct shard *shard = lineage_shard(topic, partition);
    return shard->state == SHARD_SEALED && all_retired(topic, shard);
}

/* ---- Server-assigned groups ---- */

static bool was_handed_out(const struct group *group, const struct topic *topic, int32_t child)
{
    return group_shards_was_handed_out(group, topic->id, child);
}

static bool has_ended(const struct topic *topic)
{
    return topic->lineage != NULL && topic->lineage->ended_count > 0;
}

/* A bit per partition, all 0; NULL unless there may be something to mark. */
static uint64_t *new_bits(const struct topic *topic, bool is_needed, struct arena *arena)
{
    size_t words = ((size_t)topic->partitions_count + 63) / 64;
    return is_needed ? arena_alloc(arena, words * sizeof(uint64_t)) : NULL;
}

static bool has(const uint64_t *bits, int32_t partition)
{
    return (bits[partition / 64] >> partition % 64 & 1) != 0;
}

/* Parents have lower numbers than their children, so [reached] is complete for them. */
static bool is_reached(const struct group *group,
                       const struct topic *topic,
                       const struct shard *child,
                       const uint64_t *reached)
{
    for (int32_t i = 0; i < SHARD_PARENTS && child->parents[i] >= 0; i++) {
        int32_t parent = child->parents[i];
        bool is_released = !is_owned(group, topic, parent);
        if (!is_released || !lineage_is_consumed(group, topic, parent) || !has(reached, parent)) {
            return false;
        }
    }
    return true;
}

const uint64_t *lineage_ready(const struct group *group,
                              const struct topic *topic,
                              struct arena *arena,
                              int32_t *count)
{
    *count = 0;
    uint64_t *reached = new_bits(topic, has_ended(topic), arena);
    uint64_t *ready = new_bits(topic, has_ended(topic), arena);
    for (int32_t i = 0; ready != NULL && i < topic->partitions_count; i++) {
        const struct shard *shard = lineage_at(topic->lineage, i);
        uint64_t bit = UINT64_C(1) << i % 64;
        if (all_retired(topic, shard) || was_handed_out(group, topic, i)) {
            reached[i / 64] |= bit;
        } else if (is_reached(group, topic, shard, reached)) {
            reached[i / 64] |= bit;
            ready[i / 64] |= bit;
            (*count)++;
        }
    }
    return *count == 0 ? NULL : ready;
}

bool lineage_may_withhold(const struct topic *topic)
{
    return has_ended(topic) || shard_names_counts(topic).live < topic->partitions_count;
}

bool lineage_is_withheld(const struct group *group, const struct topic *topic, int32_t partition)
{
    bool is_deleted = shard_names_phase(topic, partition) != SHARD_LIVE;
    if (is_deleted || !has_ended(topic)) {
        return is_deleted;
    }
    if (lineage_is_consumed(group, topic, partition)) {
        return true;
    }
    return !all_retired(topic, lineage_shard(topic, partition)) &&
           !was_handed_out(group, topic, partition);
}

const uint64_t *lineage_withheld(const struct group *group,
                                 const struct topic *topic,
                                 struct arena *arena,
                                 int32_t *count)
{
    *count = 0;
    uint64_t *bits = new_bits(topic, lineage_may_withhold(topic), arena);
    for (int32_t i = 0; bits != NULL && i < topic->partitions_count; i++) {
        if (lineage_is_withheld(group, topic, i)) {
            bits[i / 64] |= UINT64_C(1) << i % 64;
            (*count)++;
        }
    }
    return *count == 0 ? NULL : bits;
}
