/* REQUEST_KAFKA_UPDATE (kafka_requests.h). Kafka's topics count against the same limits as native
 * topics. */
#include "rpc/base/ensure.h"
#include "rpc/kafka/errors.h"
#include "server/core/gateway/kafka_requests.h"
#include "server/core/handlers.h"
#include "server/core/request/coordinator_private.h"
#include "server/core/request/state_quota.h"

/* Returns false if the topic exceeds a limit. No client requested it, so the metrics for rejected
 * requests are not incremented. */
static bool reserve_quota(struct coordinator *c,
                          struct request *req,
                          const struct record_kafka_topic *update)
{
    const struct state_totals *totals = state_totals(c->state);
    const struct usage *reserved = &c->reservations.total;
    const struct topic *topic = state_topic_by_uuid(c->state, &update->uuid);
    struct usage more = {0};
    if (topic == NULL) {
        more.topics = 1;
        more.partitions = update->partitions;
        more.stored_size = state_size_of_topic(update->name, more.partitions);
    } else {
        more.partitions = update->partitions - topic->partitions_count;
        more.stored_size = more.partitions * STATE_SIZE_PARTITION;
    }
    if (more.partitions <= 0) {
        return true;
    }

    int64_t topics = (int64_t)totals->topics + reserved->topics + more.topics;
    int64_t partitions = (int64_t)totals->partitions + reserved->partitions + more.partitions;
    int64_t bytes = (int64_t)state_size_total(totals) + reserved->stored_size + more.stored_size;
    if (more.topics > 0 && topics > c->limits.topics_max) {
        return false;
    }
    if (partitions > c->limits.partitions_max || bytes > c->limits.state_bytes_max) {
        return false;
    }
    reservation_add(&c->reservations, &req->reserved, 0, more);
    return true;
}

static void update_done(struct coordinator *c,
                        struct proposal *proposal,
                        const struct apply_result *apply_results,
                        int count)
{
    struct request *req = proposal->req;
    if (req == NULL) {
        return;
    }
    const struct kafka_update_request *request = req->body;
    struct kafka_update_response *response = proposal->data;
    if (request->cluster != NULL) {
        response->failure.error = apply_results[0].error;
    }

    /* The topics that fitted have the last records, so their results are matched from the end. */
    for (int32_t i = request->topics_count - 1; i >= 0; i--) {
        if (response->errors[i] == KAFKA_NONE) {
            response->errors[i] = apply_results[--count].error;
        }
    }
    response_send(c, req, response);
}

void kafka_update_handle(struct coordinator *c, struct request *req)
{
    const struct kafka_update_request *request = req->body;
    ensure(request->gone_count <= LIMIT_KAFKA_BATCH && request->topics_count <= LIMIT_KAFKA_BATCH);
    struct kafka_update_response *response = kafka_update_error(req, KAFKA_NONE);

    struct buf records = BUF_EMPTY;
    if (request->cluster != NULL) {
        record_append(&records, RECORD_KAFKA_CLUSTER, request->cluster);
    }
    for (int32_t i = 0; i < request->gone_count; i++) {
        const struct topic *topic = state_topic_by_uuid(c->state, &request->gone[i]);
        if (topic != NULL && topic->is_upstream) {
            record_append(&records, RECORD_TOPIC_DELETED,
                          &(struct record_topic_deleted){topic->id});
        }
    }
    response->errors = arena_alloc(req->arena, (size_t)request->topics_count * sizeof(int16_t));
    for (int32_t i = 0; i < request->topics_count; i++) {
        bool fits = reserve_quota(c, req, &request->topics[i]);
        response->errors[i] = fits ? KAFKA_NONE : KAFKA_POLICY_VIOLATION;
        if (fits) {
            record_append(&records, RECORD_KAFKA_TOPIC, &request->topics[i]);
        }
    }

    if (records.len == 0) {
        response_send(c, req, response);
    } else {
        struct proposal *proposal = proposal_submit(c, req, &records, update_done);
        proposal->data = response;
    }
}

void *kafka_update_error(struct request *req, int16_t error)
{
    struct kafka_update_response *response = arena_alloc(req->arena, sizeof *response);
    *response = (struct kafka_update_response){.failure.error = error};
    return response;
}
