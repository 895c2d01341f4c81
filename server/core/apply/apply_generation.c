/* Records that begin a generation and give it its assignment, each at most once (promise 2). */
#include <stdint.h>

#include "rpc/errors.h"
#include "server/core/apply/apply.h"
#include "server/core/apply/chronicle.h"
#include "server/core/facts/expect.h"
#include "server/core/facts/rehearsal.h"

/* Adds those of [list] to [next] that may be members of the new generation. [group] still has the
 * members of the old one. [first_id] is that of list[0] if it is new; 0: new ones get none yet. */
static void add_members(struct state *state,
                        const struct group *group,
                        struct group *next,
                        const struct record_member *list,
                        int32_t count,
                        uint64_t first_id)
{
    for (int32_t i = 0; i < count; i++) {
        const struct record_member *from = &list[i];
        const struct member *old = from->id == 0 ? NULL : group_member_by_id(group, from->id);
        bool is_dead = old == NULL && (from->id != 0 || from->is_kept);
        uint64_t id = from->id == 0 && first_id != 0 ? first_id + (uint64_t)i : from->id;
        if (is_dead || (id != 0 && group_member_by_id(next, id) != NULL)) {
            continue;
        }
        struct member_facts facts =
            from->is_kept ? MEMBER_FACTS(old) : apply_member_facts(from, id);
        if (span_is_empty(facts.member_id) || group_find_member(next, facts.member_id) != NULL ||
            group_member_by_instance(next, facts.instance_id) != NULL) {
            continue;
        }
        facts.place = (uint32_t)next->members_count;
        facts.assignment = SPAN_NULL;
        facts.late_ms = 0;
        group_add_member(next, member_new(&state->editions, next, &facts));
    }
}

/* If a member is listed twice, it gets the last of these assignments. */
static void add_shares(struct state *state,
                       const struct group *group,
                       struct member_share *shares,
                       const struct record_member_assignment *list,
                       int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        const struct member *member = group_member_by_id(group, list[i].member);
        if (member != NULL) {
            struct member_share *share = &shares[group_position(group, member)];
            member_share_drop(&state->editions, *share);
            *share = member_share_new(&state->editions, member, list[i].assignment);
        }
    }
}

void apply_rehearse(struct state *state,
                    const struct group *group,
                    struct rehearsal *rehearsal,
                    const struct staged *staged,
                    const void *body)
{
    if (staged->type == RECORD_MEMBERS_STAGED) {
        const struct record_members_staged *chunk = body;
        bool have_ids = chunk->is_numbered && rehearsal->numbered == rehearsal->next.members_count;
        add_members(state, group, &rehearsal->next, chunk->members, chunk->members_count,
                    chunk->is_numbered ? staged->id + 1 : 0);
        rehearsal->numbered = have_ids ? rehearsal->next.members_count : rehearsal->numbered;
    } else {
        const struct record_assignments_staged *chunk = body;
        add_shares(state, group, rehearsal->shares, chunk->assignments, chunk->assignments_count);
    }
}

/* Gives ids to the new members of a rehearsal, and removes their pending ids from [group]. */
static void admit_members(struct apply *apply, struct group *group, struct rehearsal *rehearsal)
{
    struct state *state = apply->state;
    struct group *next = &rehearsal->next;
    uint64_t count = group_number_members(next, rehearsal->numbered, state->next_id);
    if (count > 0) {
        state->next_id += count;
        apply->verdict.id = state->next_id - 1;
    }
    for (int32_t i = 0; i < next->members_count && group->pending_count > 0; i++) {
        group_remove_pending(&state->editions, group, MEMBER_ID(next->members[i]));
    }
}

static void begin_generation(struct apply *apply,
                             struct group *group,
                             const struct record_generation *record,
                             int32_t members_before)
{
    struct editions *editions = &apply->state->editions;
    group->generation = record->generation;
    group->has_assignment = false;
    group->is_changed = false;
    if (group->members_count == 0) {
        apply_empty(apply, group, members_before);
        return;
    }
    const struct member *leader = group_find_member(group, record->leader);
    group_edit_annex(group)->leader = leader == NULL ? 0 : leader->id;
    group_edit_annex(group)->empty_since_ms = -1;
    struct span name = record->protocol_name;
    group_set_protocol_type(editions, group, record->protocol_type);
    group_set_protocol_name(editions, group, span_is_null(name) ? SPAN_EMPTY : name);
}

void apply_generation(struct apply *apply, const void *body)
{
    const struct record_generation *record = body;
    struct state *state = apply->state;
    struct group_slot *slot = apply_find_classic(apply, record->group);
    if (slot == NULL) {
        return;
    }
    uint64_t id = slot->facts->id;
    if (record->generation <= slot->facts->generation) {
        apply->verdict.error = KAFKA_ILLEGAL_GENERATION;
        state_drop_staged(state, id);
        return;
    }
    struct group *group = state_edit_group(state, slot);
    int32_t before = group->members_count;
    struct rehearsal *rehearsal =
        apply_staged_rehearsal(state, group, record->generation, RECORD_MEMBERS_STAGED);
    add_members(state, group, &rehearsal->next, record->members, record->members_count, 0);
    admit_members(apply, group, rehearsal);
    chronicle_generation(state, group, &rehearsal->next, record);
    group_adopt_members(&state->editions, group, &rehearsal->next);
    begin_generation(apply, group, record, before);
    chronicle_progress(state, group);
    state_update_group(state, group, before);
    state_drop_staged(state, id);
    rehearsal_free(&state->editions, rehearsal);
}

static void assign(struct state *state, struct group *group, const struct record_assignment *record)
{
    struct rehearsal *rehearsal =
        apply_staged_rehearsal(state, group, record->generation, RECORD_ASSIGNMENTS_STAGED);
    add_shares(state, group, rehearsal->shares, record->assignments, record->assignments_count);
    for (int32_t i = 0; i < group->members_count; i++) {
        struct member_share share = rehearsal->shares[i];
        expect_members(group, i);
        if (share.assignment == NULL) {
            share = member_share_new(&state->editions, group->members[i], SPAN_EMPTY);
        }
        group_assign_member(group, group->members[i], share);
    }
    rehearsal->shares_count = 0; /* the members have them now */
    rehearsal_free(&state->editions, rehearsal);
    group->has_assignment = true;
    chronicle_progress(state, group);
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
    const struct group *facts = slot->facts;
    if (facts->members_count == 0) {
        apply->verdict.error = KAFKA_UNKNOWN_MEMBER_ID;
    } else if (record->generation != facts->generation) {
        apply->verdict.error = KAFKA_ILLEGAL_GENERATION;
    } else if (facts->is_changed) {
        apply->verdict.error = KAFKA_REBALANCE_IN_PROGRESS;
    } else if (!facts->has_assignment) {
        assign(state, state_edit_group(state, slot), record);
    }
    state_drop_staged(state, facts->id);
}
