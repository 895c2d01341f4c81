/* Changes what shards require (state/topic/requirements.h). */
#include "rpc/kafka/errors.h"
#include "server/core/state/apply/shard_edit.h"
#include "server/core/state/topic/requirements.h"

int16_t shard_require_check(const struct topic *topic, const struct record_shards_named *record)
{
    if (record->requirements_count != 0 && record->requirements_count != record->names_count) {
        return KAFKA_INVALID_REQUEST;
    }
    struct label_count count = {0};
    for (int32_t i = 0; i < record->requirements_count; i++) {
        if (!label_list_is_legal(record->requirements[i].labels)) {
            return KAFKA_INVALID_REQUEST;
        }
        if (!requirements_count(topic, &count, record->requirements[i].labels)) {
            return KAFKA_POLICY_VIOLATION;
        }
    }
    return KAFKA_NONE;
}

bool shard_require_set(struct state *state,
                       struct topic *topic,
                       int32_t partition,
                       struct span list)
{
    if (span_is_null(list) || requirements_are(topic, partition, list)) {
        return false;
    }
    /* The topic's size changes with its first requirement, and with its last. */
    state_count_usage(state, topic->creator, usage_of_topic(topic), -1);
    uint64_t mask = requirements_number(topic, list);
    state_rehash_topic(state, topic, requirements_set(&state->cow, topic, partition, mask));
    state_count_usage(state, topic->creator, usage_of_topic(topic), 1);
    return true;
}

void shard_require_inherit(struct state *state, struct topic *topic, int32_t child, int32_t parent)
{
    uint64_t mask = requirements_of(topic, child) | requirements_of(topic, parent);
    state_rehash_topic(state, topic, requirements_set(&state->cow, topic, child, mask));
}

void shard_require_publish(struct state *state, struct topic *topic)
{
    uint64_t hash_before = topic_head_hash(topic);
    topic->requirements_version = topic->shards_version;
    state_rehash_topic(state, topic, topic_head_hash(topic) - hash_before);
}
