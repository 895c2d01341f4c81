/* Record group_upgraded: converts a classic group and its members to a consumer group (KIP-848).
 * The generation can become the group epoch, because the membership does not change. */
#include <stdlib.h>

#include "rpc/kafka/errors.h"
#include "server/core/state/apply/apply_consumer.h"
#include "server/core/state/apply/member_upgrade.h"
#include "server/core/state/apply/owner_tracker.h"
#include "server/core/state/apply/rebalance_tracker.h"
#include "server/core/state/consumer/consumer_owners.h"

/* Whether the last partition of each of the member's topics has an owner. */
static bool are_topics_covered(const struct state *state,
                               const struct group *group,
                               const struct member *member)
{
    const struct consumer_subscription *subscription = member->consumer->subscription;
    for (int32_t i = 0; i < subscription->topics_count; i++) {
        const struct topic *topic = state_topic(state, subscription->topics[i]);
        if (topic == NULL || topic->partitions_count == 0) {
            continue;
        }
        struct consumer_owners_cursor place = {0};
        struct consumer_owners_interval last = consumer_owners_from(
            group->consumer->owners, topic->id, topic->partitions_count - 1, &place);
        if (last.member == 0) {
            return false;
        }
    }
    return true;
}

/* Whether the client that computed the last assignment knew of all partitions. */
static bool is_assignment_current(const struct state *state, const struct group *group)
{
    for (int32_t i = 0; i < group->members_count; i++) {
        if (!are_topics_covered(state, group, group->members[i])) {
            return false;
        }
    }
    return true;
}

/* Moves the members of [next] into [group]. */
static void upgrade(struct state *state, struct group *group, struct group *next)
{
    struct cow *cow = &state->cow;

    /* A consumer group has no pending ids, group leader or selected protocol. */
    while (group->pending_count > 0) {
        group_remove_pending(cow, group, group_ext(group)->pending[0].member_id);
    }
    group->has_assignment = false;
    group->is_changed = false;
    group_edit_ext(group)->leader = 0;
    group->generation = next->generation;
    group->consumer = next->consumer;
    group_set_protocol_type(cow, group, SPAN_LITERAL("consumer"));
    group_set_protocol_name(cow, group, SPAN_NULL);
    group_adopt_members(cow, group, next);

    /* A client-side assignment may be based on stale topics. Leaving topics_version at 0 makes the
     * leader check it. */
    if (group->members_count == 0) {
        group->consumer->topics_version = state->totals.topics_version;
    } else if (is_assignment_current(state, group)) {
        group->consumer->classic_topics_version = state->totals.topics_version;
    }
    rebalance_tracker_progress(state, group);
    owner_tracker_upgraded(state, group);
    state_update_group(state, group, group->members_count);
}

/* Returns NULL if the record has no effect. */
static struct group_slot *find_classic(struct apply *apply, uint64_t group, int32_t epoch)
{
    struct group_slot *slot = apply_find_group(apply, group, KAFKA_UNKNOWN_MEMBER_ID);
    if (slot == NULL || slot->committed->consumer != NULL) {
        return NULL;
    }
    const struct group *committed = slot->committed;
    if (group == 0 && apply->group_existed) {
        apply->result.error = KAFKA_REBALANCE_IN_PROGRESS; /* a client may be joining the group */
    } else if (epoch < 1 || epoch < committed->generation) {
        apply->result.error = KAFKA_ILLEGAL_GENERATION;
    } else if (committed->members_count > 0 && !group_has_consumer_protocol(committed)) {
        apply->result.error = KAFKA_INCONSISTENT_GROUP_PROTOCOL;
    }
    return apply->result.error == KAFKA_NONE ? slot : NULL;
}

static void discard(struct cow *cow, struct group *next)
{
    consumer_drop(cow, next);
    consumer_drop_version(cow, next->consumer, cow->current);
    group_clear_members(cow, next);
    group_index_free(next);
    free(next->members);
    free(next->ext);
}

void apply_group_upgraded(struct apply *apply, const void *body)
{
    const struct record_group_upgraded *record = body;
    struct state *state = apply->state;
    struct group_slot *slot = find_classic(apply, record->group, record->epoch);
    if (slot == NULL) {
        return;
    }
    /* The conversion can fail at any member, and must then leave the group unchanged. */
    struct group next = {.id = slot->committed->id};
    consumer_begin(&state->cow, &next, record->epoch);
    if (!member_upgrade_all(state, slot->committed, &next)) {
        apply->result.error = KAFKA_INCONSISTENT_GROUP_PROTOCOL;
        discard(&state->cow, &next);
        return;
    }

    struct group *group = state_edit_group(state, slot);
    upgrade(state, group, &next);
}
