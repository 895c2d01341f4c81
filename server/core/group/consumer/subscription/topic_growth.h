/* Remembers which partitions were added to their topics a moment ago.
 *
 * @platformatic/kafka crashes if it gets a partition that its cached metadata lack, and nothing
 * makes it refresh them before they expire. So such a member gets a new partition only after
 * LIMIT_METADATA_CACHE_MS. Every node keeps the times as it applies the log, so they survive a
 * failover. */
#ifndef SERVER_CORE_GROUP_CONSUMER_SUBSCRIPTION_TOPIC_GROWTH_H
#define SERVER_CORE_GROUP_CONSUMER_SUBSCRIPTION_TOPIC_GROWTH_H

#include <stdint.h>

#include "rpc/kafka/client_info.h"

struct topic_growth;

struct topic_growth *topic_growth_new(void);
void topic_growth_free(struct topic_growth *growth);

/* Notes that the topic has grown from [old_count] partitions to [count]. Times are on the
 * coordinator's monotonic clock. */
void topic_growth_add(struct topic_growth *growth,
                      uint64_t topic,
                      int32_t old_count,
                      int32_t count,
                      int64_t now_ms);

/* The lowest partition of the topic that is too new for a client of this library. INT32_MAX: there
 * is none. While a topic keeps growing, a partition counts as new for up to twice the limit. */
int32_t topic_growth_first_new(const struct topic_growth *growth,
                               enum client_library library,
                               uint64_t topic,
                               int64_t now_ms);

#endif
