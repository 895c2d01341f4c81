/* What pauses mean for a group's offsets: R31 (seeks). A *seek* is a commit without a member. */
#ifndef SERVER_CORE_STATE_GROUP_GROUP_PAUSE_H
#define SERVER_CORE_STATE_GROUP_GROUP_PAUSE_H

#include "server/core/state/group/group_policy.h"

/* Whether the target assignment reflects [pause], so that no member can gain its partitions. */
bool group_pause_is_in_target(const struct group *group, const struct policy_rule *pause);
/* Whether the partition is paused, and no member holds it or can gain it. */
bool group_pause_is_released(const struct group *group, uint64_t topic, int32_t partition);
/* Whether no member of the consumer group may commit to the partition: it has no owner, and it is
 * paused or its topic has had a seek. */
bool group_pause_blocks_commit(const struct group *group, uint64_t topic, int32_t partition);

#endif
