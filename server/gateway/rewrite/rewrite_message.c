#include "server/gateway/rewrite/rewrite_message.h"

#include <string.h>

#include "rpc/base/decimal.h"
#include "rpc/base/minmax.h"
#include "server/core/request/access.h"
#include "server/core/state/group_routes.h"
#include "server/gateway/rewrite/routes.h"

enum { PIECE_BYTES = 16384 };

static void copy_out(struct rewrite *a, struct span bytes)
{
    buf_reserve(&a->out, bytes.len);
    for (size_t at = 0; at < bytes.len; at += PIECE_BYTES) {
        size_t len = min(bytes.len - at, PIECE_BYTES);
        buf_append(&a->out, bytes.data + at, len);
        yield_step(a->req.yield, len);
    }
}

enum rewrite_step rewrite_message_pass_request(struct rewrite *a)
{
    copy_out(a, a->frame);
    return REWRITE_FORWARD;
}

enum rewrite_step rewrite_message_pass_response(struct rewrite *a, struct span encoded)
{
    copy_out(a, encoded);
    return span_is_null(encoded) ? REWRITE_CLOSE : REWRITE_RESPOND;
}

enum rewrite_step rewrite_message_forward(struct rewrite *a)
{
    int16_t version = a->req.api_version;
    size_t start = frame_begin_request(&a->out, a->api, version, a->header.correlation_id,
                                       a->header.client_id);
    codec_encode_yielding(a->api->request(), version, a->request, &a->out, a->req.yield);
    frame_end_response(&a->out, start);
    return REWRITE_FORWARD;
}

enum rewrite_step rewrite_message_respond(struct rewrite *a, const void *response)
{
    if (response == NULL) {
        return REWRITE_CLOSE;
    }
    int16_t version = a->req.api_version;
    size_t start = frame_begin_response(&a->out, a->api, version, a->header.correlation_id);
    a->error = codec_encode_yielding(a->api->response(), version, response, &a->out, a->req.yield);
    frame_end_response(&a->out, start);
    return REWRITE_RESPOND;
}

struct wire rewrite_message_wire(const struct rewrite *a, struct span bytes)
{
    int16_t version = a->req.api_version;
    return (struct wire){reader_of(bytes), version,
                         version >= routes_find(a->header.api_key)->flexible_since, a->req.yield};
}

struct wire rewrite_message_body(const struct rewrite *a, struct span encoded)
{
    struct wire body = rewrite_message_wire(a, encoded);
    reader_take(&body.reader, FRAME_PREFIX_BYTES + sizeof a->header.correlation_id);
    if (a->header.api_key != API_ApiVersions) {
        wire_end_struct(&body, NULL, NULL);
    }
    return body;
}

struct wire rewrite_message_request_body(const struct rewrite *a)
{
    struct wire wire = rewrite_message_wire(a, a->frame);
    reader_take(&wire.reader, FRAME_PREFIX_BYTES + 2 * sizeof(int16_t) + sizeof(int32_t));
    wire.is_flexible = false; /* client_id is never a compact string */
    wire_read_string(&wire);
    wire.is_flexible = rewrite_message_wire(a, a->frame).is_flexible;
    wire_end_struct(&wire, NULL, NULL);
    return wire;
}

struct wire rewrite_message_begin_response(struct rewrite *a)
{
    struct wire wire = rewrite_message_wire(a, SPAN_EMPTY);
    buf_put_be32(&a->out, 0);
    buf_put_be32(&a->out, (uint32_t)a->header.correlation_id);
    wire_write_end(&wire, &a->out);
    return wire;
}

void *rewrite_message_decode(struct rewrite *a, struct span encoded)
{
    if (span_is_null(encoded)) {
        return NULL;
    }
    const struct kafka_schema *schema = a->api->response();
    struct reader body = rewrite_message_body(a, encoded).reader;
    void *response = arena_alloc(a->arena, schema->size);
    enum codec_error error =
        codec_decode_large(schema, a->req.api_version, &body, a->arena, response, a->req.yield);
    return error == CODEC_OK ? response : NULL;
}

void *rewrite_message_local(struct rewrite *a, const void *request)
{
    struct local_response encoded;
    a->req.body = request;
    local_handle(&a->local, &a->req, &encoded);
    if (encoded.response == NULL) {
        return NULL;
    }
    size_t size = a->api->response()->size;
    return memcpy(arena_alloc_raw(a->arena, size), encoded.response, size);
}

bool rewrite_message_is_own(const struct rewrite *a, struct span name, const struct uuid *id)
{
    const struct topic *topic = id != NULL && !uuid_is_zero(*id)
                                    ? state_topic_by_uuid(a->local.state, id)
                                    : state_topic(a->local.state, name);
    return topic != NULL ? !topic->is_upstream : !a->local.has_caught_up;
}

bool rewrite_message_is_upstream_group(const struct rewrite *a, struct span id)
{
    enum { LOOKUP_BYTES = 16 * YIELD_STEP_BYTES };
    yield_step(a->req.yield, LOOKUP_BYTES + id.len);
    return a->local.has_caught_up && group_routes_is_upstream(a->local.state, id);
}

static enum access_decision allow(struct principal_delegate *delegate,
                                  enum acl_operation operation,
                                  enum acl_resource resource,
                                  struct span name)
{
    (void)delegate;
    (void)operation;
    (void)resource;
    (void)name;
    return ACCESS_ALLOWED;
}

bool rewrite_message_check_group(const struct rewrite *a,
                                 enum acl_operation operation,
                                 struct span id)
{
    struct principal confirmed = *a->principal;
    confirmed.delegate = &(struct principal_delegate){.decide = allow};
    return access_check(a->local.access, &confirmed, operation, ACL_GROUP, id);
}

int64_t rewrite_message_number(struct span text)
{
    return text.len > 10 ? -1 : decimal_parse(text, INT64_MAX);
}

bool rewrite_message_is_own_resource(const struct rewrite *a, int8_t type, struct span name)
{
    switch (type) {
        case REWRITE_TOPIC:
            return rewrite_message_is_own(a, name, NULL);
        case REWRITE_BROKER:
        case REWRITE_BROKER_LOGGER:
            return rewrite_message_number(name) > a->local.id_base;
        default:
            return false;
    }
}

struct rewrite_items rewrite_message_split(struct rewrite *a,
                                           struct rewrite_items items,
                                           int32_t *left,
                                           bool (*is_own)(const struct rewrite *a,
                                                          const void *item))
{
    enum { LOOKUP_STEPS = 4 };
    struct rewrite_items own = {.size = items.size};
    uint8_t *all = items.at;
    *left = min(items.count, 0);
    for (int32_t i = 0; i < items.count; i++) {
        const uint8_t *item = all + (size_t)i * items.size;
        yield_steps(a->req.yield, LOOKUP_STEPS);
        if (!is_own(a, item)) {
            memmove(all + (size_t)(*left)++ * items.size, item, items.size);
            continue;
        }
        if (own.at == NULL) {
            own.at = arena_alloc_raw(a->arena, (size_t)(items.count - i) * items.size);
        }
        memcpy((uint8_t *)own.at + (size_t)own.count++ * items.size, item, items.size);
    }
    return own;
}

static uint8_t *copy_items(uint8_t *to, struct rewrite_items items, struct yield *yield)
{
    for (int32_t i = 0; i < items.count; i++, to += items.size) {
        memcpy(to, (const uint8_t *)items.at + (size_t)i * items.size, items.size);
        yield_step(yield, items.size);
    }
    return to;
}

void *rewrite_message_join(struct rewrite *a,
                           struct rewrite_items first,
                           struct rewrite_items second)
{
    uint8_t *all = arena_alloc_raw(a->arena, (size_t)(first.count + second.count) * first.size);
    copy_items(copy_items(all, first, a->req.yield), second, a->req.yield);
    return all;
}

/* Other libraries follow a new address. With aliases, their tools would count each broker twice.
 * Before 2.10, librdkafka takes two ids at one address for one broker, and loses its partitions. */
bool rewrite_message_shows_alias(const struct rewrite *a,
                                 const struct broker_map_endpoint *endpoint)
{
    enum client_library library = a->local.memo->library;
    bool keeps_address = library == LIBRARY_LIBRDKAFKA || library == LIBRARY_FRANZ_GO;
    return endpoint->alias_id != 0 && keeps_address;
}

void rewrite_message_report_broker(const struct rewrite *a, int32_t id)
{
    if (a->hooks.broker != NULL) {
        a->hooks.broker(a->hooks.ctx, id);
    }
}

struct span rewrite_message_redact(const struct rewrite *a, struct span text)
{
    yield_step(a->req.yield, (text.len + YIELD_STEP_BYTES) * (size_t)a->broker_map->brokers_count);
    return broker_map_leaks_address(a->broker_map, text) ? SPAN_NULL : text;
}
