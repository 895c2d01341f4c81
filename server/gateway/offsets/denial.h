/* Reports the permissions that Kafka denies the gateway's own user. A client has its own
 * permissions, and mostly just waits or retries, so only the operator can be told.
 *
 * A denial is logged as kafka_denied, explains the task's next warning, and is kept for the doctor.
 * Whatever was denied is retried, so a denial that Kafka does not repeat expires. */
#ifndef SERVER_GATEWAY_OFFSETS_DENIAL_H
#define SERVER_GATEWAY_OFFSETS_DENIAL_H

#include "rpc/base/buf.h"

struct config;
struct offset_sync;
struct sync_task;

/* A denied Describe counts as a denied Read. The gateway needs both, and Read implies Describe. */
enum denial_kind {
    DENIAL_READ_TOPIC,
    DENIAL_READ_GROUP,
    DENIAL_DELETE_GROUP,
    DENIAL_WRITE_TRANSACTIONAL_ID,
};

/* A group's last denial. */
struct denial {
    enum denial_kind kind;
    struct buf name;  /* of the resource */
    struct buf grant; /* the command; empty if no command can name the resource */
    int64_t until_ms; /* monotonic; 0: there was none */
};

void denial_close(struct denial *denial);
/* In the words of kafka-acls.sh. */
const char *denial_operation(enum denial_kind kind);
const char *denial_resource(enum denial_kind kind);
/* The gateway's user in Kafka. NULL: Kafka derives it from a token or a certificate. */
const char *denial_user(const struct config *config);

/* Call it only for an authorization error in the response to the task's last request. */
void denial_report(struct sync_task *task, enum denial_kind kind, struct span name);
/* NULL: the group has no recent denial. Valid until the next loop iteration. */
const struct denial *denial_find(const struct offset_sync *sync, struct span group);
/* Adds the group's recent denial to task->caveat. A dry run writes nothing, and so meets none. */
void denial_add_caveat(struct sync_task *task);

/* Makes the group's next round ask Kafka about a subscribed topic that Roster does not know. Where
 * Roster assigns, no member gets its partitions, so no request of theirs would reveal a denial. */
void denial_suspect_topic(struct offset_sync *sync, struct span group, struct span topic);
/* Asks Kafka about the group's suspected topics. May yield. */
void denial_probe_suspects(struct sync_task *task);

#endif
