#include "server/core/state/apply/shard_edit.h"

#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "server/core/limits.h"
#include "server/core/state/topic/shard_labels.h"

int64_t shard_edit_now_ms(const struct state *state)
{
    int64_t stamp_ms = max(state->totals.stamp_ms, 0);
    return min(stamp_ms, INT64_MAX / 2);
}

void shard_edit_label(struct state *state,
                      struct topic *topic,
                      int32_t partition,
                      struct shard_label label)
{
    struct shard_counts before = shard_names_counts(topic);
    uint64_t hash_change = shard_labels_set(&state->cow, topic, partition, &label);
    state_rehash_topic(state, topic, hash_change);

    struct shard_counts after = shard_names_counts(topic);
    struct usage more = {.stored_size = after.name_bytes - before.name_bytes};
    state_count_usage(state, topic->creator, more, 1);
    state->totals.ending += after.ending - before.ending;
    state->totals.unlisted += after.unlisted - before.unlisted;
}

void shard_edit_set(struct state *state, struct topic *topic, int32_t partition, struct shard to)
{
    if (topic->lineage == NULL) {
        topic->lineage = memory_new(sizeof *topic->lineage);
    }
    uint64_t old_hash = lineage_hash(topic->id, partition, lineage_shard(topic, partition));
    state_rehash_topic(state, topic, lineage_hash(topic->id, partition, &to) - old_hash);

    state->totals.ended -= (uint64_t)topic->lineage->ended_count;
    lineage_set(&state->cow, topic, partition, to);
    state->totals.ended += (uint64_t)topic->lineage->ended_count;
}

/* A deleted shard without its name cannot be listed again, so it is no stream shard any more. */
void shard_edit_drop_former_name(struct state *state, struct topic *topic, int32_t partition)
{
    struct shard_label label = shard_names_label(topic, partition);
    label.former_name = SPAN_EMPTY;
    shard_edit_label(state, topic, partition, label);

    struct shard shard = *lineage_shard(topic, partition);
    shard.is_stream = false;
    shard.is_unlisted = false;
    shard_edit_set(state, topic, partition, shard);
    shard_edit_update_reuse(state, topic, partition);
}

int32_t shard_edit_create(struct state *state, struct topic *topic, int32_t first, struct span name)
{
    /* Names and former names share one index, so a deleted shard must give this one up first. */
    int32_t former = shard_names_find_former(topic, name);
    if (former >= 0) {
        shard_edit_drop_former_name(state, topic, former);
    }

    int64_t now_ms = shard_edit_now_ms(state);
    int32_t partition = shard_names_next_reusable(topic, first, now_ms);
    if (lineage_shard(topic, partition)->is_stream) {
        shard_edit_drop_former_name(state, topic, partition);
    }
    struct shard_label label = {.phase = SHARD_LIVE, .name = name, .from_ms = now_ms};
    shard_edit_label(state, topic, partition, label);
    return partition;
}

void shard_edit_delete(struct state *state, struct topic *topic, int32_t partition)
{
    struct shard_label label = shard_names_label(topic, partition);
    label.phase = SHARD_ENDING;
    shard_edit_label(state, topic, partition, label);
}

static void mark_stream_shard(struct state *state,
                              struct topic *topic,
                              int32_t partition,
                              bool is_unlisted)
{
    struct shard shard = *lineage_shard(topic, partition);
    shard.is_unlisted = is_unlisted;
    if (is_unlisted && shard_names_phase(topic, partition) == SHARD_LIVE) {
        shard.version = state->totals.index; /* retirement waits for an interval from here */
    }
    shard_edit_set(state, topic, partition, shard);
    shard_edit_update_reuse(state, topic, partition);
}

void shard_edit_unlist(struct state *state, struct topic *topic, int32_t partition)
{
    if (lineage_shard(topic, partition)->is_stream) {
        mark_stream_shard(state, topic, partition, true);
        return;
    }
    struct shard_label label = shard_names_label(topic, partition);
    label.phase = SHARD_UNLISTED;
    label.unlisted_ms = state->totals.leader_time_ms;
    shard_edit_label(state, topic, partition, label);
}

bool shard_edit_relist(struct state *state, struct topic *topic, int32_t partition)
{
    if (lineage_shard(topic, partition)->is_unlisted) {
        mark_stream_shard(state, topic, partition, false);
        return true;
    }
    struct shard_label label = shard_names_label(topic, partition);
    if (label.phase != SHARD_UNLISTED) {
        return false;
    }
    label.phase = SHARD_LIVE;
    shard_edit_label(state, topic, partition, label);
    if (state->events.shard_resumed != NULL) {
        state->events.shard_resumed(state->events_ctx, topic, partition);
    }
    return true;
}

void shard_edit_update_reuse(struct state *state, struct topic *topic, int32_t partition)
{
    if (shard_names_phase(topic, partition) != SHARD_VACANT) {
        return;
    }
    struct shard shard = *lineage_shard(topic, partition);
    if (!lineage_is_linked(&shard) && shard.state != SHARD_ACTIVE) {
        /* For the next shard with this number. */
        shard.state = SHARD_ACTIVE;
        shard.end = -1;
        shard.version = 0;
        shard_edit_set(state, topic, partition, shard);
    }

    struct shard_label label = shard_names_label(topic, partition);
    bool was_reserved = label.from_ms == INT64_MAX;
    if (was_reserved != lineage_reserves_number(&shard)) {
        label.from_ms = was_reserved ? shard_edit_now_ms(state) + LIMIT_SHARD_REST_MS : INT64_MAX;
        shard_edit_label(state, topic, partition, label);
    }
}
