/* PUT /v1/groups/{group}/start, with the body {"start_from": "latest"}: says where the group starts
 * in topics that it has not started yet (guides/offsets.md). The group need not exist yet.
 * {"start_from": "earliest", "topic": "jobs"} starts the group in that topic instead, and may have
 * a "start_timestamp_ms". */
#include "server/core/state/group/group_start.h"
#include "rpc/kafka/errors.h"
#include "server/admin/handlers.h"
#include "server/core/limits.h"
#include "server/core/topics/shard_requests.h"
#include "server/http/exchange.h"
#include "server/http/json/body.h"
#include "server/http/reject.h"
#include "server/http/respond.h"

void group_start_begin(struct exchange *exchange)
{
    struct group_start_request *request = arena_alloc(&exchange->arena, sizeof *request);
    struct span start_from;
    request->topic = SPAN_NULL;
    if (!body_has_only(exchange, exchange->json, "start_from topic start_timestamp_ms")) {
        return;
    }
    if (!body_text(exchange, exchange->json, "start_from", &start_from)) {
        return;
    }
    if (!body_optional_text(exchange, exchange->json, "topic", &request->topic)) {
        return;
    }

    const int64_t none = 0;
    if (!body_number(exchange, exchange->json, "start_timestamp_ms", 0, LIMIT_START_TIME_MS, &none,
                     &request->time_ms)) {
        return;
    }
    if (request->time_ms != none && span_is_null(request->topic)) {
        respond_error(exchange, 400, KAFKA_INVALID_REQUEST,
                      "The field \"start_timestamp_ms\" requires a \"topic\".");
        return;
    }

    enum group_start start = GROUP_START_UNSET;
    while (start < GROUP_STARTS &&
           !span_equal(start_from, span_from_cstr(group_start_name(start)))) {
        start++;
    }
    if (start == GROUP_STARTS) {
        respond_error(exchange, 400, KAFKA_INVALID_REQUEST,
                      "The field \"start_from\" must be \"latest\", \"earliest\" or \"default\".");
        return;
    }
    if (!span_is_null(request->topic) && start != GROUP_START_EARLIEST) {
        respond_error(
            exchange, 400, KAFKA_INVALID_REQUEST,
            "With a \"topic\", the field \"start_from\" must be \"earliest\". A seek sets other "
            "offsets.");
        return;
    }
    request->group_id = exchange->parts[0];
    request->at = (int8_t)start;
    exchange_call(exchange, SHARD_REQUEST_GroupStart, 0, request);
}

void group_start_respond(struct exchange *exchange, const void *response)
{
    const struct group_start_response *set = response;
    if (set->error_code == KAFKA_NONE) {
        respond_no_content(exchange);
    } else {
        reject_with_error(exchange, set->error_code, set->error_message);
    }
}
