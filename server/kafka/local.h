/* The APIs that any node serves from its own state, without the coordinator: discovery, metadata,
 * and the record APIs, for which every partition is empty. local.def lists them. */
#ifndef SERVER_KAFKA_LOCAL_H
#define SERVER_KAFKA_LOCAL_H

#include <stdint.h>

#include "rpc/base/span.h"
#include "rpc/kafka/client_info.h"
#include "server/core/limits.h"
#include "server/core/request/access.h"
#include "server/core/request/request.h"
#include "server/core/state/state.h"

struct local_context {
    const struct state *state;
    const struct coordinator_limits *limits;
    const struct access *access; /* NULL: authorization is off */
    const char *cluster_id;
    uint64_t node_id;
    uint64_t leader_id; /* 0: no known leader. It is node_id only while this node serves. */
    /* FindCoordinator names this node if no leader is known (cut_off.h). 0: none. */
    uint64_t possible_leader_id;
    bool has_caught_up; /* false: [state] may be stale */
    /* Added to a node id to form its broker id. 0: not a gateway listener. */
    int32_t id_base;
    /* Kafka is unavailable: Metadata includes its topics, without leaders. */
    bool is_kafka_fallback;
    struct span listener;     /* name of the client's listener */
    struct client_info *memo; /* of the client's connection */
    /* This node's registration; clients are told its addresses until the registry has them. NULL:
     * unknown. */
    const struct node *self;
    /* Whether a peer is reachable. NULL: all are. */
    bool (*is_reachable)(void *ctx, uint64_t node_id);
    void *reachable_ctx;
    /* Logs a hint about client misuse, rate-limited per [key], such as a topic name. */
    void (*hint)(void *ctx, const char *event, struct span key, const char *text);
    void *hint_ctx;
};

struct local_response {
    /* A struct <api>_response in the request's arena. NULL: close the connection after earlier
     * responses. */
    const void *response;
    /* A node that has not caught up closes the connection instead of responding. Set it if the
     * response implies that something does not exist. Clients act on that whatever the error code:
     * Java consumers drop the topic and rebalance. */
    bool needs_current_state;
    /* If positive, delays the response. Shutdown or a pipelined request ends the delay. */
    int32_t hold_ms;
};

/* Whether local_handle() serves this API. */
bool local_serves(int16_t api_key);
void local_handle(const struct local_context *ctx,
                  const struct request *req,
                  struct local_response *out);

#endif
