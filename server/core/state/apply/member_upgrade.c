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
        struct range at = named.at[i];
        for (int32_t end = at.first + at.count; at.first < end; at.first += at.count) {
            struct consumer_owners_interval owner =
                consumer_owners_from(consumer->owners, at.topic, at.first, &place);
            at.count = min(owner.end, end) - at.first;
            if (owner.member == 0) {
                range_set_push(&kept, arena, at);
            }
        }
    }
    struct assigned_range *held = arena_alloc_raw(arena, (size_t)kept.count * sizeof *held);
    for (int32_t i = 0; i < kept.count; i++) {
        const struct range *range = &kept.ranges[i];
        held[i] =
            (struct assigned_range){range->topic, range->first, range->count,
                                    consumer->assignment_epoch, owner_epoch_next(&state->totals)};
    }
    return (struct assigned_ranges){.at = held, .count = kept.count};
}

static struct ranges targets_of(const struct assigned_range *held,
                                int32_t count,
                                struct arena *arena)
{
    struct range *ranges = arena_alloc(arena, (size_t)count * sizeof *ranges);
    for (int32_t i = 0; i < count; i++) {
        ranges[i] = (struct range){held[i].topic, held[i].first, held[i].count};
    }
    return (struct ranges){ranges, count};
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
    struct consumer_protocol_assignment assignment;
    /* A custom assignor may depend on its user data, which the server's assignors cannot
     * produce. */
    if (!consumer_protocol_read_subscription(group_member_metadata(group, old), arena,
                                             &subscription) ||
        !consumer_protocol_read_assignment(member_assignment(old), arena, &assignment) ||
        (assignment.user_data.len > 0 && group_has_custom_assignor(group))) {
        return false;
    }
    int32_t epoch = next->consumer->assignment_epoch;
    struct consumer_subscription wanted = {
        .rack_id = span_is_empty(subscription.rack_id) ? SPAN_NULL : subscription.rack_id,
        .topics_count = subscription.topics_count,
    };
    wanted.topics = names_sort(arena, subscription.topics, &wanted.topics_count);
    struct consumer_member consumer = {.subscription = &wanted, .is_classic = true};
    struct member_state fields = member_state_of(old);
    fields.late_ms = 0;
    fields.assignment = SPAN_NULL;
    fields.consumer = &consumer;
    struct member *member = member_new(cow, next, &fields);
    consumer_add_member(cow, next, member);
    struct assigned_ranges held = find_free(state, next, assigned, arena);
    struct consumer_step step = {.epoch = epoch, .owned = held.at, .owned_count = held.count};
    consumer_step_compare(&step, member, arena);
    consumer_step_member(cow, next, member, &step);
    struct ranges target = targets_of(held.at, held.count, arena);
    consumer_set_target(cow, next, member, epoch, (struct ranges){target.at, target.count},
                        (struct ranges){0});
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
    if (is_valid && group->members_count > 0) {
        state->totals.owner_epoch = owner_epoch_next(&state->totals);
    }
    return is_valid;
}
