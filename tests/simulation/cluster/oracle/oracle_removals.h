/* Checks that a member of a consumer group is removed only if it leaves, its session expires, it
 * exceeds its rebalance timeout in a revocation, or an operator removes it. It relies on what
 * oracle_owners.h has noted of the member. */
#ifndef TESTS_SIMULATION_CLUSTER_ORACLE_ORACLE_REMOVALS_H
#define TESTS_SIMULATION_CLUSTER_ORACLE_ORACLE_REMOVALS_H

#include "server/core/state/records/record.h"
#include "tests/simulation/cluster/clients/subscriber.h"
#include "tests/simulation/cluster/oracle/oracle.h"

void removals_proposed(struct sim *sim,
                       const struct machine *machine,
                       const struct record_consumer_removed *record);
/* The client has received UNKNOWN_MEMBER_ID or FENCED_MEMBER_EPOCH. */
void removals_notified(struct sim *sim,
                       const struct subscriber *subscriber,
                       const struct message *message,
                       int16_t error);

#endif
