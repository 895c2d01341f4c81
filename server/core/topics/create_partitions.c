/* CreatePartitions (37), v0-3. The count in the request is the new total, not the number to add. */
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/core/containers/repeated.h"
#include "server/core/handlers.h"
#include "server/core/request/authorize.h"
#include "server/core/request/change_set.h"
#include "server/core/request/rate_quota.h"
#include "server/core/topics/topics.h"

/* The first version whose clients know THROTTLING_QUOTA_EXCEEDED. */
enum { THROTTLING_SINCE = 3 };

static void set_result(struct create_partitions_response_result *result,
                       struct request_error failure)
{
    result->error_code = failure.error;
    result->error_message = failure.text;
}

static struct request_error check_count(struct request *req,
                                        const struct topic *topic,
                                        const struct create_partitions_request_topic *requested)
{
    if (topic->labels != NULL) {
        return response_format_error(
            req, KAFKA_INVALID_PARTITIONS,
            "This topic's shards have names. Add one with rosterctl shard create.");
    }
    if (requested->assignments_count > 0) {
        return response_format_error(req, KAFKA_INVALID_REPLICA_ASSIGNMENT,
                                     "Replica assignments are not supported. Omit them.");
    }
    if (requested->count <= topic->partitions_count) {
        return response_format_error(
            req, KAFKA_INVALID_PARTITIONS,
            "The topic already has %d partition%s. The count is the new total, so it must be "
            "higher.",
            topic->partitions_count, response_plural(topic->partitions_count));
    }
    if (requested->count > LIMIT_PARTITIONS) {
        return response_format_error(req, KAFKA_INVALID_PARTITIONS,
                                     "A topic has at most %d partitions.", LIMIT_PARTITIONS);
    }
    return REQUEST_ERROR_NONE;
}

static struct request_error check_topic(struct coordinator *c,
                                        struct request *req,
                                        const struct create_partitions_request_topic *requested)
{
    const struct topic *topic = NULL;
    struct request_error failure = authorize_item(c, req, ACL_ALTER, ACL_TOPIC, requested->name);
    if (failure.error == KAFKA_NONE) {
        failure = topics_find_own(c, requested->name, &topic);
    }
    if (failure.error == KAFKA_NONE) {
        failure = check_count(req, topic, requested);
    }
    if (failure.error == KAFKA_NONE) {
        failure = rate_quota_check_mutation(c, req, THROTTLING_SINCE);
    }
    if (failure.error == KAFKA_NONE) {
        failure =
            topics_reserve(c, req, topic->name, requested->count - topic->partitions_count, 0);
    }
    return failure;
}

static void grow(struct coordinator *c,
                 struct request *req,
                 struct change_set *change_set,
                 int32_t item,
                 const struct create_partitions_request_topic *requested)
{
    const struct topic *topic = state_topic(c->state, requested->name);
    rate_quota_charge_mutation(c, req, requested->count - topic->partitions_count);
    struct record_topic_grown record = {.topic = topic->id, .partitions = requested->count};
    struct change_event event = {AUDIT_UPDATE, "topic_grown", "topic", topic->name};
    change_set_add(change_set, item, RECORD_TOPIC_GROWN, &record, event, "topic=%s from=%d to=%d",
                   effect_text(&c->effects, topic->name), topic->partitions_count,
                   requested->count);
}

static void reject_item(struct request *req, void *response, int32_t item, int16_t error)
{
    struct create_partitions_response *message = response;
    const char *text = error == KAFKA_INVALID_PARTITIONS
                           ? "Another request has already added these partitions."
                           : "Another request has deleted the topic.";
    (void)req;
    set_result(&message->results[item], (struct request_error){error, span_from_cstr(text)});
}

void create_partitions_handle(struct coordinator *c, struct request *req)
{
    const struct create_partitions_request *request = req->body;
    int32_t count = request->topics_count;
    if (change_set_rejects_count(c, req, count)) {
        return;
    }

    struct create_partitions_response *response = create_partitions_error(req, KAFKA_NONE);
    struct change_set *change_set = change_set_new(c, req, response);
    struct span *names = arena_alloc(req->arena, sizeof *names * (size_t)count);
    for (int32_t i = 0; i < count; i++) {
        names[i] = request->topics[i].name;
    }
    const uint8_t *is_repeated = repeated_names(req->arena, names, count);

    for (int32_t i = 0; i < count; i++) {
        if (is_repeated[i]) {
            set_result(&response->results[i], topics_reject_repeated());
            continue;
        }
        struct request_error failure = check_topic(c, req, &request->topics[i]);
        set_result(&response->results[i], failure);
        if (failure.error == KAFKA_NONE && !request->validate_only) {
            grow(c, req, change_set, i, &request->topics[i]);
        }
    }
    change_set_propose_items(c, change_set, req, reject_item);
}

void *create_partitions_error(struct request *req, int16_t error)
{
    const struct create_partitions_request *request = req->body;
    struct create_partitions_response *response =
        response_new(req, create_partitions_response_schema());
    response->results_count = request->topics_count;
    response->results =
        response_elements(req, create_partitions_response_result_schema(), request->topics_count);
    for (int32_t i = 0; i < request->topics_count; i++) {
        response->results[i].name = request->topics[i].name;
        set_result(&response->results[i], topics_reject_request(error));
        yield_steps(req->yield, 1);
    }
    return response;
}
