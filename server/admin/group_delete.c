/* DELETE /v1/groups/{group}: deletes a group without members, and its offsets. */
#include "rpc/api.h"
#include "rpc/codec.h"
#include "rpc/errors.h"
#include "rpc/schema.h"
#include "server/admin/views.h"
#include "server/http/answer.h"
#include "server/http/exchange.h"
#include "server/http/refusal.h"

void group_delete_begin(struct exchange *exchange)
{
    struct delete_groups_request *request = arena_alloc(&exchange->arena, sizeof *request);
    request->groups_names = exchange->parts;
    request->groups_names_count = 1;
    exchange_call(exchange, API_DeleteGroups, 2, request);
}

void group_delete_show(struct exchange *exchange, const void *response)
{
    const struct delete_groups_response *deleted = response;
    int16_t error = deleted->results[0].error_code;
    if (error == KAFKA_NONE) {
        answer_nothing(exchange);
    } else if (error == KAFKA_GROUP_ID_NOT_FOUND) {
        refusal_by_coordinator(
            exchange, error,
            SPAN_LITERAL("There is no group of this name. GET /v1/groups lists all."));
    } else if (error == KAFKA_NON_EMPTY_GROUP) {
        refusal_by_coordinator(
            exchange, error,
            SPAN_LITERAL("The group has members. Stop them, or wait until their sessions "
                         "have ended; GET /v1/groups/{group} shows who they are."));
    } else {
        refusal_by_coordinator(exchange, error, SPAN_NULL);
    }
}
