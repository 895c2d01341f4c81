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
        /* rpc/ has no schemas for the APIs of share and streams groups. */
        if (api_find(key) == NULL) {
            return (struct handler){rewrite_redirect_begin, rewrite_redirect_end};
        }
        return (struct handler){rewrite_groups_begin, rewrite_groups_end};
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

static enum route_action action_of(const struct rewrite *rewrite)
{
    if (rewrite->is_at_endpoint) {
        return routes_at_endpoint(rewrite->header.api_key, rewrite->header.api_version);
    }
    return routes_at_listener(rewrite->header.api_key, rewrite->header.api_version);
}

static enum rewrite_step reject(struct rewrite *rewrite, const char *fault)
{
    rewrite->fault = fault;
    return REWRITE_CLOSE;
}

enum rewrite_step rewrite_begin(struct rewrite *rewrite, struct yield *yield)
{
    struct reader body = reader_of(rewrite->frame);
    reader_take(&body, FRAME_PREFIX_BYTES);
    enum codec_error error = frame_read_header(&body, &rewrite->header, &rewrite->api);
    rewrite->req = (struct request){.api_key = rewrite->header.api_key,
                                    .api_version = rewrite->header.api_version,
                                    .client_id = rewrite->header.client_id,
                                    .principal = rewrite->principal,
                                    .arena = rewrite->arena,
                                    .yield = yield};

    enum route_action action = action_of(rewrite);
    if (error == CODEC_MALFORMED || error == CODEC_LIMIT) {
        return reject(rewrite, codec_error_name(error));
    }
    if (action == ROUTE_CLOSE || action == ROUTE_LOCAL) {
        return reject(rewrite, "not-served");
    }
    if (rewrite->principal == NULL && rewrite->header.api_key != API_ApiVersions) {
        return reject(rewrite, "not-logged-in");
    }
    if (action == ROUTE_PASS) {
        return rewrite_message_pass_request(rewrite);
    }
    if (error == CODEC_UNSUPPORTED_VERSION && rewrite->header.api_key == API_ApiVersions) {
        rewrite->req.api_version = 0; /* which every client can read (KIP-511) */
        return rewrite_message_respond(rewrite, api_versions_unsupported(&rewrite->req));
    }

    /* An API without a schema stays encoded, and its handler reads it with wire.h. */
    if (error == CODEC_OK) {
        const struct kafka_schema *schema = rewrite->api->request();
        rewrite->request = arena_alloc(rewrite->arena, schema->size);
        rewrite->req.body = rewrite->request;
        error = codec_decode_yielding(schema, rewrite->req.api_version, &body, rewrite->arena,
                                      rewrite->request, yield);
    }
    if (error != CODEC_OK && error != CODEC_UNKNOWN_API) {
        return reject(rewrite, codec_error_name(error));
    }
    if (action == ROUTE_DECLINE) {
        return rewrite_decline(rewrite);
    }
    return handler_of(action, rewrite->header.api_key).begin(rewrite);
}

enum rewrite_step rewrite_end(struct rewrite *rewrite, struct span encoded, struct yield *yield)
{
    struct reader head = reader_of(encoded);
    reader_take(&head, FRAME_PREFIX_BYTES);
    int32_t correlation_id = (int32_t)reader_be32(&head);
    /* A response to another request counts as none. */
    if (correlation_id != rewrite->header.correlation_id || reader_is_failed(&head)) {
        encoded = SPAN_NULL;
    }
    rewrite->req.yield = yield;
    enum route_action action = action_of(rewrite);
    if (action == ROUTE_PASS) {
        return rewrite_message_pass_response(rewrite, encoded);
    }
    return handler_of(action, rewrite->header.api_key).end(rewrite, encoded);
}
