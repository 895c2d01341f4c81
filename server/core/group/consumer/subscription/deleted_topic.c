#include "server/core/group/consumer/subscription/deleted_topic.h"

#include "server/core/state/consumer/consumer_owners.h"

uint64_t deleted_topic_of_worker(const struct state *state, const struct member *member)
{
    struct assigned_lists lists = consumer_lists(member);
    uint64_t lost = DELETED_TOPIC_NONE;
    for (struct assigned_ranges *rest = lists.of; rest < lists.of + 2; rest++) {
        for (; rest->count > 0 && rest->at->topic < lost; assigned_ranges_next_topic(rest)) {
            lost = state_topic_by_id(state, rest->at->topic) == NULL ? rest->at->topic : lost;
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

uint64_t deleted_topic_of_group(const struct state *state, struct group_runtime *runtime)
{
    const struct group *group = runtime->slot->committed;
    struct consumer_runtime *cg = runtime->consumer;
    if (group->consumer->workers_count == 0) {
        return DELETED_TOPIC_NONE;
    }
    uint64_t version = state_totals(state)->topics_version;
    if (cg->deleted_topics_version == version &&
        (cg->deleted_topic == DELETED_TOPIC_NONE ||
         cg->deleted_steps == group->consumer->steps_hash)) {
        return cg->deleted_topic;
    }
    cg->deleted_topics_version = version;
    cg->deleted_steps = group->consumer->steps_hash;
    uint64_t topic = 0;
    do {
        topic = consumer_owners_next_topic(group->consumer->owners, topic);
    } while (topic != 0 &&
             (state_topic_by_id(state, topic) != NULL || !is_held_by_worker(group, topic)));
    cg->deleted_topic = topic == 0 ? DELETED_TOPIC_NONE : topic;
    return cg->deleted_topic;
}
