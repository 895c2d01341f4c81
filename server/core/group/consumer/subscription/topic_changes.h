/* Decides whether a consumer group needs a new target after topics were created, expanded or
 * deleted. */
#ifndef SERVER_CORE_GROUP_CONSUMER_SUBSCRIPTION_TOPIC_CHANGES_H
#define SERVER_CORE_GROUP_CONSUMER_SUBSCRIPTION_TOPIC_CHANGES_H

#include "server/core/group/runtime/runtime.h"
#include "server/core/limits.h"

/* The topics of distinct subscriptions that are searched for a member that could take an unowned
 * shard. Beyond that, the group gets a new target. Each topic costs only two array reads, so many
 * count as one item of a scan. */
enum { TOPIC_CHANGES_SEARCH_MAX = 64 * LIMIT_SCAN_BATCH };

/* Compares the target with the topics, and proposes an epoch bump if it is stale. */
void topic_changes_check(struct coordinator *c, struct group_runtime *runtime);
/* Whether this loop iteration may check another group; if not, the group is rescheduled. After a
 * topic change or a failover, all groups may need a check at once. */
bool topic_changes_has_budget(struct coordinator *c, struct group_runtime *runtime);

/* Fills in the record's group and epochs, and proposes it. [bumps_epoch] makes a new target due. */
struct proposal *topic_changes_propose(struct coordinator *c,
                                       struct group_runtime *runtime,
                                       struct record_consumer_patterns *record,
                                       bool bumps_epoch);

#endif
