#include "server/gateway/rewrite/rewrite.h"

#include "rpc/base/ensure.h"
#include "server/gateway/rewrite/rewrite_message.h"
#include "server/gateway/rewrite/routes.h"
#include "server/kafka/api_versions.h"

struct handler {
    rewrite_request_fn *begin;
    rewrite_response_fn *end;
};

/* Covers every REWRITE and GROUP row of routes.def. */
static struct handler handler_of(enum route_action action, int16_t key)
{
    if (action == ROUTE_GROUP) {
        return api_find(key) != NULL
                   ? (struct handler){rewrite_groups_begin, rewrite_groups_end}
                   : (struct handler){rewrite_redirect_begin, rewrite_redirect_end};
    }
    switch (key) {
        case API_ListGroups:
            return (struct handler){rewrite_message_pass_request, rewrite_groups_list_end};
        case API_ApiVersions:
            return (struct handler){rewrite_versions_begin, rewrite_versions_end};
        case API_Metadata:
            return (struct handler){rewrite_metadata_begin, rewrite_metadata_end};
        case API_FindCoordinator:
            return (struct handler){rewrite_coordinator_begin, rewrite_coordinator_end};
        case API_DescribeCluster:
            return (struct handler){rewrite_cluster_begin, rewrite_cluster_end};
        case API_DescribeConfigs:
            return (struct handler){rewrite_configs_begin, rewrite_configs_end};
        case REWRITE_ALTER_CONFIGS:
        case REWRITE_INCREMENTAL_ALTER_CONFIGS:
            return (struct handler){rewrite_alter_begin, rewrite_alter_end};
        case REWRITE_LIST_CONFIG_RESOURCES:
            return (struct handler){rewrite_message_pass_request, rewrite_resources_end};
        default:
            ensure(key == API_CreateTopics || key == API_DeleteTopics ||
                   key == API_CreatePartitions);
            return (struct handler){rewrite_topics_begin, rewrite_topics_end};
    }
}

static enum route_action action_of(const struct rewrite *a)
{
    return a->is_at_endpoint ? routes_at_endpoint(a->header.api_key, a->header.api_version)
                             : routes_at_listener(a->header.api_key, a->header.api_version);
}

static enum rewrite_step reject(struct rewrite *a, const char *fault)
{
    a->fault = fault;
    return REWRITE_CLOSE;
}

enum rewrite_step rewrite_begin(struct rewrite *a, struct yield *yield)
{
    struct reader body = reader_of(a->frame);
    reader_take(&body, FRAME_PREFIX_BYTES);
    enum codec_error error = frame_read_header(&body, &a->header, &a->api);
    a->req = (struct request){.api_key = a->header.api_key,
                              .api_version = a->header.api_version,
                              .client_id = a->header.client_id,
                              .principal = a->principal,
                              .arena = a->arena,
                              .yield = yield};
    enum route_action action = action_of(a);
    if (error == CODEC_MALFORMED || error == CODEC_LIMIT) {
        return reject(a, codec_error_name(error));
    }
    if (action == ROUTE_CLOSE || action == ROUTE_LOCAL) {
        return reject(a, "not-served");
    }
    if (a->principal == NULL && a->header.api_key != API_ApiVersions) {
        return reject(a, "not-logged-in");
    }
    if (action == ROUTE_PASS) {
        return rewrite_message_pass_request(a);
    }
    if (error == CODEC_UNSUPPORTED_VERSION && a->header.api_key == API_ApiVersions) {
        a->req.api_version = 0;
        return rewrite_message_respond(a, api_versions_unsupported(&a->req));
    }
    if (error == CODEC_OK) {
        const struct kafka_schema *schema = a->api->request();
        a->req.body = a->request = arena_alloc(a->arena, schema->size);
        error =
            codec_decode_yielding(schema, a->req.api_version, &body, a->arena, a->request, yield);
    }
    if (error != CODEC_OK && error != CODEC_UNKNOWN_API) {
        return reject(a, codec_error_name(error));
    }
    return action == ROUTE_DECLINE ? rewrite_decline(a)
                                   : handler_of(action, a->header.api_key).begin(a);
}

enum rewrite_step rewrite_end(struct rewrite *a, struct span encoded, struct yield *yield)
{
    struct reader head = reader_of(encoded);
    reader_take(&head, FRAME_PREFIX_BYTES);
    if ((int32_t)reader_be32(&head) != a->header.correlation_id || reader_is_failed(&head)) {
        encoded = SPAN_NULL;
    }
    a->req.yield = yield;
    return action_of(a) == ROUTE_PASS ? rewrite_message_pass_response(a, encoded)
                                      : handler_of(action_of(a), a->header.api_key).end(a, encoded);
}
