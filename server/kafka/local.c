#include "server/kafka/local.h"

#include "rpc/base/ensure.h"
#include "rpc/kafka/api.h"
#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "server/kafka/local_handler.h"

struct row {
    local_handler *handle;        /* NULL: there is no such row */
    enum acl_operation operation; /* on the cluster; 0: none */
};

#define NOTHING 0
#define EACH_ITEM 0
#define CLUSTER(operation) ACL_##operation

static struct row find_row(int16_t api_key)
{
    switch (api_key) {
#define LOCAL(key, name, needs) \
    case key:                   \
        return (struct row){name##_handle, needs};
#include "server/kafka/local.def"
#undef LOCAL
        default:
            return (struct row){0};
    }
}

bool local_serves(int16_t api_key)
{
    return find_row(api_key).handle != NULL;
}

/* A node with possibly stale ACLs sends no response, so that the client tries another node. */
static bool reject_unauthorized(const struct local_context *ctx,
                                const struct request *req,
                                enum acl_operation operation,
                                struct local_response *out)
{
    int16_t error =
        local_authorize(ctx, req, operation, ACL_CLUSTER, ACL_CLUSTER_NAME, KAFKA_NOT_CONTROLLER);
    if (error == KAFKA_CLUSTER_AUTHORIZATION_FAILED) {
        const struct kafka_schema *schema = api_find(req->api_key)->response();
        uint8_t *response = codec_new(req->arena, schema, 1);
        /* Each response of these APIs has its error code as the second field (local.def). */
        ensure(schema->fields[1].kind == KIND_i16);
        memcpy(response + schema->fields[1].offset, &error, sizeof error);
        out->response = response;
    }
    return error != KAFKA_NONE;
}

void local_handle(const struct local_context *ctx,
                  const struct request *req,
                  struct local_response *out)
{
    struct row row = find_row(req->api_key);
    ensure(row.handle != NULL);
    *out = (struct local_response){0};

    bool is_rejected = false;
    if (row.operation != 0) {
        is_rejected = reject_unauthorized(ctx, req, row.operation, out);
    }
    if (!is_rejected) {
        row.handle(ctx, req, out);
    }

    if (out->needs_current_state && !ctx->has_caught_up) {
        out->response = NULL;
        local_hint(ctx, "not_caught_up", SPAN_EMPTY,
                   "this node has not caught up with the log since startup: it closes the "
                   "connection, so that the client tries another node");
    }
}
