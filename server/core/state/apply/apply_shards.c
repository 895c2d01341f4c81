/* Records about shards: seal, split, merge, end, retirement (docs/reference/shards.md). */
#include "rpc/kafka/errors.h"
#include "server/core/limits.h"
#include "server/core/state/apply/apply.h"
#include "server/core/state/apply/shard_edit.h"
#include "server/core/state/topic/lineage.h"
#include "server/core/state/topic/shard_names.h"

static void shards_changed(struct state *state, struct group_slot *slot)
{
    if (state->events.shards_changed != NULL) {
        state->events.shards_changed(state->events_ctx, slot);
    }
}

/* ---- Seal, split, merge ---- */

static bool is_active(const struct topic *topic, uint64_t partition)
{
    if (partition >= (uint64_t)topic->partitions_count) {
        return false;
    }
    return shard_names_exists(topic, (int32_t)partition) &&
           lineage_shard(topic, (int32_t)partition)->state == SHARD_ACTIVE;
}

static bool lacks_end(const struct topic *topic, uint64_t partition)
{
    return partition < (uint64_t)topic->partitions_count &&
           lineage_lacks_end(lineage_shard(topic, (int32_t)partition));
}

/* Whether the record names active shards in ascending order, with their ends. */
static bool can_seal(const struct topic *topic, const struct record_shards_sealed *record)
{
    for (int32_t i = 0; i < record->shards_count; i++) {
        const struct record_shard_end *shard = &record->shards[i];
        bool ascends = i == 0 || shard->partition > record->shards[i - 1].partition;
        bool has_end = shard->end >= 0;
        bool only_gets_end = record->children == 0 && lacks_end(topic, shard->partition);
        bool is_open = only_gets_end || is_active(topic, shard->partition);
        if (!is_open || !has_end || !ascends) {
            return false;
        }
    }
    return record->shards_count > 0;
}

static bool can_have_children(const struct record_shards_sealed *record)
{
    bool is_split = record->shards_count == 1 && record->children == 2;
    bool is_merge = record->shards_count == 2 && record->children == 1;
    return record->children == 0 || is_split || is_merge;
}

/* How many partitions the topic needs for [children] more shards. */
static int32_t growth_for(const struct state *state, const struct topic *topic, int32_t children)
{
    if (topic->labels == NULL) {
        return children;
    }
    return shard_names_partitions_needed(topic, children, shard_edit_now_ms(state));
}

static void add_children(struct state *state,
                         struct topic *topic,
                         const struct record_shards_sealed *record,
                         const struct span *names)
{
    struct shard child = lineage_default_shard;
    for (int32_t i = 0; i < record->shards_count; i++) {
        child.parents[i] = (int32_t)record->shards[i].partition;
    }

    int32_t first = topic->partitions_count;
    state_grow_topic(state, topic, first + growth_for(state, topic, record->children));
    for (int32_t i = 0; i < record->children; i++) {
        int32_t partition = first + i;
        if (names != NULL) {
            partition = shard_edit_create(state, topic, 0, names[i]);
        }
        shard_edit_set(state, topic, partition, child);
        for (int32_t k = 0; k < record->shards_count; k++) {
            shard_require_inherit(state, topic, partition, child.parents[k]);
        }
    }
}

void apply_seal(struct apply *apply,
                const struct topic *topic,
                const struct record_shards_sealed *record,
                const struct span *names)
{
    struct state *state = apply->state;
    if (!can_have_children(record) || !can_seal(topic, record)) {
        apply->result.error = KAFKA_INVALID_REQUEST;
        return;
    }
    if (growth_for(state, topic, record->children) > LIMIT_PARTITIONS - topic->partitions_count) {
        apply->result.error = KAFKA_INVALID_PARTITIONS;
        return;
    }

    apply->result.id = (uint64_t)topic->partitions_count; /* the first child, if it is numbered */
    struct topic *edited = state_edit_topic(state, topic);
    for (int32_t i = 0; i < record->shards_count; i++) {
        int32_t partition = (int32_t)record->shards[i].partition;
        struct shard shard = *lineage_shard(edited, partition);
        shard.state = SHARD_SEALED;
        shard.end = record->shards[i].end;
        shard.version = state->totals.index;
        /* An imported topic must not offer its retired shards until the next retirement scan. */
        if (record->shards[i].is_retired && lineage_are_parents_retired(edited, &shard)) {
            shard.state = SHARD_RETIRED;
        }
        shard_edit_set(state, edited, partition, shard);
    }

    if (record->children > 0) {
        add_children(state, edited, record, names);
    }
    state_update_topic(state, edited);
}

void apply_shards_sealed(struct apply *apply, const void *body)
{
    const struct record_shards_sealed *record = body;
    const struct topic *topic = apply_find_topic(apply, record->topic);
    if (topic == NULL) {
        return;
    }
    /* The children of named shards need names, which only shards_resharded has. */
    if (topic->labels != NULL && record->children != 0) {
        apply->result.error = KAFKA_INVALID_REQUEST;
        return;
    }
    apply_seal(apply, topic, record, NULL);
}

/* ---- End offsets ---- */

void apply_ends_reported(struct apply *apply, const void *body)
{
    const struct record_ends_reported *record = body;
    struct state *state = apply->state;
    const struct topic *topic = apply_find_topic(apply, record->topic);
    if (topic == NULL) {
        return;
    }

    /* All ends are checked before any is stored, since a failed record changes nothing. */
    for (int32_t i = 0; i < record->shards_count; i++) {
        if (!is_active(topic, record->shards[i].partition) || record->shards[i].end < 0) {
            apply->result.error = KAFKA_INVALID_REQUEST;
            return;
        }
    }

    struct topic *edited = state_edit_topic(state, topic);
    for (int32_t i = 0; i < record->shards_count; i++) {
        int32_t partition = (int32_t)record->shards[i].partition;
        struct shard shard = *lineage_shard(edited, partition);
        if (record->shards[i].end > shard.end) {
            shard.version = state->totals.index;
        }
        shard.end = record->shards[i].end;
        shard_edit_set(state, edited, partition, shard);
    }
}

/* ---- Retirement ---- */

static void retire(struct state *state, struct topic *topic, int32_t partition)
{
    struct shard shard = *lineage_shard(topic, partition);
    if (shard.end < 0) {
        shard.end = topic_high_offset(topic, partition); /* where its readers have finished */
    }
    shard.state = SHARD_RETIRED;
    shard.version = state->totals.index;
    shard_edit_set(state, topic, partition, shard);
    state_touch_topics(state);

    if (shard.is_stream) {
        shard_edit_delete(state, topic, partition);
        state_raise_shards_version(state, topic);
    }
}

void apply_shards_retired(struct apply *apply, const void *body)
{
    const struct record_shards_retired *record = body;
    struct state *state = apply->state;
    const struct topic *topic = apply_find_topic(apply, record->topic);
    if (topic == NULL) {
        return;
    }
    for (int32_t i = 0; i < record->shards_count; i++) {
        const struct record_shard_seen *seen = &record->shards[i];
        if (seen->partition >= (uint64_t)topic->partitions_count) {
            continue;
        }
        int32_t partition = (int32_t)seen->partition;
        struct shard shard = *lineage_shard(topic, partition);
        /* A group may have been rewound since the leader found the shard consumed, and could not
         * read it again once it is retired: R5 (conditional decisions). */
        bool is_as_seen = shard.version == seen->version;
        if (lineage_can_retire(topic, partition) && is_as_seen) {
            struct topic *edited = state_edit_topic(state, topic);
            retire(state, edited, partition);
            topic = edited;
        }
    }

    /* A deleted stream shard may have stayed linked only for one of these. */
    if (topic->lineage != NULL && topic->lineage->stream_count > 0) {
        shard_unlink_vacant(state, state_edit_topic(state, topic));
    }
}

/* ---- A group's offset in a shard ---- */

/* The leader may have found the shard consumed by all groups, and proposed to retire it.
 * apply_shards_retired() skips a shard whose version has changed since. */
static void cancel_retirement(struct state *state, const struct topic *topic, int32_t partition)
{
    if (topic->lineage == NULL) {
        return; /* no shard of this topic can be retired */
    }
    struct shard shard = *lineage_shard(topic, partition);
    shard.version = state->totals.index;
    struct topic *edited = state_edit_topic(state, topic);
    shard_edit_set(state, edited, partition, shard);
}

bool apply_shard_offset_change(struct state *state,
                               struct group_slot *slot,
                               uint64_t topic_id,
                               int32_t partition,
                               int64_t offset,
                               bool is_finished)
{
    const struct topic *topic = state_topic_by_id(state, topic_id);
    if (topic == NULL) {
        return false;
    }
    const struct group *group = slot->committed;
    const struct offset_row *old_row = offsets_find(&group->offsets, topic_id, partition);
    const struct shard shard = *lineage_shard(topic, partition);
    bool was_finished = offset_row_is_finished(old_row);

    /* The usual case: the shard goes on, so no offset completes it. Only a finish does. */
    bool is_sealed = shard.state == SHARD_SEALED;
    bool may_retire = is_sealed || shard.is_unlisted;
    if (!may_retire && was_finished == is_finished) {
        return false;
    }

    /* For a group without finished shards, topic_changes.c may wait for a change of the topics'
     * version. It would miss that the last finished shard needs an owner again. */
    bool undoes_finish = was_finished && !is_finished;
    if (undoes_finish && group_ext(group)->finished_count == 1) {
        state_touch_topics(state);
    }

    /* An offset that moves, but stays on the same side of the shard's end, changes nothing. A first
     * or a removed offset does, since it decides whether the group holds the shard. */
    bool was_consumed = lineage_is_consumed(group, topic, partition);
    bool is_consumed = is_finished || lineage_is_at_end(&shard, offset);
    bool adds_or_removes_offset = old_row == NULL || offset < 0;
    if (was_consumed == is_consumed && !adds_or_removes_offset) {
        return false;
    }

    if (!is_consumed) {
        cancel_retirement(state, topic, partition);
    }
    shards_changed(state, slot);

    bool is_reopened = was_consumed && !is_consumed;
    return is_sealed && is_reopened;
}
