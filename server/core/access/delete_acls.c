/* DeleteAcls (31), v0-3: docs/operations/acls.md. Version 0 has only literal names.
 *
 * The leader proposes the matching ACLs rather than the filters, so the response lists exactly what
 * was deleted. A filter with too many matches deletes nothing. */
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/core/access/acl_change.h"
#include "server/core/handlers.h"
#include "server/core/request/response.h"

/* The ACLs matched by the request's filters. */
struct deletion {
    int32_t scan_budget;
    int32_t count;
    struct delete_acls_response_acl matches[LIMIT_CHANGES];
};

/* Collects the filter's matches. Returns an error message, or NULL on success. */
static const char *run_filter(const struct acls *acls,
                              struct request *req,
                              struct deletion *deletion,
                              const struct acl *filter,
                              struct delete_acls_response_result *result)
{
    const char *problem = acl_validate_filter(filter);
    if (problem != NULL) {
        return problem;
    }

    struct acls_range part = acls_range(acls, filter);
    if (part.end - part.first > deletion->scan_budget) {
        return "The request has too many filters that can match several resources. Send this one "
               "in another request.";
    }
    deletion->scan_budget -= part.end - part.first;

    struct delete_acls_response_acl *matches = deletion->matches + deletion->count;
    int32_t count = 0;
    for (int32_t i = part.first; i < part.end; i++) {
        const struct acl *acl = &acls_row(acls, i)->acl;
        if (acl_matches(filter, acl)) {
            if (deletion->count + count == LIMIT_CHANGES) {
                return "A request may delete at most 1000 ACLs, and this filter would exceed that. "
                       "Use narrower filters, in several requests.";
            }
            struct acl copy = acl_copy(req->arena, acl);
            matches[count++] = (struct delete_acls_response_acl){ACL_FIELDS(&copy)};
        }
    }

    /* The matches count only now, so that a filter that failed above deletes nothing. */
    result->matching_acls = matches;
    result->matching_acls_count = count;
    deletion->count += count;
    return NULL;
}

static_assert(LIMIT_CHANGES == 1000, "the text above says so");

void delete_acls_handle(struct coordinator *c, struct request *req)
{
    const struct delete_acls_request *request = req->body;
    if (acl_change_rejects(c, req, request->filters_count)) {
        return;
    }

    struct delete_acls_response *response = delete_acls_error(req, KAFKA_NONE);
    struct deletion *deletion = arena_alloc(req->arena, sizeof *deletion);
    deletion->scan_budget = LIMIT_ACL_LOOKS;
    for (int32_t i = 0; i < request->filters_count; i++) {
        struct delete_acls_response_result *result = &response->filter_results[i];
        const char *problem =
            run_filter(acls_of(c->state), req, deletion, &ACL_OF(&request->filters[i]), result);
        result->error_code = problem == NULL ? KAFKA_NONE : KAFKA_INVALID_REQUEST;
        result->error_message = span_from_cstr(problem);
    }

    struct change_set *change_set = change_set_new(c, req, response);
    for (int32_t i = 0; i < deletion->count; i++) {
        acl_change_add(change_set, CHANGE_SET_NO_ITEM, &ACL_OF(&deletion->matches[i]),
                       /* is_deleted */ true);
    }
    change_set_propose_items(c, change_set, req, NULL);
}

void *delete_acls_error(struct request *req, int16_t error)
{
    const struct delete_acls_request *request = req->body;
    struct delete_acls_response *response = response_new(req, delete_acls_response_schema());
    response->filter_results_count = request->filters_count;
    response->filter_results =
        response_elements(req, delete_acls_response_result_schema(), request->filters_count);
    for (int32_t i = 0; i < request->filters_count; i++) {
        struct delete_acls_response_result *result = &response->filter_results[i];
        result->error_code = error;
        /* A message for every item of an oversized request would make its response huge. */
        result->error_message = i < LIMIT_CHANGES ? acl_change_text(error) : SPAN_NULL;
        yield_steps(req->yield, 1);
    }
    return response;
}
