/* DescribeConfigs. Roster describes its own topics, nodes and groups; Kafka describes the
 * rest. Broker configs that contain addresses are redacted as sensitive. */
#include <string.h>

#include "server/gateway/rewrite/group_configs.h"

/* Estimated response size per resource, without and with documentation. */
enum { RESOURCE_BYTES = 2048, DOCUMENTED_BYTES = 20480 };

static bool is_own(const struct rewrite *a, const void *item)
{
    const struct describe_configs_request_resource *resource = item;
    return rewrite_message_is_own_resource(a, resource->resource_type, resource->resource_name);
}

enum rewrite_step rewrite_configs_begin(struct rewrite *a)
{
    struct describe_configs_request *request = a->request;
    struct rewrite_items taken = rewrite_message_split(a, REWRITE_ITEMS(request->resources),
                                                       &request->resources_count, is_own);
    a->expected_bytes = (size_t)request->resources_count *
                        (request->include_documentation ? DOCUMENTED_BYTES : RESOURCE_BYTES);
    if (taken.count == 0) {
        return rewrite_message_pass_request(a);
    }
    struct describe_configs_request *own = a->own = arena_alloc(a->arena, sizeof *own);
    *own = *request;
    own->resources = taken.at;
    own->resources_count = taken.count;
    return request->resources_count > 0 ? rewrite_message_forward(a)
                                        : rewrite_message_respond(a, rewrite_message_local(a, own));
}

/* Matches suffixes, to cover configs with a listener or plugin prefix. */
static bool is_address(struct span name)
{
    static const char *const endings[] = {"listeners",     "bootstrap.servers",
                                          "quorum.voters", "initial.controllers",
                                          "host.name",     "zookeeper.connect"};
    for (size_t i = 0; i < sizeof endings / sizeof endings[0]; i++) {
        size_t len = strlen(endings[i]);
        if (name.len >= len && memcmp(name.data + name.len - len, endings[i], len) == 0) {
            return true;
        }
    }
    return false;
}

static bool leaks_address(const struct rewrite *a, struct span value)
{
    return !span_is_null(value) && span_is_null(rewrite_message_redact(a, value));
}

static void redact(const struct rewrite *a, struct describe_configs_response_config *config)
{
    bool is_redacted = leaks_address(a, config->value) || is_address(config->name);
    for (int32_t i = 0; i < config->synonyms_count; i++) {
        is_redacted = is_redacted || leaks_address(a, config->synonyms[i].value);
    }
    if (is_redacted) {
        config->value = SPAN_NULL;
        config->is_sensitive = true;
        for (int32_t i = 0; i < config->synonyms_count; i++) {
            config->synonyms[i].value = SPAN_NULL;
        }
    }
}

static bool names_type(const struct rewrite *a, int8_t type)
{
    const struct describe_configs_request *request = a->request;
    bool names = false;
    for (int32_t i = 0; i < request->resources_count; i++) {
        names |= request->resources[i].resource_type == type;
        yield_steps(a->req.yield, 1);
    }
    return names;
}

enum rewrite_step rewrite_configs_end(struct rewrite *a, struct span encoded)
{
    bool names_group = names_type(a, REWRITE_GROUP);
    if (a->own == NULL && !names_group && !names_type(a, REWRITE_BROKER)) {
        return rewrite_message_pass_response(a, encoded);
    }
    struct describe_configs_response *response = rewrite_message_decode(a, encoded);
    if (response == NULL || (names_group && !a->local.has_caught_up)) {
        return REWRITE_CLOSE;
    }
    for (int32_t i = 0; i < response->results_count; i++) {
        struct describe_configs_response_result *result = &response->results[i];
        result->error_message = rewrite_message_redact(a, result->error_message);
        for (int32_t k = 0; result->resource_type == REWRITE_BROKER && k < result->configs_count;
             k++) {
            yield_steps(a->req.yield, 1);
            redact(a, &result->configs[k]);
        }
    }
    group_configs_describe(a, response);
    if (a->own != NULL) {
        const struct describe_configs_response *own = rewrite_message_local(a, a->own);
        if (own == NULL) {
            return REWRITE_CLOSE;
        }
        response->results =
            rewrite_message_join(a, REWRITE_ITEMS(response->results), REWRITE_ITEMS(own->results));
        response->results_count += own->results_count;
    }
    return rewrite_message_respond(a, response);
}
