/* Records that create and delete groups, and that change individual classic members. */
#include "rpc/kafka/errors.h"
#include "server/core/state/apply/apply.h"
#include "server/core/state/apply/rebalance_tracker.h"
#include "server/core/state/consumer/consumer_assignment.h"
#include "server/core/state/group/owner_history.h"
#include "server/core/state/group/rebalance_history.h"

void apply_group_created(struct apply *apply, const void *body)
{
    const struct record_group_created *record = body;
    struct state *state = apply->state;
    struct group_slot *slot = state_group(state, record->name);
    /* Two first requests may both propose the group. The second continues with the existing one. */
    apply->group_existed = slot != NULL;
    if (slot == NULL) {
        struct group *group = group_new(&state->cow, state->next_id++, record->name);
        group->account = record->creator;
        group->version = state->totals.index;
        slot = state_add_group(state, group);
        apply->result.id = group->id;
    }
    apply->result.group = slot->committed->id;
    apply->created_group = slot->committed->id;
}

void apply_group_claimed(struct apply *apply, const void *body)
{
    const struct record_group_claimed *record = body;
    struct state *state = apply->state;
    struct group_slot *slot = apply_find_group(apply, record->group, KAFKA_GROUP_ID_NOT_FOUND);
    if (slot == NULL) {
        return;
    }
    /* Another client's claim or join may have come first. */
    if (slot->committed->account != record->old_account ||
        !usage_may_claim(slot->committed, record->account)) {
        return;
    }

    struct group *group = state_edit_group(state, slot);
    struct usage usage = usage_of_group(group);
    usage.offsets = group->offsets.count;
    usage.stored_size += state_offsets_sums(group).size;
    state_count_usage(state, group->account, usage, -1);
    group->account = record->account;
    state_count_usage(state, group->account, usage, 1);
    rebalance_history_charge(state, group);
    owner_history_charge(state, group);
}

void apply_member_pending(struct apply *apply, const void *body)
{
    const struct record_member_pending *record = body;
    struct state *state = apply->state;
    struct group_slot *slot = apply_find_classic(apply, record->group);
    if (slot == NULL) {
        return;
    }
    if (span_is_empty(record->member_id)) {
        apply->result.error = KAFKA_INVALID_REQUEST;
        return;
    }
    if (group_pending(slot->committed, record->member_id) != NULL ||
        group_find_member(slot->committed, record->member_id) != NULL) {
        return;
    }
    struct group *group = state_edit_group(state, slot);
    group_add_pending(&state->cow, group, record->member_id, record->session_timeout_ms);
    state_update_group(state, group, group->members_count);
}

void apply_pending_removed(struct apply *apply, const void *body)
{
    const struct record_pending_removed *record = body;
    struct state *state = apply->state;
    struct group_slot *slot = apply_find_group(apply, record->group, KAFKA_UNKNOWN_MEMBER_ID);
    if (slot == NULL) {
        return;
    }

    bool has_removed = false;
    for (int32_t i = 0; i < record->member_ids_count; i++) {
        if (group_pending(slot->committed, record->member_ids[i]) != NULL) {
            struct group *group = state_edit_group(state, slot);
            group_remove_pending(&state->cow, group, record->member_ids[i]);
            has_removed = true;
        }
    }
    if (!has_removed) {
        apply->result.error = KAFKA_UNKNOWN_MEMBER_ID;
        return;
    }

    struct group *group = state_edit_group(state, slot);
    state_update_group(state, group, group->members_count);
}

void apply_members_removed(struct apply *apply, const void *body)
{
    const struct record_members_removed *record = body;
    struct state *state = apply->state;
    struct group_slot *slot = apply_find_classic(apply, record->group);
    if (slot == NULL) {
        return;
    }

    struct group *group = state_edit_group(state, slot);
    int32_t before = group->members_count;
    rebalance_tracker_removal(state, group, record->cause, record->members, record->members_count);
    int32_t removed =
        group_remove_members(&state->cow, group, record->members, record->members_count);
    if (removed == 0) {
        apply->result.error = KAFKA_UNKNOWN_MEMBER_ID;
        return;
    }

    if (group->members_count == 0) {
        apply_empty(apply, group, before);
    } else {
        /* The generation stays, so the others can still commit before they rejoin. The flag makes
         * any leader start the rebalance: R1 (state implies action). */
        group->is_changed = true;
        if (group_member_by_id(group, group_ext(group)->leader) == NULL) {
            group_edit_ext(group)->leader = 0;
        }
    }
    rebalance_tracker_progress(state, group);
    state_update_group(state, group, before);
}

void apply_members_late(struct apply *apply, const void *body)
{
    const struct record_members_late *record = body;
    struct group_slot *slot = apply_find_classic(apply, record->group);
    if (slot == NULL) {
        return;
    }
    if (slot->committed->members_count == 0) {
        apply->result.error = KAFKA_UNKNOWN_MEMBER_ID;
        return;
    }
    if (record->generation != slot->committed->generation) {
        apply->result.error = KAFKA_ILLEGAL_GENERATION;
        return;
    }

    /* The time is replicated, so that a failover does not restart the wait for these members. */
    struct cow *cow = &apply->state->cow;
    struct group *group = state_edit_group(apply->state, slot);
    for (int32_t i = 0; i < record->members_count; i++) {
        const struct member *old = group_member_by_id(group, record->members[i]);
        if (old != NULL) {
            struct member_state fields = member_state_of(old);
            fields.late_ms += (uint32_t)record->waited_ms;
            struct member *member = member_new(cow, group, &fields);
            group_replace_member(cow, group, old, member);
        }
    }

    /* If a JoinGroup began this rebalance, nothing else in the state shows it to the next
     * leader. */
    group->is_changed = true;
    state_update_group(apply->state, group, group->members_count);
}

/* Whether the member of [record] can replace [old]: no other member has its ids. */
static bool can_replace(const struct group *group,
                        const struct member *old,
                        const struct record_member_replaced *record)
{
    if (record->members_count != 1) {
        return false;
    }
    const struct record_member *successor = &record->members[0];
    return apply_ids_are_free(group, old, successor->member_id, successor->instance_id);
}

/* A cooperative member (KIP-429) that was assigned less than it owns must join again, since only
 * the next generation assigns the rest. Its replacement owns nothing, and would never do so. */
static bool is_revoking(struct state *state, const struct group *group, const struct member *member)
{
    if (!group_has_consumer_protocol(group)) {
        return false;
    }
    struct arena *arena = &state->arena;
    struct range_set owned =
        consumer_assignment_read(state, group, member, CLASSIC_LIST_OWNED, arena);
    if (owned.count == 0) {
        return false;
    }
    struct range_set assigned =
        consumer_assignment_read(state, group, member, CLASSIC_LIST_ASSIGNED, arena);
    return range_set_minus(arena, &owned, &assigned).count > 0;
}

void apply_member_replaced(struct apply *apply, const void *body)
{
    const struct record_member_replaced *record = body;
    struct state *state = apply->state;
    struct group_slot *slot = apply_find_classic(apply, record->group);
    if (slot == NULL) {
        return;
    }
    const struct member *old = group_member_by_id(slot->committed, record->old);
    if (old == NULL) {
        apply->result.error = KAFKA_UNKNOWN_MEMBER_ID;
        return;
    }
    if (!can_replace(slot->committed, old, record)) {
        apply->result.error = KAFKA_INVALID_REQUEST;
        return;
    }

    struct group *group = state_edit_group(state, slot);
    /* The new numeric id fences the old instance's commits that follow in the log, although the
     * generation stays the same: R4 (checked commits). */
    uint64_t id = state->next_id++;
    struct member_state fields = apply_member_state(&record->members[0], id);
    fields.place = old->place;
    fields.assignment = member_assignment(old);
    group_remove_pending(&state->cow, group, fields.member_id);
    struct member *member = member_new(&state->cow, group, &fields);

    if (group_ext(group)->leader == old->id) {
        group_edit_ext(group)->leader = member->id;
    }
    /* The group leader's assignment in progress refers to the old member id. */
    if (!group->has_assignment || is_revoking(state, group, old)) {
        group->is_changed = true;
    }

    /* This drops [old], so it comes after all that reads it. */
    group_replace_member(&state->cow, group, old, member);
    state_update_group(state, group, group->members_count);
    apply->result.id = member->id;
}

static bool must_not_expire(const struct state *state, const struct group *group)
{
    /* Deleted offsets that Kafka still has would be imported again: R29 (mirror). */
    if (group->offsets.count > 0 || group_cutover_needs_mirror(group, NULL)) {
        return true;
    }
    /* A new group of this name would be paused again: R35 (lost offsets). */
    if (group_ext(group)->was_paused_for_loss) {
        return true;
    }
    return group_start_keeps_group(state, group) || group_policy_exists(state, group);
}

void apply_group_deleted(struct apply *apply, const void *body)
{
    const struct record_group_deleted *record = body;
    struct group_slot *slot = apply_find_group(apply, record->group, KAFKA_GROUP_ID_NOT_FOUND);
    if (slot == NULL) {
        return;
    }
    const struct group *group = slot->committed;
    /* A join or a commit may have entered the log since the deletion was decided: R5 (conditional
     * decisions). */
    bool has_members = group->members_count > 0 || group->pending_count > 0;
    bool is_kept = record->only_without_offsets && must_not_expire(apply->state, group);
    bool is_in_use = has_members || is_kept;
    if (is_in_use) {
        apply->result.error = KAFKA_NON_EMPTY_GROUP;
        return;
    }
    state_remove_group(apply->state, slot);
}
