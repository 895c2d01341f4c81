/* Internal requests that update the replicated metadata of the upstream Kafka cluster
 * (state/kafka_cluster.h). Clients cannot send them. */
#ifndef SERVER_CORE_GATEWAY_KAFKA_REQUESTS_H
#define SERVER_CORE_GATEWAY_KAFKA_REQUESTS_H

#include "server/core/request/response.h"
#include "server/core/state/records/record.h"

enum { REQUEST_KAFKA_UPDATE = 20400, REQUEST_KAFKA_FORGET = 20401 };

/* Metadata changes that the leader has observed. They are proposed together, in field order. Each
 * list has at most LIMIT_KAFKA_BATCH items. */
struct kafka_update_request {
    const struct record_kafka_cluster *cluster; /* NULL: unchanged */
    struct uuid *gone;                          /* topics deleted in Kafka */
    int32_t gone_count;
    struct record_kafka_topic *topics; /* new or grown topics */
    int32_t topics_count;
};

struct kafka_update_response {
    /* An error of record kafka_cluster, or a generic one from handlers.def. */
    struct request_error failure;
    /* Unless the request failed, one error code per topic: POLICY_VIOLATION if it exceeds a limit,
     * or the result of record kafka_topic. */
    int16_t *errors;
};

/* Removes the upstream cluster, its topics and their offsets from the state. A failed request may
 * have deleted some topics and can be retried. The response is a struct request_error. */
struct kafka_forget_request {
    struct span cluster_id; /* must match the stored id, or INCONSISTENT_CLUSTER_ID */
};

#endif
