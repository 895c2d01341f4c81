/* Restricts regex subscriptions to topics that the member may describe.
 *
 * Members with the same regex share its matches, and the state does not store their principals. So
 * the leader remembers the principal of each heartbeat, picks a few sample principals per regex,
 * and keeps only the matches that all samples may describe. One arbitrary sample suffices if all
 * members have the same ACLs. If a member is still assigned a forbidden topic, the response omits
 * it and the member becomes a sample, which removes the topic from the matches. While a regex has
 * no sample, as after a failover, its matches do not change. */
#ifndef SERVER_CORE_GROUP_CONSUMER_SUBSCRIPTION_REGEX_ACL_H
#define SERVER_CORE_GROUP_CONSUMER_SUBSCRIPTION_REGEX_ACL_H

#include "server/core/group/consumer/target/job.h"
#include "server/core/group/runtime/runtime.h"

/* ---- Heartbeats ---- */

/* Remembers the heartbeat's principal. Returns whether the response must be filtered: ACLs are
 * enabled and the member has a regex. */
bool regex_acl_on_heartbeat(struct coordinator *c,
                            struct request *req,
                            const struct member *member);
/* Whether a filtered response must omit the topic. */
bool regex_acl_hides(struct coordinator *c,
                     const struct request *req,
                     struct span member_id,
                     const struct topic *topic);

/* ---- Jobs ---- */

/* Whether ACLs or samples have changed since [job] started. [job] may be NULL. */
bool regex_acl_is_stale(const struct coordinator *c,
                        const struct group_runtime *runtime,
                        const struct job *job);
/* Picks the samples for a new job, from members and from delayed requests with a new regex. */
void regex_acl_prepare(struct coordinator *c, struct group_runtime *runtime, struct job *job);
/* Removes forbidden matches from the job's result. Returns false if it must continue in a later
 * iteration. */
bool regex_acl_filter(struct coordinator *c, struct group_runtime *runtime, struct job *job);

#endif
