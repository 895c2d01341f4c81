/* Rewrites one request and its response (any action but ROUTE_LOCAL). It produces
 * the request for the broker, if any, and the response for the client. No clock or I/O. It may
 * yield, and keeps no pointer into the replicated state when it does. */
#ifndef SERVER_GATEWAY_REWRITE_REWRITE_H
#define SERVER_GATEWAY_REWRITE_REWRITE_H

#include "rpc/base/buf.h"
#include "rpc/kafka/api.h"
#include "rpc/kafka/frame.h"
#include "server/gateway/rewrite/broker_map.h"
#include "server/gateway/rewrite/rewrite_heartbeat.h"
#include "server/kafka/local.h"

enum rewrite_step {
    REWRITE_CLOSE,   /* close the connection without a response */
    REWRITE_FORWARD, /* send [out] to a broker, then call rewrite_end() */
    REWRITE_RESPOND, /* send [out] to the client */
    REWRITE_PASS,    /* at an endpoint: proxy the request and its response like ROUTE_PASS */
    REWRITE_CALL, /* submit [call] to the coordinator, set [call_response], then call rewrite_end()
                   */
};

/* Optional callbacks for unknown topics and brokers in a response. Topic ids are zero before
 * Metadata v10. Broker -1 means a response from another cluster. */
struct rewrite_hooks {
    void (*topic)(void *ctx, struct span name, const struct uuid *id, int32_t partitions);
    void (*broker)(void *ctx, int32_t id);
    void (*deleted)(void *ctx, struct span ids); /* topics; an array of struct uuid */
    void *ctx;
};

struct rewrite {
    /* Set by the caller, which may update the first three before rewrite_end(). */
    struct local_context local;
    const struct broker_map *broker_map;
    int64_t wall_ms;
    const struct config *config;
    size_t listener; /* index into config->listener */
    bool is_at_endpoint;
    struct principal *principal; /* NULL: not authenticated yet */
    struct rewrite_hooks hooks;
    struct span frame; /* the request, with its prefix */
    struct arena *arena;
    struct heartbeat_state heartbeat; /* at an endpoint; keep it for the next request */

    /* Results. */
    struct buf out;        /* a frame with its prefix; the caller empties and frees it */
    struct buf scratch;    /* the caller frees this, too */
    size_t expected_bytes; /* FORWARD: estimated response size, if it may be large */
    int16_t error;         /* RESPOND: the first error code, if decoded */
    const char *fault;     /* CLOSE: why the request is invalid, or NULL */
    struct request call;   /* CALL: key, body and principal; must not point into [frame] */
    const void *call_response;
    /* RESPOND: delay the response for at most this long, while that group is moving. */
    int32_t delay_ms;
    struct span moving_group;

    /* Private. */
    struct request_header header;
    const struct api *api; /* NULL: no schema in rpc/ */
    struct request req;
    void *request;   /* decoded */
    void *own;       /* the part of the request that Roster serves, or NULL */
    uint64_t index;  /* of the state, when a DeleteTopics arrived */
    bool is_leaving; /* the group was leaving Kafka when the request arrived */
};

enum rewrite_step rewrite_begin(struct rewrite *rewrite, struct yield *yield);
/* [encoded] is the broker's frame, or null if it did not respond. May ask for a further step. */
enum rewrite_step rewrite_end(struct rewrite *rewrite, struct span encoded, struct yield *yield);

#endif
