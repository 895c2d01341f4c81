#include "server/admin/health/subscribers.h"

#include "server/core/view/member_view.h"

bool subscribers_include(const struct check *check, const struct member *member, struct range shard)
{
    if (consumer_is_worker(member) && member->consumer->worker->capacity == 0) {
        return false;
    }
    const struct group *group = check->slot->committed;
    const struct topic *topic = state_topic_by_id(check->state, shard.topic);
    if (topic == NULL || !group_member_subscribes(group, member, topic)) {
        return false;
    }
    /* A classic group does not follow requirements. */
    uint64_t lacking =
        member->consumer == NULL ? 0 : group_requirements_lacking(group, member, topic);
    return group_requirements_allow(topic, shard.first, lacking);
}

static bool is_active(const struct check *check, const struct member *member)
{
    if (member->consumer != NULL && member->consumer->is_away) {
        return false;
    }
    return member_view_role(check->slot, member) == MEMBER_VIEW_ACTIVE;
}

static void add_subscriber(struct subscribers *subscribers,
                           const struct check *check,
                           const struct member *member,
                           const struct member_health *listed)
{
    subscribers->count++;
    /* A classic group has no limit per member. */
    if (member->consumer == NULL || member_view_has_room(check->slot, member)) {
        subscribers->has_room = true;
    }
    const struct member_health *least_busy = subscribers->least_busy;
    if (least_busy == NULL || listed->shards_count < least_busy->shards_count) {
        subscribers->least_busy = listed;
    }
}

struct subscribers subscribers_of(struct check *check, struct range shard, uint64_t except)
{
    struct subscribers subscribers = {0};
    for (int32_t i = 0; i < check->result.members.count; i++) {
        const struct member_health *listed = &check->result.members.at[i];
        const struct member *member = group_member_by_id(check->slot->committed, listed->id);
        if (member == NULL || member->id == except) {
            continue;
        }
        if (is_active(check, member) && subscribers_include(check, member, shard)) {
            add_subscriber(&subscribers, check, member, listed);
        }
        check_step(check, member_bytes(member));
    }
    return subscribers;
}
