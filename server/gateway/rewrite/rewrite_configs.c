/* DescribeConfigs. Roster describes its own topics, nodes and groups; Kafka describes the
 * rest. Broker configs that contain addresses are redacted as sensitive. */
#include <string.h>

#include "server/gateway/rewrite/group_configs.h"

/* Estimated response size per resource, without and with documentation. */
enum { RESOURCE_BYTES = 2048, DOCUMENTED_BYTES = 20480 };

static bool is_own(const struct rewrite *rewrite, const void *item)
{
    const struct describe_configs_request_resource *resource = item;
    return rewrite_message_is_own_resource(rewrite, resource->resource_type,
                                           resource->resource_name);
}

enum rewrite_step rewrite_configs_begin(struct rewrite *rewrite)
{
    struct describe_configs_request *request = rewrite->request;
    struct rewrite_items taken = rewrite_message_split(rewrite, REWRITE_ITEMS(request->resources),
                                                       &request->resources_count, is_own);
    rewrite->expected_bytes = (size_t)request->resources_count *
                              (request->include_documentation ? DOCUMENTED_BYTES : RESOURCE_BYTES);
    if (taken.count == 0) {
        return rewrite_message_pass_request(rewrite);
    }
    struct describe_configs_request *own = arena_alloc(rewrite->arena, sizeof *own);
    rewrite->own = own;
    *own = *request;
    own->resources = taken.at;
    own->resources_count = taken.count;
    if (request->resources_count > 0) {
        return rewrite_message_forward(rewrite);
    }
    return rewrite_message_respond_locally(rewrite, own);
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

/* May yield. */
static bool leaks_address(const struct rewrite *rewrite, struct span value)
{
    if (span_is_null(value)) {
        return false;
    }
    struct span redacted = rewrite_message_redact(rewrite, value);
    return span_is_null(redacted);
}

static bool needs_redaction(const struct rewrite *rewrite,
                            const struct describe_configs_response_config *config)
{
    if (leaks_address(rewrite, config->value)) {
        return true;
    }
    if (is_address(config->name)) {
        return true;
    }
    for (int32_t i = 0; i < config->synonyms_count; i++) {
        if (leaks_address(rewrite, config->synonyms[i].value)) {
            return true;
        }
    }
    return false;
}

static void redact(const struct rewrite *rewrite, struct describe_configs_response_config *config)
{
    if (needs_redaction(rewrite, config)) {
        config->value = SPAN_NULL;
        config->is_sensitive = true;
        for (int32_t i = 0; i < config->synonyms_count; i++) {
            config->synonyms[i].value = SPAN_NULL;
        }
    }
}

static bool names_type(const struct rewrite *rewrite, int8_t type)
{
    const struct describe_configs_request *request = rewrite->request;
    bool names = false;
    for (int32_t i = 0; i < request->resources_count; i++) {
        if (request->resources[i].resource_type == type) {
            names = true;
        }
        yield_steps(rewrite->req.yield, 1);
    }
    return names;
}

enum rewrite_step rewrite_configs_end(struct rewrite *rewrite, struct span encoded)
{
    bool names_group = names_type(rewrite, REWRITE_GROUP);
    bool needs_rewrite = rewrite->own != NULL || names_group;
    if (!needs_rewrite) {
        needs_rewrite = names_type(rewrite, REWRITE_BROKER);
    }
    if (!needs_rewrite) {
        return rewrite_message_pass_response(rewrite, encoded);
    }

    struct describe_configs_response *response = rewrite_message_decode(rewrite, encoded);
    if (response == NULL) {
        return REWRITE_CLOSE;
    }
    /* This node cannot tell yet which groups are Roster's. The client retries. */
    if (names_group && !rewrite->local.has_caught_up) {
        return REWRITE_CLOSE;
    }

    for (int32_t i = 0; i < response->results_count; i++) {
        struct describe_configs_response_result *result = &response->results[i];
        result->error_message = rewrite_message_redact(rewrite, result->error_message);
        for (int32_t k = 0; result->resource_type == REWRITE_BROKER && k < result->configs_count;
             k++) {
            yield_steps(rewrite->req.yield, 1);
            redact(rewrite, &result->configs[k]);
        }
    }

    group_configs_describe(rewrite, response);
    if (rewrite->own != NULL) {
        const struct describe_configs_response *own = rewrite_message_local(rewrite, rewrite->own);
        if (own == NULL) {
            return REWRITE_CLOSE;
        }
        response->results = rewrite_message_join(rewrite, REWRITE_ITEMS(response->results),
                                                 REWRITE_ITEMS(own->results));
        response->results_count += own->results_count;
    }
    return rewrite_message_respond(rewrite, response);
}
