/* CreateAcls (30), v0-3: docs/operations/acls.md. Version 0 has only literal names.
 *
 * ACLs are exempt from the state quota: a full cluster must still accept a DENY, and LIMIT_ACLS
 * bounds them. */
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/core/access/acl_change.h"
#include "server/core/handlers.h"
#include "server/core/request/response.h"

static void reject_item(struct request *req, void *response, int32_t item, int16_t error)
{
    (void)req;
    ((struct create_acls_response *)response)->results[item] =
        (struct create_acls_response_result){error, acl_change_text(error)};
}

static void create(const struct coordinator *c,
                   struct change_set *change_set,
                   int32_t item,
                   struct acl acl)
{
    struct create_acls_response *response = change_set->response;
    const char *problem = acl_validate(&acl);
    if (problem != NULL) {
        response->results[item] =
            (struct create_acls_response_result){KAFKA_INVALID_REQUEST, span_from_cstr(problem)};
    } else if (!acls_contains(acls_of(c->state), &acl)) {
        acl_change_add(change_set, item, &acl, /* is_deleted */ false);
    }
}

void create_acls_handle(struct coordinator *c, struct request *req)
{
    const struct create_acls_request *request = req->body;
    if (acl_change_rejects(c, req, request->creations_count)) {
        return;
    }
    struct change_set *change_set = change_set_new(c, req, create_acls_error(req, KAFKA_NONE));

    /* Denials come first: if LIMIT_ACLS is reached, no grant is left without its exceptions. */
    for (int32_t i = 0; i < request->creations_count; i++) {
        struct acl acl = ACL_OF(&request->creations[i]);
        if (acl.permission != ACL_ALLOW) {
            create(c, change_set, i, acl);
        }
    }
    for (int32_t i = 0; i < request->creations_count; i++) {
        struct acl acl = ACL_OF(&request->creations[i]);
        if (acl.permission == ACL_ALLOW) {
            create(c, change_set, i, acl);
        }
    }
    change_set_propose_items(c, change_set, req, reject_item);
}

void *create_acls_error(struct request *req, int16_t error)
{
    const struct create_acls_request *request = req->body;
    struct create_acls_response *response = response_new(req, create_acls_response_schema());
    response->results_count = request->creations_count;
    response->results =
        response_elements(req, create_acls_response_result_schema(), request->creations_count);
    for (int32_t i = 0; i < request->creations_count; i++) {
        response->results[i].error_code = error;
        /* A message for every item of an oversized request would make its response huge. */
        response->results[i].error_message = i < LIMIT_CHANGES ? acl_change_text(error) : SPAN_NULL;
        yield_steps(req->yield, 1);
    }
    return response;
}
