#include "server/core/state/apply/member_upgrade.h"

#include "rpc/base/minmax.h"
#include "server/core/containers/names.h"
#include "server/core/state/consumer/consumer_assignment.h"
#include "server/core/state/consumer/consumer_edit.h"
#include "server/core/state/consumer/consumer_owners.h"
#include "server/core/state/consumer/consumer_protocol.h"
#include "server/core/state/consumer/owner_epoch.h"

enum { ARENA_RETAINED_BYTES = 64 << 10 };

/* Returns the partitions of [named] that no member holds yet. A client-side assignor may have given
 * a partition to two members, which a consumer group forbids (guarantee 3). */
static struct assigned_ranges find_free(const struct state *state,
                                        const struct group *next,
                                        struct ranges named,
                                        struct arena *arena)
{
    const struct consumer_group *consumer = next->consumer;
    struct range_set kept = range_set_new(arena, named.count);
    struct consumer_owners_cursor place = {0};
    for (int32_t i = 0; i < named.count; i++) {
        uint64_t topic = named.at[i].topic;
        int32_t at = named.at[i].first;
        int32_t end = ranges_end_of(named.at[i]);
        while (at < end) {
            struct consumer_owners_interval owner =
                consumer_owners_from(consumer->owners, topic, at, &place);
            int32_t part_end = min(owner.end, end);
            if (owner.member == 0) {
                range_set_push(&kept, arena, (struct range){topic, at, part_end - at});
            }
            at = part_end;
        }
    }

    uint64_t owner_epoch = owner_epoch_next(&state->totals);
    struct assigned_range *held = arena_alloc_raw(arena, (size_t)kept.count * sizeof *held);
    for (int32_t i = 0; i < kept.count; i++) {
        held[i] = assigned_range_of(kept.ranges[i], consumer->assignment_epoch, owner_epoch);
    }
    return (struct assigned_ranges){.at = held, .count = kept.count};
}

static struct ranges targets_of(const struct assigned_range *held,
                                int32_t count,
                                struct arena *arena)
{
    struct range *ranges = arena_alloc(arena, (size_t)count * sizeof *ranges);
    for (int32_t i = 0; i < count; i++) {
        ranges[i] = assigned_range_plain(&held[i]);
    }
    return (struct ranges){ranges, count};
}

static int64_t count_listed(const struct consumer_protocol_assignment *assignment)
{
    int64_t count = 0;
    for (int32_t i = 0; i < assignment->assigned_partitions_count; i++) {
        count += assignment->assigned_partitions[i].partitions_count;
    }
    return count;
}

/* The member owns the free part of [assigned], which is also its target. Its client was given
 * [listed_count] partitions, including any that do not exist. */
static void keep_assigned(struct state *state,
                          struct group *next,
                          const struct member *member,
                          struct ranges assigned,
                          int64_t listed_count,
                          struct arena *arena)
{
    int32_t epoch = next->consumer->assignment_epoch;
    struct assigned_ranges held = find_free(state, next, assigned, arena);
    struct consumer_step step = {.epoch = epoch, .owned = held.at, .owned_count = held.count};
    /* The client has partitions that the member loses here, such as those of a deleted topic. No
     * new target need follow, so only this state makes the client rejoin and give them up. */
    if (assigned_ranges_partitions(held) < listed_count) {
        step.state = CONSUMER_UNREVOKED;
    }
    consumer_step_compare(&step, member, arena);
    consumer_step_member(&state->cow, next, member, &step);

    struct ranges target = targets_of(held.at, held.count, arena);
    struct ranges no_former = {0};
    consumer_set_target(&state->cow, next, member, epoch, target, no_former);
}

/* Returns false if the member's subscription or assignment cannot be converted. */
static bool convert_member(struct state *state,
                           struct group *next,
                           const struct member *old,
                           const struct group *group,
                           struct ranges assigned,
                           struct arena *arena)
{
    struct cow *cow = &state->cow;
    struct consumer_protocol_subscription subscription;
    struct span metadata = group_member_metadata(group, old);
    if (!consumer_protocol_read_subscription(metadata, arena, &subscription)) {
        return false;
    }
    struct consumer_protocol_assignment assignment;
    if (!consumer_protocol_read_assignment(member_assignment(old), arena, &assignment)) {
        return false;
    }
    /* A custom assignor may depend on its user data, which the server's assignors cannot
     * produce. */
    if (assignment.user_data.len > 0 && group_has_custom_assignor(group)) {
        return false;
    }

    struct consumer_subscription wanted = {
        .rack_id = span_is_empty(subscription.rack_id) ? SPAN_NULL : subscription.rack_id,
        .topics_count = subscription.topics_count,
    };
    wanted.topics = names_sort(arena, subscription.topics, &wanted.topics_count);
    struct consumer_member consumer = {.subscription = &wanted, .is_classic = true};
    struct member_state fields = member_state_of(old);
    fields.late_ms = 0; /* only the rebalances of a classic group count it */
    fields.assignment = SPAN_NULL;
    fields.consumer = &consumer;

    struct member *member = member_new(cow, next, &fields);
    consumer_add_member(cow, next, member);
    keep_assigned(state, next, member, assigned, count_listed(&assignment), arena);
    return true;
}

/* A cooperative member (KIP-429) reports its owned partitions when it joins. It keeps processing
 * those that were not reassigned to it until it rejoins, so they are marked as revoking. */
static void keep_revoked(struct state *state,
                         struct group *next,
                         const struct member *member,
                         struct ranges reported,
                         struct arena *arena)
{
    struct assigned_ranges left = find_free(state, next, reported, arena);
    if (left.count == 0) {
        return;
    }
    struct assigned_ranges owned = consumer_owned(member);
    struct consumer_step step = {
        .epoch = member->consumer->epoch,
        .state = CONSUMER_UNREVOKED,
        .owned = owned.at,
        .owned_count = owned.count,
        .revoking = left.at,
        .revoking_count = left.count,
    };
    consumer_step_compare(&step, member, arena);
    consumer_step_member(&state->cow, next, member, &step);
}

bool member_upgrade_all(struct state *state, const struct group *group, struct group *next)
{
    bool is_valid = true;
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    for (int32_t i = 0; is_valid && i < group->members_count; i++) {
        const struct member *old = group->members[i];
        struct range_set assigned =
            consumer_assignment_read(state, group, old, CLASSIC_LIST_ASSIGNED, &arena);
        is_valid = convert_member(state, next, old, group,
                                  (struct ranges){assigned.ranges, assigned.count}, &arena);
        arena_reset(&arena, ARENA_RETAINED_BYTES);
    }

    /* A second pass, so that a member's outdated report cannot take a partition from the member to
     * which it is assigned. */
    for (int32_t i = 0; is_valid && i < group->members_count; i++) {
        struct range_set owned =
            consumer_assignment_read(state, group, group->members[i], CLASSIC_LIST_OWNED, &arena);
        keep_revoked(state, next, next->members[i], (struct ranges){owned.ranges, owned.count},
                     &arena);
        arena_reset(&arena, ARENA_RETAINED_BYTES);
    }
    arena_close(&arena);

    /* All partitions have got this owner epoch, so later grants must be above it. */
    if (is_valid && group->members_count > 0) {
        state->totals.owner_epoch = owner_epoch_next(&state->totals);
    }
    return is_valid;
}
