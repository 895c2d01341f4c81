#include "server/gateway/rewrite/group_configs.h"

#include <string.h>

#include "server/core/state/group_routes.h"

bool group_configs_is_own(const struct rewrite *a, int8_t type, struct span name)
{
    return type == REWRITE_GROUP && !group_routes_is_upstream(a->local.state, name);
}

static bool has_prefix(struct span text, const char *prefix)
{
    return text.len >= strlen(prefix) && memcmp(text.data, prefix, strlen(prefix)) == 0;
}

bool group_configs_is_upstream_key(struct span key)
{
    return has_prefix(key, "share.") || has_prefix(key, "streams.");
}

/* Before 4.0, Kafka rejects the resource type. That matters only if it has to authorize. */
bool group_configs_is_rejected(const struct rewrite *a, int16_t upstream_error)
{
    return a->principal->is_relayed ? upstream_error != KAFKA_NONE
                                    : upstream_error == KAFKA_GROUP_AUTHORIZATION_FAILED;
}

/* ---- Altering ---- */

/* Returns -1 if [text] is not a value of the setting. */
static int32_t parse_value(const struct group_setting_info *info, struct span text)
{
    if (info->type == SETTING_BOOLEAN) {
        return span_equal(text, SPAN_LITERAL("true"))    ? 1
               : span_equal(text, SPAN_LITERAL("false")) ? 0
                                                         : -1;
    }
    int64_t value = rewrite_message_number(text);
    return value > info->max ? -1 : (int32_t)value;
}

void group_configs_add(struct rewrite *a, struct group_change *change, struct group_config config)
{
    if (!span_is_null(change->invalid)) {
        return;
    }
    for (enum group_setting key = 0; key < GROUP_SETTINGS; key++) {
        const struct group_setting_info *info = &GROUP_SETTING_INFO[key];
        if (info->config_key == NULL || !span_equal(config.key, span_from_cstr(info->config_key))) {
            continue;
        }
        change->is_given[key] = true;
        change->values[key] =
            config.operation == GROUP_CONFIG_SET ? parse_value(info, config.value) : -1;
        if (change->values[key] < 0 && config.operation != GROUP_CONFIG_DELETE) {
            change->invalid =
                info->type == SETTING_BOOLEAN
                    ? response_text(&a->req, "Set %s to true or false.", info->config_key)
                    : response_text(&a->req, "Set %s to a number from 0 to %d.", info->config_key,
                                    info->max);
        }
        return;
    }
    struct span keys = SPAN_EMPTY;
    for (enum group_setting key = 0; key < GROUP_SETTINGS; key++) {
        const char *name = GROUP_SETTING_INFO[key].config_key;
        if (name != NULL) {
            keys = response_text(&a->req, "%.*s%s%s", (int)keys.len, (const char *)keys.data,
                                 key > 0 ? ", " : "", name);
        }
    }
    change->invalid = response_text(
        &a->req,
        "Roster coordinates this group, and has no setting \"%.*s\". Valid settings are "
        "%.*s.",
        RESPONSE_SPAN(config.key), (int)keys.len, (const char *)keys.data);
}

struct request_error group_configs_prepare(struct rewrite *a,
                                           const struct group_change *change,
                                           bool validate_only)
{
    if (!rewrite_message_check_group(a, ACL_ALTER_CONFIGS, change->name)) {
        return (struct request_error){KAFKA_GROUP_AUTHORIZATION_FAILED, SPAN_NULL};
    }
    if (change->name.len == 0 || change->name.len > LIMIT_GROUP_ID_BYTES) {
        return (struct request_error){KAFKA_INVALID_GROUP_ID, SPAN_NULL};
    }
    if (!span_is_null(change->invalid)) {
        return (struct request_error){KAFKA_INVALID_CONFIG, change->invalid};
    }
    struct group_policy_request *request = codec_new(a->arena, group_policy_request_schema(), 1);
    request->group_id = arena_copy(a->arena, change->name);
    request->kind = POLICY_SETTING;
    request->validate_only = validate_only;
    request->settings = arena_alloc(a->arena, GROUP_SETTINGS * sizeof *request->settings);
    for (int32_t key = 0; key < GROUP_SETTINGS; key++) {
        if (change->is_given[key] || (a->header.api_key == REWRITE_ALTER_CONFIGS &&
                                      GROUP_SETTING_INFO[key].config_key != NULL)) {
            request->settings[request->settings_count++] = (struct group_policy_request_setting){
                key, change->is_given[key] ? change->values[key] : -1};
        }
    }
    a->call = (struct request){.api_key = SHARD_REQUEST_GroupPolicy,
                               .body = request,
                               .client_id = arena_copy(a->arena, a->header.client_id),
                               .client_host = SPAN_LITERAL("-"),
                               .principal = a->principal,
                               .is_authorized = true};
    return REQUEST_ERROR_NONE;
}

/* ---- Describing ---- */

static bool is_upstream_entry(const struct rewrite *a, const void *item)
{
    (void)a;
    return group_configs_is_upstream_key(
        ((const struct describe_configs_response_config *)item)->name);
}

static void describe(struct rewrite *a,
                     struct describe_configs_request_resource *resource,
                     struct describe_configs_response_result *result)
{
    if (!rewrite_message_check_group(a, ACL_DESCRIBE_CONFIGS, resource->resource_name)) {
        result->error_code = KAFKA_GROUP_AUTHORIZATION_FAILED;
        result->error_message = SPAN_NULL;
        result->configs_count = 0;
        return;
    }
    struct describe_configs_request one = *(struct describe_configs_request *)a->request;
    one.resources = resource;
    one.resources_count = 1;
    struct rewrite_items kafkas = rewrite_message_split(a, REWRITE_ITEMS(result->configs),
                                                        &result->configs_count, is_upstream_entry);
    a->req.is_authorized = true;
    *result = ((struct describe_configs_response *)rewrite_message_local(a, &one))->results[0];
    a->req.is_authorized = false;
    if (result->error_code == KAFKA_NONE && kafkas.count > 0 &&
        state_group(a->local.state, resource->resource_name) == NULL) {
        result->configs = rewrite_message_join(a, REWRITE_ITEMS(result->configs), kafkas);
        result->configs_count += kafkas.count;
    }
}

void group_configs_describe(struct rewrite *a, struct describe_configs_response *response)
{
    const struct describe_configs_request *request = a->request;
    for (int32_t i = 0, count = 0, at = 0; i < response->results_count; i++) {
        struct describe_configs_response_result *result = &response->results[i];
        yield_step(a->req.yield, result->resource_name.len);
        if (!group_configs_is_own(a, result->resource_type, result->resource_name) ||
            group_configs_is_rejected(a, result->error_code)) {
            continue;
        }
        if (++count > GROUP_CONFIGS_MAX) {
            result->error_code = KAFKA_INVALID_REQUEST;
            result->error_message = GROUP_CONFIGS_TOO_MANY;
            result->configs_count = 0;
            continue;
        }
        /* Results are mostly in the request's order, so the search resumes where it ended. */
        for (int32_t left = request->resources_count; left > 0; left--) {
            struct describe_configs_request_resource *resource = &request->resources[at];
            at = (at + 1) % request->resources_count;
            yield_step(a->req.yield, resource->resource_name.len);
            if (resource->resource_type == REWRITE_GROUP &&
                span_equal(resource->resource_name, result->resource_name)) {
                describe(a, resource, result);
                break;
            }
        }
    }
}
