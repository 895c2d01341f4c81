/* The guarantee of start=latest, R34 (start). A group gets no shard of a new topic before it has
 * started that. It then has consumed the shards that were sealed when it first subscribed, unless
 * it had an offset in one or in an ancestor. */
#ifndef TESTS_SIMULATION_CLUSTER_ORACLE_ORACLE_START_H
#define TESTS_SIMULATION_CLUSTER_ORACLE_ORACLE_START_H

#include "tests/simulation/cluster/oracle/oracle.h"

/* Call this after each proposal that the reference applies. */
void oracle_start_applied(struct sim *sim);

#endif
