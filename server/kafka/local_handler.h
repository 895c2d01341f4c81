/* The handlers of the APIs in local.def, and the functions that they share. Only they and local.c
 * include this header. */
#ifndef SERVER_KAFKA_LOCAL_HANDLER_H
#define SERVER_KAFKA_LOCAL_HANDLER_H

#include <stdint.h>

#include "rpc/base/arena.h"
#include "rpc/base/span.h"
#include "rpc/kafka/schema.h"
#include "server/core/request/request.h"
#include "server/core/state/node.h"
#include "server/core/state/topic/topic.h"
#include "server/kafka/local.h"

enum {
    /* The leader epoch of every partition, on all nodes and for ever. Clients compare the epochs in
     * responses of different nodes. */
    LOCAL_LEADER_EPOCH = 0,

    /* FindCoordinator v4+: keys of one request that get an address. Further ones get
     * INVALID_REQUEST, because a key takes as little as three bytes in the request, but an address
     * takes many in the response. */
    LOCAL_COORDINATOR_KEYS_MAX = 10000,

    /* DescribeConfigs: resources of one request that are described. Further ones get
     * INVALID_REQUEST, because each takes about a microsecond. */
    LOCAL_RESOURCES_MAX = 5000,

    /* Produce: rejected partitions of one request that get the reason as a text. Further ones get
     * only the error code, for the same cause. */
    LOCAL_PRODUCE_TEXTS_MAX = 1000,
};

/* Handles one API. [req]->body is the decoded request, and [out] is zeroed. The response is built
 * in the request's arena. A handler counts steps with [req]->yield, and must not keep pointers into
 * the state across a yield or in the response (rpc/base/yield.h). */
typedef void local_handler(const struct local_context *ctx,
                           const struct request *req,
                           struct local_response *out);
#define LOCAL(key, name, needs) local_handler name##_handle;
#include "server/kafka/local.def"
#undef LOCAL

/* A node as advertised on one listener. */
struct local_broker {
    int32_t id;
    struct span host;
    int32_t port;
    struct span rack;
    /* Unreachable, and therefore not advertised, like a fenced broker in Kafka. Some clients would
     * retry a listed coordinator forever. */
    bool is_away;
};

/* The cluster as advertised on one listener. */
struct local_cluster {
    struct local_broker *brokers; /* the nodes that have this listener, sorted by id */
    int32_t brokers_count;
    int32_t *node_ids; /* all nodes, sorted by id: they are the replicas of every partition */
    int32_t nodes_count;
    int32_t *present_ids; /* reachable nodes; away_ids has the others */
    int32_t present_count;
    int32_t *away_ids;
    int32_t away_count;
    /* NULL: there is no known leader, or these clients cannot reach it. */
    const struct local_broker *leader;
    bool leader_lacks_listener;                 /* the reason why [leader] is NULL */
    const struct local_broker *possible_leader; /* see local_context; NULL: none */
};
void local_find_cluster(const struct local_context *ctx,
                        struct arena *arena,
                        struct local_cluster *cluster);

/* Returns [topic] if it is Roster's own and has this partition, and NULL if not. [topic] may be
 * NULL. */
const struct topic *local_topic_of(const struct topic *topic, int32_t partition);

/* R20 (follower responses): the error for an unknown topic or partition. Returns [retriable]
 * instead of [error] if the state may be stale: this node has not caught up, or knows no leader. */
int16_t local_not_found_error(const struct local_context *ctx, int16_t error, int16_t retriable);

/* The same for a partition that local_topic_of() did not find. On a gateway listener, Kafka's
 * partitions get NOT_LEADER_OR_FOLLOWER. */
int16_t local_partition_error(const struct local_context *ctx,
                              const struct topic *topic,
                              int16_t error);

/* Returns NONE or an authorization error. That error is fatal to most clients, so a node with
 * possibly stale ACLs returns [retriable]. Until it has caught up it allows only super users.
 * Counts steps, but does not yield. */
int16_t local_authorize(const struct local_context *ctx,
                        const struct request *req,
                        enum acl_operation operation,
                        enum acl_resource resource,
                        struct span name,
                        int16_t retriable);
/* For filtering lists: does not log denials. */
bool local_may_describe(const struct local_context *ctx,
                        const struct request *req,
                        struct span topic);
/* The authorized operations on the cluster; none without DESCRIBE. */
int32_t local_cluster_operations(const struct local_context *ctx, const struct request *req);

/* Checks the leader epoch that the client knows, as Kafka does. -1 means that it knows none. */
int16_t local_check_epoch(int32_t current_leader_epoch);

void local_hint(const struct local_context *ctx,
                const char *event,
                struct span key,
                const char *text);

#endif
