/* DescribeClientQuotas (48), v0-1, served from local state. */
#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "server/core/state/security/quotas.h"
#include "server/kafka/local_handler.h"

enum { MATCH_EXACT, MATCH_DEFAULT, MATCH_ANY };
enum { ROW_STEPS = 8 };

struct filter {
    struct quota_entity entity;
    bool takes_any[QUOTA_TYPES];
    bool is_strict;
};

/* Returns an error message, or NULL. */
static const char *read_filter(const struct request *req, struct filter *filter)
{
    const struct describe_client_quotas_request *request = req->body;
    *filter = (struct filter){.is_strict = request->strict};
    for (int32_t i = 0; i < request->components_count; i++) {
        const struct describe_client_quotas_request_component *part = &request->components[i];
        bool is_known_type = part->match_type >= MATCH_EXACT && part->match_type <= MATCH_ANY;
        bool needs_name = part->match_type == MATCH_EXACT;
        bool has_name = !span_is_null(part->match);
        if (!is_known_type || has_name != needs_name) {
            return "The match type must be 0 with a name, or 1 (the default) or 2 (any) without "
                   "one.";
        }

        const char *fault =
            quota_entity_add(&filter->entity, part->entity_type, part->match, req->arena);
        if (fault != NULL) {
            return fault;
        }
        filter->takes_any[quota_entity_find_type(part->entity_type)] =
            part->match_type == MATCH_ANY;
    }

    /* A filter may be empty, but like an entity it must not combine an ip with another type. */
    bool combines_ip = filter->entity.types > (1 << QUOTA_IP);
    if (combines_ip) {
        return quota_entity_validate(&filter->entity);
    }
    return NULL;
}

static bool matches_type(const struct filter *filter, const struct quota_entity *entity, int type)
{
    if (!quota_entity_has(&filter->entity, type)) {
        /* A strict filter excludes entities with a type that it does not mention. */
        return !filter->is_strict || !quota_entity_has(entity, type);
    }
    if (!quota_entity_has(entity, type)) {
        return false;
    }
    return filter->takes_any[type] || span_equal(filter->entity.names[type], entity->names[type]);
}

static bool matches(const struct filter *filter, const struct quota_entity *entity)
{
    for (int type = 0; type < QUOTA_TYPES; type++) {
        if (!matches_type(filter, entity, type)) {
            return false;
        }
    }
    return true;
}

static void describe(struct arena *arena,
                     const struct quotas_row *row,
                     struct describe_client_quotas_response_entry *entry)
{
    entry->entity = quota_entity_parts(&row->entity, arena, &entry->entity_count);
    entry->values = arena_alloc(arena, QUOTA_KEYS * sizeof *entry->values);
    for (int key = 0; key < QUOTA_KEYS; key++) {
        if (row->values[key] > 0) {
            entry->values[entry->values_count++] = (struct describe_client_quotas_response_value){
                .key = span_from_cstr(quota_entity_keys[key]), .value = row->values[key]};
        }
    }
}

void describe_client_quotas_handle(const struct local_context *ctx,
                                   const struct request *req,
                                   struct local_response *out)
{
    struct describe_client_quotas_response *response =
        codec_new(req->arena, describe_client_quotas_response_schema(), 1);
    struct filter filter;
    const char *fault = read_filter(req, &filter);
    out->response = response;
    if (fault != NULL) {
        response->error_code = KAFKA_INVALID_REQUEST;
        response->error_message = span_from_cstr(fault);
        response->entries_count = -1;
        return;
    }

    /* Quotas may be added during a yield, so the array's size bounds the scan. */
    int32_t max_count = quotas_count(ctx->state);
    response->entries = codec_new_yielding(
        req->arena, describe_client_quotas_response_entry_schema(), max_count, req->yield);
    uint64_t at = 0;
    while (response->entries_count < max_count) {
        const struct quotas_row *row = quotas_next(ctx->state, &at);
        if (row == NULL) {
            break;
        }
        if (matches(&filter, &row->entity)) {
            describe(req->arena, row, &response->entries[response->entries_count++]);
        }
        yield_steps(req->yield, ROW_STEPS);
    }
    out->needs_current_state = true; /* a stale list would omit entries */
}
