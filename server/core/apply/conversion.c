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

/* Returns those of the named partitions that exist, as sorted runs of one partition each. */
static struct held_run *find_partitions(const struct state *state,
                                        const struct consumer_protocol_topic_partition *all,
                                        int32_t all_count,
                                        struct arena *arena,
                                        int32_t *count)
{
    size_t most = 0;
    for (int32_t i = 0; i < all_count; i++) {
        most += (size_t)all[i].partitions_count;
    }
    struct held_run *runs = arena_alloc(arena, most * sizeof *runs);
    *count = 0;
    for (int32_t i = 0; i < all_count; i++) {
        const struct consumer_protocol_topic_partition *named = &all[i];
        const struct topic *topic = state_topic(state, named->topic);
        for (int32_t p = 0; topic != NULL && p < named->partitions_count; p++) {
            int32_t partition = named->partitions[p];
            if (partition >= 0 && partition < topic->partitions_count &&
                shard_names_phase(topic, partition) == SHARD_LIVE) {
                runs[(*count)++] =
                    (struct held_run){.topic = topic->id, .first = partition, .count = 1};
            }
        }
    }
    if (*count > 1) {
        qsort(runs, (size_t)*count, sizeof *runs, compare_partitions);
    }
    return runs;
}

/* Keeps what no member holds yet, and joins runs that touch. Returns how many runs are left. */
static int32_t join_runs(const struct group *group,
                         struct held_run *runs,
                         int32_t count,
                         uint64_t position)
{
    int32_t kept = 0;
    for (int32_t i = 0; i < count; i++) {
        struct held_run *last = kept == 0 ? NULL : &runs[kept - 1];
        struct held_run run = runs[i];
        bool is_same_topic = last != NULL && last->topic == run.topic;
        if (is_same_topic && run.first < last->first + last->count) {
            continue; /* named twice */
        }
        if (consumer_owners_find(group->consumer->owners, run.topic, run.first) != 0) {
            continue;
        }
        if (is_same_topic && run.first == last->first + last->count) {
            last->count++;
            continue;
        }
        run.epoch = group->consumer->assignment_epoch;
        run.position = position;
        runs[kept++] = run;
    }
    return kept;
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
                           struct group *next,
                           const struct member *old,
                           struct span metadata,
                           struct arena *arena)
{
    struct editions *editions = &state->editions;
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
    struct member_facts facts = member_facts_of(old);
    facts.late_ms = 0;
    facts.assignment = SPAN_NULL;
    facts.consumer = &consumer;
    struct member *member = member_new(editions, next, &facts);
    consumer_add_member(editions, next, member);
    int32_t count;
    struct held_run *held = find_partitions(state, assignment.assigned_partitions,
                                            assignment.assigned_partitions_count, arena, &count);
    count = join_runs(next, held, count, next->consumer->last_position);
    struct consumer_step step = {.epoch = epoch, .owned = held, .owned_count = count};
    consumer_step_compare(&step, member, arena);
    consumer_step_member(editions, next, member, &step);
    struct runs target = targets_of(held, count, arena);
    consumer_stage(editions, next, member, epoch, target.at, target.count);
    return true;
}

/* A cooperative member has told what it owned when it joined. It works on what it was not given
 * again until it joins without that. So no other member may have these partitions yet. */
static void keep_revoked(struct state *state,
                         struct group *next,
                         const struct member *member,
                         struct span metadata,
                         struct arena *arena)
{
    struct consumer_protocol_subscription subscription;
    ensure(consumer_protocol_read_subscription(metadata, arena, &subscription));
    int32_t count;
    struct held_run *left = find_partitions(state, subscription.owned_partitions,
                                            subscription.owned_partitions_count, arena, &count);
    count = join_runs(next, left, count, next->consumer->last_position);
    if (count == 0) {
        return;
    }
    struct held_runs owned = consumer_owned(member);
    struct consumer_step step = {
        .epoch = member->consumer->epoch,
        .state = CONSUMER_UNREVOKED,
        .owned = owned.at,
        .owned_count = owned.count,
        .revoking = left,
        .revoking_count = count,
    };
    consumer_step_compare(&step, member, arena);
    consumer_step_member(&state->editions, next, member, &step);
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

bool conversion_holds(const struct rehearsal *rehearsal,
                      const struct state *state,
                      const struct group *group,
                      int32_t epoch,
                      uint64_t position)
{
    return rehearsal_holds(rehearsal, group) && rehearsal->next.consumer != NULL &&
           rehearsal->topics_version == state->totals.topics_version &&
           rehearsal->next.generation == epoch &&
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
            is_read = convert_member(state, next, group->members[at], metadata, &arena);
        } else {
            keep_revoked(state, next, next->members[at], metadata, &arena);
        }
        arena_reset(&arena, ARENA_KEPT);
    }
    arena_close(&arena);
    return is_read;
}
