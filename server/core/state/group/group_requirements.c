#include "server/core/state/group/group_requirements.h"

#include "server/core/state/group/group_policy.h"
#include "server/core/state/state.h"

bool group_requirements_are_ignored(const struct group *group)
{
    return group_policy_setting(group, GROUP_SETTING_IGNORE_REQUIREMENTS, 0) != 0;
}

bool group_requirements_apply(const struct group *group, const struct topic *topic)
{
    return topic->requirements != nullptr && !group_requirements_are_ignored(group);
}

uint64_t group_requirements_lacking(const struct group *group,
                                    const struct member *member,
                                    const struct topic *topic)
{
    if (!group_requirements_apply(group, topic)) {
        return 0;
    }
    const struct consumer_subscription *has = member->consumer->subscription;
    uint64_t met = requirements_met(&topic->requirements->labels, has->labels, has->rack_id);
    return topic->requirements->used & ~met;
}

/* [topic] may be NULL. */
static bool names_rack(const struct group *group, const struct topic *topic)
{
    if (topic == nullptr || !group_requirements_apply(group, topic)) {
        return false;
    }
    struct span labels[LIMIT_TOPIC_LABELS];
    int32_t count = requirements_list(topic, topic->requirements->used, labels);
    for (int32_t i = 0; i < count; i++) {
        if (label_is_rack(labels[i])) {
            return true;
        }
    }
    return false;
}

bool group_requirements_name_racks(const struct state *state,
                                   const struct group *group,
                                   const struct member *member)
{
    const struct consumer_subscription *subscription = member->consumer->subscription;
    for (int32_t i = 0; i < subscription->topics_count; i++) {
        if (names_rack(group, state_topic(state, subscription->topics[i]))) {
            return true;
        }
    }
    if (span_is_null(subscription->regex)) {
        return false;
    }
    const struct consumer_pattern *pattern = consumer_pattern(group, subscription->regex);
    for (int32_t i = 0; i < pattern->topics_count; i++) {
        if (names_rack(group, state_topic_by_id(state, pattern->topics[i]))) {
            return true;
        }
    }
    return false;
}
