/* Produce (0), v0-13: is served only to be rejected with a reason.
 *
 * Version notes
 *   v0   is advertised because old librdkafka looks for it before it consumes in groups
 *   v8   has a text for each partition, which says the reason. Before, there is only the error code
 *   v13  topics by id
 *
 * Clients do not retry after this error code. A producer with acks=0 expects no response. Its
 * connection is closed, since there is no other way to tell it anything. */
#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "server/kafka/local_handler.h"

static const char reason[] =
    "Roster coordinates consumer groups and stores no records: produce to the system that holds "
    "the data.";

/* Returns the error that takes precedence over POLICY_VIOLATION, or NONE. */
static int16_t authorize(const struct local_context *ctx,
                         const struct request *req,
                         const struct produce_request_topic *asked)
{
    const struct topic *topic;
    if (req->api_version >= 13) {
        topic = state_topic_by_uuid(ctx->state, &asked->topic_id);
    } else {
        topic = state_topic(ctx->state, asked->name);
    }

    bool is_gateway = ctx->id_base != 0;
    bool is_own_topic = topic != NULL && !topic->is_upstream;
    if (is_gateway && !is_own_topic) {
        return KAFKA_NOT_LEADER_OR_FOLLOWER; /* a broker of Kafka takes these records */
    }
    return local_authorize(ctx, req, ACL_WRITE, ACL_TOPIC,
                           topic != NULL ? topic->name : asked->name, KAFKA_NOT_LEADER_OR_FOLLOWER);
}

static void reject_topic(const struct local_context *ctx,
                         const struct request *req,
                         const struct produce_request_topic *asked,
                         int32_t *texts_left,
                         struct produce_response_topic *out)
{
    int16_t denial = authorize(ctx, req, asked);
    out->name = asked->name;
    out->topic_id = asked->topic_id;
    out->partition_responses_count = asked->partition_data_count;
    out->partition_responses = codec_new_yielding(req->arena, produce_response_partition_schema(),
                                                  asked->partition_data_count, req->yield);
    for (int32_t p = 0; p < asked->partition_data_count; p++) {
        yield_steps(req->yield, 1);
        struct produce_response_partition *partition = &out->partition_responses[p];
        partition->index = asked->partition_data[p].index;
        partition->error_code = denial != KAFKA_NONE ? denial : KAFKA_POLICY_VIOLATION;
        partition->base_offset = -1;
        if (*texts_left > 0) {
            partition->error_message = span_from_cstr(reason);
            *texts_left -= 1;
        }
    }
}

void produce_handle(const struct local_context *ctx,
                    const struct request *req,
                    struct local_response *out)
{
    const struct produce_request *request = req->body;
    local_hint(ctx, "produce_rejected", req->client_id, reason);
    if (request->acks == 0) {
        return; /* no response is expected, so only closing the connection can tell the client */
    }

    struct produce_response *response = codec_new(req->arena, produce_response_schema(), 1);
    response->responses = codec_new_yielding(req->arena, produce_response_topic_schema(),
                                             request->topic_data_count, req->yield);
    response->responses_count = request->topic_data_count;
    int32_t texts_left = LOCAL_PRODUCE_TEXTS_MAX;
    for (int32_t i = 0; i < request->topic_data_count; i++) {
        reject_topic(ctx, req, &request->topic_data[i], &texts_left, &response->responses[i]);
    }
    out->response = response;
}
