/* The coordinator's metrics. */
#ifndef SERVER_CORE_REQUEST_COUNTERS_H
#define SERVER_CORE_REQUEST_COUNTERS_H

#include <stdint.h>

#include "rpc/base/durations.h"
#include "server/core/state/records/record.h"

/* X(name, help) */
#define COORDINATOR_COUNTERS(X)                                                           \
    X(requests, "requests that reached the coordinator")                                  \
    X(access_denials, "operations that the authorizer has denied")                        \
    X(heartbeats, "heartbeats accepted")                                                  \
    X(commits, "offset commits accepted, by partition")                                   \
    X(commits_fenced, "offset commits rejected for their generation or member")           \
    X(commits_ignored, "entries of offset commits ignored: foreign, or a rewind")         \
    X(offsets_rewound, "offsets that a commit has lowered")                               \
    X(rewinds_ignored, "entries of offset commits ignored: offsets.rewind.policy")        \
    X(rewinds_rejected, "commits rejected: offsets.rewind.policy")                        \
    X(fetches, "offset fetches served")                                                   \
    X(joins, "JoinGroup requests")                                                        \
    X(generations, "generations begun")                                                   \
    X(sessions_expired, "members removed because their session expired")                  \
    X(workers_crashed, "workers that died, as reported by their watchdogs")               \
    X(workers_killed, "workers that their watchdogs killed when the lease expired")       \
    X(syncs_expired, "members removed because their SyncGroup timed out")                 \
    X(joins_expired, "members removed because they did not rejoin in time")               \
    X(static_replacements, "static members replaced by a new incarnation")                \
    X(members_fenced, "requests rejected because their instance id has a newer holder")   \
    X(offsets_expired, "offsets removed by retention")                                    \
    X(offsets_deleted, "offsets removed by an operator")                                  \
    X(groups_created, "groups created")                                                   \
    X(groups_deleted, "groups deleted or expired")                                        \
    X(shards_sealed, "requests that sealed, split or merged shards")                      \
    X(shards_granted, "child shards granted to consumer groups")                          \
    X(shards_retired, "shards retired: every group is past them")                         \
    X(shards_created, "named shards created")                                             \
    X(shards_unlisted, "shards that have left a list")                                    \
    X(shards_relisted, "unlisted shards that have returned to a list")                    \
    X(shards_deleted, "named shards deleted")                                             \
    X(shards_freed, "deleted shards that all groups have released")                       \
    X(balance_moves, "shards moved for their load")                                       \
    X(shard_failures, "failures of work on shards that workers have reported")            \
    X(failure_moves, "shards moved because their work kept failing")                      \
    X(limit_failures, "failure reports ignored: too many failing shards")                 \
    X(limit_shard_reports, "reports of load or lag ignored or evicted: too many")         \
    X(ends_reported, "reports of shard end offsets")                                      \
    X(leader_terms, "times this node became the leader")                                  \
    X(suspensions, "process pauses while this node was the leader")                       \
    X(proposals, "proposals made")                                                        \
    X(proposals_rejected, "proposals rejected by the log")                                \
    X(limit_costly_writes, "costly writes delayed until earlier ones were applied")       \
    X(proposals_timed_out, "requests that timed out waiting for a proposal")              \
    X(limit_group_size, "joins rejected: group.max.size")                                 \
    X(limit_rebalances, "clients backed off: group.max.rebalances.per.minute")            \
    X(limit_group_metadata, "joins rejected: group.max.metadata.bytes")                   \
    X(limit_member_metadata, "joins rejected: group.max.member.metadata.bytes")           \
    X(limit_member_topics, "joins and targets: group.consumer.max.member.topics")         \
    X(limit_member_partitions, "targets truncated: group.consumer.max.member.partitions") \
    X(limit_group_partitions, "joins and targets: group.consumer.max.partitions")         \
    X(limit_groups, "requests rejected: coordinator.max.groups")                          \
    X(limit_per_ip, "requests rejected: coordinator.max.percent.per.ip")                  \
    X(limit_per_user, "requests rejected: coordinator.max.percent.per.user, or groups")   \
    X(limit_first_joins, "joins rejected: coordinator.max.first.joins.per.user")          \
    X(limit_mutation_rate, "changes of topics beyond controller_mutation_rate")           \
    X(limit_topics, "requests rejected: coordinator.max.topics")                          \
    X(limit_partitions, "requests rejected: coordinator.max.partitions")                  \
    X(limit_offsets, "commits rejected: coordinator.max.offsets")                         \
    X(limit_state_bytes, "growth rejected: coordinator.max.state.bytes")                  \
    X(limit_offset_metadata, "commits rejected: offset.metadata.max.bytes")               \
    X(limit_proposal_bytes, "requests rejected: too large for one log entry")             \
    X(limit_changes, "requests rejected: too many topics or groups to change at once")    \
    X(limit_response_bytes, "reads rejected: the response would be too large")            \
    X(targets, "target assignments computed for consumer groups")                         \
    X(revocations_expired, "members removed after their revocation timeout")              \
    X(limit_patterns, "regular expressions rejected: too many of one group")              \
    X(limit_waiting_requests, "requests rejected: too many wait for one group")           \
    X(limit_loading_requests, "requests rejected: too many wait for a new leader")

struct coordinator_counters {
#define X(name, help) uint64_t name;
    COORDINATOR_COUNTERS(X)
#undef X
    uint64_t classic_rebalances[CAUSES];  /* rebalances started */
    uint64_t consumer_rebalances[CAUSES]; /* group epoch increments */
    struct durations join_phases; /* from the start of a classic rebalance to its generation */
    /* Incremented when a commit or subscription names an unknown topic or partition. The gateway
     * then refreshes its metadata from Kafka. */
    uint64_t topics_missed;
};

#endif
