/* DescribeConfigs (32), v0-4.
 *
 * Version notes
 *   v0  says only whether a value is a default
 *   v1  has the source of a value, and on request its synonyms
 *   v3  has the type of a value, and on request its documentation
 *
 * The response has only what is always true here: admin tools ask for these settings before they
 * show a topic or a node. The settings of rosterd itself concern operators, not clients. The
 * exceptions are the default session timeout and heartbeat interval of consumer groups. A group has
 * the settings in group_settings.def. */
#include <stdio.h>

#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "server/core/containers/repeated.h"
#include "server/core/state/group/group_policy.h"
#include "server/kafka/local_handler.h"

enum resource_type { RESOURCE_TOPIC = 2, RESOURCE_BROKER = 4, RESOURCE_GROUP = 32 };
enum config_source { SOURCE_STATIC_BROKER = 4, SOURCE_DEFAULT = 5, SOURCE_GROUP = 8 };
enum config_type { TYPE_BOOL = 1, TYPE_STRING = 2, TYPE_INT = 3, TYPE_LONG = 5, TYPE_LIST = 7 };

struct row {
    const char *name;
    const char *value; /* NULL: value_of() finds it */
    int8_t type;
    int8_t source;
    const char *documentation;
};

static const struct row topic_rows[] = {
    {"cleanup.policy", "delete", TYPE_LIST, SOURCE_DEFAULT, "There are no records to clean up."},
    {"compression.type", "producer", TYPE_STRING, SOURCE_DEFAULT, "There are no records."},
    {"message.timestamp.type", "CreateTime", TYPE_STRING, SOURCE_DEFAULT, "There are no records."},
    {"retention.bytes", "-1", TYPE_LONG, SOURCE_DEFAULT, "There are no records to keep."},
    {"retention.ms", "-1", TYPE_LONG, SOURCE_DEFAULT, "There are no records to keep."},
};

static const char node_id_name[] = "node.id";
static const char replication_name[] = "default.replication.factor";
static const char session_name[] = "group.consumer.session.timeout.ms";
static const char heartbeat_name[] = "group.consumer.heartbeat.interval.ms";

static const struct row broker_rows[] = {
    {"auto.create.topics.enable", "false", TYPE_BOOL, SOURCE_DEFAULT,
     "Topics must be created explicitly."},
    {replication_name, NULL, TYPE_INT, SOURCE_DEFAULT, "Every node has a full replica."},
    {"delete.topic.enable", "true", TYPE_BOOL, SOURCE_DEFAULT, "Topics can be deleted."},
    {heartbeat_name, NULL, TYPE_INT, SOURCE_STATIC_BROKER,
     "The heartbeat interval of consumer groups."},
    {session_name, NULL, TYPE_INT, SOURCE_STATIC_BROKER, "The session timeout of consumer groups."},
    {node_id_name, NULL, TYPE_INT, SOURCE_STATIC_BROKER, "The id of this node."},
};

struct config_table {
    const struct row *rows;
    int32_t rows_count;
};

struct builder {
    const struct local_context *ctx;
    const struct request *req;
    const struct describe_configs_request *request;
    struct arena *arena;
    struct yield *yield;
    int32_t nodes_count;
    bool needs_current_state; /* the response says that a topic does not exist */
};

static struct span format_number(struct arena *arena, uint64_t number)
{
    char text[24];
    int len = snprintf(text, sizeof text, "%llu", (unsigned long long)number);
    return arena_copy(arena, span_of(text, (size_t)len));
}

static uint64_t broker_id(const struct builder *builder)
{
    return (uint64_t)builder->ctx->id_base + builder->ctx->node_id;
}

/* The value of a broker row that has no constant one. Rows are identified by their name's
 * address. */
static uint64_t number_of(const struct builder *builder, const struct row *row)
{
    const struct coordinator_limits *limits = builder->ctx->limits;
    if (row->name == node_id_name) {
        return broker_id(builder);
    }
    if (row->name == session_name) {
        return (uint64_t)limits->consumer_session_timeout_ms;
    }
    if (row->name == heartbeat_name) {
        return (uint64_t)limits->consumer_heartbeat_interval_ms;
    }
    return (uint64_t)builder->nodes_count; /* the replication factor */
}

static struct span value_of(const struct builder *builder, const struct row *row)
{
    if (row->value != NULL) {
        return span_from_cstr(row->value);
    }
    return format_number(builder->arena, number_of(builder, row));
}

static bool is_requested(const struct describe_configs_request_resource *resource,
                         const char *name,
                         struct yield *yield)
{
    if (resource->configuration_keys_count < 0) {
        return true;
    }
    for (int32_t i = 0; i < resource->configuration_keys_count; i++) {
        yield_steps(yield, 1);
        if (span_compare(resource->configuration_keys[i], span_from_cstr(name)) == 0) {
            return true;
        }
    }
    return false;
}

static void fill_config(const struct builder *builder,
                        const struct row *row,
                        struct describe_configs_response_config *out)
{
    out->name = span_from_cstr(row->name);
    out->value = value_of(builder, row);
    out->read_only = true;
    out->is_default = row->source == SOURCE_DEFAULT;
    out->config_source = row->source;
    out->config_type = row->type;
    out->documentation =
        builder->request->include_documentation ? span_from_cstr(row->documentation) : SPAN_NULL;
    if (builder->request->include_synonyms) {
        out->synonyms = codec_new(builder->arena, describe_configs_response_synonym_schema(), 1);
        out->synonyms_count = 1;
        out->synonyms[0] = (struct describe_configs_response_synonym){
            .name = out->name, .value = out->value, .source = row->source};
    }
}

static void fill_table(const struct builder *builder,
                       const struct describe_configs_request_resource *resource,
                       struct config_table table,
                       struct describe_configs_response_result *out)
{
    out->configs =
        codec_new(builder->arena, describe_configs_response_config_schema(), table.rows_count);
    for (int32_t i = 0; i < table.rows_count; i++) {
        yield_steps(builder->yield, 1);
        if (is_requested(resource, table.rows[i].name, builder->yield)) {
            fill_config(builder, &table.rows[i], &out->configs[out->configs_count++]);
        }
    }
}

static void reject(struct describe_configs_response_result *out, int16_t error, const char *message)
{
    out->error_code = error;
    out->error_message = span_from_cstr(message);
}

static void describe_topic(struct builder *builder,
                           const struct describe_configs_request_resource *resource,
                           struct describe_configs_response_result *out)
{
    const struct topic *topic = state_topic(builder->ctx->state, resource->resource_name);
    if (topic != NULL && !topic->is_upstream) {
        fill_table(builder, resource,
                   (struct config_table){topic_rows, sizeof topic_rows / sizeof topic_rows[0]},
                   out);
    } else if (topic_name_is_legal(resource->resource_name)) {
        builder->needs_current_state = true;
        reject(out,
               local_not_found_error(builder->ctx, KAFKA_UNKNOWN_TOPIC_OR_PARTITION,
                                     KAFKA_LEADER_NOT_AVAILABLE),
               "Topic not found.");
    } else {
        reject(out, KAFKA_INVALID_TOPIC_EXCEPTION, "Invalid topic name.");
    }
}

static void describe_broker(const struct builder *builder,
                            const struct describe_configs_request_resource *resource,
                            struct describe_configs_response_result *out)
{
    struct span self = format_number(builder->arena, broker_id(builder));
    if (resource->resource_name.len == 0 || span_equal(resource->resource_name, self)) {
        fill_table(builder, resource,
                   (struct config_table){broker_rows, sizeof broker_rows / sizeof broker_rows[0]},
                   out);
    } else {
        reject(out, KAFKA_INVALID_REQUEST,
               "A node describes only itself: send the request to that node.");
    }
}

/* [slot] is NULL if the group does not exist, which then has the defaults. */
static struct row group_row(const struct builder *builder,
                            const struct group_slot *slot,
                            enum group_setting key,
                            int32_t default_value)
{
    const struct group_setting_info *info = &GROUP_SETTING_INFO[key];
    struct row row = {.name = info->config_key,
                      .source = SOURCE_GROUP,
                      .documentation = "See rosterctl help group set."};
    int32_t value = -1;
    if (slot != NULL) {
        value = group_policy_setting(slot->committed, key, -1);
    }
    if (value < 0) {
        value = default_value;
        row.source = SOURCE_DEFAULT;
    }

    char *number = arena_alloc(builder->arena, sizeof "-2147483648");
    snprintf(number, sizeof "-2147483648", "%d", value);
    if (info->type == SETTING_BOOLEAN) {
        row.type = TYPE_BOOL;
        row.value = value != 0 ? "true" : "false";
    } else {
        row.type = TYPE_INT;
        row.value = number;
    }
    return row;
}

static void describe_group(const struct builder *builder,
                           const struct describe_configs_request_resource *resource,
                           struct describe_configs_response_result *out)
{
    const struct group_slot *slot = state_group(builder->ctx->state, resource->resource_name);
    const int32_t defaults[GROUP_SETTINGS] = {
        [GROUP_SETTING_CRASH_BACKOFF] = slot != NULL && slot->committed->had_workers,
        [GROUP_SETTING_SESSION_TIMEOUT_MS] = builder->ctx->limits->consumer_session_timeout_ms,
        [GROUP_SETTING_HEARTBEAT_INTERVAL_MS] =
            builder->ctx->limits->consumer_heartbeat_interval_ms,
    };

    /* All values are copied first, because fill_table() yields, which invalidates [slot]. */
    struct row rows[GROUP_SETTINGS];
    int32_t count = 0;
    for (enum group_setting key = 0; key < GROUP_SETTINGS; key++) {
        if (GROUP_SETTING_INFO[key].config_key != NULL) {
            rows[count++] = group_row(builder, slot, key, defaults[key]);
        }
    }

    fill_table(builder, resource, (struct config_table){rows, count}, out);
    for (int32_t i = 0; i < out->configs_count; i++) {
        out->configs[i].read_only = builder->ctx->id_base == 0; /* only a gateway alters them */
    }
}

static bool reject_unauthorized(struct builder *builder,
                                const struct describe_configs_request_resource *resource,
                                struct describe_configs_response_result *out)
{
    if (builder->req->is_authorized) {
        return false;
    }

    enum acl_resource type;
    struct span name = resource->resource_name;
    if (resource->resource_type == RESOURCE_TOPIC) {
        type = ACL_TOPIC;
    } else if (resource->resource_type == RESOURCE_GROUP) {
        type = ACL_GROUP;
    } else {
        type = ACL_CLUSTER;
        name = ACL_CLUSTER_NAME;
    }

    out->error_code = local_authorize(builder->ctx, builder->req, ACL_DESCRIBE_CONFIGS, type, name,
                                      KAFKA_LEADER_NOT_AVAILABLE);
    if (out->error_code == KAFKA_NONE) {
        return false;
    }
    builder->needs_current_state = true;
    return true;
}

static void describe(struct builder *builder,
                     const struct describe_configs_request_resource *resource,
                     struct describe_configs_response_result *out,
                     bool has_room)
{
    out->resource_type = resource->resource_type;
    out->resource_name = resource->resource_name;
    out->error_message = SPAN_NULL;
    if (!has_room) {
        reject(out, KAFKA_INVALID_REQUEST, "Too many resources. Split the request.");
        return;
    }
    if (reject_unauthorized(builder, resource, out)) {
        return;
    }
    switch (resource->resource_type) {
        case RESOURCE_TOPIC:
            describe_topic(builder, resource, out);
            break;
        case RESOURCE_BROKER:
            describe_broker(builder, resource, out);
            break;
        case RESOURCE_GROUP:
            describe_group(builder, resource, out);
            break;
        default:
            reject(out, KAFKA_INVALID_REQUEST, "This resource type is not supported.");
    }
}

/* A resource that is named twice appears once in the response, as in metadata.c. */
static const uint8_t *mark_repeated(struct arena *arena,
                                    struct yield *yield,
                                    const struct describe_configs_request *request)
{
    struct repeated_key *keys =
        arena_alloc_yielding(arena, (size_t)request->resources_count * sizeof *keys, yield);
    for (int32_t i = 0; i < request->resources_count; i++) {
        keys[i] = (struct repeated_key){request->resources[i].resource_name,
                                        request->resources[i].resource_type, i};
    }
    return repeated_mark(arena, keys, request->resources_count, yield);
}

void describe_configs_handle(const struct local_context *ctx,
                             const struct request *req,
                             struct local_response *out)
{
    const struct describe_configs_request *request = req->body;
    struct local_cluster cluster;
    local_find_cluster(ctx, req->arena, &cluster);
    struct builder builder = {
        .ctx = ctx,
        .req = req,
        .request = request,
        .arena = req->arena,
        .yield = req->yield,
        .nodes_count = cluster.nodes_count,
    };
    struct describe_configs_response *response =
        codec_new(req->arena, describe_configs_response_schema(), 1);
    response->results = codec_new_yielding(req->arena, describe_configs_response_result_schema(),
                                           request->resources_count, req->yield);

    const uint8_t *marks = mark_repeated(req->arena, req->yield, request);
    for (int32_t i = 0; i < request->resources_count; i++) {
        yield_step(req->yield, request->resources[i].resource_name.len);
        if (marks[i] != REPEATED_LATER) {
            struct describe_configs_response_result *result =
                &response->results[response->results_count++];
            bool has_room = i < LOCAL_RESOURCES_MAX;
            describe(&builder, &request->resources[i], result, has_room);
        }
    }
    out->response = response;
    out->needs_current_state = builder.needs_current_state;
}
