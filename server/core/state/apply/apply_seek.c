/* Records seek_begun and seek_ended: state/group/group_seek.h. */
#include <stdlib.h>

#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/limits.h"
#include "server/core/state/apply/apply_consumer.h"
#include "server/core/state/group/group_seek.h"
#include "server/core/state/group/lost_offsets.h"

/* Returns a writable copy, in which deleted shards have no topic. */
static struct seek_state without_deleted(struct state *state, const struct seek_state *from)
{
    struct seek_state seek = *from;
    seek.shards = arena_alloc_raw(&state->arena, (size_t)seek.shards_count * sizeof *seek.shards);
    for (int32_t i = 0; i < seek.shards_count; i++) {
        seek.shards[i] = from->shards[i];
        if (group_seek_topic(state, &from->shards[i]) == NULL) {
            seek.shards[i].topic = 0;
        }
    }
    return seek;
}

void apply_store_seek(struct state *state, struct group_slot *slot, const struct seek_state *from)
{
    struct seek_state seek = without_deleted(state, from);
    struct group *group = state_edit_group(state, slot);
    group_seek_set(&state->cow, group, &seek);
    state_account_group(state, group, group->members_count);
}

/* Commits the seek's offsets, and stores it as done with those that it has replaced. */
static void complete(struct apply *apply, struct group_slot *slot, const struct seek_state *from)
{
    struct seek_state seek = without_deleted(apply->state, from);
    struct arena *arena = &apply->state->arena;
    const struct group *group = slot->committed;
    size_t count = (size_t)seek.shards_count;
    struct record_offset *offsets = arena_alloc(arena, count * sizeof *offsets);
    struct record_offsets commit = {.group = group->id, .generation = -1, .retention_ms = -1};
    commit.topics = arena_alloc(arena, count * sizeof *commit.topics);

    for (size_t i = 0; i < count; i++) {
        struct seek_shard *shard = &seek.shards[i];
        const struct topic *topic = group_seek_topic(apply->state, shard);
        if (topic == NULL) {
            continue;
        }
        /* Before the group's first member, offsets in Roster's own topics may be meant for workers,
         * and so do not expire. A Kafka client's commit restores the normal retention. */
        if (!topic->is_upstream && !group_has_had_members(group)) {
            commit.retention_ms = OFFSET_RETENTION_MAX_MS;
        }
        offsets[i] = (struct record_offset){
            .partition = (uint64_t)shard->partition,
            .offset = shard->offset,
            .leader_epoch = -1,
            .commit_ms = -1,
            .metadata = shard->metadata,
            .is_finished = shard->is_finished,
            .kind = shard->kind,
        };
        commit.topics[commit.topics_count++] = (struct record_topic_offsets){
            .topic = topic->id, .offsets = &offsets[i], .offsets_count = 1};
        group_seek_save_previous(group, topic, shard, arena);
    }

    apply_put_seek(apply->state, slot, &commit);
    struct group *edited = state_edit_group(apply->state, slot);
    lost_offsets_note_seek(edited);
    if (seek.is_import) {
        group_origin_note_import(apply->state, edited);
    }
    seek.status = SEEK_DONE;
    apply_store_seek(apply->state, slot, &seek);
}

/* A shard that is already paused gets no pause of the seek, and so stays paused after it. */
static void add_pauses(struct apply *apply,
                       const struct group *group,
                       const struct record_seek_begun *record)
{
    struct record_group_policy pauses = {.group = group->id, .epoch = record->epoch};
    pauses.rules =
        arena_alloc(&apply->state->arena, (size_t)record->shards_count * sizeof *pauses.rules);
    for (int32_t i = 0; i < record->shards_count; i++) {
        const struct seek_shard *shard = &record->shards[i];
        if (group_policy_pause(group, shard->topic, shard->partition) == NULL) {
            pauses.rules[pauses.rules_count++] = (struct policy_rule){
                .kind = POLICY_PAUSE,
                .subject = shard->topic,
                .partition = shard->partition,
                .value = apply->state->totals.stamp_ms,
                .text = SPAN_LITERAL("seek"),
                .user = record->user,
                .is_for_seek = true,
            };
        }
    }
    if (pauses.rules_count > 0) {
        qsort(pauses.rules, (size_t)pauses.rules_count, sizeof *pauses.rules, group_policy_compare);
        apply_seek_pauses(apply, &pauses);
    }
}

static void remove_pauses(struct apply *apply, const struct group *group, int32_t epoch)
{
    struct policy_rules pauses = group_policy_rules(group, POLICY_PAUSE);
    struct record_group_policy resume = {.group = group->id, .epoch = epoch};
    resume.rules = arena_alloc(&apply->state->arena, (size_t)pauses.count * sizeof *resume.rules);
    for (int32_t i = 0; i < pauses.count; i++) {
        const struct policy_rule *pause = &pauses.at[i];
        if (pause->is_for_seek) {
            resume.rules[resume.rules_count++] = (struct policy_rule){
                .kind = POLICY_PAUSE,
                .subject = pause->subject,
                .partition = pause->partition,
                .is_removed = true,
            };
        }
    }
    if (resume.rules_count > 0) {
        apply_seek_pauses(apply, &resume);
    }
}

/* Keeps the ids of recent seeks, newest first, so that their retries are recognized. [old] is the
 * seek that this one follows, or NULL. */
static void inherit_ids(struct arena *arena, struct seek_state *seek, const struct seek_state *old)
{
    seek->earlier = arena_alloc_raw(arena, LIMIT_SEEK_EARLIER_IDS * sizeof *seek->earlier);
    if (old == NULL) {
        return;
    }
    seek->earlier_count = min(old->earlier_count + 1, LIMIT_SEEK_EARLIER_IDS);
    seek->earlier[0] = group_seek_hash_id(old->id);
    for (int32_t i = 1; i < seek->earlier_count; i++) {
        seek->earlier[i] = old->earlier[i - 1];
    }
}

static int16_t check(const struct state *state,
                     const struct group *group,
                     const struct seek_state *seek)
{
    if (!group_seek_is_valid(seek)) {
        return KAFKA_INVALID_REQUEST;
    }
    /* A retry was decided while the first record was in flight. It would overwrite the saved
     * previous offsets. */
    if (group_seek_has_id(group, seek->id)) {
        return KAFKA_DUPLICATE_RESOURCE;
    }
    /* The shard was retired after the leader's check: R5 (conditional decisions). */
    if (group_seek_rewinds_retired(state, seek)) {
        return KAFKA_OFFSET_OUT_OF_RANGE;
    }
    return KAFKA_NONE;
}

void apply_seek_begun(struct apply *apply, const void *body)
{
    const struct record_seek_begun *record = body;
    struct state *state = apply->state;
    struct seek_state seek = {.id = record->id,
                              .began_ms = state->totals.stamp_ms,
                              .timeout_ms = record->timeout_ms,
                              .removes_owner = record->removes_owner,
                              .is_import = record->is_import,
                              .shards = record->shards,
                              .shards_count = record->shards_count};

    /* A seek with an epoch pauses its shards and waits for their release, which only a consumer
     * group supports. Record seek_ended completes it. */
    bool waits = record->epoch != 0;
    struct group_slot *slot;
    if (waits) {
        slot = apply_find_consumer(apply, record->group);
    } else {
        slot = apply_find_group(apply, record->group, KAFKA_GROUP_ID_NOT_FOUND);
    }
    if (slot == NULL) {
        return;
    }

    const struct group *group = slot->committed;
    inherit_ids(&state->arena, &seek, group_seek_of(group));
    apply->result.error = check(state, group, &seek);
    if (apply->result.error != KAFKA_NONE) {
        return;
    }

    if (waits) {
        add_pauses(apply, group, record);
        if (apply->result.error == KAFKA_NONE) {
            apply_store_seek(state, slot, &seek);
        }
        return;
    }

    /* The leader saw no owner, but that may have changed before this record: R31 (seeks). */
    if (group_seek_is_waiting(group) || group_seek_progress(state, group, &seek) != SEEK_DONE) {
        apply->result.error = KAFKA_NON_EMPTY_GROUP;
        return;
    }
    bool is_outdated = group_seek_outdated_shard(group, &seek) != NULL;
    if (is_outdated || group_seek_erased_cursor(state, group, &seek) != NULL) {
        apply->result.error = KAFKA_OPERATION_NOT_ATTEMPTED;
        return;
    }
    complete(apply, slot, &seek);
}

/* How a waiting seek ends now, unless the operator cancels it. */
static enum seek_status outcome_of(const struct state *state,
                                   const struct group *group,
                                   const struct seek_state *seek)
{
    enum seek_status progress = group_seek_progress(state, group, seek);
    if (progress == SEEK_CANCELLED) {
        return SEEK_CANCELLED;
    }
    /* After a long outage or a restore, nobody expects the offsets to change any more. */
    bool is_late = state->totals.stamp_ms > seek->began_ms + seek->timeout_ms;
    if (progress == SEEK_WAITING || is_late) {
        return SEEK_EXPIRED;
    }
    /* The owner may have saved an offset, or its first cursor, as late as with the release. */
    if (group_seek_outdated_shard(group, seek) != NULL) {
        return SEEK_OUTDATED;
    }
    if (group_seek_erased_cursor(state, group, seek) != NULL) {
        return SEEK_REJECTED;
    }
    return SEEK_DONE;
}

void apply_seek_ended(struct apply *apply, const void *body)
{
    const struct record_seek_ended *record = body;
    struct state *state = apply->state;
    struct group_slot *slot = apply_find_consumer(apply, record->group);
    if (slot == NULL) {
        return;
    }
    if (!apply_consumer_can_raise(apply, slot->committed, record->epoch, EPOCH_MUST_RISE)) {
        return;
    }
    if (!group_seek_is_waiting(slot->committed)) {
        apply->result.error = KAFKA_RESOURCE_NOT_FOUND;
        return;
    }

    struct seek_state seek = *group_seek_of(slot->committed);
    enum seek_status outcome = SEEK_CANCELLED;
    if (!record->cancels) {
        outcome = outcome_of(state, slot->committed, &seek);
    }
    if (outcome == SEEK_DONE) {
        complete(apply, slot, &seek);
    } else {
        seek.status = (int8_t)outcome;
        apply_store_seek(state, slot, &seek);
    }

    /* In the same record as the offsets, so no owner can start before they are stored, and no
     * failover can leave the shards paused. */
    remove_pauses(apply, slot->committed, record->epoch);
}
