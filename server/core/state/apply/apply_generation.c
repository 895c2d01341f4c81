/* Records that start a classic generation and set its assignment, once each (guarantee 2). */
#include <stdint.h>

#include "rpc/kafka/errors.h"
#include "server/core/state/apply/apply.h"
#include "server/core/state/apply/rebalance_tracker.h"

/* Adds a member of the new generation to [next], unless it is invalid. Removes its pending id from
 * [group], which still has the members of the old generation. */
static void add_member(struct apply *apply,
                       struct group *group,
                       struct group *next,
                       const struct record_member *from)
{
    struct state *state = apply->state;
    bool is_new = from->id == 0;
    uint64_t id = is_new ? state->next_id : from->id;
    const struct member *old = group_member_by_id(group, from->id);

    /* A record must not bring back a member that was removed before it: R7 (interned ids). */
    bool must_exist = !is_new || from->is_kept;
    bool is_dead = must_exist && old == NULL;
    if (is_dead || group_member_by_id(next, id) != NULL) {
        return;
    }

    struct member_state fields;
    if (from->is_kept) {
        fields = member_state_of(old);
    } else {
        fields = apply_member_state(from, id);
    }
    if (!apply_ids_are_free(next, NULL, fields.member_id, fields.instance_id)) {
        return;
    }

    /* These belong to one generation, so even a kept member loses them. */
    fields.place = (uint32_t)next->members_count;
    fields.assignment = SPAN_NULL;
    fields.late_ms = 0;

    struct member *member = member_new(&state->cow, next, &fields);
    group_add_member(next, member);
    group_remove_pending(&state->cow, group, fields.member_id);
    if (is_new) {
        apply->result.id = state->next_id++;
    }
}

static void begin_generation(struct apply *apply,
                             struct group *group,
                             const struct record_generation *record,
                             int32_t members_before)
{
    struct cow *cow = &apply->state->cow;
    group->generation = record->generation;
    group->has_assignment = false;
    group->is_changed = false;
    if (group->members_count == 0) {
        apply_empty(apply, group, members_before);
        return;
    }

    const struct member *leader = group_find_member(group, record->leader);
    group_edit_ext(group)->leader = leader == NULL ? 0 : leader->id;
    group_edit_ext(group)->empty_since_ms = -1;
    struct span name = record->protocol_name;
    group_set_protocol_type(cow, group, record->protocol_type);
    group_set_protocol_name(cow, group, span_is_null(name) ? SPAN_EMPTY : name);
}

void apply_generation(struct apply *apply, const void *body)
{
    const struct record_generation *record = body;
    struct state *state = apply->state;
    struct group_slot *slot = apply_find_classic(apply, record->group);
    if (slot == NULL) {
        return;
    }
    /* Commits and SyncGroups are fenced by this number, so it must never name two member lists. */
    if (record->generation <= slot->committed->generation) {
        apply->result.error = KAFKA_ILLEGAL_GENERATION;
        return;
    }

    /* The new members are collected apart, since they and the history still read the old ones. */
    struct group *group = state_edit_group(state, slot);
    int32_t before = group->members_count;
    struct group next = {.id = group->id};
    for (int32_t i = 0; i < record->members_count; i++) {
        add_member(apply, group, &next, &record->members[i]);
    }
    rebalance_tracker_generation(state, group, &next, record);

    group_adopt_members(&state->cow, group, &next);
    begin_generation(apply, group, record, before);
    rebalance_tracker_progress(state, group);
    state_update_group(state, group, before);
}

static void assign(struct state *state, struct group *group, const struct record_assignment *record)
{
    /* Iterate backwards, so that the last entry wins for a member that is listed twice. */
    for (int32_t i = record->assignments_count - 1; i >= 0; i--) {
        const struct record_member_assignment *given = &record->assignments[i];
        const struct member *member = group_member_by_id(group, given->member);
        if (member != NULL && span_is_null(member_assignment(member))) {
            struct member *writable = group->members[group_position(group, member)];
            group_assign_member(&state->cow, group, writable, given->assignment);
        }
    }

    /* As in Kafka, a member that the group leader has left out gets an empty assignment. */
    for (int32_t i = 0; i < group->members_count; i++) {
        if (span_is_null(member_assignment(group->members[i]))) {
            group_assign_member(&state->cow, group, group->members[i], SPAN_EMPTY);
        }
    }

    group->has_assignment = true;
    rebalance_tracker_progress(state, group);
    state_update_group(state, group, group->members_count);
}

void apply_assignment(struct apply *apply, const void *body)
{
    const struct record_assignment *record = body;
    struct state *state = apply->state;
    struct group_slot *slot = apply_find_classic(apply, record->group);
    if (slot == NULL) {
        return;
    }
    const struct group *group = slot->committed;
    if (group->members_count == 0) {
        apply->result.error = KAFKA_UNKNOWN_MEMBER_ID;
    } else if (record->generation != group->generation) {
        apply->result.error = KAFKA_ILLEGAL_GENERATION;
    } else if (group->is_changed) {
        /* The members have changed since the group leader computed this assignment. */
        apply->result.error = KAFKA_REBALANCE_IN_PROGRESS;
    } else if (!group->has_assignment) {
        struct group *edited = state_edit_group(state, slot);
        assign(state, edited, record);
    }
}
