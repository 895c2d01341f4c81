/* Handles ConsumerGroupHeartbeat (KIP-848). */
#ifndef SERVER_CORE_GROUP_CONSUMER_MEMBER_CONSUMER_HEARTBEAT_H
#define SERVER_CORE_GROUP_CONSUMER_MEMBER_CONSUMER_HEARTBEAT_H

#include "server/core/group/runtime/runtime.h"

/* Responds to [req] or delays it. [slot] must be a consumer group. */
void consumer_heartbeat(struct coordinator *c, struct group_slot *slot, struct request *req);

/* ---- consumer_heartbeat_check.c ---- */

/* Validates the request independently of the group. Returns true if it has rejected the request. */
bool consumer_heartbeat_check_rejects(struct coordinator *c, struct request *req);

#endif
