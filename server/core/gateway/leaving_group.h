/* Empties a running group at its old coordinator, so that it can move: R32 (moves).
 *
 * No member is admitted, and each one revokes its partitions as in a rebalance. Commits, leaves and
 * session timeouts work as usual. The old coordinator thus knows every remaining owner, and the
 * move can be cancelled at any time.
 *
 * Classic members are told to rejoin. A join that reports no partitions removes the member instead,
 * and gets NOT_COORDINATOR when the move has ended.
 *
 * KIP-848 members get an empty assignment. They are removed only when all of them have revoked. A
 * slow member would otherwise be assigned the others' partitions, and block them after a cancelled
 * move. In Roster the target assignment is empty meanwhile (assignable_shards.h). For Kafka's
 * groups, see gateway/rewrite/rewrite_heartbeat.h.
 *
 * The leader applies this to Roster's groups, and the endpoints to Kafka's. */
#ifndef SERVER_CORE_GATEWAY_LEAVING_GROUP_H
#define SERVER_CORE_GATEWAY_LEAVING_GROUP_H

#include "server/core/request/request.h"

struct leaving_step {
    void *response;        /* NULL: the coordinator handles the request */
    struct span member_id; /* to be removed first; empty: none */
    int32_t delay_ms;      /* how long the response may wait for the end of the move */
};

/* Decides joins of both protocols, and SyncGroup. [req] has its handler set. Heartbeats are left to
 * the coordinator, since they must renew the session. The success of a classic one is then reported
 * as REBALANCE_IN_PROGRESS. */
struct leaving_step leaving_group_step(struct request *req);

/* ---- For the coordinator ---- */

void leaving_group_init(struct coordinator *c);
/* Takes that step if the group is leaving Roster. Returns whether it has taken over the request. */
bool leaving_group_intercept(struct coordinator *c, struct request *req, struct span group_id);
/* Redirects the delayed joins. Call on loss of leadership and at shutdown. */
void leaving_group_stop(struct coordinator *c);

#endif
