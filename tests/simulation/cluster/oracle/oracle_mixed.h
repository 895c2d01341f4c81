/* Checks classic-protocol members of consumer groups. Responses must match the state, and a member
 * that must rejoin gets its full rebalance timeout. oracle_owners.h checks their partitions. */
#ifndef TESTS_SIMULATION_CLUSTER_ORACLE_ORACLE_MIXED_H
#define TESTS_SIMULATION_CLUSTER_ORACLE_ORACLE_MIXED_H

#include "tests/simulation/cluster/oracle/oracle.h"

/* The generation or epoch that the member's requests must name. */
int32_t oracle_mixed_generation(const struct group *group, const struct member *member);

void oracle_mixed_check_join(struct sim *sim,
                             const struct machine *machine,
                             const struct message *message,
                             const struct join_group_response *response);
void oracle_mixed_check_sync(struct sim *sim,
                             const struct machine *machine,
                             const struct message *message,
                             const struct sync_group_response *response);
/* A heartbeat got a response. REBALANCE_IN_PROGRESS tells the member to join again. */
void oracle_mixed_check_heartbeat(struct sim *sim,
                                  const struct machine *machine,
                                  const struct group *group,
                                  const struct member *member,
                                  int16_t error);
/* Whether the member was instructed to join again so long ago that it may be removed. */
bool oracle_mixed_is_late(const struct sim *sim,
                          const struct machine *machine,
                          const struct group *group,
                          const struct member *member);

#endif
