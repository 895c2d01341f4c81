/* The record of a worker's heartbeat. */
#include "rpc/kafka/errors.h"
#include "server/core/state/apply/apply_consumer.h"
#include "server/core/state/apply/worker_step.h"
#include "server/core/state/consumer/consumer_group.h"
#include "server/core/state/consumer/consumer_owners.h"
#include "server/core/state/group/position.h"
#include "server/core/state/topic/lineage.h"

/* Heartbeats may be delayed or reordered: R25 (unordered heartbeats). The owner epoch excludes one
 * from an earlier ownership of the same worker, and the comparison of offsets an older one from
 * this ownership. */
static void store(struct state *state,
                  struct group_slot *slot,
                  const struct member *member,
                  const struct record_worker_offset *reported)
{
    const struct group *group = slot->committed;
    int32_t partition = ranges_bounded(reported->partition);
    const struct assigned_range *range = consumer_held_range(member, reported->topic, partition);
    if (range == NULL) {
        return;
    }
    const struct offset_row *row = offsets_find(&group->offsets, reported->topic, partition);
    if (range->owner_epoch != reported->owner_epoch) {
        return;
    }
    bool goes_back = row != NULL && reported->offset < row->offset;
    if (goes_back && !reported->is_finished) {
        return;
    }

    const struct topic *shard_topic = state_topic_by_id(state, reported->topic);
    if (shard_topic == NULL) {
        return;
    }

    /* A report without metadata keeps the cursor or the start time. */
    struct position saved = {.metadata = reported->metadata};
    if (span_is_null(reported->metadata)) {
        saved = position_of(group, shard_topic, partition, &state->arena);
    } else {
        saved.kind = position_kind_after_save(group, shard_topic, reported);
    }
    struct record_offset offset = {.partition = reported->partition,
                                   .offset = goes_back ? row->offset : reported->offset,
                                   .is_finished = reported->is_finished,
                                   .leader_epoch = -1,
                                   .commit_ms = -1,
                                   .metadata = saved.metadata,
                                   .kind = (int8_t)saved.kind};
    struct record_topic_offsets topic = {
        .topic = reported->topic, .offsets = &offset, .offsets_count = 1};
    struct record_offsets commit = {
        .member = member->id, .retention_ms = -1, .topics = &topic, .topics_count = 1};
    apply_put_offsets(state, slot, &commit);
}

/* Sets the error if the ranges are not sorted. The result must not be used then. */
static struct range_set read_set(struct apply *apply,
                                 const struct record_range *ranges,
                                 int32_t count)
{
    struct range *read = apply_consumer_ranges(apply, ranges, count);
    return (struct range_set){.ranges = read, .count = count, .cap = count};
}

/* [topic] is NULL if it has been deleted. */
static bool is_available(const struct group *group,
                         const struct topic *topic,
                         int32_t partition,
                         struct consumer_owners_cursor *place)
{
    if (topic == NULL || partition >= topic->partitions_count) {
        return false;
    }
    struct consumer_owners_interval owner =
        consumer_owners_from(group->consumer->owners, topic->id, partition, place);
    return owner.member == 0 && !lineage_is_withheld(group, topic, partition);
}

/* Skips shards that became unavailable after the proposal, so the heartbeat still succeeds. */
static void gain(struct state *state,
                 const struct group *group,
                 const struct range *range,
                 struct consumer_owners_cursor *place,
                 struct worker_step *step)
{
    const struct topic *topic = state_topic_by_id(state, range->topic);
    for (int32_t p = range->first; p < range->first + range->count; p++) {
        if (is_available(group, topic, p, place)) {
            range_set_push(&step->gained, &state->arena, (struct range){range->topic, p, 1});
        } else {
            step->lacks_some = true;
        }
    }
}

void apply_worker_heartbeat(struct apply *apply, const void *body)
{
    const struct record_worker_heartbeat *record = body;
    struct group_slot *slot = apply_find_consumer(apply, record->group);
    if (slot == NULL) {
        return;
    }
    const struct member *member = group_member_by_id(slot->committed, record->member);
    if (member == NULL || !consumer_is_worker(member)) {
        apply->result.error = KAFKA_UNKNOWN_MEMBER_ID;
        return;
    }

    struct range_set wanted = read_set(apply, record->gained, record->gained_count);
    struct worker_step step = {.lacks_some = record->lacks_some, .back_ms = record->back_ms};
    step.released = read_set(apply, record->released, record->released_count);
    step.revoked = read_set(apply, record->revoked, record->revoked_count);
    if (apply->result.error != KAFKA_NONE) {
        return;
    }

    /* Offsets precede the releases, or a shard's final offset would be ignored as a non-owner's. */
    for (int32_t i = 0; i < record->offsets_count; i++) {
        store(apply->state, slot, member, &record->offsets[i]);
    }

    /* A fenced worker may still save offsets and release shards, but it gains none. */
    if (wanted.count > 0 && !consumer_is_fenced(member)) {
        struct consumer_owners_cursor place = {0};
        for (int32_t i = 0; i < wanted.count; i++) {
            gain(apply->state, slot->committed, &wanted.ranges[i], &place, &step);
        }
    }
    if (record->is_step) {
        worker_step_apply(apply, slot, member, &step);
    }
}
