/* Tracks why a group rebalances and which member triggered it, for the log and the history. */
#ifndef SERVER_CORE_GROUP_RUNTIME_REBALANCE_CAUSE_H
#define SERVER_CORE_GROUP_RUNTIME_REBALANCE_CAUSE_H

#include "server/core/group/runtime/runtime.h"

/* Sets the cause of the next rebalance. The first cause wins until rebalance_cause_clear(). */
void rebalance_cause_set(struct group_runtime *runtime,
                         enum rebalance_cause cause,
                         struct span member_id,
                         struct span client_id);
void rebalance_cause_clear(struct group_runtime *runtime);
/* The reason in the JoinGroup that caused the rebalance, or null. Borrows from [runtime]. */
struct span rebalance_cause_reason(const struct group_runtime *runtime);
/* The id of a classic member that has not rejoined, or else of the last that did, or 0.
 * O(members). */
uint64_t rebalance_cause_awaited(const struct group_runtime *runtime);
/* Adds the triggering member and the duration to the record, for the rebalance history. */
void rebalance_cause_fill_record(const struct coordinator *c,
                                 const struct group_runtime *runtime,
                                 struct record_generation *record);
/* Logs that the group has become empty, and why. */
void rebalance_cause_log_empty(struct coordinator *c, struct group_runtime *runtime);

#endif
