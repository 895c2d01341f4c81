/* InitProducerId (22), v0-5.
 *
 * Version notes
 *   v3  a producer that asks for a new epoch names its present id (KIP-360). It gets a new id
 *
 * An idempotent producer asks for an id before it sends anything. If that fails, it cannot show its
 * user a reason. So it gets an id, and Produce then rejects it with the reason. A transactional
 * producer is rejected here, with TRANSACTIONAL_ID_AUTHORIZATION_FAILED, which ends its attempt at
 * once. */
#include <string.h>

#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "server/kafka/local_handler.h"

static int64_t id_of(const struct request *req)
{
    uint64_t bits;
    memcpy(&bits, req->entropy, sizeof bits);
    return (int64_t)(bits & INT64_MAX);
}

void init_producer_id_handle(const struct local_context *ctx,
                             const struct request *req,
                             struct local_response *out)
{
    const struct init_producer_id_request *request = req->body;
    struct init_producer_id_response *response =
        codec_new(req->arena, init_producer_id_response_schema(), 1);
    out->response = response;
    if (span_is_null(request->transactional_id)) {
        response->producer_id = id_of(req);
        return;
    }
    response->error_code = KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    response->producer_epoch = -1;
    local_hint(ctx, "transaction_rejected", request->transactional_id,
               "a client requested a transactional producer id: transactions are not supported");
}
