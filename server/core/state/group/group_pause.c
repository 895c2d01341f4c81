#include "server/core/state/group/group_pause.h"

bool group_pause_is_in_target(const struct group *group, const struct policy_rule *pause)
{
    if (group->members_count == 0) {
        return true;
    }
    return group->consumer != NULL && group->consumer->assignment_epoch >= pause->epoch;
}

bool group_pause_is_released(const struct group *group, uint64_t topic, int32_t partition)
{
    const struct policy_rule *pause = group_policy_pause(group, topic, partition);
    if (pause == NULL || !group_pause_is_in_target(group, pause)) {
        return false;
    }
    return group->members_count == 0 || consumer_owner(group, topic, partition) == NULL;
}

bool group_pause_blocks_commit(const struct group *group, uint64_t topic, int32_t partition)
{
    bool is_protected =
        group_policy_pause(group, topic, partition) != NULL || group_policy_has_seek(group, topic);
    return is_protected && consumer_owner(group, topic, partition) == NULL;
}
