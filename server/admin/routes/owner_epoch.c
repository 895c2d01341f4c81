/* GET and PUT /v1/cluster/owner-epoch: reads or raises the high-water mark of owner epochs. */
#include "rpc/kafka/errors.h"
#include "server/admin/handlers.h"
#include "server/core/cluster/raise_epoch.h"
#include "server/core/request/response.h"
#include "server/core/state/state.h"
#include "server/http/exchange.h"
#include "server/http/json/body.h"
#include "server/http/json/json_writer.h"
#include "server/http/reject.h"
#include "server/http/respond.h"

void owner_epoch_respond(struct exchange *exchange, const void *response)
{
    (void)response;
    struct buf *out = respond_begin_json(exchange);
    json_writer_set_unsigned(out, "owner_epoch",
                             state_totals(exchange_state(exchange))->owner_epoch);
    respond_end_json(exchange, 200);
}

void owner_epoch_raise_begin(struct exchange *exchange)
{
    struct record_owner_epoch *request = arena_alloc(&exchange->arena, sizeof *request);
    int64_t epoch;
    if (!body_has_only(exchange, exchange->json, "owner_epoch")) {
        return;
    }
    if (!body_number(exchange, exchange->json, "owner_epoch", 1, INT64_MAX, NULL, &epoch)) {
        return;
    }
    request->owner_epoch = (uint64_t)epoch;
    exchange_call(exchange, REQUEST_RAISE_EPOCH, 0, request);
}

void owner_epoch_raise_respond(struct exchange *exchange, const void *response)
{
    const struct request_error *result = response;
    if (result->error == KAFKA_NONE) {
        owner_epoch_respond(exchange, NULL);
    } else {
        reject_with_error(exchange, result->error, result->text);
    }
}
