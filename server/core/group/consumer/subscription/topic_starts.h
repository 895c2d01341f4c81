/* Decides where a consumer group starts in the topics that a shard scan has found to be new to it:
 * R34 (start). state/group/group_start.h describes what is stored. */
#ifndef SERVER_CORE_GROUP_CONSUMER_SUBSCRIPTION_TOPIC_STARTS_H
#define SERVER_CORE_GROUP_CONSUMER_SUBSCRIPTION_TOPIC_STARTS_H

#include "rpc/base/arena.h"
#include "server/core/state/group/group_start.h"
#include "server/core/state/records/record.h"

struct coordinator;
struct group_slot;
struct topic;

struct new_topic_start {
    uint64_t topic;
    enum group_start start; /* earliest or latest */
};

/* Whether the group fixes a start in any topic. Kafka consumers have auto.offset.reset instead,
 * unless the operator has set `latest`. */
bool topic_starts_are_needed(const struct group *group);

/* Whether a member holds a partition of the topic. The group then already runs there. */
bool topic_starts_is_running(const struct group *group, uint64_t topic);

/* Whether the group's start in the topic may have offsets to store. */
bool topic_starts_may_store(const struct group *group,
                            const struct topic *topic,
                            enum group_start start);

/* Builds the record for [topics], which ascend, in [arena]. It decides the offsets of at most
 * LIMIT_COMMIT_PARTITIONS partitions, and leaves the others to a later record. */
struct record_topics_started topic_starts_record(const struct coordinator *c,
                                                 const struct group_slot *slot,
                                                 const struct new_topic_start *topics,
                                                 int32_t count,
                                                 struct arena *arena);

#endif
