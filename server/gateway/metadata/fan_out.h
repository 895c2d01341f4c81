/* Sends one request to all listed brokers in parallel. A zeroed struct is idle. */
#ifndef SERVER_GATEWAY_METADATA_FAN_OUT_H
#define SERVER_GATEWAY_METADATA_FAN_OUT_H

#include "server/core/state/kafka_cluster.h"
#include "server/gateway/client/kafka_request.h"

struct fan_out_callbacks {
    enum api_key key;
    /* Called for each response. Failures are not reported. */
    void (*responded)(void *ctx, int32_t broker_id, const void *response);
    /* Called when all [asked] brokers have responded or failed. The fan-out is idle again. */
    void (*ended)(void *ctx, int32_t asked);
};

struct fan_out {
    struct kafka_request **requests; /* NULL: idle */
    int32_t count, left;
    const struct fan_out_callbacks *callbacks;
    void *ctx;
};

struct fan_out_params {
    void *request; /* borrowed until the end */
    int16_t min_version;
    int64_t timeout_ms;
};

/* If no broker is listed or [known] is NULL, sends to one of gateway.bootstrap.servers. */
void fan_out_begin(struct fan_out *fan_out,
                   struct kafka_client *kafka,
                   const struct kafka_cluster *known,
                   const struct fan_out_params *params,
                   const struct fan_out_callbacks *callbacks,
                   void *ctx);
/* Cancels all requests without callbacks. */
void fan_out_stop(struct fan_out *fan_out);

static inline bool fan_out_is_idle(const struct fan_out *fan_out)
{
    return fan_out->requests == NULL;
}

#endif
