/* An asynchronous request of the gateway's own Kafka client, with retries.
 *
 *   struct kafka_request *req = kafka_request_new(kafka, API_Metadata);
 *   struct metadata_request *body = req->request;   fill it, allocating from req->arena
 *   req->min_version = 10;
 *   kafka_request_send_any(req, done, ctx);         done() reads req->response and frees req
 *
 * The highest common version is chosen at send time, so fill the fields of every version that you
 * allow. Encoding and decoding run as scheduler tasks.
 *
 * done() is called once, in a later loop iteration. Requests may be reordered, and a failed one may
 * still have taken effect. Errors other than UPSTREAM_ERROR_NO_BROKER are already logged, as are
 * authorization errors in the response. */
#ifndef SERVER_GATEWAY_CLIENT_KAFKA_REQUEST_H
#define SERVER_GATEWAY_CLIENT_KAFKA_REQUEST_H

#include "rpc/base/arena.h"
#include "rpc/kafka/api.h"
#include "server/gateway/client/kafka_client.h"

struct kafka_request {
    /* May be changed before sending. */
    void *request; /* preset to defaults; what it points to is borrowed */
    struct arena arena;
    int16_t min_version, max_version; /* default: all that the codec supports */
    int64_t timeout_ms;               /* for all attempts; default: gateway.request.timeout.ms */
    int64_t backoff_budget_ms;        /* total delay between attempts; default: unlimited */

    /* Results, valid from done() until kafka_request_free(). */
    enum upstream_error error;
    const void *response; /* NULL on error */
    int16_t version;
    int32_t broker_id;  /* the responder; -1: a bootstrap server */
    int32_t unanswered; /* attempts that were sent without a response, and may still take effect */
};

typedef void kafka_request_done(void *ctx, struct kafka_request *req);

struct kafka_request *kafka_request_new(struct kafka_client *kafka, enum api_key key);
/* May be called at any time, including from done(). Cancels a pending request silently. */
void kafka_request_free(struct kafka_request *req);

/* Sends to any broker, and retries on others. Fails early if all are failing. */
void kafka_request_send_any(struct kafka_request *req, kafka_request_done *done, void *ctx);
/* Sends to this broker without retries. Fails early if it is unreachable. */
void kafka_request_send(struct kafka_request *req,
                        int32_t broker_id,
                        kafka_request_done *done,
                        void *ctx);
/* Sends to Kafka's coordinator of [group], which is copied. Rediscovers the coordinator and retries
 * until the timeout after a disconnect, NOT_COORDINATOR, COORDINATOR_NOT_AVAILABLE or
 * COORDINATOR_LOAD_IN_PROGRESS. Fails with UPSTREAM_ERROR_DENIED if the gateway's user may not
 * describe the group. */
void kafka_request_send_coordinator(struct kafka_request *req,
                                    struct span group,
                                    kafka_request_done *done,
                                    void *ctx);

/* Whether it waits for a broker that is unresponsive, not merely busy. */
bool kafka_request_is_stalled(const struct kafka_request *req);

#endif
