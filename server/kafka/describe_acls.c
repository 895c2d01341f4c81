/* DescribeAcls (29), v0-3: docs/operations/acls.md. Version 0 has only literal names.
 *
 * Served from local state, because Java's admin client sends it to any node. */
#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "server/kafka/local_handler.h"

struct found {
    struct acl *acls;
    int32_t count;
};

static void append(struct found *found, struct arena *arena, const struct acl *acl)
{
    /* The array grows whenever the count is zero or a power of two, so it needs no capacity
     * field. */
    bool must_grow = (found->count & (found->count - 1)) == 0;
    if (must_grow) {
        size_t size = (size_t)found->count * sizeof *acl;
        struct acl *larger = arena_alloc_raw(arena, 2 * size + sizeof *acl);
        if (found->count > 0) {
            memcpy(larger, found->acls, size);
        }
        found->acls = larger;
    }
    found->acls[found->count++] = acl_copy(arena, acl);
}

static struct found find(const struct local_context *ctx,
                         const struct request *req,
                         const struct acl *filter)
{
    struct found found = {0};
    struct acls_cursor walk = {0};
    const struct acl *acl;
    while ((acl = acls_next(acls_of(ctx->state), &walk)) != NULL) {
        /* [acl] is the cursor's own copy, so it survives a yield. */
        yield_step(req->yield, acl->name.len + acl->principal.len);
        if (acl_matches(filter, acl)) {
            append(&found, req->arena, acl);
        }
    }
    return found;
}

static bool is_of_resource(const struct acl *acl,
                           const struct describe_acls_response_resource *resource)
{
    return resource->resource_type == acl->resource && resource->pattern_type == acl->pattern &&
           span_equal(resource->resource_name, acl->name);
}

/* The ACLs of a resource are adjacent, so each resource gets a slice of one array of rows. */
static void fill(const struct request *req,
                 struct found found,
                 struct describe_acls_response *response)
{
    struct describe_acls_response_acl *rows = codec_new_yielding(
        req->arena, describe_acls_response_acl_schema(), found.count, req->yield);
    struct describe_acls_response_resource *last = NULL;
    response->resources = codec_new_yielding(req->arena, describe_acls_response_resource_schema(),
                                             found.count, req->yield);
    for (int32_t i = 0; i < found.count; i++) {
        const struct acl *acl = &found.acls[i];
        if (last == NULL || !is_of_resource(acl, last)) {
            last = &response->resources[response->resources_count++];
            *last = (struct describe_acls_response_resource){.resource_type = acl->resource,
                                                             .resource_name = acl->name,
                                                             .pattern_type = acl->pattern,
                                                             .acls = &rows[i]};
        }
        last->acls[last->acls_count++] = (struct describe_acls_response_acl){
            acl->principal, acl->host, acl->operation, acl->permission};
        yield_step(req->yield, acl->name.len);
    }
}

void describe_acls_handle(const struct local_context *ctx,
                          const struct request *req,
                          struct local_response *out)
{
    struct acl filter = ACL_OF((const struct describe_acls_request *)req->body);
    struct describe_acls_response *response =
        codec_new(req->arena, describe_acls_response_schema(), 1);
    const char *fault = acl_validate_filter(&filter);
    out->response = response;
    if (!access_is_on(ctx->access)) {
        response->error_code = KAFKA_SECURITY_DISABLED;
        response->error_message = SPAN_LITERAL(ACCESS_OFF_TEXT);
    } else if (fault != NULL) {
        response->error_code = KAFKA_INVALID_REQUEST;
        response->error_message = span_from_cstr(fault);
    } else {
        struct found found = find(ctx, req, &filter);
        fill(req, found, response);
        out->needs_current_state = true;
    }
}
