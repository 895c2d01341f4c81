/* Keeps the replicated copy of Kafka's metadata (struct kafka_cluster and the topics) current. Only
 * the leader refreshes it (refresher.h), since several writers would undo each other's updates. The
 * leader also polls log end offsets (log_ends.h), and every node reports the brokers that it cannot
 * serve (reachability.h). */
#ifndef SERVER_GATEWAY_METADATA_METADATA_SYNC_H
#define SERVER_GATEWAY_METADATA_METADATA_SYNC_H

#include "rpc/kafka/uuid.h"
#include "server/gateway/client/kafka_client.h"
#include "server/gateway/metadata/hidden_topics.h"

struct metadata_sync;
struct topic;

struct metadata_sync *metadata_sync_new(struct server *server, struct kafka_client *kafka);
/* Call after closing the Raft log and before freeing the client. The loop must run once more. */
void metadata_sync_free(struct metadata_sync *sync);

/* ---- Notifications. They are cheap and run no callbacks. ---- */

/* Report a topic or broker seen in a response from Kafka. If it is new, the leader refreshes early.
 * Followers do nothing: the leader learns of a topic from the first subscription or commit. */
void metadata_sync_report_topic(struct metadata_sync *sync,
                                struct span name,
                                struct uuid uuid,
                                int32_t partitions);
void metadata_sync_report_broker(struct metadata_sync *sync, int32_t broker_id);
/* Reports topics whose deletion Kafka has confirmed, as an array of struct uuid. The leader drops
 * them at once. If the report is lost on its way there, deletion_check.h finds them later. */
void metadata_sync_report_deleted(struct metadata_sync *sync, struct span ids);
/* Reports that this node cannot listen on a broker's port, or has recovered. */
void metadata_sync_cannot_serve(struct metadata_sync *sync, int32_t broker_id, bool is_unserved);
/* Call at shutdown, so that other nodes stop advertising this node's endpoints. */
void metadata_sync_withdraw(struct metadata_sync *sync);

/* ---- Waiting for a refresh ---- */

/* Asks for an early refresh, and returns the number of the first that begins after this call.
 * Returns 0 if it is not worth waiting for: this node does not lead, or its last refresh failed. */
uint64_t metadata_sync_request_refresh(struct metadata_sync *sync);
/* False once that refresh has ended, any refresh has failed, or this node has stopped leading. If
 * it finds a recreated topic, up to two more refreshes are awaited. */
bool metadata_sync_is_refresh_pending(const struct metadata_sync *sync, uint64_t number);

/* ---- Status ---- */

struct metadata_sync_counters {
    uint64_t refreshes, refreshes_failed;
    uint64_t topics_learned, topics_dropped;
};

/* The result of the last refresh. */
enum metadata_sync_problem {
    METADATA_SYNC_OK,
    METADATA_SYNC_NOT_YET,       /* not the leader, or the first refresh is running */
    METADATA_SYNC_NO_RESPONSE,   /* see metadata_sync_status.error */
    METADATA_SYNC_OTHER_CLUSTER, /* the cluster id differs from the stored one */
    METADATA_SYNC_UNSUPPORTED,   /* the broker list is invalid or exceeds a limit */
    METADATA_SYNC_NOT_WRITTEN,   /* the changes were not committed */
};
/* The identifier for logs and JSON, and advice for the operator. */
const char *metadata_sync_problem_name(enum metadata_sync_problem problem);
const char *metadata_sync_problem_remedy(enum metadata_sync_problem problem);

struct metadata_sync_status {
    enum metadata_sync_problem problem;
    enum upstream_error error;
    int64_t refreshed_ms;        /* wall time of the last success in this term; -1: none */
    struct hidden_topics hidden; /* as of that refresh */
    bool is_replacing;           /* that refresh found a recreated topic, and did not add it */
    struct metadata_sync_counters counters;
};
/* Valid until the next loop iteration. */
const struct metadata_sync_status *metadata_sync_status(const struct metadata_sync *sync);

/* A partition's log start and end offsets. Both are -1 if the topic is not polled or the
 * cached values are stale. On a follower, reading them starts polling for a while. */
struct metadata_sync_bounds {
    int64_t start, end;
};
struct metadata_sync_bounds metadata_sync_bounds(struct metadata_sync *sync,
                                                 const struct topic *topic,
                                                 int32_t partition);
/* Polls a topic for a while even if it has no committed offsets. Accepts NULL and any topic. */
void metadata_sync_watch(struct metadata_sync *sync, const struct topic *topic);

#endif
