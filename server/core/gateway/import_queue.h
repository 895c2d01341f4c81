/* The imports that requests are waiting for, as the gateway's offset sync sees them. It takes one
 * from a queue, runs it against Kafka, and reports REQUEST_OFFSET_SYNC_IMPORT_DONE. import_waits.h
 * has the coordinator's side. */
#ifndef SERVER_CORE_GATEWAY_IMPORT_QUEUE_H
#define SERVER_CORE_GATEWAY_IMPORT_QUEUE_H

#include "rpc/base/span.h"
#include "server/core/state/group/group_start.h"

struct coordinator;
struct group;
struct principal;

enum import_kind {
    IMPORT_NONE,
    IMPORT_GROUP,       /* Import the group from Kafka. */
    IMPORT_TXN_OUTCOME, /* Read the outcome of its transactions. */
    /* Check whether clients have used the group directly in Kafka, and release it if so. Requests
     * proceed even if this fails, because an idle group must not depend on Kafka. */
    IMPORT_CONFLICT_CHECK,
    IMPORT_DELETE, /* Delete it in Kafka, and release it. */
    IMPORT_COPY,   /* Copy its offsets, if Kafka has any. */
    /* For a group that was imported: add the offsets that only Kafka has, or that are newer there
     * after a restore. Includes IMPORT_TXN_OUTCOME. */
    IMPORT_MERGE,
    /* For a stale group: adopt Kafka's higher offsets. Includes IMPORT_CONFLICT_CHECK. Once it has
     * taken LIMIT_ADOPTION_MS it is overdue, and requests proceed without it until it ends. */
    IMPORT_ADOPT,
    /* IMPORT_MERGE, then store where a worker starts in the topics that still have no offset. */
    IMPORT_START_EARLIEST,
    IMPORT_START_LATEST,
    /* For group_move.h. The checks are dry runs. These kinds are tested for with >=, so they must
     * stay last and in this order. */
    IMPORT_MARK,
    IMPORT_MOVE_IN,
    IMPORT_MOVE_OUT,
    IMPORT_CHECK_MOVE_IN,
    IMPORT_CHECK_MOVE_OUT,
};

/* Any client can make up group names. Imports and lookups of unknown groups (IDLE) therefore have
 * separate queues and limits, so that they cannot starve known groups. So do an operator's moves,
 * each of which takes more than a second. */
enum import_queue {
    IMPORT_QUEUE_KNOWN,
    IMPORT_QUEUE_NEW,
    IMPORT_QUEUE_IDLE,
    IMPORT_QUEUE_MOVES,
    IMPORT_QUEUES
};

/* An import to run. The spans and the principal are borrowed. */
struct import_spec {
    uint64_t number;
    enum import_kind kind;
    struct span group;
    struct principal *principal; /* of the first request; may be NULL */
    struct span client_host;
    /* Requested topics in which the group lacks an offset, each followed by a NUL. The import must
     * fail if Kafka hides one of them from the gateway, or has that offset in an open transaction.
     */
    struct span topics;
    enum group_start start; /* of a group_move_request */
};

/* Callbacks of the offset sync. They must not reenter the coordinator. */
struct import_waits_observer {
    void (*import_queued)(void *ctx);
    /* The group has offsets to mirror or a pending transaction. Called only on the leader. */
    void (*group_changed)(void *ctx, const struct group *group);
    void *ctx;
};

/* Copies [observer]; NULL unregisters it. */
void import_waits_observe(struct coordinator *c, const struct import_waits_observer *observer);
/* Starts the queue's oldest waiting import and fills in [spec]. Returns false if there is none. */
bool import_waits_next(struct coordinator *c,
                       enum import_queue queue,
                       int64_t now_ms,
                       struct import_spec *spec);

#endif
