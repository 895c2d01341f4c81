/* Commits the assignment in the group leader's SyncGroup, and distributes it to the members. */
#ifndef SERVER_CORE_GROUP_CLASSIC_SYNC_ASSIGNMENT_H
#define SERVER_CORE_GROUP_CLASSIC_SYNC_ASSIGNMENT_H

#include "server/core/group/runtime/runtime.h"

/* Proposes the assignment in leader->sync. All delayed SyncGroups complete when it is applied. */
void sync_assignment_propose(struct coordinator *c, struct member_session *leader);
/* Responds to a SyncGroup with the member's committed assignment. */
void sync_assignment_respond(struct coordinator *c,
                             const struct group_slot *slot,
                             const struct member *member,
                             struct request *req);

#endif
