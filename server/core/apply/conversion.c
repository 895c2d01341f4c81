#include "server/core/apply/conversion.h"

#include <stdlib.h>

#include "rpc/ensure.h"
#include "server/core/facts/consumer_edit.h"
#include "server/core/facts/consumer_owners.h"
#include "server/core/facts/consumer_protocol.h"
#include "server/core/facts/shard_names.h"
#include "server/core/store/names.h"

enum { ARENA_KEPT = 64 << 10 };

static int compare_partitions(const void *a, const void *b)
{
    const struct held_run *left = a;
    const struct held_run *right = b;
    if (left->topic != right->topic) {
        return left->topic < right->topic ? -1 : 1;
    }
    return left->first < right->first ? -1 : left->first > right->first;
}

static void push(struct buf *runs, struct held_run run)
{
    struct held_run *last =
        runs->len == 0 ? NULL : (struct held_run *)(void *)(runs->data + runs->len) - 1;
    if (last != NULL && last->topic == run.topic && last->first + last->count == run.first) {
        last->count += run.count;
    } else {
        buf_append(runs, &run, sizeof run);
    }
}

/* Returns those of the named partitions that exist, as sorted runs. These may overlap. */
static struct buf find_partitions(const struct state *state,
                                  struct rehearsal *rehearsal,
                                  const struct consumer_protocol_topic_partition *all,
                                  int32_t all_count)
{
    struct buf runs = BUF_EMPTY;
    for (int32_t i = 0; i < all_count; i++) {
        const struct consumer_protocol_topic_partition *named = &all[i];
        const struct topic *topic = state_topic(state, named->topic);
        if (topic == NULL) {
            rehearsal->has_missed = true;
            continue;
        }
        rehearsal->topics_filter |= state_topic_bit(topic->id);
        for (int32_t p = 0; p < named->partitions_count; p++) {
            int32_t partition = named->partitions[p];
            if (partition >= 0 && partition < topic->partitions_count &&
                shard_names_phase(topic, partition) == SHARD_LIVE) {
                push(&runs, (struct held_run){.topic = topic->id, .first = partition, .count = 1});
            } else {
                rehearsal->has_missed = true;
            }
        }
    }
    if (runs.len > 0) {
        qsort(runs.data, runs.len / sizeof(struct held_run), sizeof(struct held_run),
              compare_partitions);
    }
    return runs;
}

/* Returns those of the named partitions that exist, and that no member holds yet. */
static struct held_runs find_free(const struct state *state,
                                  struct rehearsal *rehearsal,
                                  const struct consumer_protocol_topic_partition *all,
                                  int32_t all_count,
                                  struct arena *arena)
{
    const struct consumer_group *consumer = rehearsal->next.consumer;
    struct buf named = find_partitions(state, rehearsal, all, all_count);
    struct buf kept = BUF_EMPTY;
    struct consumer_owners_place place = {0};
    struct held_run at = {.epoch = consumer->assignment_epoch, .position = consumer->last_position};
    for (size_t i = 0; i < named.len / sizeof at; i++) {
        struct held_run run = ((const struct held_run *)(const void *)named.data)[i];
        if (at.topic != run.topic || at.first < run.first) { /* else its beginning is named twice */
            at.topic = run.topic;
            at.first = run.first;
        }
        for (int32_t end = run.first + run.count; at.first < end; at.first += at.count) {
            struct consumer_owners_stretch owner =
                consumer_owners_from(consumer->owners, at.topic, at.first, &place);
            at.count = (owner.end < end ? owner.end : end) - at.first;
            if (owner.member == 0) {
                push(&kept, at);
            }
        }
    }
    struct held_runs runs = {(const void *)arena_copy(arena, buf_span(&kept)).data,
                             (int32_t)(kept.len / sizeof at)};
    buf_close(&named);
    buf_close(&kept);
    return runs;
}

static struct runs targets_of(const struct held_run *held, int32_t count, struct arena *arena)
{
    struct run *runs = arena_alloc(arena, (size_t)count * sizeof *runs);
    for (int32_t i = 0; i < count; i++) {
        runs[i] = (struct run){held[i].topic, held[i].first, held[i].count};
    }
    return (struct runs){runs, count};
}

/* False: the member's bytes cannot be read. */
static bool convert_member(struct state *state,
                           struct rehearsal *rehearsal,
                           const struct member *old,
                           struct span metadata,
                           struct arena *arena)
{
    struct editions *editions = &state->editions;
    struct group *next = &rehearsal->next;
    struct consumer_protocol_subscription subscription;
    struct consumer_protocol_assignment assignment;
    if (!consumer_protocol_read_subscription(metadata, arena, &subscription) ||
        !consumer_protocol_read_assignment(member_assignment(old), arena, &assignment) ||
        assignment.user_data.len > 0) {
        return false;
    }
    int32_t epoch = next->consumer->assignment_epoch;
    struct consumer_member consumer = {
        .is_classic = true,
        .rack_id = span_is_empty(subscription.rack_id) ? SPAN_NULL : subscription.rack_id,
        .topics_count = subscription.topics_count,
    };
    consumer.topics = names_sort(arena, subscription.topics, &consumer.topics_count);
    struct member_facts facts = MEMBER_FACTS(old);
    facts.late_ms = 0;
    facts.assignment = SPAN_NULL;
    facts.consumer = &consumer;
    struct member *member = member_new(editions, next, &facts);
    consumer_add_member(editions, next, member);
    struct held_runs held = find_free(state, rehearsal, assignment.assigned_partitions,
                                      assignment.assigned_partitions_count, arena);
    struct consumer_step step = {.epoch = epoch, .owned = held.at, .owned_count = held.count};
    consumer_step_compare(&step, member, arena);
    consumer_step_member(editions, next, member, &step);
    struct runs target = targets_of(held.at, held.count, arena);
    consumer_stage(editions, next, member, epoch, target.at, target.count);
    return true;
}

/* A cooperative member has told what it owned when it joined. It works on what it was not given
 * again until it joins without that. So no other member may have these partitions yet. */
static void keep_revoked(struct state *state,
                         struct rehearsal *rehearsal,
                         const struct member *member,
                         struct span metadata,
                         struct arena *arena)
{
    struct consumer_protocol_subscription subscription;
    ensure(consumer_protocol_read_subscription(metadata, arena, &subscription));
    struct held_runs left = find_free(state, rehearsal, subscription.owned_partitions,
                                      subscription.owned_partitions_count, arena);
    if (left.count == 0) {
        return;
    }
    struct held_runs owned = consumer_owned(member);
    struct consumer_step step = {
        .epoch = member->consumer->epoch,
        .state = CONSUMER_UNREVOKED,
        .owned = owned.at,
        .owned_count = owned.count,
        .revoking = left.at,
        .revoking_count = left.count,
    };
    consumer_step_compare(&step, member, arena);
    consumer_step_member(&state->editions, &rehearsal->next, member, &step);
}

struct rehearsal *conversion_new(struct state *state,
                                 const struct group *group,
                                 int32_t epoch,
                                 uint64_t position)
{
    struct rehearsal *rehearsal = rehearsal_new(group, RECORD_CONSUMER_UPGRADE);
    /* If this proposal has changed the topics, it may do so again under the same version. */
    rehearsal->topics_version = state->topics_version_before;
    consumer_begin(&state->editions, &rehearsal->next, epoch);
    rehearsal->next.consumer->last_position = position;
    return rehearsal;
}

/* If all named partitions were there, new topics and partitions change nothing. Only the deletion
 * of a named topic or of its shards does, and both touch the topic's bit. */
static bool finds_the_same(const struct rehearsal *rehearsal, const struct state *state)
{
    if (rehearsal->has_missed) {
        return rehearsal->topics_version == state->totals.topics_version;
    }
    for (uint64_t bits = rehearsal->topics_filter; bits != 0; bits &= bits - 1) {
        if (state->touched[__builtin_ctzll(bits)] > rehearsal->topics_version) {
            return false;
        }
    }
    return true;
}

bool conversion_holds(const struct rehearsal *rehearsal,
                      const struct state *state,
                      const struct group *group,
                      int32_t epoch,
                      uint64_t position)
{
    return rehearsal_holds(rehearsal, group) && rehearsal->next.consumer != NULL &&
           finds_the_same(rehearsal, state) && rehearsal->next.generation == epoch &&
           rehearsal->next.consumer->last_position == position;
}

bool conversion_go_on(struct rehearsal *rehearsal,
                      struct state *state,
                      const struct group *group,
                      uint64_t steps)
{
    struct group *next = &rehearsal->next;
    bool is_read = true;
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    for (; steps > 0 && is_read && rehearsal->revoked < group->members_count; steps--) {
        bool is_first = next->members_count < group->members_count;
        int32_t at = is_first ? next->members_count : rehearsal->revoked++;
        struct span metadata = group_member_metadata(group, group->members[at]);
        if (is_first) {
            is_read = convert_member(state, rehearsal, group->members[at], metadata, &arena);
        } else {
            keep_revoked(state, rehearsal, next->members[at], metadata, &arena);
        }
        arena_reset(&arena, ARENA_KEPT);
    }
    arena_close(&arena);
    return is_read;
}
