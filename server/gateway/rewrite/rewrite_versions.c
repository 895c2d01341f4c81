/* ApiVersions. Listeners and proxy endpoints advertise the same APIs, because some clients apply
 * one broker's response to all. Only the group APIs differ: an older Kafka must get no version that
 * it lacks, and must not limit Roster's groups. A listener responds from the replicated state. An
 * endpoint forwards the request, so that the broker sees the client's software name and can check
 * the target node (v5). */
#include "rpc/base/minmax.h"
#include "server/core/state/kafka_cluster.h"
#include "server/gateway/rewrite/rewrite_message.h"
#include "server/gateway/rewrite/routes.h"
#include "server/kafka/api_versions.h"

/* Sets [*out] to Kafka's version range. Returns false if Kafka lacks the API. Without a list,
 * assumes that Kafka supports everything. */
static bool find_upstream_range(const struct api_versions_response *upstream,
                                const struct route *route,
                                struct api_versions_response_api_key *out)
{
    *out = (struct api_versions_response_api_key){route->key, 0, route->max_version};
    for (int32_t i = 0; i < upstream->api_keys_count; i++) {
        if (upstream->api_keys[i].api_key == route->key) {
            *out = upstream->api_keys[i];
            return true;
        }
    }
    return upstream->api_keys == NULL;
}

/* A request that the gateway decodes needs a version that its codec has. */
static int16_t lowest_version(const struct route *route)
{
    const struct api *api = api_find(route->key);
    if (api != NULL && route->at_listener != ROUTE_PASS) {
        return api->min_version;
    }
    return routes_min_version(route);
}

/* Replaces Kafka's APIs and versions in the response with those that the gateway offers. */
static void restrict_versions(struct rewrite *rewrite, struct api_versions_response *response)
{
    size_t limit = 0;
    for (const struct route *route = NULL; (route = routes_next(route)) != NULL;) {
        limit++;
    }
    struct api_versions_response_api_key *keys = arena_alloc(rewrite->arena, limit * sizeof *keys);
    int32_t count = 0;
    for (const struct route *route = NULL; (route = routes_next(route)) != NULL;) {
        struct api_versions_response_api_key key = {route->key, 0, route->max_version};
        yield_steps(rewrite->req.yield, 1 + response->api_keys_count / 16);
        if (rewrite->is_at_endpoint || route->versions == ROUTE_VERSIONS_KAFKA) {
            if (!find_upstream_range(response, route, &key)) {
                continue;
            }
        }
        key.min_version = (int16_t)max(key.min_version, lowest_version(route));
        key.max_version = (int16_t)min(key.max_version, route->max_version);
        if (key.min_version <= key.max_version) {
            keys[count++] = key;
        }
    }
    response->api_keys = keys;
    response->api_keys_count = count;
}

static void fill_features(struct arena *arena,
                          const struct record_kafka_cluster *kafka,
                          struct api_versions_response *response)
{
    size_t count = (size_t)kafka->features_count;
    response->finalized_features_epoch = kafka->features_epoch;
    response->supported_features = arena_alloc(arena, count * sizeof *response->supported_features);
    response->finalized_features = arena_alloc(arena, count * sizeof *response->finalized_features);
    for (size_t i = 0; i < count; i++) {
        const struct record_kafka_feature *feature = &kafka->features[i];
        struct span name = arena_copy(arena, feature->name);
        response->supported_features[response->supported_features_count++] =
            (struct api_versions_response_supported_feature){name, feature->min_version,
                                                             feature->max_version};
        if (feature->level > 0) {
            response->finalized_features[response->finalized_features_count++] =
                (struct api_versions_response_finalized_feature){name, feature->level,
                                                                 feature->level};
        }
    }
}

/* Before v4, clients cannot parse a feature with minimum version 0. Kafka omits these too. */
static void drop_zero_based_features(struct api_versions_response *response)
{
    int32_t count = 0;
    for (int32_t i = 0; i < response->supported_features_count; i++) {
        if (response->supported_features[i].min_version > 0) {
            response->supported_features[count++] = response->supported_features[i];
        }
    }
    response->supported_features_count = count;
}

static void fill_from_state(struct rewrite *rewrite, struct api_versions_response *response)
{
    const struct kafka_cluster *cluster = kafka_cluster_of(rewrite->local.state);
    response->api_keys = NULL;
    response->api_keys_count = 0;
    if (cluster == NULL) {
        return;
    }
    const struct record_kafka_cluster *kafka = &cluster->record;
    response->api_keys_count = kafka->apis_count;
    response->api_keys =
        arena_alloc(rewrite->arena, (size_t)kafka->apis_count * sizeof *response->api_keys);
    for (int32_t i = 0; i < kafka->apis_count; i++) {
        const struct record_kafka_api *api = &kafka->apis[i];
        response->api_keys[i] =
            (struct api_versions_response_api_key){api->key, api->min_version, api->max_version};
    }
    fill_features(rewrite->arena, kafka, response);
    if (rewrite->req.api_version < 4) {
        drop_zero_based_features(response);
    }
}

static enum rewrite_step begin_at_endpoint(struct rewrite *rewrite)
{
    struct api_versions_request *request = rewrite->request;
    rewrite->local.memo->library = api_versions_library(request);
    if (request->node_id < CONFIG_GATEWAY_ALIAS_ID_MIN) {
        return rewrite_message_pass_request(rewrite);
    }
    /* The broker does not know its alias, and would respond with REBOOTSTRAP_REQUIRED. */
    request->node_id = -1;
    request->cluster_id = SPAN_NULL;
    return rewrite_message_forward(rewrite);
}

enum rewrite_step rewrite_versions_begin(struct rewrite *rewrite)
{
    if (rewrite->is_at_endpoint) {
        return begin_at_endpoint(rewrite);
    }
    /* A restarted node learns Kafka's cluster id as it catches up. Until then any id matches,
     * because REBOOTSTRAP_REQUIRED makes a Java consumer drop its metadata and rebalance. */
    struct api_versions_request *request = rewrite->request;
    if (span_is_null(rewrite->broker_map->cluster_id) && !span_is_null(request->cluster_id)) {
        request->cluster_id = span_from_cstr(rewrite->local.cluster_id);
    }
    struct api_versions_response *response = rewrite_message_local(rewrite, request);
    if (response != NULL && response->error_code == KAFKA_NONE) {
        fill_from_state(rewrite, response);
        restrict_versions(rewrite, response);
    }
    return rewrite_message_respond(rewrite, response);
}

enum rewrite_step rewrite_versions_end(struct rewrite *rewrite, struct span encoded)
{
    struct reader body = rewrite_message_body(rewrite, encoded).reader;
    if ((int16_t)reader_be16(&body) == KAFKA_UNSUPPORTED_VERSION) {
        rewrite->req.api_version = 0; /* KIP-511 */
    }
    struct api_versions_response *response = rewrite_message_decode(rewrite, encoded);
    if (response != NULL && response->error_code == KAFKA_NONE) {
        restrict_versions(rewrite, response);
    }
    return rewrite_message_respond(rewrite, response);
}
