#include "server/core/group/consumer/subscription/deleted_topic.h"

#include "server/core/state/consumer/consumer_owners.h"

uint64_t deleted_topic_of_worker(const struct state *state, const struct member *member)
{
    struct assigned_lists lists = consumer_lists(member);
    uint64_t lost = DELETED_TOPIC_NONE;
    for (struct assigned_ranges *rest = lists.of; rest < lists.of + 2; rest++) {
        for (; rest->count > 0 && rest->at->topic < lost; assigned_ranges_next_topic(rest)) {
            if (state_topic_by_id(state, rest->at->topic) == NULL) {
                lost = rest->at->topic;
            }
        }
    }
    return lost;
}

static bool is_held_by_worker(const struct group *group, uint64_t topic)
{
    struct consumer_owners_cursor cursor = {0};
    for (struct consumer_owners_interval held = {0}; held.end < INT32_MAX;) {
        held = consumer_owners_from(group->consumer->owners, topic, held.end, &cursor);
        if (held.member != 0 && consumer_is_worker(group_member_by_id(group, held.member))) {
            return true;
        }
    }
    return false;
}

static uint64_t find_lowest(const struct state *state, const struct group *group)
{
    uint64_t topic = 0;
    while ((topic = consumer_owners_next_topic(group->consumer->owners, topic)) != 0) {
        if (state_topic_by_id(state, topic) == NULL && is_held_by_worker(group, topic)) {
            return topic;
        }
    }
    return DELETED_TOPIC_NONE;
}

uint64_t deleted_topic_of_group(const struct state *state, struct group_runtime *runtime)
{
    const struct group *group = runtime->slot->committed;
    struct consumer_runtime *cg = runtime->consumer;
    if (group->consumer->workers_count == 0) {
        return DELETED_TOPIC_NONE;
    }

    uint64_t version = state_totals(state)->topics_version;
    /* A deletion raises the topics version. A topic that was found also depends on the owners,
     * since they may have released it. */
    bool may_be_released =
        cg->deleted_topic != DELETED_TOPIC_NONE && cg->deleted_steps != group->consumer->steps_hash;
    if (cg->deleted_topics_version != version || may_be_released) {
        cg->deleted_topics_version = version;
        cg->deleted_steps = group->consumer->steps_hash;
        cg->deleted_topic = find_lowest(state, group);
    }
    return cg->deleted_topic;
}
