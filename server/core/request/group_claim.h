/* Charges a group to the client that works in it (state/usage.h). One deployment tool may create
 * the groups of all teams, which would otherwise share its quota.
 *
 * A claim is never rejected for a quota: it adds nothing to the state. */
#ifndef SERVER_CORE_REQUEST_GROUP_CLAIM_H
#define SERVER_CORE_REQUEST_GROUP_CLAIM_H

#include "server/core/request/request.h"

struct group;

/* For an authorized join. Returns true if it has proposed a claim. The request is then dispatched
 * again after apply, so that the new member counts against the right quota. */
bool group_claim_delays_join(struct coordinator *c, struct request *req, const struct group *group);
/* For a request of a member, which may have joined before it had credentials. The request does not
 * wait for the claim, or a later one could overtake it. */
void group_claim_by_member(struct coordinator *c,
                           const struct request *req,
                           const struct group *group);

#endif
