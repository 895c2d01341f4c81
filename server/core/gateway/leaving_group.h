/* Empties a running group at its old coordinator, so that it can move: R32 (moves).
 *
 * Heartbeats make each member rejoin. A join that reports no partitions removes the member instead,
 * and gets a retriable error. Commits, leaves and session timeouts work as usual. The old
 * coordinator thus knows every remaining owner, and the move can be cancelled at any time.
 *
 * The leader applies this to Roster's groups, and the endpoints to Kafka's. Neither keeps state. */
#ifndef SERVER_CORE_GATEWAY_LEAVING_GROUP_H
#define SERVER_CORE_GATEWAY_LEAVING_GROUP_H

#include "server/core/request/request.h"

struct leaving_step {
    void *response;        /* NULL: the coordinator handles the request */
    struct span member_id; /* to be removed first; empty: none */
};

/* [req] has its handler set. A classic Heartbeat is left to the coordinator, since it must renew
 * the session; its success is then reported as REBALANCE_IN_PROGRESS. */
struct leaving_step leaving_group_step(struct request *req);

/* Takes that step if the group is leaving Roster. Returns whether it has responded. */
bool leaving_group_intercept(struct coordinator *c, struct request *req, struct span group_id);

#endif
