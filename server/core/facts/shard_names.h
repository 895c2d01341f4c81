/* The names of shards (docs/SHARDS.md). In a numbered topic the name is the partition's number. */
#ifndef SERVER_CORE_FACTS_SHARD_NAMES_H
#define SERVER_CORE_FACTS_SHARD_NAMES_H

#include <stdint.h>

#include "rpc/span.h"

struct topic;

/* Room for the name of a numbered shard. */
struct shard_digits {
    char text[12];
};

/* The name of a partition that the topic has. It is good until the next apply, and while [digits]
 * lives. It needs no escapes in JSON, in a URL or in the log. */
struct span shard_names_of(const struct topic *topic,
                           int32_t partition,
                           struct shard_digits *digits);
/* The partition with that name; -1: there is none. O(1). */
int32_t shard_names_find(const struct topic *topic, struct span name);

#endif
