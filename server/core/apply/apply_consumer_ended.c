/* Record 39: a server-assigned group becomes a classic one, with its members. */
#include "rpc/errors.h"
#include "server/core/apply/apply_consumer.h"
#include "server/core/apply/chronicle.h"
#include "server/core/facts/consumer_assignment.h"
#include "server/core/facts/consumer_protocol.h"
#include "server/core/facts/owners_change.h"

static void end(struct apply *apply,
                struct group *group,
                const struct record_consumer_ended *record)
{
    struct state *state = apply->state;
    struct editions *editions = &state->editions;
    int32_t count = group->members_count;
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    struct member **made = arena_alloc(&arena, (size_t)count * sizeof(struct member *));
    group_set_text(editions, &group->protocol_name, count == 0 ? SPAN_NULL : record->protocol_name);
    for (int32_t i = 0; i < count; i++) {
        struct member_facts facts = member_facts_of(group->members[i]);
        struct span metadata = group_member_metadata(group, group->members[i]);
        facts.assignment =
            consumer_assignment_write(state, consumer_owned(group->members[i]),
                                      consumer_protocol_version(metadata), &arena, NULL);
        facts.consumer = NULL;
        made[i] = member_new(editions, group, &facts);
    }
    owners_change_tell_all(state, group);
    consumer_drop(editions, group);
    consumer_drop_version(editions, group->consumer, group->made);
    group->consumer = NULL;
    group_clear_members(editions, group);
    for (int32_t i = 0; i < count; i++) {
        group_add_member(group, made[i]);
    }
    const struct member *leader = group_find_member(group, record->leader);
    group->generation = record->generation;
    group->leader = leader == NULL ? 0 : leader->id;
    group->has_assignment = count > 0;
    group->is_changed = count > 0 && record->is_changed;
    arena_close(&arena);
}

void apply_consumer_ended(struct apply *apply, const void *body)
{
    const struct record_consumer_ended *record = body;
    struct state *state = apply->state;
    struct group_slot *slot = apply_find_group(apply, record->group, KAFKA_UNKNOWN_MEMBER_ID);
    if (slot == NULL || slot->facts->consumer == NULL) {
        return;
    }
    const struct group *facts = slot->facts;
    if (record->generation < facts->generation) {
        apply->verdict.error = KAFKA_ILLEGAL_GENERATION;
        return;
    }
    for (int32_t i = 0; i < facts->members_count; i++) {
        const struct member *member = facts->members[i];
        if (!member->consumer->is_classic) {
            apply->verdict.error = KAFKA_REBALANCE_IN_PROGRESS;
            return;
        }
        if (!group_member_supports(member, record->protocol_name)) {
            apply->verdict.error = KAFKA_INCONSISTENT_GROUP_PROTOCOL;
            return;
        }
    }
    struct group *group = state_edit_group(state, slot);
    end(apply, group, record);
    chronicle_progress(apply->state, group);
    state_update_group(state, group, group->members_count);
}
