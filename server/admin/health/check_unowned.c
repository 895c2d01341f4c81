/* Chooses the remedy for `unowned`. More members help only if Roster assigns the shards, and has
 * nobody to give them to. */

#include "server/admin/health/check.h"
#include "server/admin/health/subscribers.h"
#include "server/core/state/group/group_policy.h"

/* The id of a group in which a member owns the shard, or 0. May yield. */
static uint64_t find_owning_group(struct check *check, struct range shard)
{
    uint64_t at = 0;
    const struct group_slot *slot;
    while ((slot = state_next_group(check->state, &at)) != NULL) {
        const struct group *group = slot->committed;
        if (group->consumer != NULL && consumer_owner(group, shard.topic, shard.first) != NULL) {
            return group->id;
        }
        check_step(check, 0);
    }
    return 0;
}

/* Advises a higher max_shards if that is what keeps the subscribers from taking more. May yield. */
static void check_max_shards(struct check *check, struct finding *finding)
{
    int32_t limit = group_policy_setting(check->slot->committed, GROUP_SETTING_MAX_SHARDS, 0);
    if (limit == 0) {
        return;
    }
    struct subscribers subscribers = subscribers_of(check, finding->shards[0], 0);
    if (subscribers.count == 0 || subscribers.has_room) {
        return;
    }
    int32_t unowned_count = check->result.unowned[UNOWNED_LIMIT];
    finding->remedy = REMEDY_MAX_SHARDS;
    finding->value = limit + (unowned_count + subscribers.count - 1) / subscribers.count;
}

void check_unowned(struct check *check)
{
    struct finding *finding = &check->findings[FINDING_UNOWNED];
    if (finding->count == 0) {
        return;
    }

    if (check->deleted_ancestor.count > 0) {
        finding->members_count = 0; /* none of this group's members is the cause */
        finding->remedy = REMEDY_OTHER_GROUP;
        finding->holder = find_owning_group(check, check->deleted_ancestor);
        return;
    }

    /* check_members() has listed the members that are away and have shards reserved. */
    if (finding->members_count > 0) {
        finding->remedy = REMEDY_AWAY;
        return;
    }

    if (check->awaited_worker != 0) {
        check_name_member(check, FINDING_UNOWNED, check->awaited_worker);
        finding_set_detail(finding, "the next owner has no room until it releases another shard");
        finding->remedy = REMEDY_AWAITS_RELEASE;
        return;
    }

    /* A Kafka consumer gets no new shards before it has done its part of a rebalance. */
    const struct group *group = check->slot->committed;
    bool is_stuck = check->findings[FINDING_REBALANCE_STUCK].count > 0 &&
                    !check->is_disabled[FINDING_REBALANCE_STUCK];
    if (is_stuck && !group->had_workers) {
        finding->remedy = REMEDY_AFTER_REBALANCE;
    } else if (check_has_mixed_classic_members(check)) {
        finding_append_detail(finding, "the members subscribe to different topics");
        finding->remedy = REMEDY_MIXED_SUBSCRIPTIONS;
    } else if (group->consumer == NULL) {
        finding->remedy = REMEDY_LEFT_OUT;
    } else {
        check_max_shards(check, finding);
    }
}
