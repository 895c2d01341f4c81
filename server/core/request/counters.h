/* The coordinator's metrics. */
#ifndef SERVER_CORE_REQUEST_COUNTERS_H
#define SERVER_CORE_REQUEST_COUNTERS_H

#include <stdint.h>

#include "rpc/base/durations.h"
#include "server/core/state/records/record.h"

/* server/admin/metrics/metrics_expand.h explains the rows. */
#define COORDINATOR_COUNTERS(X, LIMIT)                                                            \
    X(requests, EXPERIMENTAL, "requests that reached the coordinator")                            \
    X(access_denials, STABLE, "operations that the authorizer has denied")                        \
    X(heartbeats, EXPERIMENTAL, "heartbeats accepted")                                            \
    X(commits, EXPERIMENTAL, "offset commits accepted, by partition")                             \
    X(commits_fenced, EXPERIMENTAL, "offset commits rejected for their generation or member")     \
    X(commits_ignored, EXPERIMENTAL, "entries of offset commits ignored: foreign, or a rewind")   \
    X(offsets_rewound, EXPERIMENTAL, "offsets that a commit has lowered")                         \
    X(rewinds_ignored, STABLE, "entries of offset commits ignored: offsets.rewind.policy")        \
    X(rewinds_rejected, EXPERIMENTAL, "commits rejected: offsets.rewind.policy")                  \
    X(fetches, EXPERIMENTAL, "offset fetches served")                                             \
    X(joins, EXPERIMENTAL, "JoinGroup requests")                                                  \
    X(generations, EXPERIMENTAL, "generations begun")                                             \
    X(sessions_expired, EXPERIMENTAL, "members removed because their session expired")            \
    X(workers_crashed, EXPERIMENTAL, "workers that died, as reported by their watchdogs")         \
    X(workers_killed, EXPERIMENTAL, "workers that their watchdogs killed when the lease expired") \
    X(syncs_expired, EXPERIMENTAL, "members removed because their SyncGroup timed out")           \
    X(joins_expired, EXPERIMENTAL, "members removed because they did not rejoin in time")         \
    X(static_replacements, EXPERIMENTAL, "static members replaced by a new incarnation")          \
    X(members_fenced, EXPERIMENTAL, "requests rejected: their instance id has a newer holder")    \
    X(offsets_expired, EXPERIMENTAL, "offsets removed by retention")                              \
    X(offsets_deleted, EXPERIMENTAL, "offsets removed by an operator")                            \
    X(groups_created, EXPERIMENTAL, "groups created")                                             \
    X(groups_deleted, EXPERIMENTAL, "groups deleted or expired")                                  \
    X(shards_sealed, EXPERIMENTAL, "requests that sealed, split or merged shards")                \
    X(shards_granted, EXPERIMENTAL, "child shards granted to consumer groups")                    \
    X(shards_retired, EXPERIMENTAL, "shards retired: every group is past them")                   \
    X(shards_created, EXPERIMENTAL, "named shards created")                                       \
    X(shards_unlisted, EXPERIMENTAL, "shards that have left a list")                              \
    X(shards_relisted, EXPERIMENTAL, "unlisted shards that have returned to a list")              \
    X(shards_deleted, EXPERIMENTAL, "named shards deleted")                                       \
    X(shards_freed, EXPERIMENTAL, "deleted shards that all groups have released")                 \
    X(balance_moves, EXPERIMENTAL, "shards moved for their load")                                 \
    X(shard_failures, EXPERIMENTAL, "failures of work on shards that workers have reported")      \
    X(failure_moves, EXPERIMENTAL, "shards moved because their work kept failing")                \
    X(ends_reported, EXPERIMENTAL, "reports of shard end offsets")                                \
    X(leader_terms, EXPERIMENTAL, "times this node became the leader")                            \
    X(suspensions, EXPERIMENTAL, "process pauses while this node was the leader")                 \
    X(proposals, EXPERIMENTAL, "proposals made")                                                  \
    X(proposals_rejected, EXPERIMENTAL, "proposals rejected by the log")                          \
    X(proposals_timed_out, EXPERIMENTAL, "requests that timed out waiting for a proposal")        \
    X(targets, EXPERIMENTAL, "target assignments computed for consumer groups")                   \
    X(revocations_expired, EXPERIMENTAL, "members removed after their revocation timeout")        \
    LIMIT(limit_failures, "failing_shards", REPORTED)                                             \
    LIMIT(limit_shard_reports, "shard_reports", REPORTED)                                         \
    LIMIT(limit_costly_writes, "costly_writes", REPORTED)                                         \
    LIMIT(limit_group_size, "group_members", REPORTED)                                            \
    LIMIT(limit_rebalances, "group.max.rebalances.per.minute", REPORTED)                          \
    LIMIT(limit_group_metadata, "group_metadata_bytes", REPORTED)                                 \
    LIMIT(limit_member_metadata, "group.max.member.metadata.bytes", REPORTED)                     \
    LIMIT(limit_member_topics, "group.consumer.max.member.topics", REPORTED)                      \
    LIMIT(limit_member_partitions, "group.consumer.max.member.partitions", REPORTED)              \
    LIMIT(limit_group_partitions, "group.consumer.max.partitions", REPORTED)                      \
    LIMIT(limit_groups, "coordinator.max.groups", REPORTED)                                       \
    LIMIT(limit_per_ip, "address_quota", REPORTED)                                                \
    LIMIT(limit_per_user, "user_quota", REPORTED)                                                 \
    LIMIT(limit_first_joins, "coordinator.max.first.joins.per.user", REPORTED)                    \
    LIMIT(limit_mutation_rate, "controller_mutation_rate", REPORTED)                              \
    LIMIT(limit_topics, "coordinator.max.topics", REPORTED)                                       \
    LIMIT(limit_partitions, "coordinator.max.partitions", REPORTED)                               \
    LIMIT(limit_offsets, "coordinator.max.offsets", REPORTED)                                     \
    LIMIT(limit_state_bytes, "coordinator.max.state.bytes", REPORTED)                             \
    LIMIT(limit_offset_metadata, "offset.metadata.max.bytes", REPORTED)                           \
    LIMIT(limit_proposal_bytes, "log_entry_bytes", REPORTED)                                      \
    LIMIT(limit_changes, "changes_per_request", REPORTED)                                         \
    LIMIT(limit_response_bytes, "response_bytes", REPORTED)                                       \
    LIMIT(limit_patterns, "regular_expressions", REPORTED)                                        \
    LIMIT(limit_waiting_requests, "requests_waiting_for_group", REPORTED)                         \
    LIMIT(limit_loading_requests, "requests_waiting_for_leader", REPORTED)

struct coordinator_counters {
#define X(name, ...) uint64_t name;
    COORDINATOR_COUNTERS(X, X)
#undef X
    uint64_t classic_rebalances[CAUSES];  /* rebalances started */
    uint64_t consumer_rebalances[CAUSES]; /* group epoch increments */
    struct durations join_phases; /* from the start of a classic rebalance to its generation */
    /* Incremented when a commit or subscription names an unknown topic or partition. The gateway
     * then refreshes its metadata from Kafka. */
    uint64_t topics_missed;
};

#endif
