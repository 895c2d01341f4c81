/* Handlers for requests to an existing classic group. group/migration/ routes requests to them. */
#ifndef SERVER_CORE_GROUP_CLASSIC_CLASSIC_REQUESTS_H
#define SERVER_CORE_GROUP_CLASSIC_CLASSIC_REQUESTS_H

#include "rpc/kafka/schema.h"
#include "server/core/group/runtime/runtime.h"

/* The first version of LeaveGroup that has a list of members, each with its own error code. */
enum { LEAVE_GROUP_MEMBERS_SINCE = 3 };

void heartbeat(struct coordinator *c, struct group_slot *slot, struct request *req);
void sync_group(struct coordinator *c, struct group_slot *slot, struct request *req);
/* Also handles the classic members of a consumer group. */
void leave_group(struct coordinator *c, struct group_slot *slot, struct request *req);

#endif
