/* ShardEnd: an operator reports the current end offsets of shards. The latest report wins even if
 * it is lower, so that a mistake can be corrected. */
#include "rpc/base/ensure.h"
#include "rpc/kafka/errors.h"
#include "server/core/handlers.h"
#include "server/core/state/records/record.h"
#include "server/core/topics/shard_requests.h"
#include "server/core/topics/topics.h"

/* Checks the request and fills in [record]. */
static struct request_error check(struct coordinator *c,
                                  struct request *req,
                                  struct record_ends_reported *record)
{
    const struct shard_request *request = req->body;
    const struct topic *topic = NULL;
    struct request_error failure = topics_find_own(c, request->topic, &topic);
    if (failure.error != KAFKA_NONE) {
        return failure;
    }

    record->topic = topic->id;
    record->shards =
        arena_alloc(req->arena, (size_t)request->shards_count * sizeof *record->shards);
    for (int32_t i = 0; i < request->shards_count; i++) {
        const struct shard_request_end *requested = &request->shards[i];
        int32_t partition;
        failure = shard_requests_find_active(req, topic, requested, &partition);
        if (failure.error != KAFKA_NONE) {
            return failure;
        }
        if (requested->end_offset < 0) {
            return response_format_error(
                req, KAFKA_INVALID_REQUEST,
                "An end offset must not be negative. It is the offset after the last record.");
        }
        record->shards[record->shards_count++] = (struct record_shard_end){
            .partition = (uint64_t)partition, .end = requested->end_offset};
    }
    return REQUEST_ERROR_NONE;
}

static void end_done(struct coordinator *c,
                     struct proposal *proposal,
                     const struct apply_result *apply_results,
                     int count)
{
    struct request *req = proposal->req;
    int16_t error = apply_results[0].error;
    ensure(count == 1);
    if (error == KAFKA_NONE) {
        c->counters.ends_reported++;
    }
    if (req == NULL) {
        return;
    }
    if (error == KAFKA_NONE) {
        respond_ok(c, req);
    } else {
        shard_requests_reject(c, req, shard_requests_conflict(error));
    }
}

void shard_end_handle(struct coordinator *c, struct request *req)
{
    struct record_ends_reported record = {.topic = 0};
    struct request_error failure = check(c, req, &record);
    if (failure.error != KAFKA_NONE) {
        shard_requests_reject(c, req, failure);
        return;
    }

    struct buf records = BUF_EMPTY;
    record_append(&records, RECORD_ENDS_REPORTED, &record);
    if (records.len > LIMIT_PROPOSAL_BYTES) {
        c->counters.limit_proposal_bytes++;
        buf_close(&records);
        failure = response_format_error(req, KAFKA_INVALID_REQUEST,
                                        "The request is too large. Report fewer shards at once.");
        shard_requests_reject(c, req, failure);
        return;
    }
    proposal_submit(c, req, &records, end_done);
}

void *shard_end_error(struct request *req, int16_t error)
{
    return shard_requests_error(req, topics_reject_request(error));
}
