/* Computes the intersection of all brokers' API versions and features (KIP-584). No I/O. */
#ifndef SERVER_GATEWAY_METADATA_COMMON_VERSIONS_H
#define SERVER_GATEWAY_METADATA_COMMON_VERSIONS_H

#include "rpc/kafka/api.h"
#include "server/core/limits.h"
#include "server/core/state/kafka_cluster.h"

/* Initialize with zeros. */
struct common_versions {
    int32_t responses;
    struct record_kafka_api apis[LIMIT_KAFKA_APIS]; /* by key; higher keys are dropped */
    struct common_versions_feature {
        struct record_kafka_feature is; /* without its name */
        uint8_t name[LIMIT_KAFKA_TEXT_BYTES];
        size_t name_len;
    } features[LIMIT_KAFKA_FEATURES]; /* sorted by name; extra ones are dropped */
    int32_t features_count;
    int64_t epoch;
};

/* Intersects with one broker's versions. Finalized levels come from the highest epoch. */
void common_versions_add(struct common_versions *common,
                         const struct api_versions_response *response);
/* Intersects with the stored versions, which represent brokers that did not respond. */
void common_versions_add_stored(struct common_versions *common, const struct kafka_cluster *known);

/* Fills apis, features and features_epoch, with copies in [arena]. */
void common_versions_write(const struct common_versions *common,
                           struct arena *arena,
                           struct record_kafka_cluster *record);

#endif
