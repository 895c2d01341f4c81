/* POST /v1/gateway/groups/{group}/move {"to": "roster" or "kafka", "dry_run": true, "start_from":
 * "earliest" or "latest"}. The client repeats the request while the status is 202. */
#include "rpc/kafka/errors.h"
#include "server/admin/gateway_status.h"
#include "server/admin/handlers.h"
#include "server/core/gateway/group_move.h"
#include "server/core/request/response.h"
#include "server/core/state/state.h"
#include "server/http/exchange.h"
#include "server/http/json/body.h"
#include "server/http/json/json_writer.h"
#include "server/http/reject.h"
#include "server/http/respond.h"

/* Returns false after responding with an error. */
static bool read_start(struct exchange *exchange, enum group_start *start)
{
    *start = GROUP_START_UNSET;
    if (yyjson_obj_get(exchange->json, "start_from") == NULL) {
        return true;
    }
    struct span name;
    if (!body_text(exchange, exchange->json, "start_from", &name)) {
        return false;
    }
    for (enum group_start known = GROUP_START_EARLIEST; known < GROUP_STARTS; known++) {
        if (span_equal(name, span_from_cstr(group_start_name(known)))) {
            *start = known;
            return true;
        }
    }
    respond_error(exchange, 400, KAFKA_INVALID_REQUEST,
                  "The field \"start_from\" must be earliest or latest.");
    return false;
}

void gateway_move_begin(struct exchange *exchange)
{
    yyjson_val *dry_run = yyjson_obj_get(exchange->json, "dry_run");
    struct span to;
    if (!body_has_only(exchange, exchange->json, "to dry_run start_from")) {
        return;
    }
    if (!body_text(exchange, exchange->json, "to", &to)) {
        return;
    }

    bool to_kafka = span_equal(to, SPAN_LITERAL("kafka"));
    bool is_to_valid = to_kafka || span_equal(to, SPAN_LITERAL("roster"));
    bool is_dry_run_valid = dry_run == NULL || yyjson_is_bool(dry_run);
    if (!is_to_valid || !is_dry_run_valid) {
        respond_error(exchange, 400, KAFKA_INVALID_REQUEST,
                      "The field \"to\" must be roster or kafka, and \"dry_run\" true or false.");
        return;
    }

    enum group_start start;
    if (!read_start(exchange, &start)) {
        return;
    }

    struct group_move_request *request = arena_alloc(&exchange->arena, sizeof *request);
    *request = (struct group_move_request){
        .group_id = exchange->parts[0],
        .to_kafka = to_kafka,
        .is_dry_run = yyjson_is_true(dry_run),
        .start = start,
    };
    exchange_call(exchange, REQUEST_GROUP_MOVE, 0, request);
}

/* A name that Kafka does not know moves like any other, which would hide a typo. */
static struct span warning_of(struct exchange *exchange, const struct group_move_request *request)
{
    const struct group_slot *slot = state_group(exchange_state(exchange), request->group_id);
    if (request->is_dry_run) {
        if (request->to_kafka && slot == NULL) {
            return SPAN_LITERAL(
                "Roster has no such group. Unless it is new or in Kafka, check its name.");
        }
        return SPAN_NULL;
    }

    bool has_offsets = slot != NULL && slot->committed->offsets.count > 0;
    if (!request->to_kafka && !has_offsets) {
        return GROUP_MOVE_NO_OFFSETS;
    }
    return SPAN_NULL;
}

static struct span reason_for_wait(const struct exchange *exchange,
                                   const struct group_move_request *request)
{
    struct span hold = gateway_status_move_hold(exchange->server, request->group_id);
    if (hold.len > 0) {
        return hold;
    }
    return SPAN_LITERAL("Waiting for the members, Kafka, the nodes, or commits to stop.");
}

/* The message of a move that is done or still running. May be null. */
static struct span message_of(struct exchange *exchange, const struct request_error *result)
{
    if (result->error != KAFKA_NONE) {
        return reason_for_wait(exchange, exchange->req.body);
    }
    if (result->text.len > 0) {
        return result->text;
    }
    return warning_of(exchange, exchange->req.body);
}

static bool is_cancellation(const struct request_error *result)
{
    size_t len = strlen(GROUP_MOVE_CANCELS);
    return result->text.len >= len && memcmp(result->text.data, GROUP_MOVE_CANCELS, len) == 0;
}

/* The reason may end with a long command. */
static void respond_rejected(struct exchange *exchange, const struct request_error *result)
{
    struct span prefix = SPAN_LITERAL("The group cannot move: ");
    struct buf message = BUF_EMPTY;
    buf_append(&message, prefix.data, prefix.len);
    buf_append(&message, result->text.data, result->text.len);
    respond_error_text(exchange, 409, KAFKA_OPERATION_NOT_ATTEMPTED, buf_span(&message));
    buf_close(&message);
}

void gateway_move_respond(struct exchange *exchange, const void *response)
{
    const struct group_move_request *request = exchange->req.body;
    const struct request_error *result = response;
    bool is_done = result->error == KAFKA_NONE;
    if (result->error == KAFKA_POLICY_VIOLATION) {
        respond_rejected(exchange, result);
    } else if (result->error == KAFKA_INVALID_GROUP_ID) {
        respond_error(exchange, 400, result->error, "The group's name is empty or too long.");
    } else if (is_done || result->error == KAFKA_COORDINATOR_LOAD_IN_PROGRESS) {
        struct buf *out = respond_begin_json(exchange);
        json_writer_set_text(out, "group", request->group_id);
        json_writer_set_string(out, "to", request->to_kafka ? "kafka" : "roster");
        json_writer_set_bool(out, "dry_run", request->is_dry_run);
        json_writer_set_bool(out, "cancels", is_cancellation(result));
        json_writer_set_text(out, "message", message_of(exchange, result));
        respond_end_json(exchange, is_done ? 200 : 202);
    } else {
        reject_with_error(exchange, result->error, result->text);
    }
}
