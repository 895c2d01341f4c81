/* Synchronizes committed offsets between Kafka and Roster, on the leader:
 *
 *   import.c           imports a group, or copies its offsets for a read      R28 (import)
 *   mirror.c           writes changed offsets to Kafka                        R29 (mirror)
 *   move.c             changes who coordinates a group                        R32 (moves)
 *   conflict_check.c   detects clients that use Kafka directly
 *   foreign_changes.c  reports offsets that a tool has changed in Kafka
 *   txn_commit.c       forwards transactional commits to Kafka                R30 (transactions)
 *   txn_outcome.c      reads their outcome from the group's ledger (ledger.h)
 *
 * The coordinator queues the imports that it needs (core/gateway/import_waits.h) and stores all
 * that must survive a failover (struct group_cutover). Each operation is a coroutine (sync_task.h).
 */
#ifndef SERVER_GATEWAY_OFFSETS_OFFSET_SYNC_H
#define SERVER_GATEWAY_OFFSETS_OFFSET_SYNC_H

#include "server/gateway/client/kafka_client.h"

struct offset_sync;

struct offset_sync *offset_sync_new(struct server *server, struct kafka_client *kafka);
/* The Raft log must be closed. Completes all commits in flight. */
void offset_sync_free(struct offset_sync *sync);

/* Handles a decoded TxnOffsetCommit. [done] is called once, possibly before this returns. */
typedef void offset_sync_done(struct request *req, const void *response);
void offset_sync_commit(struct offset_sync *sync, struct request *req, offset_sync_done *done);
/* Returns an error if the request is too large for offset_sync_commit(). */
int16_t offset_sync_check_commit(const struct request *req);

/* ---- Status. Gauges are zero on a follower. ---- */

struct offset_sync_counters {
    uint64_t imports;
    uint64_t imports_rejected; /* attempts that found members in Kafka */
    uint64_t releases;         /* groups handed back to Kafka */
    uint64_t offsets_mirrored;
    uint64_t mirror_failures;
    uint64_t transactions; /* successful transactional commits */
    /* Gauges. */
    uint64_t groups_behind; /* with offsets not yet mirrored */
    uint64_t groups_bypassing;
    uint64_t lag_ms; /* maximum over all groups, as of the last interval */
};
const struct offset_sync_counters *offset_sync_counters(const struct offset_sync *sync);

/* A group with mirror lag or with members in Kafka. Valid until the next loop iteration. */
struct offset_sync_group {
    struct span name;
    int64_t lag_ms;         /* age of the oldest unmirrored change; -1: none */
    const char *error;      /* of the last attempt; NULL: none */
    int32_t direct_members; /* members in Kafka; the first is described below */
    struct span client_id, client_host;
};
/* Iterates over these groups, which may change between calls. Start with [*at] = 0. Returns false
 * at the end. */
bool offset_sync_next_group(const struct offset_sync *sync,
                            uint64_t *at,
                            struct offset_sync_group *group);
/* Why the group's move is held (move_hold.h), and what to do. Empty: it is not. Valid until the
 * next loop iteration. */
struct span offset_sync_move_hold(const struct offset_sync *sync, struct span group);
/* Transactional commits in progress. */
int64_t offset_sync_commits_count(const struct offset_sync *sync);
/* False on a follower, and until a new leader has scanned all groups. */
bool offset_sync_is_loaded(const struct offset_sync *sync);

#endif
