/* Handles a ConsumerGroupHeartbeat with member epoch 0: a join or rejoin (KIP-848).
 *
 * The response waits up to LIMIT_FIRST_TARGET_MS for a target assignment that includes the member,
 * so a client usually gets its partitions in the first response. */
#ifndef SERVER_CORE_GROUP_CONSUMER_MEMBER_CONSUMER_JOIN_H
#define SERVER_CORE_GROUP_CONSUMER_MEMBER_CONSUMER_JOIN_H

#include "server/core/group/runtime/runtime.h"

void consumer_join(struct coordinator *c, struct group_slot *slot, struct request *req);
/* Adds the record of a new member to the batch, or rejects the request because of a limit. */
void consumer_join_as_new(struct coordinator *c,
                          struct group_runtime *runtime,
                          struct request *req,
                          struct record_consumer_member *record);
/* Creates the missing group, then handles the request again. */
void consumer_join_create(struct coordinator *c, struct request *req);

#endif
