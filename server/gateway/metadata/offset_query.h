/* Looks up partition offsets by timestamp in Kafka. Metadata finds the leaders and verifies the
 * topic ids; ListOffsets then goes to each leader. */
#ifndef SERVER_GATEWAY_METADATA_OFFSET_QUERY_H
#define SERVER_GATEWAY_METADATA_OFFSET_QUERY_H

#include "server/core/state/topic/topic.h"
#include "server/gateway/client/kafka_request.h"

enum { OFFSET_QUERY_TIMES = 3 };

struct offset_query_partition {
    int32_t partition;
    int32_t leader, leader_epoch;
    /* Why offsets are missing: Kafka's error, or REQUEST_TIMED_OUT without a response. */
    int16_t error;
    int32_t known;                       /* valid entries of [offsets] */
    int64_t offsets[OFFSET_QUERY_TIMES]; /* per timestamp; -1: no record at or after it */
};

/* Partitions of one topic, in ascending order. */
struct offset_query_range {
    uint64_t topic; /* topic.id */
    struct span name;
    struct uuid uuid;
    struct offset_query_partition *parts;
    int32_t count;
};

struct offset_query {
    /* Set by the caller. Timestamps are queried in order, so a record produced meanwhile comes
     * after the offsets of the earlier queries. */
    int64_t times[OFFSET_QUERY_TIMES]; /* ms since 1970, TIMESTAMP_EARLIEST or TIMESTAMP_LATEST */
    int32_t times_count;
    int64_t timeout_ms;     /* of each request */
    bool is_read_committed; /* TIMESTAMP_LATEST is the last stable offset */

    struct offset_query_range *ranges;
    int32_t ranges_count;
    int32_t capacity; /* partitions that can still be added */
};

/* A query for up to [capacity] partitions of up to [ranges] topics. */
struct offset_query *offset_query_new(struct server *server,
                                      struct kafka_client *kafka,
                                      int32_t ranges,
                                      int32_t capacity);
/* Cancels a running query without calling done(). Accepts NULL. */
void offset_query_free(struct offset_query *query);

/* Adds the topic's partitions from [first] to before [end], up to the capacity, and returns how
 * many. Add a topic's partitions in ascending order, without another topic in between. */
int32_t offset_query_add(struct offset_query *query,
                         const struct topic *topic,
                         int32_t first,
                         int32_t end);
/* NULL: the query does not have this partition. */
const struct offset_query_partition *offset_query_find(const struct offset_query *query,
                                                       const struct topic *topic,
                                                       int32_t partition);
/* The query must not be empty. done() is called in a later loop iteration. */
void offset_query_begin(struct offset_query *query, void (*done)(void *ctx), void *ctx);

#endif
