/* Record group_downgraded: converts a consumer group and its members to a classic group. */
#include "rpc/kafka/errors.h"
#include "server/core/state/apply/apply_consumer.h"
#include "server/core/state/apply/owner_tracker.h"
#include "server/core/state/apply/rebalance_tracker.h"
#include "server/core/state/consumer/consumer_assignment.h"
#include "server/core/state/consumer/consumer_protocol.h"
#include "server/core/state/consumer/owners_change.h"
#include "server/core/state/group/owner_history.h"

enum { ARENA_RETAINED_BYTES = 64 << 10 };

static int16_t check(const struct group *group, const struct record_group_downgraded *record)
{
    if (record->generation < group->generation) {
        return KAFKA_ILLEGAL_GENERATION;
    }
    for (int32_t i = 0; i < group->members_count; i++) {
        if (!group->members[i]->consumer->is_classic) {
            return KAFKA_REBALANCE_IN_PROGRESS;
        }
        if (!group_member_supports(group->members[i], record->protocol_name)) {
            return KAFKA_INCONSISTENT_GROUP_PROTOCOL;
        }
    }
    return KAFKA_NONE;
}

/* Adds a classic copy of each member to [next]. The group's protocol name must be set. */
static void convert_members(struct state *state, const struct group *group, struct group *next)
{
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    for (int32_t i = 0; i < group->members_count; i++) {
        const struct member *member = group->members[i];
        struct member_state fields = member_state_of(member);
        /* The version of the member's own subscription is one that its client can parse. */
        int16_t version = consumer_protocol_version(group_member_metadata(group, member));
        fields.assignment =
            consumer_assignment_write(state, consumer_owned(member), version, &arena);
        fields.consumer = NULL;
        struct member *classic = member_new(&state->cow, next, &fields);
        group_add_member(next, classic);
        arena_reset(&arena, ARENA_RETAINED_BYTES);
    }
    arena_close(&arena);
}

static void downgrade(struct state *state,
                      struct group *group,
                      const struct record_group_downgraded *record)
{
    struct cow *cow = &state->cow;
    int32_t count = group->members_count;
    group_set_protocol_name(cow, group, count == 0 ? SPAN_NULL : record->protocol_name);
    struct group next = {.id = group->id};
    convert_members(state, group, &next);

    /* A classic group does not track owners, so every partition loses its owner. */
    for (int32_t i = 0; i < count; i++) {
        owner_tracker_release_all(state, group, group->members[i], OWNER_CAUSE_CONVERSION);
    }
    owners_change_notify_all(state, group);
    consumer_drop(cow, group);
    consumer_drop_version(cow, group->consumer, group->cow_epoch);
    group->consumer = NULL;
    group_adopt_members(cow, group, &next);

    const struct member *leader = group_find_member(group, record->leader);
    group->generation = record->generation;
    group_edit_ext(group)->leader = leader == NULL ? 0 : leader->id;
    group->has_assignment = count > 0;
    group->is_changed = count > 0 && record->is_changed;
    rebalance_tracker_progress(state, group);
    state_update_group(state, group, count);
}

void apply_group_downgraded(struct apply *apply, const void *body)
{
    const struct record_group_downgraded *record = body;
    struct group_slot *slot = apply_find_group(apply, record->group, KAFKA_UNKNOWN_MEMBER_ID);
    if (slot == NULL || slot->committed->consumer == NULL) {
        return;
    }
    apply->result.error = check(slot->committed, record);
    if (apply->result.error == KAFKA_NONE) {
        struct group *group = state_edit_group(apply->state, slot);
        downgrade(apply->state, group, record);
    }
}
