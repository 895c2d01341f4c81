/* Limits of offset sync. Those of the requests that wait for it are in core/limits.h. */
#ifndef SERVER_GATEWAY_OFFSETS_LIMITS_H
#define SERVER_GATEWAY_OFFSETS_LIMITS_H

#include "server/core/limits.h"

enum {
    /* Concurrent tasks by kind. Further ones queue. */
    OFFSET_SYNC_IMPORTS = 32,
    OFFSET_SYNC_NEW_IMPORTS = 32,
    OFFSET_SYNC_NEW_IMPORT_GAP_MS = 5, /* minimum time between two starts */
    OFFSET_SYNC_IDLE_IMPORTS = 4,      /* for group names unknown to Roster */
    OFFSET_SYNC_IDLE_GAP_MS = 10,      /* minimum time between two starts */
    OFFSET_SYNC_ROUNDS = 16,           /* background work */
    /* A task that waits for an unresponsive broker gives up its slot, so that the broker delays
     * only its own groups. This limits such tasks. */
    OFFSET_SYNC_STALLED = 1000,
    /* Total retry backoff of a request while Kafka has no coordinator for the group. */
    OFFSET_SYNC_BACKOFF_MS = 1500,

    /* TxnOffsetCommit, with the error beyond each limit. */
    OFFSET_SYNC_COMMITS = 1000,           /* concurrent: COORDINATOR_LOAD_IN_PROGRESS */
    OFFSET_SYNC_COMMIT_PARTITIONS = 5000, /* INVALID_COMMIT_OFFSET_SIZE */

    OFFSET_SYNC_BATCH_OFFSETS = 500, /* per Kafka request or log entry */
    OFFSET_SYNC_SCAN_ROWS = 4000,    /* offsets scanned per loop iteration */
    OFFSET_SYNC_SCAN_GROUPS = 1000,  /* groups scanned per loop iteration */
    OFFSET_SYNC_REJECTED_MS = 500,   /* retry delay for a group with members in Kafka */

    /* Per log entry of a start. A topic that fits is started as a whole or not at all. */
    OFFSET_SYNC_START_OFFSETS = LIMIT_COMMIT_PARTITIONS,

    /* In units of gateway.offsets.mirror.interval.ms. */
    OFFSET_SYNC_LIST_INTERVALS = 6,    /* between ListGroups scans */
    OFFSET_SYNC_QUIET_INTERVALS = 6,   /* without commits, before releasing a dirty group */
    OFFSET_SYNC_AUDIT_INTERVALS = 120, /* to audit every group once */
    /* For which the leader remembers what it has written to Kafka. Each audit renews that. */
    OFFSET_SYNC_EXPECTED_INTERVALS = 3 * OFFSET_SYNC_AUDIT_INTERVALS,
    /* For which a foreign change is reported, counted from the group's next commit. */
    OFFSET_SYNC_FOREIGN_INTERVALS = 720,

    /* Foreign changes that are kept per group: as many as one seek applies. */
    OFFSET_SYNC_FOREIGN_CHANGES = LIMIT_SEEK_SHARDS,

    /* A denial is reported for this many mirror intervals, in which a round repeats it, plus this
     * time, in which a client or the health check does. */
    OFFSET_SYNC_DENIAL_INTERVALS = 2,
    OFFSET_SYNC_DENIAL_MS = 15000,
    OFFSET_SYNC_SUSPECTS = 32, /* unknown topics of a group that one round asks Kafka about */

    /* An adoption that Kafka does not respond to is retried with this delay, for this long. */
    OFFSET_SYNC_ADOPT_RETRY_MS = 500,
    OFFSET_SYNC_ADOPT_MS = 60000,

    /* A move to Roster. */
    OFFSET_SYNC_NODES_MS = 2500, /* for all nodes to report an entry as applied */
    OFFSET_SYNC_DRAIN_MS = 1000, /* for Kafka to handle the requests that they passed on before */

    /* The assigned partitions without an offset, in a move of a running group. */
    OFFSET_SYNC_MOVE_STARTS = 10000, /* more reject the move */
    OFFSET_SYNC_LIST_BYTES = 400, /* a message lists them up to this length, and counts the rest */
    /* A log line takes no further start at this length. A message has them if one line does. */
    OFFSET_SYNC_STARTS_BYTES = 3000,

    /* These make delayed writes to Kafka rare. R30 (transactions) does not depend on them. */
    OFFSET_SYNC_FRESH_MS = 1000, /* maximum age of the leadership check before a write */
    OFFSET_SYNC_WRITE_MS = 3000, /* mirror write timeout; transactions wait for it */
};

#endif
