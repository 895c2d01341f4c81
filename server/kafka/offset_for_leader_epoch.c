/* OffsetForLeaderEpoch (23), v2-4.
 *
 * Version notes
 *   v3  the id of the replica that asks, which changes nothing here
 *   v4  flexible fields
 *
 * Consumers send this when they resume from a commit that carries a leader epoch. There is only one
 * epoch, and nothing was ever truncated. So its end is above every position, and no client resets
 * its position. A commit may carry a higher epoch, since clients choose it freely; the response is
 * the same. The request names no position, so any node can respond. */
#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "server/kafka/local_handler.h"

static void fill_partition(const struct local_context *ctx,
                           const struct topic *topic,
                           const struct offset_for_leader_epoch_request_partition *asked,
                           struct offset_for_leader_epoch_response_partition *out)
{
    if (local_topic_of(topic, asked->partition) == NULL) {
        out->error_code = local_partition_error(ctx, topic, KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
        return;
    }
    out->error_code = local_check_epoch(asked->current_leader_epoch);
    if (out->error_code == KAFKA_NONE && asked->leader_epoch >= LOCAL_LEADER_EPOCH) {
        out->leader_epoch = LOCAL_LEADER_EPOCH;
        out->end_offset = INT64_MAX;
    }
}

static int16_t authorize(const struct local_context *ctx,
                         const struct request *req,
                         struct span topic)
{
    /* As in Kafka, the permission that brokers have for replication covers all topics. */
    bool has_cluster_action = access_allows(ctx->access, req->principal, ACL_CLUSTER_ACTION,
                                            ACL_CLUSTER, ACL_CLUSTER_NAME);
    if (has_cluster_action && ctx->has_caught_up) {
        return KAFKA_NONE;
    }
    return local_authorize(ctx, req, ACL_DESCRIBE, ACL_TOPIC, topic, KAFKA_NOT_LEADER_OR_FOLLOWER);
}

static void fill_topic(const struct local_context *ctx,
                       const struct request *req,
                       const struct offset_for_leader_epoch_request_topic *asked,
                       struct offset_for_leader_epoch_response_topic *out)
{
    int16_t denial = authorize(ctx, req, asked->topic);
    out->topic = asked->topic;
    out->partitions_count = asked->partitions_count;
    out->partitions =
        codec_new_yielding(req->arena, offset_for_leader_epoch_response_partition_schema(),
                           asked->partitions_count, req->yield);

    const struct topic *topic = NULL;
    for (int32_t p = 0; p < asked->partitions_count; p++) {
        /* A yield invalidates pointers into the state. */
        bool has_yielded = yield_steps(req->yield, 1);
        if (p == 0 || has_yielded) {
            topic = state_topic(ctx->state, asked->topic);
        }

        out->partitions[p].partition = asked->partitions[p].partition;
        out->partitions[p].error_code = denial;
        if (denial == KAFKA_NONE) {
            fill_partition(ctx, topic, &asked->partitions[p], &out->partitions[p]);
        }
    }
}

void offset_for_leader_epoch_handle(const struct local_context *ctx,
                                    const struct request *req,
                                    struct local_response *out)
{
    const struct offset_for_leader_epoch_request *request = req->body;
    struct offset_for_leader_epoch_response *response =
        codec_new(req->arena, offset_for_leader_epoch_response_schema(), 1);
    response->topics =
        codec_new_yielding(req->arena, offset_for_leader_epoch_response_topic_schema(),
                           request->topics_count, req->yield);
    response->topics_count = request->topics_count;
    for (int32_t i = 0; i < request->topics_count; i++) {
        fill_topic(ctx, req, &request->topics[i], &response->topics[i]);
    }
    out->response = response;
}
