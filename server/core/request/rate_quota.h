/* Per-client rate limits on writes: partition mutations (controller_mutation_rate, KIP-599) and new
 * members (coordinator.max.first.joins.per.user). The buckets are leader-local, so a failover
 * resets them. */
#ifndef SERVER_CORE_REQUEST_RATE_QUOTA_H
#define SERVER_CORE_REQUEST_RATE_QUOTA_H

#include "server/core/request/response.h"

/* Burst sizes, as time at the allowed rate. Kafka uses 11 windows of one second for mutations. */
enum { RATE_QUOTA_MUTATIONS_BURST_MS = 11000, RATE_QUOTA_JOINS_BURST_MS = 10000 };

/* Call this before a topic is created, enlarged or deleted. A client beyond its burst gets
 * THROTTLING_QUOTA_EXCEEDED from API version [since] on. Older clients are only throttled. */
struct request_error rate_quota_check_mutation(struct coordinator *c,
                                               struct request *req,
                                               int16_t since);
/* Charges the partitions of such a change. Both functions set req->throttle_ms. */
void rate_quota_charge_mutation(struct coordinator *c, struct request *req, int32_t partitions);

/* Charges the first join of a member. If its user is over the limit, responds with the retriable
 * COORDINATOR_NOT_AVAILABLE and returns true. */
bool rate_quota_rejects_join(struct coordinator *c, struct request *req);

#endif
