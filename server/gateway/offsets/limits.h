/* The mover's limits. core/limits.h has those of the calls that wait for it. */
#ifndef SERVER_GATEWAY_OFFSETS_LIMITS_H
#define SERVER_GATEWAY_OFFSETS_LIMITS_H

enum {
    /* Errands at a time. Further ones wait. */
    MOVER_WISHES = 32,
    MOVER_TAKEOVERS = 32,      /* beside these, ... */
    MOVER_TAKEOVER_GAP_MS = 5, /* ... which begin at least so far apart */
    MOVER_IDLE_WISHES = 4,     /* about names that no group has, ... */
    MOVER_IDLE_GAP_MS = 10,    /* ... and the same for these */
    MOVER_ROUNDS = 16,         /* that no call waits for */
    /* An errand that waits for a silent broker leaves its place to another one, so that this broker
     * holds up only its own groups. So many may wait without a place. */
    MOVER_STRAGGLERS = 1000,
    /* An errand waits so long for a coordinator that Kafka lacks. Then others get its place. */
    MOVER_PAUSES_MS = 1500,

    /* Commits in transactions. */
    MOVER_COMMITS = 1000,           /* at a time: COORDINATOR_LOAD_IN_PROGRESS */
    MOVER_COMMIT_PARTITIONS = 5000, /* INVALID_COMMIT_OFFSET_SIZE */

    MOVER_PORTION_OFFSETS = 500, /* in a request to Kafka, or in an entry of the log */
    MOVER_SLICE_ROWS = 4000,     /* offsets that an errand looks at in one turn */
    MOVER_SLICE_GROUPS = 1000,   /* groups that a sweep looks at in one turn */
    MOVER_REFUSED_MS = 500,      /* until Kafka is asked again about a group that has members */

    /* In units of gateway.offsets.mirror.interval.ms. */
    MOVER_LOOKOUT_INTERVALS = 6, /* between two lists of Kafka's groups that have members */
    MOVER_QUIET_INTERVALS = 6,   /* without a commit, until a group that is behind may go home */
    MOVER_AUDIT_INTERVALS = 120, /* in which each group is compared with its copy */

    /* A write to Kafka. These make late ones rare, but R30 (transactions) does not rest on them. */
    MOVER_FRESH_MS = 1000, /* It begins so soon after this node was last known to lead. */
    MOVER_WRITE_MS = 3000, /* One of the mirror is then given up, since relays wait for it. */
};

#endif
