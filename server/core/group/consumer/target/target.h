/* Computes and proposes the target assignment of a consumer group (KIP-848).
 *
 * A new target is due when the group epoch exceeds the assignment epoch. It is computed in the
 * thread pool (job.h), at most once per group.consumer.assignment.interval.ms. Copying the input
 * may take several loop iterations. The result is applied atomically. */
#ifndef SERVER_CORE_GROUP_CONSUMER_TARGET_TARGET_H
#define SERVER_CORE_GROUP_CONSUMER_TARGET_TARGET_H

#include "server/core/group/runtime/runtime.h"

/* A worker's join waits for the next target only if that is due within this time. */
enum { TARGET_SOON_MS = 100 };

void target_on_epoch_bumped(struct coordinator *c,
                            struct group_runtime *runtime,
                            enum rebalance_cause cause);
/* The time from which the next target may be computed. It may have passed. */
int64_t target_earliest_ms(const struct coordinator *c, const struct group_runtime *runtime);
/* Starts computing a target if one is due. */
void target_start_if_due(struct coordinator *c, struct group_runtime *runtime);
/* Starts a trial if one is due (balance.h): a target that is computed but not written. */
void target_start_trial(struct coordinator *c, struct group_runtime *runtime);
/* Copies the next batch of input, and submits the job once it is complete. */
void target_build(struct coordinator *c, struct group_runtime *runtime);
/* Proposes the result. */
void target_propose(struct coordinator *c, struct group_runtime *runtime);

/* Asks for a new target because unreplicated input has changed. Requests are coalesced, and raise
 * the group epoch unless a target is due anyway. */
void target_request(struct coordinator *c,
                    struct group_runtime *runtime,
                    enum rebalance_cause cause);

#endif
