/* Checks that a joining client shares a protocol with all members of a classic group. The
 * intersection is cached in the group runtime. */
#ifndef SERVER_CORE_GROUP_RUNTIME_PROTOCOLS_H
#define SERVER_CORE_GROUP_RUNTIME_PROTOCOLS_H

#include "server/core/group/runtime/runtime.h"
#include "server/core/group/runtime/session_view.h"

/* The protocol type of members and candidates; without any, the last one that the group had. */
struct span protocols_type(const struct group_runtime *runtime);
/* Whether a JoinGroup has the group's protocol type, and a protocol that everybody supports. */
bool protocols_accept(const struct group_slot *slot, struct request *req);
/* Logs why protocols_accept() has rejected the JoinGroup, and which members block it. */
void protocols_log_mismatch(struct coordinator *c,
                            const struct group_slot *slot,
                            struct request *req);
/* Updates the cache for a newly delayed JoinGroup. [member] is NULL for a candidate. [had_join]: it
 * replaces an earlier JoinGroup. */
void protocols_changed(struct group_runtime *runtime,
                       const struct member *member,
                       struct request *req,
                       bool had_join);

#endif
