/* Records about what a group knows of shards (facts/group_shards.h). */
#include "rpc/errors.h"
#include "server/core/apply/apply_consumer.h"
#include "server/core/facts/lineage.h"
#include "server/core/facts/run_set.h"
#include "server/core/facts/shard_names.h"
#include "server/core/limits.h"
#include "server/core/records/feature_level.h"
#include "server/core/store/hash.h"

/* A record that adds to a set looks at so many of its runs, and at two for each that it adds. */
enum { TIDIED_RUNS = 16 };

static bool is_summed(const struct state *state)
{
    return state->totals.feature_level >= FEATURE_LEVEL_SLICES;
}

/* ---- Forgetting ---- */

/* Takes the runs of deleted topics out of a stretch of the set. The stretch is another each time,
 * so those runs cannot pile up, and no record goes over all. */
static struct run_pages *tidy(struct state *state, struct run_pages *set, int32_t most)
{
    int32_t count = run_pages_count(set);
    uint64_t place = hash_of_id(state->totals.index + (set == NULL ? 0 : set->sum));
    int32_t skipped = count <= most ? 0 : (int32_t)(place % (uint64_t)(count - most + 1));
    struct runs runs = run_pages_copy(set, skipped, most, &state->arena);
    struct run_set gone = {0};
    bool is_gone = false;
    for (int32_t i = 0; i < runs.count; i++) {
        if (i == 0 || runs.at[i].topic != runs.at[i - 1].topic) {
            is_gone = state_topic_by_id(state, runs.at[i].topic) == NULL;
        }
        if (is_gone) {
            run_set_push(&gone, &state->arena, runs.at[i]);
        }
    }
    return run_pages_remove(&state->editions, set, &gone, &state->arena);
}

/* Keeps the partitions that still matter, of topics that still exist. */
static struct run_pages *still(struct state *state,
                               struct run_pages *set,
                               bool (*matters)(const struct topic *topic, int32_t partition))
{
    struct runs runs = run_pages_copy(set, 0, INT32_MAX, &state->arena);
    struct run_set gone = {0};
    for (int32_t i = 0; i < runs.count; i++) {
        const struct topic *topic = state_topic_by_id(state, runs.at[i].topic);
        for (int32_t p = runs.at[i].first; p < runs.at[i].first + runs.at[i].count; p++) {
            if (topic == NULL || p >= topic->partitions_count || !matters(topic, p)) {
                run_set_push(&gone, &state->arena, (struct run){runs.at[i].topic, p, 1});
            }
        }
    }
    return run_pages_remove(&state->editions, set, &gone, &state->arena);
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

/* ---- Changes ---- */

/* Below FEATURE_LEVEL_SLICES a change first drops all that does not matter any more. */
static struct group_shards begin_change(struct state *state, const struct group *group)
{
    struct group_shards shards = *group_shards_of(group);
    if (!is_summed(state)) {
        shards.handed_out = still(state, shards.handed_out, has_live_parent);
        shards.passed = still(state, shards.passed, is_sealed);
        shards.seen = tidy(state, shards.seen, INT32_MAX);
    }
    return shards;
}

static void add(struct state *state, struct run_pages **set, const struct run_set *more)
{
    if (more->count > 0) {
        *set = tidy(state, *set, TIDIED_RUNS + 2 * more->count);
        *set = run_pages_add(&state->editions, *set, more, &state->arena);
    }
}

static void end_change(struct state *state, struct group *group, struct group_shards shards)
{
    shards.is_summed = is_summed(state);
    group_shards_set(&state->editions, group, shards);
    state_account_group(state, group, group->members_count);
}

void apply_passed_forgotten(struct apply *apply, struct group *group, const struct run_set *shards)
{
    struct state *state = apply->state;
    struct group_shards next = begin_change(state, group);
    next.passed = run_pages_remove(&state->editions, next.passed, shards, &state->arena);
    end_change(state, group, next);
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
    struct group *group = state_edit_group(state, slot);
    apply_consumer_raise(apply, group, record->epoch);
    struct group_shards shards = begin_change(state, group);
    add(state, &shards.handed_out, &ready);
    end_change(state, group, shards);
}

/* ---- 28, 29, 119 ---- */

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
    struct group_shards shards =
        record->at_latest ? begin_change(state, group) : *group_shards_of(group);
    shards.starts_latest = record->at_latest;
    if (!record->at_latest) {
        run_pages_drop(&state->editions, shards.passed);
        run_pages_drop(&state->editions, shards.seen);
        shards.passed = shards.seen = NULL;
    }
    end_change(state, group, shards);
    changed(apply, slot);
}

static struct run_set list_passed(struct arena *arena,
                                  const struct group *group,
                                  const struct topic *topic,
                                  int32_t first,
                                  int32_t end)
{
    struct run_set passed = {0};
    for (int32_t i = first; topic->lineage != NULL && i < end; i++) {
        if (is_sealed(topic, i) && offsets_find(&group->offsets, topic->id, i) == NULL) {
            run_set_push(&passed, arena, (struct run){topic->id, i, 1});
        }
    }
    return passed;
}

/* An operator may have taken the setting back and given it again since the part before. */
static bool may_begin_at(const struct group *group, uint64_t topic, uint64_t first)
{
    return group_shards_is_new_to(group, topic) &&
           (first == 0 || run_pages_has(group_shards_of(group)->seen, topic, runs_bounded(first)));
}

/* Notes that all shards before [end] have been looked at (group_shards.seen). */
static void see(struct state *state, struct run_pages **seen, uint64_t topic, int32_t end)
{
    struct run begun = {topic, 1, end < LIMIT_PARTITIONS ? end : LIMIT_PARTITIONS - 1};
    add(state, seen, &(struct run_set){&begun, end > 0, 1});
}

static void see_all(struct state *state, struct run_pages **seen, uint64_t topic)
{
    if (run_pages_has(*seen, topic, 1)) {
        struct run_set begun = {&(struct run){topic, 1, LIMIT_PARTITIONS - 1}, 1, 1};
        *seen = run_pages_remove(&state->editions, *seen, &begun, &state->arena);
    }
    add(state, seen, &(struct run_set){&(struct run){topic, 0, 1}, 1, 1});
}

void apply_shards_passed_part(struct apply *apply, const void *body)
{
    const struct record_shards_passed_part *record = body;
    struct state *state = apply->state;
    struct group_slot *slot = apply_find_group(apply, record->group, KAFKA_UNKNOWN_MEMBER_ID);
    const struct topic *topic = slot == NULL ? NULL : apply_find_topic(apply, record->topic);
    if (topic == NULL) {
        return;
    }
    if (!may_begin_at(slot->facts, topic->id, record->first)) {
        apply->verdict.error = KAFKA_REBALANCE_IN_PROGRESS;
        return;
    }
    struct group *group = state_edit_group(state, slot);
    int32_t first = (int32_t)record->first;
    int32_t end = record->count < LIMIT_PARTITIONS ? first + (int32_t)record->count : INT32_MAX;
    end = end < topic->partitions_count ? end : topic->partitions_count;
    struct run_set passed = list_passed(&state->arena, group, topic, first, end);
    struct group_shards shards = begin_change(state, group);
    add(state, &shards.passed, &passed);
    if (record->is_last) {
        see_all(state, &shards.seen, topic->id);
    } else {
        see(state, &shards.seen, topic->id, end);
    }
    end_change(state, group, shards);
}

void apply_shards_passed(struct apply *apply, const void *body)
{
    const struct record_shards_passed *record = body;
    struct record_shards_passed_part whole = {record->group, record->topic, 0, UINT64_MAX, true};
    apply_shards_passed_part(apply, &whole);
}
