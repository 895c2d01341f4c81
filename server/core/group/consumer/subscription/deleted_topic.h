/* Finds deleted topics whose shards a worker still holds. The state no longer has the name of such
 * a topic, and any topic with a higher id may have reused it. To honor the lease, R24 (worker
 * leases), no member of the group gains shards of those topics until the worker is gone. */
#ifndef SERVER_CORE_GROUP_CONSUMER_SUBSCRIPTION_DELETED_TOPIC_H
#define SERVER_CORE_GROUP_CONSUMER_SUBSCRIPTION_DELETED_TOPIC_H

#include "server/core/group/consumer/consumer_runtime.h"

#define DELETED_TOPIC_NONE UINT64_MAX

/* Return the lowest such topic id, or DELETED_TOPIC_NONE. The result for a group is cached. */
uint64_t deleted_topic_of_worker(const struct state *state, const struct member *member);
uint64_t deleted_topic_of_group(const struct state *state, struct group_runtime *runtime);

#endif
