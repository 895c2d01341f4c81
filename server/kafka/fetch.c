/* Fetch (1), v0-18.
 *
 * Version notes
 * - v4: isolation level and aborted transactions
 * - v5: log start offset
 * - v7: sessions (KIP-227). Responses have session 0; other ids get FETCH_SESSION_ID_NOT_FOUND
 * - v9: the current leader epoch, which is checked
 * - v12: last fetched epoch. It never diverges, since there is only one epoch
 * - v13: topics by id
 * - v15-18: changes for replicas only
 *
 * There are no records. To keep clients idle, the response is delayed by max_wait_ms, lists exactly
 * the requested partitions, and reports each fetch offset as the high watermark. Any node serves
 * it: R20 (follower responses). */
#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "server/kafka/local_handler.h"

enum { READ_COMMITTED = 1 };
enum { TOPIC_IDS_VERSION = 13 };

static int16_t check(const struct local_context *ctx,
                     const struct topic *topic,
                     int16_t version,
                     const struct fetch_request_partition *asked)
{
    if (topic == NULL && version >= TOPIC_IDS_VERSION) {
        return local_not_found_error(ctx, KAFKA_UNKNOWN_TOPIC_ID, KAFKA_NOT_LEADER_OR_FOLLOWER);
    }
    if (local_topic_of(topic, asked->partition) == NULL) {
        return local_partition_error(ctx, topic, KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    }
    return local_check_epoch(asked->current_leader_epoch);
}

static void fill_partition(const struct fetch_request_partition *asked,
                           int16_t error,
                           int8_t isolation_level,
                           struct fetch_response_partition *out)
{
    out->partition_index = asked->partition;
    out->error_code = error;
    /* Empty, not null: some clients cannot read null records. */
    out->records = SPAN_EMPTY;
    out->aborted_transactions_count = isolation_level == READ_COMMITTED ? 0 : -1;
    out->high_watermark = -1;
    if (error == KAFKA_NONE) {
        out->high_watermark = asked->fetch_offset;
        out->last_stable_offset = asked->fetch_offset;
        out->log_start_offset = 0;
    }
}

static const struct topic *find_topic(const struct local_context *ctx,
                                      const struct request *req,
                                      const struct fetch_request_topic *asked)
{
    if (req->api_version >= TOPIC_IDS_VERSION) {
        return state_topic_by_uuid(ctx->state, &asked->topic_id);
    }
    return state_topic(ctx->state, asked->topic);
}

/* Returns the number of partitions that got an error. */
static int32_t fill_topic(const struct local_context *ctx,
                          const struct request *req,
                          const struct fetch_request_topic *asked,
                          struct fetch_response_topic *out)
{
    const struct fetch_request *request = req->body;
    const struct topic *topic = NULL;
    out->topic = asked->topic;
    out->topic_id = asked->topic_id;
    out->partitions_count = asked->partitions_count;
    out->partitions = codec_new_yielding(req->arena, fetch_response_partition_schema(),
                                         asked->partitions_count, req->yield);

    bool is_by_id = req->api_version >= TOPIC_IDS_VERSION;
    int32_t errors = 0;
    int16_t denial = KAFKA_NONE;
    for (int32_t p = 0; p < asked->partitions_count; p++) {
        /* The topic may be created or deleted during a yield. */
        bool is_first = p == 0;
        bool was_missing = topic == NULL;
        bool has_yielded = yield_steps(req->yield, 1);
        if (is_first || has_yielded) {
            topic = find_topic(ctx, req, asked);
        }

        /* ACLs apply to names. A request by id can be authorized only once its topic is found. */
        bool is_newly_found = was_missing && topic != NULL;
        bool must_authorize = is_by_id ? is_newly_found : is_first;
        if (must_authorize) {
            struct span name = topic != NULL ? topic->name : asked->topic;
            denial =
                local_authorize(ctx, req, ACL_READ, ACL_TOPIC, name, KAFKA_NOT_LEADER_OR_FOLLOWER);
        }

        int16_t error = denial;
        if (error == KAFKA_NONE) {
            error = check(ctx, topic, req->api_version, &asked->partitions[p]);
        }
        fill_partition(&asked->partitions[p], error, request->isolation_level, &out->partitions[p]);
        if (error != KAFKA_NONE) {
            errors++;
        }
    }
    return errors;
}

static void fill_topics(const struct local_context *ctx,
                        const struct request *req,
                        struct fetch_response *response,
                        struct local_response *out)
{
    const struct fetch_request *request = req->body;
    response->responses = codec_new_yielding(req->arena, fetch_response_topic_schema(),
                                             request->topics_count, req->yield);
    response->responses_count = request->topics_count;
    int32_t errors = 0;
    int32_t partitions = 0;
    for (int32_t i = 0; i < request->topics_count; i++) {
        errors += fill_topic(ctx, req, &request->topics[i], &response->responses[i]);
        partitions += request->topics[i].partitions_count;
    }

    /* No record will ever arrive, so an immediate response would make the client poll in a tight
     * loop. An error is sent at once, so that the client can act on it. */
    bool has_only_empty_partitions = errors == 0 && partitions > 0;
    bool client_waits = request->min_bytes > 0 && request->max_wait_ms > 0;
    if (has_only_empty_partitions && client_waits) {
        out->hold_ms = request->max_wait_ms;
    }
}

void fetch_handle(const struct local_context *ctx,
                  const struct request *req,
                  struct local_response *out)
{
    const struct fetch_request *request = req->body;
    struct fetch_response *response = codec_new(req->arena, fetch_response_schema(), 1);
    if (request->session_id != 0 || request->session_epoch > 0) {
        response->error_code = KAFKA_FETCH_SESSION_ID_NOT_FOUND;
    } else {
        fill_topics(ctx, req, response, out);
    }
    out->response = response;
}
