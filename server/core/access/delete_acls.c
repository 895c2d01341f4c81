/* DeleteAcls (31), v0-3: docs/security/ACLS.md. Version 0 has only literal names.
 *
 * The log gets the ACLs that the filters match, not the filters. So the answer lists exactly what
 * is gone. A filter that matches too many deletes nothing. */
#include "rpc/errors.h"
#include "rpc/schema.h"
#include "server/core/access/acl_change.h"
#include "server/core/call/reply.h"
#include "server/core/calls.h"

/* What the filters match. To find that may take long, so it is a study (call/reply.h). */
struct findings {
    struct delete_acls_response *response;
    uint64_t term; /* in which the search began */
    int32_t looks_left;
    int32_t count; /* of all filters so far */
    struct acls_walk walk;
    struct delete_acls_response_acl matches[LIMIT_CHANGES];
};

/* Returns why the filter deletes nothing, or NULL. */
static const char *run_filter(const struct acls *acls,
                              struct call *call,
                              struct findings *findings,
                              const struct acl *filter,
                              struct delete_acls_response_result *result)
{
    const char *fault = acl_filter_fault(filter);
    if (fault != NULL) {
        return fault;
    }
    struct acls_part part = acls_part(acls, filter);
    if (part.end - part.first > findings->looks_left) {
        return "The request has too many filters that name no single resource. Send this one in "
               "another request.";
    }
    findings->looks_left -= part.end - part.first;
    struct delete_acls_response_acl *matches = findings->matches + findings->count;
    int32_t count = 0;
    acls_walk_from(acls, part.first, &findings->walk);
    for (const struct acl *acl;
         (acl = acls_next(acls, &findings->walk)) != NULL && acls_is_in_part(filter, acl);) {
        if (acl_matches(filter, acl)) {
            if (findings->count + count == LIMIT_CHANGES) {
                return "One request may delete 1000 ACLs, and this filter matches more than are "
                       "left of that. Use narrower filters, in several requests.";
            }
            struct acl copy = acl_copy(call->arena, acl);
            matches[count++] = (struct delete_acls_response_acl){ACL_FIELDS(&copy)};
        }
        pace_step(call->pace, acl->name.len + acl->principal.len);
    }
    result->matching_acls = matches;
    result->matching_acls_count = count;
    findings->count += count;
    return NULL;
}

_Static_assert(LIMIT_CHANGES == 1000, "the text above says so");

static const void *study(struct coordinator *c, struct call *call)
{
    const struct delete_acls_request *request = call->request;
    struct findings *findings = arena_alloc_raw(call->arena, sizeof *findings);
    findings->term = c->role == ROLE_LEADING ? c->term : 0;
    findings->looks_left = LIMIT_ACL_LOOKS;
    findings->count = 0;
    findings->response = delete_acls_error(call, KAFKA_NONE);
    for (int32_t i = 0; i < request->filters_count; i++) {
        struct delete_acls_response_result *result = &findings->response->filter_results[i];
        const char *fault =
            run_filter(acls_of(c->state), call, findings, &ACL_OF(&request->filters[i]), result);
        result->error_code = fault == NULL ? KAFKA_NONE : KAFKA_INVALID_REQUEST;
        result->error_message = span_from_cstr(fault);
        pace_steps(call->pace, ACCESS_STEPS);
    }
    return findings;
}

static struct acl match_at(const void *list, int32_t place)
{
    return ACL_OF((const struct delete_acls_response_acl *)list + place);
}

void delete_acls_handle(struct coordinator *c, struct call *call)
{
    const struct delete_acls_request *request = call->request;
    const struct findings *findings = call->attempts > 0 ? call->response : NULL;
    if (acl_change_refuses(c, call, request->filters_count)) {
        return;
    }
    /* In an earlier term this node may have lacked ACLs that another leader had acknowledged. */
    if (findings == NULL || findings->term != c->term) {
        call->attempts++;
        call->done = 0;
        reply_after_study(c, call, study);
        return;
    }
    struct audit *audit = audit_new(c, call, findings->response);
    for (int32_t i; (i = acl_change_next(call, audit, match_at, findings->matches, findings->count,
                                         true)) >= 0;) {
        acl_change_add(audit, AUDIT_NO_ITEM, &ACL_OF(&findings->matches[i]), true);
    }
    audit_propose_items(c, audit, call, NULL);
}

void *delete_acls_error(struct call *call, int16_t error)
{
    const struct delete_acls_request *request = call->request;
    struct delete_acls_response *response = reply_new(call, delete_acls_response_schema());
    response->filter_results_count = request->filters_count;
    response->filter_results =
        reply_elements(call, delete_acls_response_result_schema(), request->filters_count);
    for (int32_t i = 0; i < request->filters_count; i++) {
        struct delete_acls_response_result *result = &response->filter_results[i];
        result->error_code = error;
        result->error_message = i < LIMIT_CHANGES ? acl_change_text(error) : SPAN_NULL;
        pace_steps(call->pace, 1);
    }
    return response;
}
