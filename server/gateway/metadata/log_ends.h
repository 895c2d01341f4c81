/* Caches the log start and end offsets of Kafka's partitions, for reporting consumer lag. Topics
 * that groups use are polled every gateway.log.ends.interval.ms. The values are not
 * replicated: they change constantly and are quick to fetch again. */
#ifndef SERVER_GATEWAY_METADATA_LOG_ENDS_H
#define SERVER_GATEWAY_METADATA_LOG_ENDS_H

#include "server/gateway/client/kafka_client.h"
#include "server/gateway/metadata/metadata_sync.h"

struct log_ends;

/* The caller must call log_ends_step() when [alarm] fires. */
struct log_ends *log_ends_new(struct server *server,
                              struct kafka_client *kafka,
                              struct alarm *alarm);
void log_ends_free(struct log_ends *ends); /* Accepts NULL. */
void log_ends_step(struct log_ends *ends);
/* Includes a topic in the present round, and in those of the next [for_ms]. */
void log_ends_watch(struct log_ends *ends, const struct topic *topic, int64_t for_ms);

struct metadata_sync_bounds log_ends_find(const struct log_ends *ends,
                                          uint64_t topic,
                                          int32_t partition);

#endif
