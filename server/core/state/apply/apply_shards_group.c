/* Records that change a group's shard state (state/group/group_shards.h). */
#include "rpc/kafka/errors.h"
#include "server/core/state/apply/apply_consumer.h"
#include "server/core/state/ranges/range_set.h"
#include "server/core/state/topic/lineage.h"
#include "server/core/state/topic/shard_names.h"

/* ---- Pruning ---- */

/* Keeps the partitions of existing topics for which [matters] is true; NULL accepts all. */
static struct range_set prune(struct state *state,
                              const struct range_set *set,
                              bool (*matters)(const struct topic *topic, int32_t partition))
{
    struct range_set kept = range_set_new(&state->arena, set->count);
    size_t place = 0;
    for (int32_t i = 0; i < set->count; i++) {
        struct range range = set->ranges[i];
        const struct topic *topic = state_topic_in_order(state, range.topic, &place);
        for (int32_t p = range.first; topic != NULL && p < range.first + range.count; p++) {
            if (matters == NULL || (p < topic->partitions_count && matters(topic, p))) {
                range_set_push(&kept, &state->arena, (struct range){range.topic, p, 1});
            }
        }
    }
    return kept;
}

/* A child needs its grant only until all of its parents are retired. */
static bool has_unretired_parent(const struct topic *topic, int32_t partition)
{
    const struct shard *shard = lineage_shard(topic, partition);
    for (int32_t i = 0; i < SHARD_PARENTS && shard->parents[i] >= 0; i++) {
        if (lineage_shard(topic, shard->parents[i])->state != SHARD_RETIRED) {
            return true;
        }
    }
    return false;
}

static bool is_sealed(const struct topic *topic, int32_t partition)
{
    return lineage_shard(topic, partition)->state == SHARD_SEALED &&
           shard_names_phase(topic, partition) == SHARD_LIVE;
}

/* ---- Changes ---- */

/* Returns the group's sets without obsolete entries, in the state's arena. */
static struct group_shards pruned(struct state *state, const struct group *group)
{
    struct group_shards shards = *group_shards_of(group);
    shards.granted = prune(state, &shards.granted, has_unretired_parent);
    shards.skipped = prune(state, &shards.skipped, is_sealed);
    shards.seen = prune(state, &shards.seen, NULL);
    return shards;
}

static void store(struct state *state, struct group *group, struct group_shards shards)
{
    group_shards_set(&state->cow, group, shards);
    state_account_group(state, group, group->members_count);
}

void apply_passed_forgotten(struct apply *apply,
                            struct group *group,
                            const struct range_set *shards)
{
    struct state *state = apply->state;
    struct group_shards next = *group_shards_of(group);
    next.skipped = range_set_minus(&state->arena, &next.skipped, shards);
    store(state, group, next);
}

/* ---- shards_granted ---- */

/* Appends to [set] those of the topic's [children] that are ready for the group. A parent may have
 * been rewound or assigned since the leader's scan. A grant is permanent, and an early one would
 * let a key's records be processed out of order: R21 (lineage). */
static void add_ready(struct range_set *set,
                      struct arena *arena,
                      const struct group *group,
                      const struct topic *topic,
                      struct ranges children)
{
    uint64_t *ready = lineage_new_bits(topic, arena);
    int32_t count = topic->partitions_count;
    for (const struct range *range = children.at; range < children.at + children.count; range++) {
        for (int32_t p = range->first; p < range->first + range->count && p < count; p++) {
            lineage_mark(ready, p);
        }
    }
    lineage_keep_ready(group, topic, ready);
    for (const struct range *range = children.at; range < children.at + children.count; range++) {
        for (int32_t p = range->first; p < range->first + range->count && p < count; p++) {
            bool is_ready = lineage_has(ready, p);
            if (is_ready) {
                range_set_push(set, arena, (struct range){topic->id, p, 1});
            }
        }
    }
}

void apply_shards_granted(struct apply *apply, const void *body)
{
    const struct record_shards_granted *record = body;
    struct state *state = apply->state;
    struct group_slot *slot = apply_find_consumer(apply, record->group);
    if (slot == NULL || !apply_consumer_can_raise(apply, slot->committed, record->epoch, false)) {
        return;
    }
    const struct range *ranges = apply_consumer_ranges(apply, record->shards, record->shards_count);
    if (ranges == NULL) {
        return;
    }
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
    struct group_shards shards = pruned(state, group);
    shards.granted = range_set_or(&state->arena, &shards.granted, &ready);
    store(state, group, shards);
}

/* ---- group_start, shards_passed ---- */

static void changed(struct apply *apply, struct group_slot *slot)
{
    if (apply->state->events.shards_changed != NULL) {
        apply->state->events.shards_changed(apply->state->events_ctx, slot);
    }
}

void apply_group_start(struct apply *apply, const void *body)
{
    const struct record_group_start *record = body;
    struct group_slot *slot = apply_find_group(apply, record->group, KAFKA_UNKNOWN_MEMBER_ID);
    if (slot == NULL) {
        return;
    }
    struct state *state = apply->state;
    struct group *group = state_edit_group(state, slot);
    struct group_shards shards = *group_shards_of(group);
    shards.starts_latest = record->at_latest;
    if (!record->at_latest) {
        shards.skipped = shards.seen = (struct range_set){0};
    }
    store(state, group, shards);
    changed(apply, slot);
}

static void add_passed(struct range_set *set,
                       struct arena *arena,
                       const struct group *group,
                       const struct topic *topic)
{
    for (int32_t i = 0; topic->lineage != NULL && i < topic->partitions_count; i++) {
        if (is_sealed(topic, i) && offsets_find(&group->offsets, topic->id, i) == NULL) {
            range_set_push(set, arena, (struct range){topic->id, i, 1});
        }
    }
}

void apply_shards_passed(struct apply *apply, const void *body)
{
    const struct record_shards_passed *record = body;
    struct state *state = apply->state;
    struct arena *arena = &state->arena;
    struct group_slot *slot = apply_find_group(apply, record->group, KAFKA_UNKNOWN_MEMBER_ID);
    if (slot == NULL) {
        return;
    }
    struct range_set passed = {0};
    struct range_set seen = {0};
    for (int32_t i = 0; i < record->topics_count; i++) {
        if (i > 0 && record->topics[i - 1] >= record->topics[i]) {
            apply->result.error = KAFKA_INVALID_REQUEST;
            return;
        }
        const struct topic *topic = state_topic_by_id(state, record->topics[i]);
        /* A group skips only on first seeing a topic. Shards sealed later have records that it must
         * read. */
        if (topic != NULL && group_shards_is_new_to(slot->committed, topic->id)) {
            add_passed(&passed, arena, slot->committed, topic);
            range_set_push(&seen, arena, (struct range){topic->id, 0, 1});
        }
    }
    if (seen.count == 0) {
        apply->result.error = KAFKA_REBALANCE_IN_PROGRESS;
        return;
    }
    struct group *group = state_edit_group(state, slot);
    struct group_shards shards = pruned(state, group);
    shards.skipped = range_set_or(arena, &shards.skipped, &passed);
    shards.seen = range_set_or(arena, &shards.seen, &seen);
    store(state, group, shards);
}
