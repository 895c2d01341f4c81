/* What the calls about topics and shards share. */
#ifndef SERVER_CORE_TOPICS_H
#define SERVER_CORE_TOPICS_H

#include "server/core/call/internal.h"
#include "server/core/call/reply.h"

/* Finds a topic, or refuses with UNKNOWN_TOPIC_OR_PARTITION and sets [*topic] to NULL. */
struct refusal topics_find(const struct coordinator *c,
                           struct span name,
                           const struct topic **topic);

/* Refuses with POLICY_VIOLATION if the cluster may not have [partitions] more, which the
 * request adds in all, or if the state has no room for [weight], which it adds to topic [name]. */
struct refusal topics_check_room(struct coordinator *c,
                                 struct call *call,
                                 int64_t partitions,
                                 struct span name,
                                 int64_t weight);

/* The replication factor of every topic: the number of nodes that are known, at least 1. */
int16_t topics_replication(const struct coordinator *c);

/* Refuses a topic that its request names more than once. */
struct refusal topics_refuse_repeated(void);

/* Refuses a whole call with [error], and adds a text where the error does not say it all. */
struct refusal topics_refuse_call(int16_t error);

#endif
