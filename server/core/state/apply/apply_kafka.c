/* Records with the metadata of the upstream Kafka cluster. */
#include "rpc/kafka/errors.h"
#include "server/core/limits.h"
#include "server/core/state/apply/apply.h"
#include "server/core/state/kafka_cluster.h"

void apply_kafka_cluster(struct apply *apply, const void *body)
{
    const struct record_kafka_cluster *record = body;
    const struct kafka_cluster *known = apply->state->kafka;
    if (!kafka_cluster_is_valid(record)) {
        apply->result.error = KAFKA_INVALID_REQUEST;
    } else if (known != NULL && !span_equal(known->record.cluster_id, record->cluster_id)) {
        /* The stored topics and offsets would be meaningless in another cluster. */
        apply->result.error = KAFKA_INCONSISTENT_CLUSTER_ID;
    } else {
        kafka_cluster_set(apply->state, record);
    }
}

void apply_kafka_topic(struct apply *apply, const void *body)
{
    const struct record_kafka_topic *record = body;
    const struct topic *topic = state_topic_by_uuid(apply->state, &record->uuid);
    if (apply->state->kafka == NULL) {
        apply->result.error = KAFKA_INCONSISTENT_CLUSTER_ID;
        return;
    }

    bool is_known = topic != NULL && topic->is_upstream && span_equal(topic->name, record->name);
    if (!is_known) {
        /* This fails if another topic has the name or the uuid. */
        struct record_topic_created created = {
            .name = record->name, .uuid = record->uuid, .partitions = record->partitions};
        apply_new_topic(apply, &created, NEW_TOPIC_UPSTREAM);
    } else if (record->partitions > topic->partitions_count) {
        apply_topic_grown(apply, &(struct record_topic_grown){topic->id, record->partitions});
    }
}

void apply_kafka_forgotten(struct apply *apply, const void *body)
{
    const struct record_kafka_forgotten *record = body;
    const struct kafka_cluster *known = apply->state->kafka;
    if (known == NULL || !span_equal(known->record.cluster_id, record->cluster_id)) {
        apply->result.error = KAFKA_INCONSISTENT_CLUSTER_ID;
        return;
    }

    /* Apply cannot yield, so one record deletes a bounded number of topics. */
    int left = LIMIT_KAFKA_BATCH;
    uint64_t at = 0;
    while (left > 0 && apply->state->totals.kafka_topics > 0) {
        const struct topic *topic = state_next_topic(apply->state, &at);
        if (topic->is_upstream) {
            apply_topic_deleted(apply, &(struct record_topic_deleted){topic->id});
            left--;
        }
    }

    if (apply->state->totals.kafka_topics == 0) {
        kafka_cluster_set(apply->state, NULL);
        apply_offset_sync_forgotten(apply->state);
    }
}
