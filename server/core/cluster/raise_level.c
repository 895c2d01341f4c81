#include "server/core/cluster/raise_level.h"

#include "rpc/kafka/errors.h"
#include "server/core/cluster/nodes.h"
#include "server/core/handlers.h"
#include "server/core/request/change_set.h"
#include "server/core/request/coordinator_private.h"
#include "server/core/request/response.h"

static struct request_error check(struct coordinator *c, struct request *req, int32_t present)
{
    const struct raise_level_request *request = req->body;
    if (request->level < present) {
        return response_format_error(req, KAFKA_OPERATION_NOT_ATTEMPTED,
                                     "The feature level is %d, and cannot be lowered.", present);
    }
    if (request->level == present) {
        return REQUEST_ERROR_NONE;
    }

    for (size_t i = 0; i < request->nodes_count; i++) {
        unsigned long long id = request->nodes[i].id;
        int32_t highest = nodes_feature_level(c, id);
        if (!request->nodes[i].is_up || highest < 0) {
            return response_format_error(
                req, KAFKA_OPERATION_NOT_ATTEMPTED,
                "The leader cannot reach node %llu, so its build is not known. Start it first.",
                id);
        }
        if (highest < request->level) {
            return response_format_error(
                req, KAFKA_OPERATION_NOT_ATTEMPTED,
                "The build of node %llu supports feature levels up to %d. Upgrade it first.", id,
                highest);
        }
    }
    return REQUEST_ERROR_NONE;
}

static void overtaken(struct request *req, void *response, int32_t item, int16_t error)
{
    (void)item;
    *(struct request_error *)response =
        response_format_error(req, error, "Another request has raised the level further.");
}

void raise_level_handle(struct coordinator *c, struct request *req)
{
    const struct raise_level_request *request = req->body;
    int32_t present = state_totals(c->state)->feature_level;
    struct request_error *response = raise_level_error(req, KAFKA_NONE);
    struct change_set *change_set = change_set_new(c, req, response);
    *response = check(c, req, present);
    if (response->error == KAFKA_NONE && request->level > present) {
        struct record_feature_level record = {request->level};
        struct change_event event = {.kind = AUDIT_UPDATE, .action = "feature_level_raised"};
        change_set_add(change_set, 0, RECORD_FEATURE_LEVEL, &record, event, "from=%d to=%d",
                       present, request->level);
    }
    /* Without a record this is a read barrier, so a rejection is not based on stale state. */
    change_set_propose_items(c, change_set, req, overtaken);
}

void *raise_level_error(struct request *req, int16_t error)
{
    struct request_error *response = arena_alloc(req->arena, sizeof *response);
    response->error = error;
    return response;
}
