/* What a shard scan (assignable_shards.h) must write for a consumer group, R21 (lineage): either
 * the topics that it has yet to start (topic_starts.h), or the child shards that have become
 * assignable. Both are bounded by group.consumer.max.partitions. */
#ifndef SERVER_CORE_GROUP_CONSUMER_SUBSCRIPTION_CHILD_GRANTS_H
#define SERVER_CORE_GROUP_CONSUMER_SUBSCRIPTION_CHILD_GRANTS_H

#include <stdint.h>

#include "rpc/base/arena.h"
#include "rpc/base/buf.h"
#include "server/core/group/consumer/subscription/topic_starts.h"
#include "server/core/state/ranges/ranges.h"

/* Zeroed, it is empty. At most one of the buffers has entries. */
struct child_grants {
    struct buf topics;   /* struct new_topic_start */
    struct buf children; /* struct range */
};

void child_grants_close(struct child_grants *grants); /* it is empty afterwards */
bool child_grants_is_empty(const struct child_grants *grants);

/* Call both in ascending order. A start at the latest offsets consumes sealed shards, so a new
 * topic discards all children: another scan finds them once the topic is started. */
void child_grants_add_topic(struct child_grants *grants, struct new_topic_start topic);
void child_grants_add_child(struct child_grants *grants, uint64_t topic, int32_t child);
struct ranges child_grants_children(const struct child_grants *grants);

#endif
