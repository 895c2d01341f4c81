/* Which members of a consumer group may own a shard that requires labels (topic/requirements.h). */
#ifndef SERVER_CORE_STATE_GROUP_GROUP_REQUIREMENTS_H
#define SERVER_CORE_STATE_GROUP_GROUP_REQUIREMENTS_H

#include "server/core/state/group/group.h"
#include "server/core/state/topic/requirements.h"

bool group_requirements_are_ignored(const struct group *group);
/* Whether a shard of the topic requires labels, and the group does not ignore that. */
bool group_requirements_apply(const struct group *group, const struct topic *topic);

/* The mask of the topic's required labels that the member lacks; 0 unless they apply. O(labels),
 * so keep it for all shards of the topic. */
uint64_t group_requirements_lacking(const struct group *group,
                                    const struct member *member,
                                    const struct topic *topic);

/* Whether a member that lacks these labels may own the shard. */
static inline bool group_requirements_allow(const struct topic *topic,
                                            int32_t partition,
                                            uint64_t lacking)
{
    return lacking == 0 || (requirements_of(topic, partition) & lacking) == 0;
}

/* Whether the member's rack matters for a topic that it subscribes to. O(topics). */
bool group_requirements_name_racks(const struct state *state,
                                   const struct group *group,
                                   const struct member *member);

#endif
