#include "server/core/state/apply/apply.h"

#include "rpc/kafka/errors.h"

struct group_slot *apply_find_group(struct apply *apply, uint64_t group, int16_t error)
{
    uint64_t id = group == 0 ? apply->created_group : group;
    struct group_slot *slot = state_group_by_id(apply->state, id);
    apply->result.group = id;
    if (slot == NULL) {
        apply->result.error = error;
    }
    return slot;
}

struct group_slot *apply_find_classic(struct apply *apply, uint64_t group)
{
    struct group_slot *slot = apply_find_group(apply, group, KAFKA_UNKNOWN_MEMBER_ID);
    if (slot != NULL && slot->committed->consumer != NULL) {
        apply->result.error = KAFKA_INCONSISTENT_GROUP_PROTOCOL;
        return NULL;
    }
    return slot;
}

struct group_slot *apply_find_consumer(struct apply *apply, uint64_t group)
{
    struct group_slot *slot = apply_find_group(apply, group, KAFKA_UNKNOWN_MEMBER_ID);
    if (slot != NULL && slot->committed->consumer == NULL) {
        apply->result.error = KAFKA_GROUP_ID_NOT_FOUND;
        return NULL;
    }
    return slot;
}

const struct topic *apply_find_topic(struct apply *apply, uint64_t topic)
{
    const struct topic *found = state_topic_by_id(apply->state, topic);
    if (found == NULL) {
        apply->result.error = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    }
    return found;
}

bool apply_ids_are_free(const struct group *group,
                        const struct member *old,
                        struct span member_id,
                        struct span instance_id)
{
    if (span_is_empty(member_id)) {
        return false;
    }
    const struct member *by_member_id = group_find_member(group, member_id);
    if (by_member_id != NULL && by_member_id != old) {
        return false;
    }
    const struct member *by_instance_id = group_member_by_instance(group, instance_id);
    return by_instance_id == NULL || by_instance_id == old;
}

void apply_empty(struct apply *apply, struct group *group, int32_t members_before)
{
    if (members_before > 0) {
        group_edit_ext(group)->empty_since_ms = apply->state->totals.stamp_ms;
    }

    /* A custom assignor's name is kept, so that even an Empty group shows that it needs one. */
    if (!group_has_custom_assignor(group)) {
        group_set_protocol_name(&apply->state->cow, group, SPAN_NULL);
    }
    group->has_assignment = false;
    group->is_changed = false;
    group_edit_ext(group)->leader = 0;
}

struct member_state apply_member_state(const struct record_member *from, uint64_t id)
{
    return (struct member_state){
        .id = id,
        .member_id = from->member_id,
        .instance_id = from->instance_id,
        .client_id = from->client_id,
        .client_host = from->client_host,
        .session_timeout_ms = from->session_timeout_ms,
        .rebalance_timeout_ms = from->rebalance_timeout_ms,
        .joined_without_id = from->joined_without_id,
        .protocols = from->protocols,
        .protocols_count = from->protocols_count,
    };
}
