#include "server/core/consumer/lost_topic.h"

uint64_t lost_topic_of_worker(const struct state *state, const struct member *member)
{
    const struct consumer_holding *holding = member->consumer->holding;
    uint64_t lost = LOST_TOPIC_NONE;
    for (int32_t i = 0; holding != NULL && i < holding->owned_count + holding->revoking_count;
         i++) {
        uint64_t topic = holding->runs[i].topic;
        bool is_next = i == 0 || holding->runs[i - 1].topic != topic;
        if (is_next && topic < lost && state_topic_by_id(state, topic) == NULL) {
            lost = topic;
        }
    }
    return lost;
}

uint64_t lost_topic_of_group(const struct state *state, struct live_group *live)
{
    const struct group *group = live->slot->facts;
    struct consumer_live *own = live->consumer;
    if (group->consumer->workers_count == 0) {
        return LOST_TOPIC_NONE;
    }
    uint64_t version = state_totals(state)->topics_version;
    if (own->lost_topics_version == version &&
        (own->lost_topic == LOST_TOPIC_NONE || own->lost_steps == group->consumer->step_parts)) {
        return own->lost_topic;
    }
    own->lost_topics_version = version;
    own->lost_steps = group->consumer->step_parts;
    own->lost_topic = LOST_TOPIC_NONE;
    for (int32_t i = 0; i < group->members_count; i++) {
        if (consumer_is_worker(group->members[i])) {
            uint64_t lost = lost_topic_of_worker(state, group->members[i]);
            own->lost_topic = lost < own->lost_topic ? lost : own->lost_topic;
        }
    }
    return own->lost_topic;
}
