/* Limits rebalance storms. A client that keeps triggering rebalances is logged and backed off,
 * while the other members continue in the current generation.
 *
 * Each generation is charged to at most one client:
 * - A member that rejoins or changes its subscription is charged itself.
 * - A member that leaves within a minute of its first join is charged by address, since its
 *   successor has another id. New members from that address are then delayed.
 * Scaling up and rolling restarts are therefore not limited, nor is the first member of an empty
 * group. Nor is a classic member that is about to be removed for a missing SyncGroup.
 *
 * Beyond group.max.rebalances.per.minute the backoff starts at LIMIT_BACKOFF_INITIAL_MS and doubles
 * up to LIMIT_BACKOFF_MAX_MS. For an address it doubles only if the departing member joined after
 * the last backoff began, so a mass departure delays the successors only once.
 * LIMIT_BACKOFF_CLIENTS clients are tracked per group. Another one inherits the bucket of the least
 * active, so alternating clients are limited too.
 *
 * The buckets are leader-local; a failover resets them. */
#ifndef SERVER_CORE_GROUP_RUNTIME_REBALANCE_LIMITER_H
#define SERVER_CORE_GROUP_RUNTIME_REBALANCE_LIMITER_H

#include "server/core/group/runtime/runtime.h"

/* ---- Counting ---- */

/* The member causes the group's next generation. */
void rebalance_limiter_count_change(struct coordinator *c,
                                    struct group_runtime *runtime,
                                    const struct member *member);
/* Records the time and the [host] of a new member's join. */
void rebalance_limiter_record_join(const struct coordinator *c,
                                   struct member_session *session,
                                   struct span host);
/* Call this before the session is freed, or when a worker's name is taken. It counts only once. */
void rebalance_limiter_count_leave(struct coordinator *c, struct member_session *session);
/* Call this when most of the group has crashed, which is no single client's fault. All backoffs
 * return to LIMIT_BACKOFF_INITIAL_MS. */
void rebalance_limiter_shorten(const struct coordinator *c, struct group_runtime *runtime);

/* ---- Delaying requests ---- */

/* Call this for a request that would cause a new generation; [member] is NULL for a new client.
 * Returns true if the client is backed off. The limiter then owns the request and dispatches it
 * again when the backoff ends, or responds with the retriable COORDINATOR_NOT_AVAILABLE after
 * LIMIT_BACKOFF_WAIT_MS. The member's session is extended. So is its revocation timeout, once,
 * since the request may acknowledge the revocation. */
bool rebalance_limiter_delays(struct coordinator *c,
                              struct group_runtime *runtime,
                              const struct member *member,
                              struct request *req);
/* Whether the member was backed off recently. It should not become the group leader, because all
 * others would wait for its assignment. */
bool rebalance_limiter_was_limited(const struct coordinator *c,
                                   const struct group_runtime *runtime,
                                   const struct member *member);
/* Moves all delayed requests to the group's wait queue (pending_write.h). */
void rebalance_limiter_release(struct coordinator *c, struct group_runtime *runtime);

/* The limiter must have no delayed requests. */
void rebalance_limiter_free(struct coordinator *c, struct group_runtime *runtime);

#endif
