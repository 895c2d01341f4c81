/* AlterConfigs and IncrementalAlterConfigs.
 *
 * Roster's groups are sent to Kafka without their entries (group_configs.h), and then changed one
 * by one at the leader. Without a leader the connection is closed, so that the client retries.
 *
 * A request that names one of Roster's topics or nodes is rejected entirely. Kafka would alter the
 * hidden topic of that name. */
#include "rpc/kafka/limits.h"
#include "server/gateway/rewrite/group_configs.h"

#define NAMES_OWN                                                                                  \
    SPAN_LITERAL(                                                                                  \
        "Nothing was changed: the request includes a Roster topic or node, whose settings are in " \
        "Roster's configuration file.")
#define IS_MIXED                                                                    \
    SPAN_LITERAL(                                                                   \
        "Nothing was changed: alter Roster's groups in a separate request, or use " \
        "IncrementalAlterConfigs.")

enum { LOOKUP_STEPS = 4 };

struct resource {
    int8_t type;
    struct span name;
    bool has_only_upstream_keys; /* and at least one */
};

/* In rewrite->own. */
struct alteration {
    struct group_change **changes; /* an element is NULL once it has its result */
    int32_t changes_count;
    bool validate_only;
    struct wire results; /* the unread part of Kafka's response */
    int32_t results_left;
    struct resource called; /* the group of rewrite->call */
};

/* Adds the entries to [change], unless it is NULL. */
static struct resource read_resource(struct rewrite *rewrite,
                                     struct wire *wire,
                                     struct group_change *change)
{
    struct resource resource = {.type = (int8_t)reader_u8(&wire->reader)};
    resource.name = wire_read_string(wire);
    int32_t count = wire_read_count(wire, RPC_STRUCTS_MAX);
    resource.has_only_upstream_keys = count > 0;
    for (int32_t i = 0; i < count; i++) {
        struct group_config config = {.key = wire_read_string(wire)};
        if (rewrite->header.api_key == REWRITE_INCREMENTAL_ALTER_CONFIGS) {
            config.operation = reader_u8(&wire->reader);
        }
        config.value = wire_read_string(wire);
        wire_read_end(wire);
        if (!group_configs_is_upstream_key(config.key)) {
            resource.has_only_upstream_keys = false;
        }
        if (change != NULL) {
            group_configs_add(rewrite, change, config);
        }
        yield_steps(wire->yield, 1);
    }
    wire_read_end(wire);
    yield_steps(wire->yield, LOOKUP_STEPS + (int64_t)(resource.name.len / YIELD_STEP_BYTES));
    return resource;
}

static void write_result(const struct wire *wire,
                         int16_t error,
                         struct span message,
                         struct resource resource,
                         struct buf *out)
{
    buf_put_be16(out, (uint16_t)error);
    wire_write_string(wire, message, out);
    buf_put_u8(out, (uint8_t)resource.type);
    wire_write_string(wire, resource.name, out);
    wire_write_end(wire, out);
}

/* ---- The request ---- */

static enum rewrite_step reject_all(struct rewrite *rewrite, struct span message)
{
    struct wire wire = rewrite_message_request_body(rewrite);
    int32_t count = wire_read_count(&wire, RPC_STRUCTS_MAX);
    rewrite->out.len = 0; /* discards the request for Kafka that was begun */
    rewrite_message_begin_response(rewrite);
    buf_put_be32(&rewrite->out, 0); /* throttle_time_ms */
    wire_write_count(&wire, count, &rewrite->out);
    for (; count > 0; count--) {
        struct resource resource = read_resource(rewrite, &wire, NULL);
        write_result(&wire, KAFKA_POLICY_VIOLATION, message, resource, &rewrite->out);
    }
    wire_write_end(&wire, &rewrite->out);
    frame_end_response(&rewrite->out, 0);
    return reader_is_failed(&wire.reader) ? REWRITE_CLOSE : REWRITE_RESPOND;
}

static bool is_own_group(const struct rewrite *rewrite, struct resource resource)
{
    if (!group_configs_is_own(rewrite, resource.type, resource.name)) {
        return false;
    }
    /* A name without a group may yet become a share or streams group, whose keys Kafka keeps. */
    return !resource.has_only_upstream_keys ||
           state_group(rewrite->local.state, resource.name) != NULL;
}

/* Keeps the change of the group at [wire], and writes the resource without entries. */
static void take_group(struct rewrite *rewrite, struct wire wire)
{
    struct alteration *own = rewrite->own;
    if (own->changes == NULL) {
        own->changes = arena_alloc(rewrite->arena, GROUP_CONFIGS_MAX * sizeof *own->changes);
    }
    struct group_change *change = arena_alloc(rewrite->arena, sizeof *change);
    change->invalid = SPAN_NULL;
    change->name = read_resource(rewrite, &wire, change).name;
    own->changes[own->changes_count++] = change;
    buf_put_u8(&rewrite->out, REWRITE_GROUP);
    wire_write_string(&wire, change->name, &rewrite->out);
    wire_write_count(&wire, 0, &rewrite->out);
    wire_write_end(&wire, &rewrite->out);
}

enum rewrite_step rewrite_alter_begin(struct rewrite *rewrite)
{
    struct alteration *own = arena_alloc(rewrite->arena, sizeof *own);
    rewrite->own = own;
    struct wire wire = rewrite_message_request_body(rewrite);
    int32_t count = wire_read_count(&wire, RPC_STRUCTS_MAX);
    /* Kafka gets every resource, so its request begins with the client's header and count. */
    wire_copy_since(&wire, rewrite->frame.data, &rewrite->out);

    for (int32_t i = 0; i < count && !reader_is_failed(&wire.reader); i++) {
        struct wire start = wire;
        struct resource resource = read_resource(rewrite, &wire, NULL);
        bool is_own_topic_or_node =
            rewrite_message_is_own_resource(rewrite, resource.type, resource.name);
        /* A node that has not caught up cannot tell whose these are. The client retries. */
        bool depends_on_state = is_own_topic_or_node || resource.type == REWRITE_GROUP;
        if (depends_on_state && !rewrite->local.has_caught_up) {
            return REWRITE_CLOSE;
        }
        if (is_own_topic_or_node) {
            return reject_all(rewrite, NAMES_OWN);
        }

        if (!is_own_group(rewrite, resource)) {
            wire_copy_since(&wire, start.reader.at, &rewrite->out);
        } else if (own->changes_count < GROUP_CONFIGS_MAX) {
            take_group(rewrite, start);
        } else {
            return reject_all(rewrite, GROUP_CONFIGS_TOO_MANY);
        }
    }
    own->validate_only = reader_u8(&wire.reader) != 0;
    if (reader_is_failed(&wire.reader)) {
        rewrite->fault = codec_error_name(CODEC_MALFORMED);
        return REWRITE_CLOSE;
    }

    /* In AlterConfigs, a resource without entries loses its settings. Kafka must therefore only
     * validate, which would also keep it from altering its own resources. */
    bool must_only_validate =
        own->changes_count > 0 && rewrite->header.api_key == REWRITE_ALTER_CONFIGS;
    if (must_only_validate && own->changes_count < count) {
        return reject_all(rewrite, IS_MIXED);
    }
    buf_put_u8(&rewrite->out, own->validate_only || must_only_validate);
    wire_write_end(&wire, &rewrite->out);
    frame_end_response(&rewrite->out, 0); /* sets the length prefix, of a request too */
    return REWRITE_FORWARD;
}

/* ---- The response ---- */

/* NULL: the resource is Kafka's. */
static const struct group_change *take_change(struct rewrite *rewrite, struct resource resource)
{
    struct alteration *own = rewrite->own;
    for (int32_t i = 0; resource.type == REWRITE_GROUP && i < own->changes_count; i++) {
        const struct group_change *change = own->changes[i];
        yield_step(rewrite->req.yield, resource.name.len);
        if (change != NULL && span_equal(change->name, resource.name)) {
            own->changes[i] = NULL;
            return change;
        }
    }
    return NULL;
}

/* Copies Kafka's next result, or returns false if rewrite->call has to decide it. Error messages
 * may quote the broker's listeners, so they are redacted. */
static bool copy_result(struct rewrite *rewrite, struct alteration *own)
{
    struct wire *wire = &own->results;
    struct request_error result = {.error = (int16_t)reader_be16(&wire->reader)};
    struct span message = wire_read_string(wire);
    result.text = rewrite_message_redact(rewrite, message);
    struct resource resource = {.type = (int8_t)reader_u8(&wire->reader)};
    resource.name = wire_read_string(wire);
    wire_read_end(wire);
    const struct group_change *change = take_change(rewrite, resource);
    if (change != NULL && !group_configs_is_rejected(rewrite, result.error)) {
        result = group_configs_prepare(rewrite, change, own->validate_only);
        if (result.error == KAFKA_NONE) {
            own->called = resource;
            return false;
        }
    }
    write_result(wire, result.error, result.text, resource, &rewrite->out);
    yield_step(wire->yield, resource.name.len);
    return true;
}

/* Runs first with Kafka's response, and then again after each call to the coordinator. */
enum rewrite_step rewrite_alter_end(struct rewrite *rewrite, struct span encoded)
{
    struct alteration *own = rewrite->own;
    struct wire *wire = &own->results;
    const struct group_policy_response *response = rewrite->call_response;
    bool is_first_run = rewrite->call.body == NULL;
    if (is_first_run) {
        *wire = rewrite_message_body(rewrite, encoded);
        rewrite_message_begin_response(rewrite);
        uint32_t throttle_ms = reader_be32(&wire->reader);
        buf_put_be32(&rewrite->out, throttle_ms);
        own->results_left = wire_read_count(wire, RPC_STRUCTS_MAX);
        wire_write_count(wire, own->results_left, &rewrite->out);
    } else if (response == NULL || response->error_code == KAFKA_NOT_COORDINATOR) {
        return REWRITE_CLOSE;
    } else {
        wire->yield = rewrite->req.yield; /* each run is a new task */
        write_result(wire, response->error_code, response->error_message, own->called,
                     &rewrite->out);
    }

    while (own->results_left > 0) {
        own->results_left--;
        if (!copy_result(rewrite, own)) {
            return REWRITE_CALL;
        }
    }
    wire_write_end(wire, &rewrite->out);
    frame_end_response(&rewrite->out, 0);
    return reader_is_failed(&wire->reader) ? REWRITE_CLOSE : REWRITE_RESPOND;
}
