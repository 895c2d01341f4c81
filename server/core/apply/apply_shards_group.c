/* Records about what a group knows of shards (facts/group_shards.h). */
#include "rpc/errors.h"
#include "server/core/apply/apply_consumer.h"
#include "server/core/facts/lineage.h"
#include "server/core/facts/run_set.h"
#include "server/core/facts/shard_names.h"

static struct runs runs_of(const struct run_set *set)
{
    return (struct runs){set->runs, set->count};
}

/* Keeps the partitions that still matter, of topics that still exist. */
static struct run_set still(const struct state *state,
                            struct arena *arena,
                            struct runs runs,
                            bool (*matters)(const struct topic *topic, int32_t partition))
{
    struct run_set kept = {0};
    for (int32_t i = 0; i < runs.count; i++) {
        const struct topic *topic = state_topic_by_id(state, runs.at[i].topic);
        for (int32_t p = 0; topic != NULL && p < runs.at[i].count; p++) {
            int32_t partition = runs.at[i].first + p;
            if (partition < topic->partitions_count && matters(topic, partition)) {
                run_set_push(&kept, arena, (struct run){topic->id, partition, 1});
            }
        }
    }
    return kept;
}

/* Whether it still matters that a child was handed out. After the retirement of all parents it does
 * not. */
static bool has_live_parent(const struct topic *topic, int32_t partition)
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

static bool is_there(const struct topic *topic, int32_t partition)
{
    (void)topic;
    (void)partition;
    return true;
}

/* Adds what is new, and drops what does not matter any more. */
static void put_shards(struct apply *apply,
                       struct group *group,
                       bool starts_latest,
                       const struct run_set *handed_out,
                       const struct run_set *passed,
                       const struct run_set *seen)
{
    struct state *state = apply->state;
    struct arena *arena = &state->arena;
    struct run_set old_handed =
        still(state, arena, group_shards_handed_out(group), has_live_parent);
    struct run_set old_passed = still(state, arena, group_shards_passed(group), is_sealed);
    struct run_set old_seen = still(state, arena, group_shards_seen(group), is_there);
    struct run_set all_handed = run_set_or(arena, &old_handed, handed_out);
    struct run_set all_passed = run_set_or(arena, &old_passed, passed);
    struct run_set all_seen = run_set_or(arena, &old_seen, seen);
    group_shards_set(&state->editions, group, starts_latest, runs_of(&all_handed),
                     runs_of(&all_passed), runs_of(&all_seen));
    state_account_group(state, group, group->members_count);
}

void apply_passed_forgotten(struct apply *apply, struct group_slot *slot)
{
    if (group_shards_passed(slot->facts).count > 0) {
        struct run_set none = {0};
        put_shards(apply, state_edit_group(apply->state, slot), true, &none, &none, &none);
    }
}

/* ---- 27 ---- */

static struct run_set list_ready(struct apply *apply,
                                 const struct group *group,
                                 const struct topic *topic,
                                 const struct record_shards_handed_out *record)
{
    struct arena *arena = &apply->state->arena;
    struct run *runs = arena_alloc(arena, (size_t)record->partitions_count * sizeof *runs);
    int32_t count = 0;
    uint64_t *ready = lineage_new_bits(topic, arena);
    for (int32_t i = 0; i < record->partitions_count; i++) {
        if (record->partitions[i] < (uint64_t)topic->partitions_count) {
            lineage_mark(ready, (int32_t)record->partitions[i]);
        }
    }
    lineage_keep_ready(group, topic, ready);
    for (int32_t i = 0; i < record->partitions_count; i++) {
        uint64_t partition = record->partitions[i];
        if (partition >= (uint64_t)topic->partitions_count) {
            continue;
        }
        bool is_ready = lineage_has(ready, (int32_t)partition);
        if (is_ready) {
            runs[count++] = (struct run){topic->id, (int32_t)partition, 1};
        }
    }
    return run_set_of_any(arena, runs, count);
}

void apply_shards_handed_out(struct apply *apply, const void *body)
{
    const struct record_shards_handed_out *record = body;
    struct state *state = apply->state;
    struct group_slot *slot = apply_find_consumer(apply, record->group);
    if (slot == NULL || !apply_consumer_can_raise(apply, slot->facts, record->epoch, false)) {
        return;
    }
    const struct topic *topic = apply_find_topic(apply, record->topic);
    if (topic == NULL) {
        return;
    }
    struct run_set ready = list_ready(apply, slot->facts, topic, record);
    if (ready.count == 0) {
        apply->verdict.error = KAFKA_REBALANCE_IN_PROGRESS;
        return;
    }
    struct run_set none = {0};
    struct group *group = state_edit_group(state, slot);
    apply_consumer_raise(apply, group, record->epoch);
    put_shards(apply, group, group_shards_starts_latest(group), &ready, &none, &none);
}

/* ---- 28, 29 ---- */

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
    struct group *group = state_edit_group(apply->state, slot);
    if (record->at_latest) {
        struct run_set none = {0};
        put_shards(apply, group, true, &none, &none, &none);
    } else {
        struct runs none = {NULL, 0};
        group_shards_set(&apply->state->editions, group, false, group_shards_handed_out(group),
                         none, none);
        state_account_group(apply->state, group, group->members_count);
    }
    changed(apply, slot);
}

void apply_shards_passed(struct apply *apply, const void *body)
{
    const struct record_shards_passed *record = body;
    struct state *state = apply->state;
    struct group_slot *slot = apply_find_group(apply, record->group, KAFKA_UNKNOWN_MEMBER_ID);
    if (slot == NULL) {
        return;
    }
    const struct topic *topic = apply_find_topic(apply, record->topic);
    if (topic == NULL) {
        return;
    }
    if (!group_shards_is_new_to(slot->facts, topic->id)) {
        apply->verdict.error = KAFKA_REBALANCE_IN_PROGRESS;
        return;
    }
    struct run_set none = {0};
    struct run_set passed = {0};
    struct run_set seen = {0};
    struct group *group = state_edit_group(state, slot);
    run_set_push(&seen, &state->arena, (struct run){topic->id, 0, 1});
    for (int32_t i = 0; topic->lineage != NULL && i < topic->partitions_count; i++) {
        if (is_sealed(topic, i) && offsets_find(&group->offsets, topic->id, i) == NULL) {
            run_set_push(&passed, &state->arena, (struct run){topic->id, i, 1});
        }
    }
    put_shards(apply, group, true, &none, &passed, &seen);
}
