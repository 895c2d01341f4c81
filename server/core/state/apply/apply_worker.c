/* The record of a worker's heartbeat. */
#include "rpc/kafka/errors.h"
#include "server/core/state/apply/apply_consumer.h"
#include "server/core/state/apply/worker_step.h"
#include "server/core/state/consumer/consumer_group.h"
#include "server/core/state/consumer/consumer_owners.h"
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
    if (consumer_owner(group, reported->topic, partition) != member) {
        return;
    }
    const struct assigned_range *range = consumer_assigned_range(group, reported->topic, partition);
    const struct offset_row *row = offsets_find(&group->offsets, reported->topic, partition);
    if (range->owner_epoch != reported->owner_epoch ||
        (row != NULL && reported->offset < row->offset)) {
        return;
    }
    struct record_offset offset = {.partition = reported->partition,
                                   .offset = reported->offset,
                                   .leader_epoch = -1,
                                   .commit_ms = -1,
                                   .metadata = reported->metadata};
    if (span_is_null(offset.metadata)) {
        offset.metadata =
            row == NULL ? SPAN_EMPTY : arena_copy(&state->arena, offset_row_metadata(row));
    }
    struct record_topic_offsets topic = {
        .topic = reported->topic, .offsets = &offset, .offsets_count = 1};
    struct record_offsets commit = {
        .member = member->id, .retention_ms = -1, .topics = &topic, .topics_count = 1};
    apply_put_offsets(state, slot, &commit);
}

static struct range_set read_set(struct apply *apply,
                                 const struct record_range *ranges,
                                 int32_t count)
{
    return (struct range_set){apply_consumer_ranges(apply, ranges, count), count, count};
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
        if (topic != NULL && p < topic->partitions_count &&
            consumer_owners_from(group->consumer->owners, range->topic, p, place).member == 0 &&
            !lineage_is_withheld(group, topic, p)) {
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
    struct range_set wanted = read_set(apply, record->gained, record->gained_count);
    struct worker_step step = {
        .released = read_set(apply, record->released, record->released_count),
        .revoked = read_set(apply, record->revoked, record->revoked_count),
        .lacks_some = record->lacks_some,
        .back_ms = record->back_ms,
    };
    if (member == NULL || !consumer_is_worker(member)) {
        apply->result.error = KAFKA_UNKNOWN_MEMBER_ID;
    }
    if (apply->result.error != KAFKA_NONE) {
        return;
    }
    /* Offsets precede the releases, or a shard's final offset would be ignored as a non-owner's. */
    for (int32_t i = 0; i < record->offsets_count; i++) {
        store(apply->state, slot, member, &record->offsets[i]);
    }
    struct consumer_owners_cursor place = {0};
    for (int32_t i = 0; i < wanted.count && !consumer_is_fenced(member); i++) {
        gain(apply->state, slot->committed, &wanted.ranges[i], &place, &step);
    }
    if (record->is_step) {
        worker_step_apply(apply, slot, member, &step);
    }
}
