/* Schedules the background jobs of a consumer group. The leader checks, in this order:
 *
 * 1. If topics have changed, the regexes are matched again (patterns.h).
 * 2. The target assignment is compared with the topics (topic_changes.h).
 * 3. If the group epoch exceeds the assignment epoch, a new target is computed (target.h). */
#ifndef SERVER_CORE_GROUP_CONSUMER_TARGET_CONSUMER_COMPUTE_H
#define SERVER_CORE_GROUP_CONSUMER_TARGET_CONSUMER_COMPUTE_H

#include "server/core/group/consumer/target/job.h"
#include "server/core/group/runtime/runtime.h"

/* Proposes the results of finished jobs, and starts the jobs that are due. */
void consumer_compute_process(struct coordinator *c, struct group_runtime *runtime);
/* Takes ownership of a finished job. A stale result is discarded, R14 (computed results). */
void consumer_compute_done(struct coordinator *c, struct job *job);

#endif
