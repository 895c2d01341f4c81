/* DELETE /v1/groups/{group}/members/{member}: the worker has stopped and leaves the group.
 * POST /v1/expire/{member}: expires a member's session, for users' tests. */
#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/state/state.h"
#include "server/http/exchange.h"
#include "server/http/respond.h"
#include "server/workers/handlers.h"
#include "server/workers/heartbeat_encode.h"
#include "server/workers/workers.h"

void leave_begin(struct exchange *exchange)
{
    struct worker_leave_request *request = arena_alloc(&exchange->arena, sizeof *request);
    request->group_id = exchange->parts[0];
    request->restart_timeout_ms = max(exchange->query.restart_timeout_ms, 0);
    struct span cause = exchange->query.cause;
    if (span_equal(cause, SPAN_LITERAL("crash"))) {
        request->cause = CAUSE_CRASH;
    } else if (span_equal(cause, SPAN_LITERAL("watchdog"))) {
        request->cause = CAUSE_WATCHDOG;
    } else if (!span_is_null(cause)) {
        respond_error(
            exchange, 400, KAFKA_INVALID_REQUEST,
            "The parameter cause must be crash or watchdog. Omit it for a graceful leave.");
        return;
    }
    if (heartbeat_decode_member_id(exchange, exchange->parts[1], &request->member_id)) {
        exchange_call(exchange, WORKER_REQUEST_WorkerLeave, 0, request);
    }
}

void leave_expire_begin(struct exchange *exchange)
{
    const struct workers *workers = exchange->port->options.owner;
    struct worker_leave_request *request = arena_alloc(&exchange->arena, sizeof *request);
    if (!workers->is_throwaway) {
        /* Not an error of authorization, which would suggest that an ACL helps. */
        respond_error(exchange, HTTP_STATUS_FORBIDDEN, KAFKA_INVALID_REQUEST,
                      "Only rosterd --throwaway ends sessions early, because the member may still "
                      "work on its shards.");
        return;
    }

    request->member_id = exchange->parts[0];
    uint64_t at = 0;
    struct group_slot *slot;
    while ((slot = state_next_group(exchange_state(exchange), &at)) != NULL) {
        if (group_find_member(slot->committed, request->member_id) != NULL) {
            request->group_id = arena_copy(&exchange->arena, slot->committed->name);
            request->is_expiry = true;
            exchange_call(exchange, WORKER_REQUEST_WorkerLeave, 0, request);
            return;
        }
    }
    respond_error(exchange, 404, KAFKA_RESOURCE_NOT_FOUND,
                  "No group has a member with this id. Use the id that the owners listing shows.");
}

void leave_respond(struct exchange *exchange, const void *response)
{
    const struct worker_leave_response *left = response;
    if (left->error_code == KAFKA_NONE) {
        respond_no_content(exchange);
    } else {
        struct span denial = exchange->req.auth.denial;
        heartbeat_encode_error(exchange, left->error_code,
                               span_is_null(denial) ? left->error_message : denial);
    }
}
