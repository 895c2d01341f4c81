/* Every limit of the coordinator. An operator can change those in struct coordinator_limits.
 * A test names each of them. A table that the groups or requests of all users fill needs
 * containers/fair_share.h.
 *
 * Apply or a restore depends on the limits in the paragraphs that are marked as replicated. Once
 * released, they never change: see "Raising a limit" in docs/internals/contributing.md. */
#ifndef SERVER_CORE_LIMITS_H
#define SERVER_CORE_LIMITS_H

#include <stddef.h>
#include <stdint.h>

enum {
    /* Request limits. Each comment names the error beyond the limit, or "none". */
    LIMIT_INSTANCE_ID_BYTES = 249,  /* INVALID_REQUEST */
    LIMIT_MEMBER_ID_BYTES = 255,    /* INVALID_REQUEST; for client-chosen ids (KIP-1082) */
    LIMIT_RACK_ID_BYTES = 249,      /* INVALID_REQUEST */
    LIMIT_PROTOCOL_TYPE_BYTES = 64, /* INCONSISTENT_GROUP_PROTOCOL */
    LIMIT_PROTOCOLS = 32,           /* of a member: INCONSISTENT_GROUP_PROTOCOL */
    LIMIT_REGEX_BYTES = 4096,       /* INVALID_REGULAR_EXPRESSION */
    LIMIT_PATTERNS = 100,           /* regular expressions of a group: INVALID_REQUEST */
    LIMIT_COMBINATIONS = 32,        /* different subscriptions of a group that have both a regular
                                     * expression and names: INVALID_REQUEST */
    /* topics, groups or ACLs that one request changes: INVALID_REQUEST for the whole request */
    LIMIT_CHANGES = 1000,
    LIMIT_CLIENT_ID_BYTES = 255, /* none: truncated in generated member ids */

    /* Groups and topics. [replicated] */
    LIMIT_GROUP_ID_BYTES = 249,   /* INVALID_GROUP_ID */
    LIMIT_TOPIC_NAME_BYTES = 249, /* INVALID_TOPIC_EXCEPTION */
    /* Of a topic: INVALID_PARTITIONS. In a snapshot, a range that ends here means "to the end of
     * the topic" (state/group/group_shards.h). */
    LIMIT_PARTITIONS = 100000,

    /* Partitions of one OffsetCommit (INVALID_COMMIT_OFFSET_SIZE) or OffsetDelete
     * (INVALID_REQUEST). The request is one proposal, so LIMIT_PROPOSAL_BYTES applies, too. */
    LIMIT_COMMIT_PARTITIONS = 20000,
    /* Partitions that a heartbeat reports as owned: INVALID_REQUEST. This is twice the highest
     * value of group.consumer.max.member.partitions, since some may await their revocation. */
    LIMIT_REPORTED_PARTITIONS = 200000,

    /* Users (state/security/user.h). [replicated] */
    LIMIT_USERS = 10000,         /* POLICY_VIOLATION */
    LIMIT_USER_NAME_BYTES = 255, /* UNACCEPTABLE_CREDENTIAL, as for the next four */
    LIMIT_ROUNDS_MIN = 4096,
    LIMIT_ROUNDS_MAX = 16384,
    LIMIT_SALT_BYTES_MIN = 8,
    LIMIT_SALT_BYTES_MAX = 256,

    LIMIT_USER_CHANGES = 100, /* credentials that one request changes: INVALID_REQUEST */

    /* Named shards (state/topic/shard_names.h). [replicated] */
    LIMIT_SHARD_NAME_BYTES = 249,  /* INVALID_REQUEST */
    LIMIT_SHARD_WEIGHT = 1000000,  /* INVALID_REQUEST */
    LIMIT_SHARD_REST_MS = 3600000, /* none: before a number is reused */

    /* Requirements (state/topic/requirements.h). [replicated] */
    LIMIT_LABEL_BYTES = 127, /* INVALID_REQUEST */
    LIMIT_TOPIC_LABELS = 64, /* that the shards of one topic require: POLICY_VIOLATION */

    /* Requests for named shards. INVALID_REQUEST rejects more. */
    LIMIT_SHARD_NAMES = 10000,         /* created and deleted by one request */
    LIMIT_SHARD_NAMES_BYTES = 1000000, /* of these names, so that they fit into a log entry */
    LIMIT_REQUEST_LABELS = 32000,      /* that they require; apply looks each one up */
    LIMIT_SYNC_NAMES = 100000,         /* in one list */
    LIMIT_SYNC_STREAM_SHARDS = 20000,  /* in one listing of a stream */
    LIMIT_SYNC_BATCH = 1000,           /* none: shards that a sync changes with one log entry */
    LIMIT_METADATA_CACHE_MS = 6000,    /* none: a client's 5 s, plus a follower's lag */
    LIMIT_RETURN_TOPICS = 64,          /* none: topics whose returning shards are noticed */
    LIMIT_RETURN_GAP_MS = 900000,      /* none: a longer gap ends a series of returns */
    LIMIT_SHARD_WAITS = 1000,          /* none: further deletions complete without waiting */
    LIMIT_SHARD_WAIT_MS = 25000,       /* none: longer waits are capped */

    /* ACLs (state/security/acl.h). [replicated] */
    LIMIT_ACLS = 20000,               /* POLICY_VIOLATION */
    LIMIT_ACL_NAME_BYTES = 249,       /* INVALID_REQUEST */
    LIMIT_ACL_PRINCIPAL_BYTES = 1024, /* INVALID_REQUEST */

    LIMIT_ACL_LOOKS = 40000, /* ACLs that one DeleteAcls compares with its filters:
                              * INVALID_REQUEST for each further filter */
    /* none: principals whose ACLs filter the matches of a regex
       (group/consumer/subscription/regex_acl.h) */
    LIMIT_SAMPLE_PRINCIPALS = 8,

    /* The gateway's upstream Kafka (state/kafka_cluster.h). The leader rejects a larger cluster
     * and logs that. [replicated] */
    LIMIT_KAFKA_BROKERS = 1000,
    LIMIT_KAFKA_APIS = 256,
    LIMIT_KAFKA_FEATURES = 64,
    LIMIT_KAFKA_TEXT_BYTES = 255,  /* of a cluster id, a host, a rack and a feature's name */
    LIMIT_GROUP_LIST_BYTES = 4096, /* of gateway.groups */
    LIMIT_GROUP_ROUTES = 10000,    /* POLICY_VIOLATION: moved groups; as many marked ones */
    LIMIT_KAFKA_BATCH = 250,       /* none: topics added or deleted per log entry */

    /* A group's policy (state/group/group_policy.h). [replicated] */
    LIMIT_PAUSES = 1000,                /* paused shards and topics: POLICY_VIOLATION */
    LIMIT_PINS = 1000,                  /* POLICY_VIOLATION */
    LIMIT_DRAINS = 10000,               /* POLICY_VIOLATION */
    LIMIT_REBALANCE_DELAY_MS = 3600000, /* INVALID_REQUEST */

    LIMIT_PAUSE_REASON_BYTES = 256, /* INVALID_REQUEST */

    /* Owner epochs can be raised to those of a cluster formed so much later. [replicated] */
    LIMIT_EPOCH_AHEAD_DAYS = 365,

    /* A seek (state/group/group_seek.h). [replicated] */
    LIMIT_SEEK_EARLIER_IDS = 16, /* none: earlier seeks whose retries are recognized */
    LIMIT_SEEK_SHARDS = 500,     /* INVALID_REQUEST */
    LIMIT_SEEK_ID_BYTES = 64,    /* INVALID_REQUEST */
    LIMIT_SEEK_MS = 600000,      /* its timeout: INVALID_REQUEST */

    LIMIT_SEEK_MARGIN_MS = 30000, /* none: what a seek's default timeout adds to the owners' */

    /* Standalone consumers (state/group/standalone_commits.h). [replicated] */
    LIMIT_STANDALONE_INTERVAL_S = 900, /* none: commits that are further apart are unrelated */
    LIMIT_STANDALONE_GRACE_S = 5, /* none: they have stopped after two intervals and this time */

    /* Warm-up before a handover. */
    LIMIT_PREPARE_MS = 3600000, /* INVALID_REQUEST */
    LIMIT_PREPARE_SHARDS = 100, /* none: shards that a worker is asked to prepare at a time */

    /* Labels (state/topic/label_list.h). */
    LIMIT_LABEL_LIST_BYTES =
        1024, /* a worker's labels, or a shard's in a request: INVALID_REQUEST */
    LIMIT_REQUIREMENT_SETS = 1000, /* none: shards of a group with further ones get no owner */

    /* Standbys (group/consumer/placement/standbys.h). */
    LIMIT_STANDBY_SHARDS = 5000,     /* none: for which one worker is the standby */
    LIMIT_STANDBY_BYTES = 128 << 10, /* none: of its report of them; the rest get no copy */

    /* The settings for standbys. [replicated] */
    LIMIT_STANDBYS = 3,                   /* of a shard: INVALID_CONFIG */
    LIMIT_STANDBY_REFRESH_MS = 604800000, /* INVALID_CONFIG */

    /* Load balancing (group/consumer/target/balance.h). */
    LIMIT_CALM_ROUNDS = 2,          /* without moves after a join or a failover */
    LIMIT_PINNED_ROUNDS = 10,       /* before a moved shard may move again */
    LIMIT_LOAD_MEMORY_MS = 1800000, /* a load or lag expires this long after its report */
    LIMIT_SHARD_REPORTS = 2000000,  /* none: loads and lags that are kept, over all groups */
    LIMIT_PLANNED_MOVES = 1000,     /* listed by a dry run, which counts all */

    /* A member's protocols, or its assignment, must fit into one log entry. JoinGroup returns
     * GROUP_MAX_SIZE_REACHED, SyncGroup UNKNOWN_SERVER_ERROR. */
    LIMIT_MEMBER_BYTES = 768 << 10,

    /* Queues and caches. Each comment names the error beyond the limit. */
    /* issued but unused member ids per group: GROUP_MAX_SIZE_REACHED */
    LIMIT_PENDING_MEMBERS = 10000,
    /* delayed by a group's pending write: COORDINATOR_NOT_AVAILABLE */
    LIMIT_WAITING_REQUESTS = 10000,
    LIMIT_LOADING_REQUESTS = 20000, /* delayed until a new leader is ready: NOT_COORDINATOR */
    LIMIT_OFFSET_HISTORY = 1 << 17, /* none: the oldest overwritten offsets are evicted */
    LIMIT_OFFSET_HISTORY_SHARE_MS = 86400000, /* older ones may be evicted for any account */
    LIMIT_TOPIC_NAME_COPIES = 4,  /* none: see group/consumer/subscription/topic_names.h */
    LIMIT_COMBINED_MATCHES = 100, /* none: per member, before its group's scan is queued */
    LIMIT_NODES = 64,             /* none: further nodes are ignored and logged */

    /* The headroom of each priority is coordinator.max.state.bytes divided by this
     * (request/state_quota.h). */
    LIMIT_STATE_RESERVE_PART = 8,

    /* Response sizes. */
    LIMIT_RESPONSE_BYTES = 64 << 20, /* approximate: INVALID_REQUEST for an OffsetFetch, and for
                                      * each further group of a describe request */
    LIMIT_DESCRIBED_GROUPS = 10000,  /* per request: INVALID_REQUEST for each further one */
    LIMIT_DESCRIBED_SHARDS = 10000,  /* page size of ShardDescribe */
    LIMIT_DESCRIBED_HOLDERS = 1000,  /* groups listed by ShardHolders, which counts all */

    /* OffsetFetch reads this many offsets of a group atomically. Beyond that it yields, and may see
     * only a part of a concurrent commit. */
    LIMIT_FETCHED_AT_ONCE = LIMIT_COMMIT_PARTITIONS,
    /* After a concurrent change, a group up to this size is reread without yielding. */
    LIMIT_READ_AT_ONCE_BYTES = 256 << 10,

    /* Log entry sizes: R8 (large decisions). */
    LIMIT_PROPOSAL_BYTES = 1 << 20,
    LIMIT_PART_BYTES = 256 << 10,  /* a group's longer records are split into parts of this size */
    LIMIT_AWAITED_SHARDS = 1000,   /* parent shards that a group tracks individually */
    LIMIT_PATTERN_TOPICS = 50000,  /* regex matches per record */
    LIMIT_REMOVED_SESSIONS = 500,  /* removals per proposal of a classic group */
    LIMIT_REMOVED_MEMBERS = 250,   /* removals per record; each takes the leader 2 µs */
    LIMIT_RETIRING_SHARDS = 1000,  /* shards retired per proposal */
    LIMIT_BATCH_REQUESTS = 256,    /* heartbeats of a group per proposal */
    LIMIT_BATCH_BYTES = 128 << 10, /* of their records; a batch of this size is closed */

    /* Work per loop iteration. */
    LIMIT_DEADLINES = 500,      /* timers that fire */
    LIMIT_READY_REQUESTS = 250, /* the budget of request/ready_queue.h */
    /* Items (groups, members, topics, shards or offsets) that a pass over the state visits before
       it saves its cursor and yields. */
    LIMIT_SCAN_BATCH = 5000,
    /* Items that apply visits for the proposals in flight, and the fewest for which a proposal is
     * counted (request/costly_writes.h). */
    LIMIT_COSTLY_WRITES = 100000,
    LIMIT_COSTLY_WRITE_MIN = 1000,
    LIMIT_SWEEP_MS = 1, /* the pause between two batches of state_sweep() */

    /* Backoff before a proposal that the log has rejected is retried. */
    LIMIT_RETRY_MS = 100,
    /* Delay from a topic's deletion to the scan that expires its offsets (offsets/expiry.h). */
    LIMIT_EXPIRE_EARLY_MS = 5000,
    /* Backoff for a target assignment or regex matches that exceeded the state quota. */
    LIMIT_FULL_RETRY_MS = 5000,
    /* How long a request waits for its proposal: R11 (deadlines). */
    LIMIT_PROPOSAL_TIMEOUT_MS = 5000,
    /* A LeaveGroup, or a consumer group's request, may be delayed several times. It gets
     * COORDINATOR_NOT_AVAILABLE if the total could exceed this. */
    LIMIT_WAITS_MS = 13000,
    /* A join waits this long for a target assignment, then completes without partitions. */
    LIMIT_FIRST_TARGET_MS = 3000,
    /* Minimum interval between two evaluations of a group's regular expressions. */
    LIMIT_PATTERNS_INTERVAL_MS = 1000,
    /* After a failover, a rebalance waits this long for members that may not know their ids: R3
     * (unlearned member ids). Clients send a heartbeat every 3 s. */
    LIMIT_FAILOVER_GRACE_MS = 5000,
    /* A rebalance records its late members after each quarter of its timeout, within these
     * bounds. */
    LIMIT_LATE_STEP_MIN_MS = 1000,
    LIMIT_LATE_STEP_MAX_MS = 5000,
    /* A new member whose first JoinGroup waits longer than this is removed. */
    LIMIT_NEW_MEMBER_JOIN_MS = 300000,

    /* Workers (docs/reference/workers.md). */
    LIMIT_HEARTBEAT_SHARDS = 5000, /* per list in a request (INVALID_REQUEST) or response */
    LIMIT_WORKER_TOPICS = 1000,    /* INVALID_REQUEST */
    LIMIT_ADDRESS_BYTES = 1024,    /* INVALID_REQUEST */
    LIMIT_PROCESS_BYTES = 255,     /* INVALID_REQUEST */
    LIMIT_CAPACITY = 10000,        /* INVALID_REQUEST */
    LIMIT_TIME_LAG_AGE_MS = 60000, /* a time lag that is not repeated for longer grows */
    LIMIT_HOLD_MS = 25000,         /* the longest long poll */
    LIMIT_ASK_FIRST_MS = 10,       /* initial long poll of a worker with shards to release */
    LIMIT_LEAVING_MS = 60000,      /* the release timeout of a leaving worker that has set none */
    LIMIT_STEP_WAIT_MS = 250,      /* a shorter long poll is extended to this while it is queued */
    LIMIT_RETELL_MS = 100,         /* long poll of a worker with an outdated version */
    LIMIT_IDLE_HEARTBEATS = 20,    /* per second and worker, without changes */
    LIMIT_DEPARTED = 4096,         /* none: ids of departed workers that are kept ... */
    LIMIT_DEPARTED_MS = 60000,     /* ... this long, to reject late duplicates of their joins */

    /* Workers that come from another cluster (state/group/lost_offsets.h). */
    LIMIT_FORMER_CLUSTER_BYTES = 64, /* INVALID_REQUEST */

    /* How long offsets are provisional after a group has begun without any. [replicated] */
    LIMIT_PROVISIONAL_OFFSETS_MS = 600000,

    /* Failing and stalled shards (group/consumer/failures/failures.h). */
    LIMIT_FAILURE_ERROR_BYTES = 512,  /* none: truncated */
    LIMIT_STALL_LOCATION_BYTES = 200, /* none: truncated */
    LIMIT_GROUP_FAILURES = 1000,      /* none: reports of further shards are ignored */
    LIMIT_FAILURES = 20000,           /* the same, over all groups */
    LIMIT_FAILURE_REPORT_MS = 60000,  /* a report that is not repeated is valid this long */
    LIMIT_FAILURE_MEMORY_MS = 300000, /* a moved shard is tracked this long after its last report */
    LIMIT_FAILURE_MEMORY_RUNS = 30,   /* and for this many times the interval of its failures */
    LIMIT_FAILURE_ATTEMPTS = 3,       /* consecutive failures before a shard moves */

    /* Back-off of shards (group/consumer/failures/strikes.h). */
    LIMIT_CRASH_SHARDS = 1000000,   /* none: in the topics with strikes, over all groups */
    LIMIT_CRASH_RESET_MS = 60000,   /* strikes expire when an owner has survived this long, */
    LIMIT_CRASH_MEMORY_MS = 900000, /* or else this long after the back-off */
    /* A member is young if twice its uptime, plus the margin, is less than the longest uptime.
     * Uptimes count up to the maximum, so that five minutes always suffice. */
    LIMIT_CRASH_YOUNG_MARGIN_MS = 10000,
    LIMIT_CRASH_UPTIME_MAX_MS = 610000,

    /* Requests that the gateway delays until Kafka responds: COORDINATOR_LOAD_IN_PROGRESS. */
    LIMIT_IMPORT_MS = 3000,        /* for one group */
    LIMIT_IMPORT_TOTAL_MS = 15000, /* for all groups of a request */
    LIMIT_IMPORT_WAITERS = 2000,   /* per wait queue */
    LIMIT_IMPORT_LOOKUPS = 1000,   /* none: group lookups per request and loop iteration */
    LIMIT_OUTAGE_MS = 30000,       /* none: this long without a leader is an outage */
    LIMIT_ADOPTION_MS = 5000,      /* none: after an outage, then Roster's offsets are served */

    /* Moves that rosterctl requests at a time, and that the leader works on. Further ones queue.
     * Each takes an admin request, so this is below one user's share of admin.max.requests. */
    LIMIT_CONCURRENT_MOVES = 32,

    /* Members that wait for their group to move between Kafka and Roster. */
    LIMIT_MOVE_JOIN_MS = 20000,     /* NOT_COORDINATOR; below sarama's read timeout of 30 s */
    LIMIT_MOVE_HEARTBEAT_MS = 1000, /* none: the interval of a KIP-848 member without partitions */

    /* Client quotas. [replicated] */
    LIMIT_QUOTAS = 10000,         /* entities that have quotas: POLICY_VIOLATION */
    LIMIT_QUOTA_NAME_BYTES = 256, /* of a user or client id in an entity: INVALID_REQUEST */

    /* Backoff of clients that cause rebalance storms (group/runtime/rebalance_limiter.h). */
    LIMIT_BACKOFF_INITIAL_MS = 1000, /* doubles with each repetition ... */
    LIMIT_BACKOFF_MAX_MS = 30000,    /* ... up to this */
    LIMIT_BACKOFF_WAIT_MS = 3000,    /* delay of one request: COORDINATOR_NOT_AVAILABLE */
    LIMIT_BACKOFF_REQUESTS = 1000,   /* delayed requests per group: the same */
    LIMIT_BACKOFF_CLIENTS = 8,       /* clients tracked per group */

    LIMIT_ASSIGNORS = 2 /* server-side assignors */
};

/* The latest offset that ListOffsets reports when there is no upper bound. It is not a real offset,
 * so committing it fails with OFFSET_OUT_OF_RANGE. [replicated] */
#define OFFSET_UNBOUNDED (INT64_MAX - 1)

/* An offset expires at the time of its commit plus its retention. The sum must not overflow.
 * [replicated] */
#define OFFSET_RETENTION_MAX_MS ((int64_t)1 << 60)

/* The latest time that an operator can hand to a worker: the end of the year 9999, which the date
 * types of all libraries can hold. */
#define LIMIT_START_TIME_MS INT64_C(253402300799999)

/* The values are bits. */
enum limits_migration { MIGRATION_DISABLED = 0, MIGRATION_UPGRADE = 1, MIGRATION_DOWNGRADE = 2 };

/* The authorizer's configuration (request/access.h). */
struct access_policy {
    bool is_on;              /* authorizer.class.name */
    bool allows_uncovered;   /* allow.everyone.if.no.acl.found */
    const char *super_users; /* super.users; may be NULL. The string outlives the coordinator. */
};

/* What happens to a member's commit that lowers an offset. Records store these numbers. */
enum rewind_policy {
    REWIND_IGNORE, /* that entry is acknowledged but not stored, except in Kafka's topics */
    REWIND_ALLOW,
    REWIND_REJECT, /* the whole commit gets POLICY_VIOLATION */
};

/* Each comment names the configuration key, and the error beyond the limit. */
struct coordinator_limits {
    int32_t groups_max;           /* coordinator.max.groups: POLICY_VIOLATION */
    int32_t topics_max;           /* coordinator.max.topics: POLICY_VIOLATION */
    int64_t partitions_max;       /* coordinator.max.partitions, of all topics: POLICY_VIOLATION */
    int64_t offsets_max;          /* coordinator.max.offsets: POLICY_VIOLATION */
    int64_t state_bytes_max;      /* coordinator.max.state.bytes: request/state_quota.h */
    int32_t percent_per_ip_max;   /* coordinator.max.percent.per.ip: request/state_quota.h */
    int32_t percent_per_user_max; /* coordinator.max.percent.per.user: the same */
    int32_t groups_per_user_max;  /* coordinator.max.groups.per.user: the same */
    int64_t offsets_per_user_max; /* coordinator.max.offsets.per.user: the same */
    int64_t offsets_per_ip_max;   /* coordinator.max.offsets.per.ip: the same */
    int32_t first_joins_per_user_max;  /* coordinator.max.first.joins.per.user */
    int32_t offset_metadata_bytes_max; /* offset.metadata.max.bytes: OFFSET_METADATA_TOO_LARGE */
    int64_t offsets_retention_ms;      /* offsets.retention.minutes */
    bool keeps_progress;               /* that key is not set: offsets/expiry_rule.h */
    int64_t offsets_check_interval_ms; /* offsets.retention.check.interval.ms */
    int64_t offsets_kept_until_ms;    /* after a restore no offset expires before this time; or 0 */
    int64_t unlisted_retention_ms;    /* shards.unlisted.retention.ms */
    enum rewind_policy rewind_policy; /* offsets.rewind.policy */
    bool has_bootstrap_users;         /* scram.bootstrap.file is set: the last user must stay */
    int32_t election_timeout_ms;      /* how long a request waits for a new leader */
    int32_t propagation_ms;           /* usual time until followers have applied a change */
    int32_t rebalances_per_minute_max; /* group.max.rebalances.per.minute; 0: unlimited */

    /* Classic groups. */
    int32_t initial_rebalance_delay_ms; /* group.initial.rebalance.delay.ms */
    int32_t initial_rebalance_quiet_ms; /* group.initial.rebalance.quiet.ms */
    int32_t session_timeout_min_ms;     /* group.min.session.timeout.ms */
    int32_t session_timeout_max_ms;     /* group.max.session.timeout.ms */
    int32_t group_size_max;             /* group.max.size: GROUP_MAX_SIZE_REACHED */
    int32_t member_metadata_bytes_max;  /* group.max.member.metadata.bytes */
    int64_t group_metadata_bytes_max;   /* group.max.metadata.bytes: GROUP_MAX_SIZE_REACHED */

    /* Consumer groups (KIP-848). */
    int32_t consumer_session_timeout_ms;     /* group.consumer.session.timeout.ms */
    int32_t consumer_heartbeat_interval_ms;  /* group.consumer.heartbeat.interval.ms */
    int32_t consumer_group_size_max;         /* group.consumer.max.size: GROUP_MAX_SIZE_REACHED */
    int64_t consumer_metadata_bytes_max;     /* group.consumer.max.metadata.bytes: the same */
    int32_t member_topics_max;               /* group.consumer.max.member.topics: the same */
    int32_t group_partitions_max;            /* group.consumer.max.partitions: the same */
    int32_t member_partitions_max;           /* group.consumer.max.member.partitions */
    int32_t consumer_assignment_interval_ms; /* group.consumer.assignment.interval.ms */
    int32_t balance_interval_ms;             /* group.balance.interval.ms */
    int32_t balance_percent;                 /* group.balance.max.percent */
    int32_t backoff_max_ms;                  /* group.shard.backoff.max.ms */
    int32_t consumer_migration; /* group.consumer.migration.policy: enum limits_migration */
    /* group.consumer.assignors. The first is the default. The strings outlive the coordinator. */
    const char *consumer_assignors[LIMIT_ASSIGNORS];
    int32_t consumer_assignors_count;
    /* The bounds of a group's own settings: group.consumer.min.* and group.consumer.max.*. */
    int32_t consumer_session_min_ms, consumer_session_max_ms;
    int32_t consumer_heartbeat_min_ms, consumer_heartbeat_max_ms;

    int32_t worker_session_min_ms;   /* workers.min.session.timeout.ms: INVALID_SESSION_TIMEOUT */
    int32_t worker_append_linger_ms; /* workers.append.linger.ms */

    struct access_policy access;
};

/* A percentage of a limit, rounded up so that it is never 0. */
static inline int64_t limits_percent(int64_t limit, int64_t percent)
{
    return (limit * percent + 99) / 100;
}

#endif
