/* Records for topics, node registrations and the feature level. */
#include "rpc/kafka/errors.h"
#include "server/core/limits.h"
#include "server/core/state/apply/apply.h"
#include "server/core/state/topic/shard_labels.h"

static bool can_have(int32_t partitions)
{
    return partitions >= 1 && partitions <= LIMIT_PARTITIONS;
}

static int16_t check_new_topic(const struct state *state, const struct record_topic_created *record)
{
    if (!topic_name_is_legal(record->name)) {
        return KAFKA_INVALID_TOPIC_EXCEPTION;
    }
    if (!can_have(record->partitions)) {
        return KAFKA_INVALID_PARTITIONS;
    }
    if (uuid_is_zero(record->uuid)) {
        return KAFKA_INVALID_REQUEST;
    }
    if (state_topic(state, record->name) != NULL ||
        state_topic_by_uuid(state, &record->uuid) != NULL) {
        return KAFKA_TOPIC_ALREADY_EXISTS;
    }
    return KAFKA_NONE;
}

struct topic *apply_new_topic(struct apply *apply,
                              const struct record_topic_created *record,
                              enum new_topic kind)
{
    struct state *state = apply->state;
    int16_t error = check_new_topic(state, record);
    if (error != KAFKA_NONE) {
        apply->result.error = error;
        return NULL;
    }

    uint64_t id = state->next_id++;
    struct topic *topic =
        topic_new(&state->cow, id, record->name, &record->uuid, record->partitions);
    topic->creator = record->creator;
    topic->version = state->totals.index;
    topic->is_upstream = kind == NEW_TOPIC_UPSTREAM;
    if (kind == NEW_TOPIC_NAMED) {
        shard_labels_grow(&state->cow, topic);
    }

    /* This computes the topic's hash and size, so the topic must be complete. */
    state_add_topic(state, topic);
    state_touch_topics(state);
    state_raise_shards_version(state, topic);
    apply->result.id = topic->id;
    return topic;
}

void apply_topic_created(struct apply *apply, const void *body)
{
    apply_new_topic(apply, body, NEW_TOPIC_NUMBERED);
}

void apply_topic_grown(struct apply *apply, const void *body)
{
    const struct record_topic_grown *record = body;
    struct state *state = apply->state;
    const struct topic *topic = apply_find_topic(apply, record->topic);
    if (topic == NULL) {
        return;
    }
    if (record->partitions <= topic->partitions_count || !can_have(record->partitions)) {
        apply->result.error = KAFKA_INVALID_PARTITIONS;
        return;
    }
    struct topic *edited = state_edit_topic(state, topic);
    state_grow_topic(state, edited, record->partitions);
    state_update_topic(state, edited);
}

void apply_topic_deleted(struct apply *apply, const void *body)
{
    const struct record_topic_deleted *record = body;
    const struct topic *topic = apply_find_topic(apply, record->topic);
    if (topic == NULL) {
        return;
    }
    state_touch_topics(apply->state);
    state_remove_topic(apply->state, (struct topic *)(uintptr_t)topic);
}

void apply_node(struct apply *apply, const void *body)
{
    const struct record_node *record = body;
    bool is_removal = record->registration.len == 0;
    if (is_removal && state_node(apply->state, record->node) != NULL) {
        state_remove_node(apply->state, record->node);
        return;
    }

    struct node *node = NULL;
    if (record->node != 0) {
        node = node_new(record->node, record->registration);
    }
    if (node == NULL) {
        apply->result.error = KAFKA_INVALID_REQUEST;
        return;
    }
    state_set_node(apply->state, node);
}

void apply_feature_level(struct apply *apply, const void *body)
{
    const struct record_feature_level *record = body;
    if (record->level < apply->state->totals.feature_level) {
        apply->result.error = KAFKA_INVALID_REQUEST;
        return;
    }
    apply->state->totals.feature_level = record->level;
}
