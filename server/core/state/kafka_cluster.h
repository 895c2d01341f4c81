/* Metadata of the Kafka cluster behind the gateway: its id, API versions and brokers. It is
 * replicated so that all nodes map a broker to the same port, and can serve ApiVersions and
 * Metadata while Kafka is unreachable. Kafka's topics are stored as in topic.h, with is_upstream
 * set.
 *
 * The struct is immutable; each kafka_cluster record replaces it. Pointers are valid until the next
 * apply. */
#ifndef SERVER_CORE_STATE_KAFKA_CLUSTER_H
#define SERVER_CORE_STATE_KAFKA_CLUSTER_H

#include <stdint.h>

#include "rpc/base/span.h"
#include "server/core/state/records/record.h"

struct state;

struct kafka_cluster {
    /* records.def explains the fields. */
    struct record_kafka_cluster record;
    uint64_t hash; /* of the contents; usable to detect changes */

    /* Derived and node-local data. */
    struct span body;   /* the encoded record */
    uint32_t cow_epoch; /* see containers/cow.h */
};

/* NULL: no leader has reached Kafka yet, or an operator has removed the metadata. */
const struct kafka_cluster *kafka_cluster_of(const struct state *state);
/* Both take O(log n). NULL: there is no such row, or [cluster] is NULL. */
const struct record_kafka_broker *kafka_cluster_broker(const struct kafka_cluster *cluster,
                                                       int32_t id);
const struct record_kafka_api *kafka_cluster_api(const struct kafka_cluster *cluster, int16_t key);

/* Whether the fields meet the ordering and limits documented in records.def. */
bool kafka_cluster_is_valid(const struct record_kafka_cluster *fields);

#endif
