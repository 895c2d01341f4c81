/* CreateAcls (30), v0-3: docs/security/ACLS.md. Version 0 has only literal names.
 *
 * An ACL needs no room in the state (call/room.h): a full cluster must still take a DENY, and
 * LIMIT_ACLS bounds them. */
#include "rpc/errors.h"
#include "rpc/schema.h"
#include "server/core/access/acl_change.h"
#include "server/core/call/reply.h"
#include "server/core/calls.h"

static void refuse_item(struct call *call, void *response, int32_t item, int16_t error)
{
    (void)call;
    ((struct create_acls_response *)response)->results[item] =
        (struct create_acls_response_result){error, acl_change_text(error)};
}

static struct acl creation_at(const void *list, int32_t place)
{
    return ACL_OF((const struct create_acls_request_acl *)list + place);
}

void create_acls_handle(struct coordinator *c, struct call *call)
{
    const struct create_acls_request *request = call->request;
    if (acl_change_refuses(c, call, request->creations_count)) {
        return;
    }
    struct create_acls_response *response =
        call->done == 0 ? create_acls_error(call, KAFKA_NONE) : (void *)(uintptr_t)call->response;
    struct audit *audit = audit_new(c, call, response);
    call->response = response;
    for (int32_t i; (i = acl_change_next(call, audit, creation_at, request->creations,
                                         request->creations_count, false)) >= 0;) {
        struct acl acl = ACL_OF(&request->creations[i]);
        const char *fault = acl_fault(&acl);
        if (fault != NULL) {
            response->results[i] =
                (struct create_acls_response_result){KAFKA_INVALID_REQUEST, span_from_cstr(fault)};
        } else if (!acls_have(acls_of(c->state), &acl)) {
            acl_change_add(audit, i, &acl, false);
        }
    }
    audit_propose_items(c, audit, call, refuse_item);
}

void *create_acls_error(struct call *call, int16_t error)
{
    const struct create_acls_request *request = call->request;
    struct create_acls_response *response = reply_new(call, create_acls_response_schema());
    response->results_count = request->creations_count;
    response->results =
        reply_elements(call, create_acls_response_result_schema(), request->creations_count);
    for (int32_t i = 0; i < request->creations_count; i++) {
        response->results[i].error_code = error;
        response->results[i].error_message = i < LIMIT_CHANGES ? acl_change_text(error) : SPAN_NULL;
        pace_steps(call->pace, 1);
    }
    return response;
}
