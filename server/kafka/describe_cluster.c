/* DescribeCluster (60), v0-2.
 *
 * Version notes
 *   v1  endpoint type: only brokers are described. Controllers (2) are rejected, as by any broker
 *   v2  on request, fenced brokers are also listed. These are the nodes that are away */
#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "server/kafka/local_handler.h"

enum endpoint_type { ENDPOINT_BROKERS = 1, ENDPOINT_CONTROLLERS = 2 };

static void reject(int8_t endpoint_type, struct describe_cluster_response *response)
{
    if (endpoint_type == ENDPOINT_CONTROLLERS) {
        response->error_code = KAFKA_MISMATCHED_ENDPOINT_TYPE;
        response->error_message = SPAN_LITERAL("This listener describes brokers, not controllers.");
    } else {
        response->error_code = KAFKA_UNSUPPORTED_ENDPOINT_TYPE;
        response->error_message = SPAN_LITERAL("Unknown endpoint type.");
    }
}

static void describe(const struct local_context *ctx,
                     struct arena *arena,
                     bool with_fenced,
                     struct describe_cluster_response *response)
{
    struct local_cluster cluster;
    local_find_cluster(ctx, arena, &cluster);
    response->controller_id = cluster.leader == NULL ? -1 : cluster.leader->id;
    response->brokers =
        codec_new(arena, describe_cluster_response_broker_schema(), cluster.brokers_count);
    for (int32_t i = 0; i < cluster.brokers_count; i++) {
        const struct local_broker *broker = &cluster.brokers[i];
        if (broker->is_away && !with_fenced) {
            continue;
        }
        response->brokers[response->brokers_count++] = (struct describe_cluster_response_broker){
            .broker_id = broker->id,
            .host = broker->host,
            .port = broker->port,
            .rack = broker->rack,
            .is_fenced = broker->is_away,
        };
    }
}

void describe_cluster_handle(const struct local_context *ctx,
                             const struct request *req,
                             struct local_response *out)
{
    const struct describe_cluster_request *request = req->body;
    struct describe_cluster_response *response =
        codec_new(req->arena, describe_cluster_response_schema(), 1);
    response->cluster_id = span_from_cstr(ctx->cluster_id);
    response->endpoint_type = request->endpoint_type;
    if (request->include_cluster_authorized_operations) {
        response->cluster_authorized_operations = local_cluster_operations(ctx, req);
    }
    if (request->endpoint_type == ENDPOINT_BROKERS) {
        describe(ctx, req->arena, request->include_fenced_brokers, response);
    } else {
        reject(request->endpoint_type, response);
    }
    out->response = response;
}
