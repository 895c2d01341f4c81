/* Online migration between the classic and the consumer protocol (KIP-848;
 * docs/reference/protocol.md, Mixed groups).
 *
 * A classic group is upgraded when the first member of the consumer protocol joins. Members keep
 * their ids, offsets and partitions, and the group epoch continues from the generation. When the
 * last such member has left, the group is downgraded, and a rebalance elects a group leader.
 * group.consumer.migration.policy enables each direction. A policy (group_policy.h) also upgrades a
 * group, and prevents its downgrade while it has members. So does a topic whose shards have
 * changed, since the group leader might not know of new ones. A topic that a client cannot assign
 * correctly (topic_needs.h) has the effect of a policy.
 *
 * For classic members of a consumer group, the coordinator acts as the group leader. JoinGroup
 * reports the owned partitions and returns the member epoch as the generation. SyncGroup returns
 * the current assignment. Heartbeat returns REBALANCE_IN_PROGRESS when reconciliation needs another
 * JoinGroup. */
#ifndef SERVER_CORE_GROUP_MIGRATION_MIGRATION_H
#define SERVER_CORE_GROUP_MIGRATION_MIGRATION_H

#include "rpc/kafka/errors.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/request/response.h"

/* The error that makes a classic client repeat its JoinGroup. After REBALANCE_IN_PROGRESS there,
 * aiokafka ends. After COORDINATOR_LOAD_IN_PROGRESS, KafkaJS crashes. */
enum { MIGRATION_REJOIN_ERROR = KAFKA_NOT_COORDINATOR };

/* ---- upgrade.c ---- */

/* Upgrades a classic group, or creates a missing one ([slot] is NULL), for a joining consumer or
 * worker. Then handles the request again, unless it was rejected. */
void upgrade_for(struct coordinator *c, struct group_slot *slot, struct request *req);

/* Returns INCONSISTENT_GROUP_PROTOCOL if the group, of either type, cannot have a policy. */
struct request_error upgrade_check_policy(struct coordinator *c,
                                          const struct group_slot *slot,
                                          struct request *req);
/* Upgrades a classic group and then handles the request again, unless it returns an error. */
struct request_error upgrade_for_policy(struct coordinator *c,
                                        struct group_slot *slot,
                                        struct request *req);

/* These upgrade a running classic group if its topics need that (topic_needs.h). They take constant
 * time while its generation and the topics stay the same.
 *
 * Call the first before a Heartbeat is handled. */
void upgrade_before_heartbeat(struct coordinator *c, struct group_slot *slot);
/* Call this before a SyncGroup, so that no client's assignment of such a topic takes effect.
 * Returns true if it has taken over the request, which is then handled again. */
bool upgrade_before_sync(struct coordinator *c, struct group_slot *slot, struct request *req);

/* ---- downgrade.c ---- */

/* Downgrades an empty consumer group for a JoinGroup, keeping its offsets, then handles the request
 * again. A request with an unknown member id is rejected and changes nothing. */
void downgrade_empty(struct coordinator *c, struct group_slot *slot, struct request *req);
/* Downgrades an idle group if all members use the classic protocol and are reconciled, and their
 * topics have not changed since the group has had classic members. */
void downgrade_group(struct coordinator *c, struct group_runtime *runtime);
/* Whether the member must take the group's epoch for that, although it is reconciled. */
bool downgrade_awaits_member(const struct group_runtime *runtime, const struct member *member);

/* ---- mixed_join.c, mixed_sync.c, mixed_heartbeat.c ---- */

/* Handle classic requests for a consumer group. */
void mixed_join(struct coordinator *c, struct group_slot *slot, struct request *req);
void mixed_sync(struct coordinator *c, struct group_slot *slot, struct request *req);
void mixed_heartbeat(struct coordinator *c, struct group_slot *slot, struct request *req);

/* Removes the member unless its next JoinGroup or SyncGroup arrives within its rebalance timeout.
 * Does not restart a running timeout. */
void mixed_join_start_timeout(struct coordinator *c,
                              struct member_session *session,
                              const struct member *member);
/* Call when that request has arrived. */
void mixed_join_stop_timeout(struct coordinator *c, struct member_session *session);

#endif
