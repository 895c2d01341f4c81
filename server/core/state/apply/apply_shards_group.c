/* Stores a group's shard state (state/group/group_shards.h), and applies record shards_granted. */
#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/limits.h"
#include "server/core/state/apply/apply_consumer.h"
#include "server/core/state/ranges/range_set.h"
#include "server/core/state/topic/lineage.h"
#include "server/core/state/topic/shard_names.h"

/* ---- Storing ---- */

static struct range_set without_deleted_topics(struct state *state, const struct range_set *set)
{
    struct range_set kept = range_set_new(&state->arena, set->count);
    size_t place = 0;
    for (int32_t i = 0; i < set->count; i++) {
        if (state_topic_in_order(state, set->ranges[i].topic, &place) != NULL) {
            range_set_push(&kept, &state->arena, set->ranges[i]);
        }
    }
    return kept;
}

/* Drops the times that are 0, and those of topics that are no longer started. */
static void prune_start_times(struct state *state, struct group_shards *shards)
{
    const struct range_set *started = &shards->started;
    struct start_time *kept =
        arena_alloc_raw(&state->arena, (size_t)shards->start_times_count * sizeof *kept);
    int32_t count = 0;
    for (int32_t i = 0; i < shards->start_times_count; i++) {
        struct start_time start = shards->start_times[i];
        bool is_started =
            ranges_find(started->ranges, started->count, start.topic, LIMIT_PARTITIONS - 1) != NULL;
        if (is_started && start.time_ms > 0) {
            kept[count++] = start;
        }
    }
    shards->start_times = kept;
    shards->start_times_count = count;
}

void apply_store_shards(struct state *state, struct group_slot *slot, struct group_shards shards)
{
    shards.granted = without_deleted_topics(state, &shards.granted);
    shards.started = without_deleted_topics(state, &shards.started);
    prune_start_times(state, &shards);
    struct group *group = state_edit_group(state, slot);
    group_shards_set(&state->cow, group, shards);
    state_account_group(state, group, group->members_count);
}

/* ---- shards_granted ---- */

/* Appends to [set] those of the topic's [children] that are ready for the group. A parent may have
 * been rewound or assigned since the leader's scan. An early grant would
 * let a key's records be processed out of order: R21 (lineage). */
static void add_ready(struct range_set *set,
                      struct arena *arena,
                      const struct group *group,
                      const struct topic *topic,
                      struct ranges children)
{
    uint64_t *ready = lineage_new_bits(topic, arena);
    for (int32_t i = 0; i < children.count; i++) {
        int32_t end = min(ranges_end_of(children.at[i]), topic->partitions_count);
        for (int32_t p = children.at[i].first; p < end; p++) {
            lineage_mark(ready, p);
        }
    }
    lineage_keep_ready(group, topic, ready, arena);

    /* The bitmap may now include ancestors too, but only the record's shards are granted. */
    for (int32_t i = 0; i < children.count; i++) {
        int32_t end = min(ranges_end_of(children.at[i]), topic->partitions_count);
        for (int32_t p = children.at[i].first; p < end; p++) {
            bool is_ready = lineage_has(ready, p);
            if (is_ready) {
                range_set_push(set, arena, (struct range){topic->id, p, 1});
            }
        }
    }
}

/* A child needs its grant only until all of its parents are retired. A deleted shard has none,
 * since the next shard with its number would inherit it: R26 (names). */
static bool needs_grant(const struct topic *topic, int32_t partition)
{
    return shard_names_exists(topic, partition) &&
           !lineage_are_parents_retired(topic, lineage_shard(topic, partition));
}

struct range_set apply_prune_grants(struct state *state,
                                    const struct range_set *granted,
                                    struct range_set changed)
{
    struct range_set kept = range_set_new(&state->arena, granted->count);
    size_t place = 0;
    for (int32_t i = 0; i < granted->count; i++) {
        struct range range = granted->ranges[i];
        if (!range_set_seek(&changed, (struct range){range.topic, 0, LIMIT_PARTITIONS})) {
            range_set_push(&kept, &state->arena, range);
            continue;
        }
        const struct topic *topic = state_topic_in_order(state, range.topic, &place);
        int32_t end = min(ranges_end_of(range), topic->partitions_count);
        for (int32_t p = range.first; p < end; p++) {
            if (needs_grant(topic, p)) {
                range_set_push(&kept, &state->arena, (struct range){range.topic, p, 1});
            }
        }
    }
    return kept;
}

void apply_shards_granted(struct apply *apply, const void *body)
{
    const struct record_shards_granted *record = body;
    struct state *state = apply->state;
    struct group_slot *slot = apply_find_consumer(apply, record->group);
    if (slot == NULL) {
        return;
    }
    if (!apply_consumer_can_raise(apply, slot->committed, record->epoch, EPOCH_MAY_STAY)) {
        return;
    }
    const struct range *ranges = apply_consumer_ranges(apply, record->shards, record->shards_count);
    if (ranges == NULL) {
        return;
    }

    /* Each round takes all ranges of one topic. */
    struct range_set ready = {0};
    for (int32_t at = 0; at < record->shards_count;) {
        struct ranges children = {ranges + at, record->shards_count - at};
        children.count = ranges_before(children, ranges[at].topic, INT32_MAX);
        const struct topic *topic = state_topic_by_id(state, ranges[at].topic);
        if (topic != NULL) {
            add_ready(&ready, &state->arena, slot->committed, topic, children);
        }
        at += children.count;
    }
    if (ready.count == 0) {
        apply->result.error = KAFKA_REBALANCE_IN_PROGRESS;
        return;
    }

    struct group *group = state_edit_group(state, slot);
    apply_consumer_raise(apply, group, record->epoch);
    struct group_shards shards = *group_shards_of(group);
    struct range_set granted = range_set_or(&state->arena, &shards.granted, &ready);
    shards.granted = apply_prune_grants(state, &granted, ready);
    apply_store_shards(state, slot, shards);
}
