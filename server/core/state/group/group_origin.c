#include "server/core/state/group/group_origin.h"

#include "rpc/base/minmax.h"
#include "server/core/containers/hash.h"
#include "server/core/limits.h"
#include "server/core/state/group/lost_offsets.h"
#include "server/core/state/records/feature_level.h"
#include "server/core/state/restore_fence.h"
#include "server/core/state/row_hash.h"
#include "server/core/state/state_edit.h"

bool group_origin_is_recorded(const struct state *state)
{
    return state->totals.feature_level >= FEATURE_LEVEL_ORIGIN;
}

uint64_t group_origin_of_cluster(const struct state *state, struct span identity)
{
    if (!group_origin_is_recorded(state) || span_is_empty(identity)) {
        return ORIGIN_NONE;
    }
    return hash_of_span(identity);
}

bool group_origin_is_empty(const struct group_origin *origin)
{
    bool has_cluster = origin->cluster != ORIGIN_NONE || origin->restored_from != ORIGIN_NONE;
    return !has_cluster && !origin->is_imported && origin->began_index == 0;
}

/* Such offsets may continue those of any cluster. Neither a file nor Kafka names one, and the
 * workers may have been on an earlier restore of the same backup. */
static bool is_from_outside(const struct state *state, const struct group *group)
{
    bool is_restored = fence_restores(state->totals.index) > 0;
    bool is_from_kafka = group_cutover_of(group)->stage == CUTOVER_TAKEN;
    return group_shards_of(group)->origin.is_imported || is_restored || is_from_kafka;
}

static bool has_begun(const struct state *state, const struct group_origin *origin)
{
    bool is_since_restore =
        fence_restores(origin->began_index) == fence_restores(state->totals.index);
    return origin->began_index != 0 && is_since_restore;
}

/* The workers in a backup are fenced. */
static bool has_running_worker(const struct group *group)
{
    for (int32_t i = 0; i < group->members_count; i++) {
        if (consumer_is_worker(group->members[i]) && !consumer_is_fenced(group->members[i])) {
            return true;
        }
    }
    return false;
}

/* Whether a worker from another cluster may still say where the offsets came from. */
static bool is_undecided(const struct state *state, const struct group *group, int64_t now_ms)
{
    const struct group_origin *origin = &group_shards_of(group)->origin;
    if (!is_from_outside(state, group)) {
        return false;
    }
    if (!has_begun(state, origin)) {
        return !has_running_worker(group); /* one may have joined below the feature level */
    }
    /* A newly started worker may be faster than those that have kept running. */
    return now_ms - origin->began_ms <= LIMIT_PROVISIONAL_OFFSETS_MS;
}

bool group_origin_admits(const struct state *state,
                         const struct group *group,
                         struct span identity,
                         int64_t wall_ms)
{
    if (!group_origin_is_recorded(state)) {
        return true;
    }
    /* In an idle cluster, the last batch may be days old. */
    int64_t now_ms = max(state->totals.stamp_ms, wall_ms);
    const struct group_origin *origin = &group_shards_of(group)->origin;
    uint64_t cluster = group_origin_of_cluster(state, identity);
    bool is_origin = cluster == origin->cluster || cluster == origin->restored_from;
    /* An operator decides where such a group continues: R35 (lost offsets). */
    bool is_lost = lost_offsets_are_missing(group, now_ms) || lost_offsets_pause(group) != NULL;
    return is_origin || is_lost || is_undecided(state, group, now_ms);
}

bool group_origin_is_replaced(const struct state *state, const struct group *group)
{
    return group_ext(group)->was_paused_for_loss || is_from_outside(state, group);
}

static void store(struct state *state, struct group *group, struct group_origin origin)
{
    struct group_shards shards = *group_shards_of(group);
    shards.origin = origin;
    group_shards_set(&state->cow, group, shards);
}

static void begin(const struct state *state, struct group_origin *origin)
{
    origin->began_ms = state->totals.stamp_ms;
    origin->began_index = state->totals.index;
}

void group_origin_note_join(struct state *state, struct group *group, uint64_t cluster)
{
    if (!group_origin_is_recorded(state)) {
        return;
    }
    struct group_origin origin = group_shards_of(group)->origin;
    bool begins = is_from_outside(state, group) && !has_begun(state, &origin);
    bool is_new_cluster = cluster != ORIGIN_NONE && cluster != origin.cluster;
    if (begins) {
        begin(state, &origin);
    }
    if (is_new_cluster) {
        origin.cluster = cluster;
    }
    if (begins || is_new_cluster) {
        store(state, group, origin);
    }
}

void group_origin_note_import(struct state *state, struct group *group)
{
    struct group_origin origin = group_shards_of(group)->origin;
    origin.is_imported = true;
    origin.began_ms = 0;
    origin.began_index = 0;
    if (has_running_worker(group)) {
        begin(state, &origin); /* no further worker may ever join */
    }
    store(state, group, origin);
}

void group_origin_note_restore(struct state *state, struct group *group, uint64_t cluster)
{
    store(state, group, (struct group_origin){.restored_from = cluster});
}

uint64_t group_origin_hash(uint64_t group, const struct group_origin *origin)
{
    if (group_origin_is_empty(origin)) {
        return 0;
    }
    uint64_t hash = hash_begin(ROW_HASH_ORIGIN);
    hash = hash_word(hash, group);
    hash = hash_word(hash, origin->cluster);
    hash = hash_word(hash, origin->restored_from);
    hash = hash_word(hash, origin->is_imported);
    hash = hash_word(hash, (uint64_t)origin->began_ms);
    hash = hash_word(hash, origin->began_index);
    return hash_end(hash);
}
