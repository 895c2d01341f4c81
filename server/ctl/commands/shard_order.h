/* Sorts shards by name. The node can do that too, but then scans all shards for each page. */
#ifndef SERVER_CTL_COMMANDS_SHARD_ORDER_H
#define SERVER_CTL_COMMANDS_SHARD_ORDER_H

#include <jansson.h>

/* Each item of the array [shards] is a string TOPIC/SHARD, or an object with that as "shard". */
void shard_order_by_name(json_t *shards);

#endif
