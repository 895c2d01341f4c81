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

/* In a->own. */
struct alteration {
    struct group_change **changes; /* an element is NULL once it has its result */
    int32_t changes_count;
    bool validate_only;
    struct wire results; /* the unread part of Kafka's response */
    int32_t results_left;
    struct resource called; /* the group of a->call */
};

/* Adds the entries to [change], unless it is NULL. */
static struct resource read_resource(struct rewrite *a,
                                     struct wire *wire,
                                     struct group_change *change)
{
    struct resource resource = {.type = (int8_t)reader_u8(&wire->reader)};
    resource.name = wire_read_string(wire);
    int32_t left = wire_read_count(wire, RPC_STRUCTS_MAX);
    for (resource.has_only_upstream_keys = left > 0; left > 0; left--) {
        struct group_config config = {.key = wire_read_string(wire)};
        if (a->header.api_key == REWRITE_INCREMENTAL_ALTER_CONFIGS) {
            config.operation = reader_u8(&wire->reader);
        }
        config.value = wire_read_string(wire);
        wire_end_struct(wire, NULL, NULL);
        resource.has_only_upstream_keys &= group_configs_is_upstream_key(config.key);
        if (change != NULL) {
            group_configs_add(a, change, config);
        }
        yield_steps(wire->yield, 1);
    }
    wire_end_struct(wire, NULL, NULL);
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

static enum rewrite_step reject_all(struct rewrite *a, struct span message)
{
    struct wire wire = rewrite_message_request_body(a);
    int32_t count = wire_read_count(&wire, RPC_STRUCTS_MAX);
    a->out.len = 0;
    rewrite_message_begin_response(a);
    buf_put_be32(&a->out, 0); /* throttle_time_ms */
    wire_write_count(&wire, count, &a->out);
    for (; count > 0; count--) {
        write_result(&wire, KAFKA_POLICY_VIOLATION, message, read_resource(a, &wire, NULL),
                     &a->out);
    }
    wire_write_end(&wire, &a->out);
    frame_end_response(&a->out, 0);
    return reader_is_failed(&wire.reader) ? REWRITE_CLOSE : REWRITE_RESPOND;
}

static bool is_own_group(const struct rewrite *a, struct resource resource)
{
    return group_configs_is_own(a, resource.type, resource.name) &&
           (!resource.has_only_upstream_keys || state_group(a->local.state, resource.name) != NULL);
}

/* Keeps the change of the group at [wire], and writes the resource without entries. */
static void take_group(struct rewrite *a, struct wire wire)
{
    struct alteration *own = a->own;
    if (own->changes == NULL) {
        own->changes = arena_alloc(a->arena, GROUP_CONFIGS_MAX * sizeof *own->changes);
    }
    struct group_change *change = arena_alloc(a->arena, sizeof *change);
    change->invalid = SPAN_NULL;
    change->name = read_resource(a, &wire, change).name;
    own->changes[own->changes_count++] = change;
    buf_put_u8(&a->out, REWRITE_GROUP);
    wire_write_string(&wire, change->name, &a->out);
    wire_write_count(&wire, 0, &a->out);
    wire_write_end(&wire, &a->out);
}

enum rewrite_step rewrite_alter_begin(struct rewrite *a)
{
    struct alteration *own = a->own = arena_alloc(a->arena, sizeof *own);
    struct wire wire = rewrite_message_request_body(a);
    int32_t count = wire_read_count(&wire, RPC_STRUCTS_MAX);
    wire_copy_since(&wire, a->frame.data, &a->out);
    for (int32_t i = 0; i < count && !reader_is_failed(&wire.reader); i++) {
        struct wire start = wire;
        struct resource resource = read_resource(a, &wire, NULL);
        bool is_own = rewrite_message_is_own_resource(a, resource.type, resource.name);
        if (!a->local.has_caught_up && (is_own || resource.type == REWRITE_GROUP)) {
            return REWRITE_CLOSE;
        } else if (is_own) {
            return reject_all(a, NAMES_OWN);
        } else if (!is_own_group(a, resource)) {
            wire_copy_since(&wire, start.reader.at, &a->out);
        } else if (own->changes_count < GROUP_CONFIGS_MAX) {
            take_group(a, start);
        } else {
            return reject_all(a, GROUP_CONFIGS_TOO_MANY);
        }
    }
    own->validate_only = reader_u8(&wire.reader) != 0;
    if (reader_is_failed(&wire.reader)) {
        a->fault = codec_error_name(CODEC_MALFORMED);
        return REWRITE_CLOSE;
    }
    /* In AlterConfigs, a resource without entries loses its settings. */
    bool must_only_validate = own->changes_count > 0 && a->header.api_key == REWRITE_ALTER_CONFIGS;
    if (must_only_validate && own->changes_count < count) {
        return reject_all(a, IS_MIXED);
    }
    buf_put_u8(&a->out, own->validate_only || must_only_validate);
    wire_write_end(&wire, &a->out);
    frame_end_response(&a->out, 0);
    return REWRITE_FORWARD;
}

/* ---- The response ---- */

/* NULL: the resource is Kafka's. */
static const struct group_change *take_change(struct rewrite *a, struct resource resource)
{
    struct alteration *own = a->own;
    for (int32_t i = 0; resource.type == REWRITE_GROUP && i < own->changes_count; i++) {
        const struct group_change *change = own->changes[i];
        yield_step(a->req.yield, resource.name.len);
        if (change != NULL && span_equal(change->name, resource.name)) {
            own->changes[i] = NULL;
            return change;
        }
    }
    return NULL;
}

/* Copies Kafka's next result, or returns false if a->call has to decide it. Error messages may
 * quote the broker's listeners, so they are redacted. */
static bool copy_result(struct rewrite *a, struct alteration *own)
{
    struct wire *wire = &own->results;
    struct request_error result = {.error = (int16_t)reader_be16(&wire->reader)};
    result.text = rewrite_message_redact(a, wire_read_string(wire));
    struct resource resource = {.type = (int8_t)reader_u8(&wire->reader)};
    resource.name = wire_read_string(wire);
    wire_end_struct(wire, NULL, NULL);
    const struct group_change *change = take_change(a, resource);
    if (change != NULL && !group_configs_is_rejected(a, result.error)) {
        result = group_configs_prepare(a, change, own->validate_only);
        if (result.error == KAFKA_NONE) {
            own->called = resource;
            return false;
        }
    }
    write_result(wire, result.error, result.text, resource, &a->out);
    yield_step(wire->yield, resource.name.len);
    return true;
}

enum rewrite_step rewrite_alter_end(struct rewrite *a, struct span encoded)
{
    struct alteration *own = a->own;
    struct wire *wire = &own->results;
    const struct group_policy_response *response = a->call_response;
    if (a->call.body == NULL) {
        *wire = rewrite_message_body(a, encoded);
        rewrite_message_begin_response(a);
        buf_put_be32(&a->out, reader_be32(&wire->reader));
        own->results_left = wire_read_count(wire, RPC_STRUCTS_MAX);
        wire_write_count(wire, own->results_left, &a->out);
    } else if (response == NULL || response->error_code == KAFKA_NOT_COORDINATOR) {
        return REWRITE_CLOSE;
    } else {
        wire->yield = a->req.yield;
        write_result(wire, response->error_code, response->error_message, own->called, &a->out);
    }
    while (own->results_left-- > 0) {
        if (!copy_result(a, own)) {
            return REWRITE_CALL;
        }
    }
    wire_write_end(wire, &a->out);
    frame_end_response(&a->out, 0);
    return reader_is_failed(&wire->reader) ? REWRITE_CLOSE : REWRITE_RESPOND;
}
