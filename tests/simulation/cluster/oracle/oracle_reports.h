/* Checks when the leader asks a KIP-848 client for its list of partitions: R13 (lost responses).
 *
 * The question is an error, after which the client sends all fields. It can do harm in two ways.
 *
 * - If the leader asks during a slow on_assign callback, the list lacks partitions that are in use.
 *   The leader takes them for released. oracle_owners.h then fails the run, unless the client would
 *   have sent that list without the question.
 * - If the leader does not ask a client that has nothing to give up, the revocation hangs until the
 *   rebalance timeout. That fails the run, except in two cases (oracle_excuses.h). */
#ifndef TESTS_SIMULATION_CLUSTER_ORACLE_ORACLE_REPORTS_H
#define TESTS_SIMULATION_CLUSTER_ORACLE_ORACLE_REPORTS_H

#include "tests/simulation/cluster/clients/subscriber.h"
#include "tests/simulation/cluster/oracle/oracle.h"
#include "tests/simulation/cluster/oracle/oracle_excuses.h"

/* Call this for each ConsumerGroupHeartbeat. */
void oracle_reports_received(struct sim *sim,
                             const struct consumer_group_heartbeat_request *request);
/* Call this for each response to a member, with the group and member of the machine's state. */
void oracle_reports_on_response(struct sim *sim,
                                const struct machine *machine,
                                const struct group *group,
                                const struct member *member,
                                const struct message *message);
/* The member's client has begun to use a partition that the member holds. */
void oracle_reports_taken(struct sim *sim,
                          const struct member *member,
                          struct uuid topic_id,
                          int32_t partition);

/* Why the member with this id may lose a partition that its client uses; EXCUSE_NONE: it must not.
 */
enum excuse oracle_reports_excuse(const struct sim *sim,
                                  uint64_t member,
                                  uint64_t topic,
                                  int32_t partition);

#endif
