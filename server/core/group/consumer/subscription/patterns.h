/* Resolves the regex subscriptions of a consumer group (KIP-848).
 *
 * Matching runs in the thread pool (job.h). A request with a new regex waits until it is validated.
 * The group's regexes are matched again when topics change, at most once per
 * LIMIT_PATTERNS_INTERVAL_MS. The matches are written to the log. */
#ifndef SERVER_CORE_GROUP_CONSUMER_SUBSCRIPTION_PATTERNS_H
#define SERVER_CORE_GROUP_CONSUMER_SUBSCRIPTION_PATTERNS_H

#include "server/core/group/consumer/target/job.h"
#include "server/core/group/runtime/runtime.h"

/* Starts a job if a regex of the group or of a delayed request is unresolved or stale. */
void patterns_start_if_due(struct coordinator *c, struct group_runtime *runtime);
/* Takes ownership of the finished job, and wakes the requests that wait for it. */
void patterns_computed(struct coordinator *c, struct group_runtime *runtime, struct job *job);
/* Proposes the matches that have changed. Compares about LIMIT_PATTERN_TOPICS topics per call, and
 * returns false if more remain. */
bool patterns_propose(struct coordinator *c, struct group_runtime *runtime);

#endif
