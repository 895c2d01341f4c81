#include "server/gateway/metadata/fan_out.h"

#include "rpc/base/memory.h"

void fan_out_stop(struct fan_out *fan_out)
{
    for (int32_t i = 0; i < fan_out->count; i++) {
        kafka_request_free(fan_out->requests[i]);
    }
    free(fan_out->requests);
    *fan_out = (struct fan_out){0};
}

static void on_response(void *ctx, struct kafka_request *req)
{
    struct fan_out *fan_out = ctx;
    if (req->response != NULL) {
        fan_out->callbacks->responded(fan_out->ctx, req->broker_id, req->response);
    }
    fan_out->left--;
    if (fan_out->left == 0) {
        /* The callback must find the fan-out idle. */
        struct fan_out ended = *fan_out;
        fan_out_stop(fan_out);
        ended.callbacks->ended(ended.ctx, ended.count);
    }
}

static struct kafka_request *add(struct fan_out *fan_out,
                                 struct kafka_client *kafka,
                                 const struct fan_out_params *params)
{
    struct kafka_request *req = kafka_request_new(kafka, fan_out->callbacks->key);
    req->request = params->request;
    req->min_version = params->min_version;
    req->timeout_ms = params->timeout_ms;
    fan_out->left++;
    fan_out->requests[fan_out->count++] = req;
    return req;
}

void fan_out_begin(struct fan_out *fan_out,
                   struct kafka_client *kafka,
                   const struct kafka_cluster *known,
                   const struct fan_out_params *params,
                   const struct fan_out_callbacks *callbacks,
                   void *ctx)
{
    int32_t brokers = known == NULL ? 0 : known->record.brokers_count;
    *fan_out = (struct fan_out){.callbacks = callbacks, .ctx = ctx};
    fan_out->requests = memory_new(((size_t)brokers + 1) * sizeof *fan_out->requests);
    for (int32_t i = 0; i < brokers; i++) {
        if (known->record.brokers[i].is_listed) {
            struct kafka_request *req = add(fan_out, kafka, params);
            kafka_request_send(req, known->record.brokers[i].id, on_response, fan_out);
        }
    }
    if (fan_out->count == 0) {
        struct kafka_request *req = add(fan_out, kafka, params);
        kafka_request_send_any(req, on_response, fan_out);
    }
}
