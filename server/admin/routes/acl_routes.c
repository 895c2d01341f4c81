/* GET /v1/acls, POST /v1/acls, POST /v1/acls/delete. Each responds with a list of ACLs: all, those
 * that the body stands for (grant.h), or those that are gone. */
#include "rpc/base/yield.h"
#include "rpc/kafka/api.h"
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/admin/handlers.h"
#include "server/admin/limits.h"
#include "server/config/grant.h"
#include "server/core/group/admin/linearizable_read.h"
#include "server/http/exchange.h"
#include "server/http/json/body.h"
#include "server/http/json/json_writer.h"
#include "server/http/json/page.h"
#include "server/http/reject.h"
#include "server/http/respond.h"
#include "server/server.h"

/* Rejects null: as an omitted field, it would widen the grant. */
static bool read_text(struct exchange *exchange, const char *name, struct span *text)
{
    if (yyjson_obj_get(exchange->json, name) == NULL) {
        return true;
    }
    return body_text(exchange, exchange->json, name, text);
}

static bool read_list(struct exchange *exchange,
                      const char *name,
                      int32_t max,
                      struct grant_list *list)
{
    return body_texts(exchange, exchange->json, name, max, &list->at, &list->count);
}

/* A body describes either new ACLs, or filters for the ACLs to delete. */
enum grant_use { AS_ACLS, AS_FILTERS };

/* Returns false after sending an error response. */
static bool read_grant(struct exchange *exchange, enum grant_use use, struct grant *grant)
{
    yyjson_val *cluster = yyjson_obj_get(exchange->json, "cluster");
    struct grant_fields fields = {.has_cluster = cluster != NULL,
                                  .is_cluster = yyjson_is_true(cluster),
                                  .are_filters = use == AS_FILTERS};
    const char *names = fields.are_filters
                            ? "user host role allow deny groups topics cluster dry_run"
                            : "user host role allow deny groups topics cluster";
    if (!body_has_only(exchange, exchange->json, names)) {
        return false;
    }
    if (!body_text(exchange, exchange->json, "user", &fields.user)) {
        return false;
    }
    if (!read_text(exchange, "host", &fields.host)) {
        return false;
    }
    if (!read_text(exchange, "role", &fields.role)) {
        return false;
    }
    const int32_t operations_max = ACL_TWO_PHASE_COMMIT; /* the last of enum acl_operation */
    if (!read_list(exchange, "allow", operations_max, &fields.allow)) {
        return false;
    }
    if (!read_list(exchange, "deny", operations_max, &fields.deny)) {
        return false;
    }
    if (!read_list(exchange, "groups", ADMIN_GRANTED_NAMES, &fields.groups)) {
        return false;
    }
    if (!read_list(exchange, "topics", ADMIN_GRANTED_NAMES, &fields.topics)) {
        return false;
    }

    if (cluster != NULL && !yyjson_is_bool(cluster)) {
        respond_error(exchange, 400, KAFKA_INVALID_REQUEST, "\"cluster\" must be true or false.");
        return false;
    }

    const char *error = grant_expand(&fields, &exchange->arena, grant);
    if (error != NULL) {
        respond_error(exchange, 400, KAFKA_INVALID_REQUEST, "%s", error);
        return false;
    }
    return true;
}

static void begin_list(struct exchange *exchange)
{
    struct buf *out = respond_begin_json(exchange);
    json_writer_set_bool(out, "enforced", access_is_on(driver_access(&exchange->server->driver)));
    json_writer_set_array(out, "acls");
}

static void add(struct exchange *exchange, const struct acl *acl)
{
    struct buf *out = &exchange->text;
    json_writer_begin_object(out);
    json_writer_set_text(out, "principal", acl->principal);
    json_writer_set_text(out, "host", acl->host);
    json_writer_set_string(out, "permission",
                           acl_value_name(ACL_FIELD_PERMISSION, acl->permission));
    json_writer_set_string(out, "operation", acl_value_name(ACL_FIELD_OPERATION, acl->operation));
    json_writer_set_string(out, "resource", acl_value_name(ACL_FIELD_RESOURCE, acl->resource));
    json_writer_set_string(out, "pattern", acl_value_name(ACL_FIELD_PATTERN, acl->pattern));
    json_writer_set_text(out, "name", acl->name);
    json_writer_end_object(out);
    page_yield(exchange);
}

/* Not paginated: positions shift, so a cursor could skip an ACL. */
void acl_routes_respond(struct exchange *exchange, const void *response)
{
    (void)response;
    struct acls_cursor walk = {0};
    begin_list(exchange);
    const struct acl *acl;
    while ((acl = acls_next(acls_of(exchange_state(exchange)), &walk)) != NULL) {
        add(exchange, acl);
    }
    page_respond(exchange, false, 0, 0);
}

void acl_routes_add_begin(struct exchange *exchange)
{
    struct create_acls_request *request = arena_alloc(&exchange->arena, sizeof *request);
    struct grant grant;
    if (!read_grant(exchange, AS_ACLS, &grant)) {
        return;
    }
    request->creations_count = grant.count;
    request->creations =
        arena_alloc(&exchange->arena, (size_t)grant.count * sizeof *request->creations);
    for (int32_t i = 0; i < grant.count; i++) {
        request->creations[i] = (struct create_acls_request_acl){ACL_FIELDS(&grant.acls[i])};
    }
    exchange_call_large(exchange, API_CreateAcls, 3, request);
}

void acl_routes_add_respond(struct exchange *exchange, const void *response)
{
    const struct create_acls_request *request = exchange->req.body;
    const struct create_acls_response *created = response;
    for (int32_t i = 0; i < created->results_count; i++) {
        if (created->results[i].error_code != KAFKA_NONE) {
            reject_with_error(exchange, created->results[i].error_code,
                              created->results[i].error_message);
            return;
        }
    }
    begin_list(exchange);
    for (int32_t i = 0; i < request->creations_count; i++) {
        add(exchange, &ACL_OF(&request->creations[i]));
    }
    page_respond(exchange, false, 0, 0);
}

/* Lists the ACLs that [filters] would delete. */
static void list_matches(struct exchange *exchange, const struct grant *filters)
{
    struct acls_cursor walk = {0};
    begin_list(exchange);
    const struct acl *acl;
    while ((acl = acls_next(acls_of(exchange_state(exchange)), &walk)) != NULL) {
        for (int32_t i = 0; i < filters->count; i++) {
            yield_steps(exchange->yield, 1);
            if (acl_matches(&filters->acls[i], acl)) {
                add(exchange, acl);
                break;
            }
        }
    }
    page_respond(exchange, false, 0, 0);
}

void acl_routes_remove_begin(struct exchange *exchange)
{
    struct delete_acls_request *request = arena_alloc(&exchange->arena, sizeof *request);
    struct grant grant;
    if (!read_grant(exchange, AS_FILTERS, &grant)) {
        return;
    }

    yyjson_val *dry_run = yyjson_obj_get(exchange->json, "dry_run");
    if (dry_run != NULL && !yyjson_is_bool(dry_run)) {
        respond_error(exchange, 400, KAFKA_INVALID_REQUEST,
                      "The field \"dry_run\" must be true or false.");
        return;
    }

    /* DeleteAcls has no dry run, so that is a read whose body carries the filters to respond(). */
    if (yyjson_is_true(dry_run)) {
        struct grant *filters = arena_alloc(&exchange->arena, sizeof *filters);
        *filters = grant;
        exchange_call_large(exchange, REQUEST_READ, 0, filters);
        return;
    }

    request->filters_count = grant.count;
    request->filters =
        arena_alloc(&exchange->arena, (size_t)grant.count * sizeof *request->filters);
    for (int32_t i = 0; i < grant.count; i++) {
        request->filters[i] = (struct delete_acls_request_filter){ACL_FIELDS(&grant.acls[i])};
    }
    exchange_call_large(exchange, API_DeleteAcls, 3, request);
}

void acl_routes_remove_respond(struct exchange *exchange, const void *response)
{
    if (exchange->req.api_key == REQUEST_READ) {
        list_matches(exchange, exchange->req.body);
        return;
    }

    const struct delete_acls_response *deleted = response;
    const struct delete_acls_response_result *results = deleted->filter_results;
    for (int32_t i = 0; i < deleted->filter_results_count; i++) {
        if (results[i].error_code != KAFKA_NONE) {
            reject_with_error(exchange, results[i].error_code, results[i].error_message);
            return;
        }
    }

    begin_list(exchange);
    for (int32_t i = 0; i < deleted->filter_results_count; i++) {
        for (int32_t k = 0; k < results[i].matching_acls_count; k++) {
            add(exchange, &ACL_OF(&results[i].matching_acls[k]));
        }
    }
    page_respond(exchange, false, 0, 0);
}
