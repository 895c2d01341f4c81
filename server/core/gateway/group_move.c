#include "server/core/gateway/group_move.h"

#include "rpc/kafka/errors.h"
#include "server/core/gateway/import_waits.h"
#include "server/core/group/runtime/deletable.h"
#include "server/core/handlers.h"
#include "server/core/request/read_barrier.h"
#include "server/core/request/response.h"
#include "server/core/state/group_routes.h"
#include "server/core/state/kafka_cluster.h"
#include "server/core/state/ledger_prefix.h"

static enum import_kind kind_of(const struct request *req)
{
    const struct group_move_request *request = req->body;
    if (req->api_key == REQUEST_GROUP_MARK) {
        return IMPORT_MARK;
    }
    if (request->is_dry_run) {
        return request->to_kafka ? IMPORT_CHECK_MOVE_OUT : IMPORT_CHECK_MOVE_IN;
    }
    return request->to_kafka ? IMPORT_MOVE_OUT : IMPORT_MOVE_IN;
}

/* The reasons that need no request to Kafka. NULL: none. */
static const char *find_rejection(const struct coordinator *c, const struct request *req)
{
    const struct group_move_request *request = req->body;
    const struct group_slot *slot = state_group(c->state, request->group_id);
    if (!import_waits_has_observer(c) || kafka_cluster_of(c->state) == NULL) {
        return "no-kafka: the leader is not a gateway, or has not reached Kafka yet.";
    }
    if (req->api_key != REQUEST_GROUP_MARK) {
        return NULL;
    }
    if (slot != NULL && !deletable_group(slot)) {
        return "members-in-roster: stop the group's members, or wait until their sessions expire.";
    }
    if (!group_routes_has_room(c->state, request->group_id, GROUP_ROUTE_MARKED)) {
        return "over-limit: too many share and streams groups; leave them out of gateway.groups.";
    }
    return NULL;
}

static void begin(struct coordinator *c, struct request *req)
{
    const struct group_move_request *request = req->body;
    const char *rejection = find_rejection(c, req);
    if (rejection != NULL) {
        struct request_error *response = group_move_error(req, KAFKA_POLICY_VIOLATION);
        response->text = span_from_cstr(rejection);
        response_send(c, req, response);
    } else {
        import_waits_add(c, req, kind_of(req), request->group_id, SPAN_EMPTY);
    }
}

void group_move_handle(struct coordinator *c, struct request *req)
{
    const struct group_move_request *request = req->body;
    /* import_waits.h dispatches the request again when its work has succeeded. */
    bool is_done = req->import.checked_groups > 0;
    bool is_needless_mark =
        req->api_key == REQUEST_GROUP_MARK && group_routes_is_upstream(c->state, request->group_id);
    if (is_done || is_needless_mark) {
        respond_ok(c, req);
        return;
    }

    bool has_valid_length =
        request->group_id.len > 0 && request->group_id.len <= LIMIT_GROUP_ID_BYTES;
    if (!has_valid_length || ledger_is_name(request->group_id)) {
        request_reject(c, req, KAFKA_INVALID_GROUP_ID);
        return;
    }
    read_barrier_then(c, req, begin);
}

void *group_move_error(struct request *req, int16_t error)
{
    struct request_error *response = arena_alloc(req->arena, sizeof *response);
    *response = (struct request_error){.error = error};
    return response;
}
