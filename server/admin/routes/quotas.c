/* GET /v1/quotas, PATCH /v1/quotas. Both have an entity and its quotas as one flat object. */
#include "server/core/state/security/quotas.h"
#include "server/http/json/json_writer.h"

#include "rpc/kafka/api.h"
#include "rpc/kafka/errors.h"
#include "server/admin/handlers.h"
#include "server/http/exchange.h"
#include "server/http/json/body.h"
#include "server/http/json/page.h"
#include "server/http/reject.h"
#include "server/http/respond.h"

static const char *const members[QUOTA_TYPES] = {"user", "client_id", "ip"};

static void write_quota(struct buf *out, struct exchange *exchange, const struct quotas_row *row)
{
    json_writer_begin_object(out);
    int32_t count;
    const struct client_quota_part *parts =
        quota_entity_parts(&row->entity, &exchange->arena, &count);
    for (int32_t i = 0; i < count; i++) {
        struct span name = parts[i].entity_name;
        json_writer_set_text(out, members[quota_entity_find_type(parts[i].entity_type)], name);
    }
    for (int key = 0; key < QUOTA_KEYS; key++) {
        if (row->values[key] > 0) {
            json_writer_set_real(out, quota_entity_keys[key], row->values[key]);
        }
    }
    json_writer_end_object(out);
}

void quotas_respond(struct exchange *exchange, const void *response)
{
    (void)response;
    const struct state *state = exchange_state(exchange);
    uint64_t at = exchange->query.after[0];
    struct buf *out = respond_begin_json(exchange);
    json_writer_set_array(out, "quotas");
    for (int32_t count = 0; count < exchange->query.limit; count++) {
        const struct quotas_row *row = quotas_next(state, &at);
        if (row == NULL) {
            break;
        }
        write_quota(out, exchange, row);
        page_yield(exchange);
    }
    uint64_t next = at;
    bool has_more = quotas_next(state, &next) != NULL;
    page_respond(exchange, has_more, at, 0);
}

static bool read_entity(struct exchange *exchange, struct alter_client_quotas_request_entry *entry)
{
    entry->entity = arena_alloc(&exchange->arena, QUOTA_TYPES * sizeof *entry->entity);
    for (int type = 0; type < QUOTA_TYPES; type++) {
        yyjson_val *name = yyjson_obj_get(exchange->json, members[type]);
        if (name == NULL) {
            continue;
        }
        struct client_quota_part *part = &entry->entity[entry->entity_count++];
        part->entity_type = span_from_cstr(quota_entity_types[type]);
        if (yyjson_is_null(name)) {
            continue; /* the default entity of this type */
        }
        if (!body_text(exchange, exchange->json, members[type], &part->entity_name)) {
            return false;
        }
    }
    return true;
}

static bool read_values(struct exchange *exchange, struct alter_client_quotas_request_entry *entry)
{
    entry->ops = arena_alloc(&exchange->arena, QUOTA_KEYS * sizeof *entry->ops);
    for (int key = 0; key < QUOTA_KEYS; key++) {
        yyjson_val *value = yyjson_obj_get(exchange->json, quota_entity_keys[key]);
        const char *problem = quota_entity_validate_enforced(key);
        if (yyjson_is_num(value) && problem != NULL) {
            respond_error(exchange, 400, KAFKA_INVALID_REQUEST, "%s", problem);
            return false;
        }
        if (yyjson_is_num(value) || yyjson_is_null(value)) {
            entry->ops[entry->ops_count++] = (struct alter_client_quotas_request_op){
                .key = span_from_cstr(quota_entity_keys[key]),
                .value = yyjson_get_num(value),
                .remove = yyjson_is_null(value)};
        } else if (value != NULL) {
            respond_error(exchange, 400, KAFKA_INVALID_REQUEST,
                          "The field \"%s\" must be a number, or null to remove the quota.",
                          quota_entity_keys[key]);
            return false;
        }
    }
    return true;
}

void quotas_change_begin(struct exchange *exchange)
{
    struct alter_client_quotas_request *request = arena_alloc(&exchange->arena, sizeof *request);
    request->entries = arena_alloc(&exchange->arena, sizeof *request->entries);
    request->entries_count = 1;
    if (!body_has_only(exchange, exchange->json,
                       "user client_id ip request_percentage controller_mutation_rate "
                       "producer_byte_rate consumer_byte_rate connection_creation_rate")) {
        return;
    }
    if (!read_entity(exchange, request->entries)) {
        return;
    }
    if (!read_values(exchange, request->entries)) {
        return;
    }
    exchange_call(exchange, API_AlterClientQuotas, 1, request);
}

void quotas_change_respond(struct exchange *exchange, const void *response)
{
    const struct alter_client_quotas_response_entry *entry =
        ((const struct alter_client_quotas_response *)response)->entries;
    if (entry->error_code == KAFKA_NONE) {
        respond_no_content(exchange);
    } else {
        reject_with_error(exchange, entry->error_code, entry->error_message);
    }
}
