/* Checks GroupSeek: R31 (seeks). A seek stores all of its offsets in one record or none, once, by
 * its deadline, and while no member holds its shards. Its pauses end with it. No consumer
 * continues at a position from before it.
 *
 * The offsets of a seek are consecutive ops. Its id is "FIRST COUNT". */
#ifndef TESTS_SIMULATION_CLUSTER_ORACLE_ORACLE_SEEK_H
#define TESTS_SIMULATION_CLUSTER_ORACLE_ORACLE_SEEK_H

#include "server/core/topics/shard_requests.h"
#include "tests/simulation/cluster/clients/subscriber.h"
#include "tests/simulation/cluster/oracle/oracle.h"

/* After each proposal. */
void oracle_seek_applied(struct sim *sim);
/* For a response that tells the outcome: a seek that is reported as done has been applied, and a
 * rejected one never is. */
void oracle_seek_on_response(struct sim *sim,
                             const struct message *message,
                             const struct group_seek_response *response);

/* An operator has set the offset of a paused shard, by a GroupSeek or by a commit. */
void oracle_seek_stored(struct sim *sim,
                        const struct group *group,
                        const struct topic *topic,
                        int32_t partition);
/* The subscriber continues at a position that it has kept through a rejoin. If a seek was stored
 * meanwhile, the consumer misses it, and undoes it with its next commit. */
void oracle_seek_check_resume(struct sim *sim,
                              const struct subscriber *subscriber,
                              struct uuid topic_id,
                              int32_t partition);

#endif
