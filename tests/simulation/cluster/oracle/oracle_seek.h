/* Checks GroupSeek: R31 (seeks). A seek stores all of its offsets in one record or none, once, by
 * its deadline, and while no member holds its shards. Its pauses end with it.
 *
 * The offsets of a seek are consecutive ops. Its id is "FIRST COUNT". */
#ifndef TESTS_SIMULATION_CLUSTER_ORACLE_ORACLE_SEEK_H
#define TESTS_SIMULATION_CLUSTER_ORACLE_ORACLE_SEEK_H

#include "server/core/topics/shard_requests.h"
#include "tests/simulation/cluster/oracle/oracle.h"

/* After each proposal. */
void oracle_seek_applied(struct sim *sim);
/* For a response that tells the outcome: a seek that is reported as done has been applied, and a
 * rejected one never is. */
void oracle_seek_on_response(struct sim *sim,
                             const struct message *message,
                             const struct group_seek_response *response);

#endif
