/* The rebalance of a classic group: the join phase, the new generation, and the wait for its
 * SyncGroups. See enum rebalance_stage in group/runtime/runtime.h. */
#ifndef SERVER_CORE_GROUP_CLASSIC_REBALANCE_H
#define SERVER_CORE_GROUP_CLASSIC_REBALANCE_H

#include "rpc/kafka/schema.h"
#include "server/core/group/runtime/runtime.h"

/* Starts a rebalance unless one is in progress. Delayed SyncGroups get REBALANCE_IN_PROGRESS. An
 * empty group first waits for the initial delay (KIP-134). [member_id] and [client_id] identify the
 * trigger in the log. */
void rebalance_begin(struct coordinator *c,
                     struct group_runtime *runtime,
                     enum rebalance_cause cause,
                     struct span member_id,
                     struct span client_id);
/* Restarts the join phase with a full timeout, for example after the log rejected the
 * generation. */
void rebalance_restart(struct coordinator *c, struct group_runtime *runtime);
/* Fails all delayed JoinGroups with [error], and rejects the candidates. No generation may be in
 * flight, since it would need their sessions. */
void rebalance_fail_joins(struct coordinator *c, struct group_runtime *runtime, int16_t error);
/* Whether the member's JoinGroup is charged to it (group/runtime/rebalance_limiter.h). It is not
 * during a rebalance, nor for the second round of a cooperative rebalance (KIP-429) that another
 * client triggered. */
bool rebalance_is_churn(const struct group_runtime *runtime, const struct member *member);
/* Delays the JoinGroup of a member or candidate until the join phase ends. Starts a rebalance if
 * necessary. */
void rebalance_join(struct coordinator *c,
                    struct member_session *session,
                    struct request *req,
                    enum rebalance_cause cause);
/* Ends the join phase after [timeout_ms], without the members that have not joined by then. */
void rebalance_expect_joins(struct coordinator *c,
                            struct group_runtime *runtime,
                            int32_t timeout_ms);
/* A generation has begun. Its members have one rebalance timeout to send their SyncGroups. */
void rebalance_arm_sync(struct coordinator *c, struct group_runtime *runtime);

/* ---- rebalance_advance.c ---- */

/* Resumes queued requests, then proposes removals or the next generation if they are due. */
void rebalance_advance(struct coordinator *c, struct group_runtime *runtime);

/* ---- rebalance_end.c ---- */

/* Proposes the next generation from the clients that have joined. */
void rebalance_end(struct coordinator *c, struct group_runtime *runtime);

/* ---- removal.c ---- */

/* Proposes the scheduled removals (session_schedule_removal()). There must be at least one. */
void removal_propose(struct coordinator *c, struct group_runtime *runtime);

#endif
