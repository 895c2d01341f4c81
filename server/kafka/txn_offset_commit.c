/* TxnOffsetCommit (28), v0-5: is served only to be rejected, unless the listener is a gateway.
 *
 * Version notes
 *   v3  the group's generation and member, which are not checked
 *
 * The offsets of a transaction become visible when its coordinator writes a marker. Roster has no
 * such coordinator. TRANSACTIONAL_ID_AUTHORIZATION_FAILED ends the client's attempt at once. */
#include "server/kafka/txn_offset_commit.h"

#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "server/kafka/local_handler.h"

static void reject_topic(const struct request *req,
                         const struct txn_offset_commit_request_topic *asked,
                         int16_t error,
                         struct txn_offset_commit_response_topic *out)
{
    out->name = asked->name;
    out->partitions_count = asked->partitions_count;
    out->partitions = codec_new_yielding(req->arena, txn_offset_commit_response_partition_schema(),
                                         asked->partitions_count, req->yield);
    for (int32_t p = 0; p < asked->partitions_count; p++) {
        yield_steps(req->yield, 1);
        out->partitions[p].partition_index = asked->partitions[p].partition_index;
        out->partitions[p].error_code = error;
    }
}

const void *txn_offset_commit_error(const struct request *req, int16_t error)
{
    const struct txn_offset_commit_request *request = req->body;
    struct txn_offset_commit_response *response =
        codec_new(req->arena, txn_offset_commit_response_schema(), 1);
    response->topics = codec_new_yielding(req->arena, txn_offset_commit_response_topic_schema(),
                                          request->topics_count, req->yield);
    response->topics_count = request->topics_count;
    for (int32_t i = 0; i < request->topics_count; i++) {
        reject_topic(req, &request->topics[i], error, &response->topics[i]);
    }
    return response;
}

void txn_offset_commit_handle(const struct local_context *ctx,
                              const struct request *req,
                              struct local_response *out)
{
    const struct txn_offset_commit_request *request = req->body;
    local_hint(ctx, "transaction_rejected", request->transactional_id,
               "a client commits offsets in a transaction: transactions are not supported; commit "
               "them without one");
    out->response = txn_offset_commit_error(req, KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
}
