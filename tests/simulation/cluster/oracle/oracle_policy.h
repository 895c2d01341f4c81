/* Checks that assignments and offsets follow the policy of each group, in the committed state. */
#ifndef TESTS_SIMULATION_CLUSTER_ORACLE_ORACLE_POLICY_H
#define TESTS_SIMULATION_CLUSTER_ORACLE_ORACLE_POLICY_H

#include "server/core/state/group/group_policy.h"
#include "tests/simulation/cluster/oracle/oracle.h"

/* After each proposal: a current target has no paused shard and respects max_shards, and neither a
 * released paused shard nor a drained member is assigned again. During a drain, a member that is
 * away gets no further shards. */
void oracle_policy_applied(struct sim *sim);
/* After each proposal: unless it [may_change] them, all settings, pauses and pins are as before. */
void oracle_policy_check_rules(struct sim *sim, bool may_change);
/* The last time at which the shard was paused or, if its group is empty now, that had members. The
 * retention of its offset begins no earlier. Unix time; 0: never. */
int64_t oracle_policy_used_ms(const struct sim *sim,
                              const struct group *group,
                              uint64_t topic,
                              int32_t partition);
/* For a stored commit: none that was sent before the shard's next assignment, or before the group
 * became empty, undoes a seek. Returns whether it is a valid seek itself. */
bool oracle_policy_check_commit(struct sim *sim,
                                const struct op *op,
                                const struct group *group,
                                const struct topic *topic,
                                int32_t partition);
/* Returns why the consumer group's owners have not converged to its policy; NULL: they have. */
const char *oracle_policy_unmet(const struct sim *sim, const struct group *group);

#endif
