/* Checks partition ownership in consumer groups, in the clients and in the committed state. It
 * reads only each member's assignment, never the coordinator's derived indexes.
 *
 * A claim means that a client uses a partition, whether or not it lists it. It is void once the
 * member has been removed, because a paused client cannot be notified. It is also void once a stale
 * list has freed the partition, if oracle_reports.h has an excuse for that. The invariants:
 *
 * - A partition has at most one claim that is not void.
 * - The state assigns the partition to the member with that claim.
 * - A partition has one owner, and each grant has a higher epoch than all earlier ones, even of
 *   other or deleted groups: R15 (owner epochs).
 * - Epochs never decrease, and the target of an epoch never changes (guarantee 2). */
#ifndef TESTS_SIMULATION_CLUSTER_ORACLE_ORACLE_OWNERS_H
#define TESTS_SIMULATION_CLUSTER_ORACLE_ORACLE_OWNERS_H

#include "rpc/kafka/uuid.h"
#include "server/core/state/records/record.h"
#include "tests/simulation/cluster/clients/subscriber.h"
#include "tests/simulation/cluster/oracle/oracle.h"

void owners_close(struct sim *sim);

/* ---- Clients' claims ---- */

void owners_taken(struct sim *sim,
                  const struct subscriber *subscriber,
                  struct uuid topic,
                  int32_t partition);
void owners_released(struct sim *sim,
                     const struct subscriber *subscriber,
                     struct uuid topic,
                     int32_t partition);
void owners_released_all(struct sim *sim, const struct subscriber *subscriber);

/* A timed-out or duplicate heartbeat is delivered. The client misses its response, so a later
 * FENCED_MEMBER_EPOCH is legitimate. */
void owners_reordered(struct sim *sim, struct span member_id);

/* ---- Committed state ---- */

/* The member as its client sees it; NULL: there is none, or an operator has removed it. */
const struct member *owners_member(const struct group *group, struct span member_id);
/* Call this when members are about to be removed, and when a proposal about such groups was
 * applied. */
void owners_apply(struct sim *sim,
                  const struct group *group,
                  const struct record_consumer_removed *record);
void owners_applied(struct sim *sim);
/* A classic generation began. A static member that belongs to it and did not join has lost its
 * partitions. */
void owners_began(struct sim *sim, const struct group *group);
/* Whether the member has lost the partition in that way. Its client may still claim it. */
bool owners_has_forfeited(const struct sim *sim,
                          const char *member_id,
                          struct uuid topic,
                          int32_t partition);
/* The member's range with this partition, which it owns or is giving up; NULL: there is none. */
const struct assigned_range *owners_held_range(const struct member *member,
                                               uint64_t topic,
                                               int32_t partition);
/* The number of the member that has the client's id; 0: there is none. */
uint64_t owners_member_number(const struct sim *sim, const struct subscriber *subscriber);

/* ---- Messages between clients and coordinator ---- */

/* Whether a leave of the member has arrived. */
bool owners_has_left(const struct sim *sim, const struct group *group, const struct member *member);
void owners_received(struct sim *sim, const struct machine *machine, struct message *message);
void owners_on_response(struct sim *sim,
                        const struct machine *machine,
                        const struct message *message,
                        const struct consumer_group_heartbeat_response *response);

#endif
