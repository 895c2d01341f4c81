/* CreateTopics (19), v0-7: protocol.md, "Topics without data".
 *
 * Version notes: v1 texts for errors, and validate_only; v5 the response describes the topic; v6
 * THROTTLING_QUOTA_EXCEEDED; v7 topic ids. */
#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/core/containers/repeated.h"
#include "server/core/handlers.h"
#include "server/core/request/authorize.h"
#include "server/core/request/change_set.h"
#include "server/core/request/rate_quota.h"
#include "server/core/request/state_quota.h"
#include "server/core/topics/topics.h"

enum {
    USE_DEFAULT = -1, /* in place of a number of partitions or a replication factor */
    PARTITIONS_DEFAULT = 1,
    THROTTLING_SINCE = 6, /* the first version whose clients know THROTTLING_QUOTA_EXCEEDED */
};

static struct request_error check_parameters(const struct coordinator *c,
                                             struct request *req,
                                             const struct create_topics_request_topic *requested)
{
    int16_t nodes = topics_replication(c);
    if (requested->assignments_count > 0) {
        return response_format_error(
            req, KAFKA_INVALID_REPLICA_ASSIGNMENT,
            "Replica assignments are not supported. Specify a number of partitions instead.");
    }
    if (requested->configs_count > 0) {
        return response_format_error(req, KAFKA_INVALID_CONFIG,
                                     "Topic configuration is not supported. Omit \"%.*s\".",
                                     RESPONSE_SPAN(requested->configs[0].name));
    }
    if (requested->num_partitions != USE_DEFAULT && requested->num_partitions < 1) {
        return response_format_error(
            req, KAFKA_INVALID_PARTITIONS,
            "A topic needs at least one partition, or -1 for the default of %d.",
            PARTITIONS_DEFAULT);
    }
    if (requested->num_partitions > LIMIT_PARTITIONS) {
        return response_format_error(req, KAFKA_INVALID_PARTITIONS,
                                     "A topic has at most %d partitions.", LIMIT_PARTITIONS);
    }
    bool is_factor_possible =
        requested->replication_factor >= 1 && requested->replication_factor <= nodes;
    if (requested->replication_factor != USE_DEFAULT && !is_factor_possible) {
        return response_format_error(
            req, KAFKA_INVALID_REPLICATION_FACTOR,
            "The replication factor must be -1, or from 1 to the number of nodes, which is %d.",
            nodes);
    }
    return REQUEST_ERROR_NONE;
}

static void set_error(struct create_topics_response_topic *result, struct request_error failure)
{
    result->error_code = failure.error;
    result->error_message = failure.text;
}

/* Checks a topic of the request, and describes it in the response. */
static struct request_error check_topic(struct coordinator *c,
                                        struct request *req,
                                        const struct create_topics_request_topic *requested,
                                        struct create_topics_response_topic *result)
{
    int32_t partitions =
        requested->num_partitions == USE_DEFAULT ? PARTITIONS_DEFAULT : requested->num_partitions;
    struct request_error failure = authorize_topic_or_cluster(c, req, ACL_CREATE, requested->name);
    if (failure.error == KAFKA_NONE) {
        failure = topics_check_new(c, req, requested->name);
    }
    if (failure.error == KAFKA_NONE) {
        failure = check_parameters(c, req, requested);
    }
    if (failure.error == KAFKA_NONE) {
        failure = rate_quota_check_mutation(c, req, THROTTLING_SINCE);
    }
    /* This comes last, so that a rejected topic takes no quota from the request's other topics. */
    if (failure.error == KAFKA_NONE) {
        failure = topics_reserve(c, req, requested->name, partitions, 0);
    }
    if (failure.error != KAFKA_NONE) {
        return failure;
    }

    result->num_partitions = partitions;
    result->replication_factor = requested->replication_factor;
    if (result->replication_factor == USE_DEFAULT) {
        result->replication_factor = topics_replication(c);
    }
    return failure;
}

static void create(struct coordinator *c,
                   struct request *req,
                   struct change_set *change_set,
                   int32_t item,
                   struct create_topics_response_topic *result)
{
    rate_quota_charge_mutation(c, req, result->num_partitions);
    result->topic_id = topics_make_uuid(req, item);
    struct record_topic_created record = {
        .name = result->name,
        .uuid = result->topic_id,
        .partitions = result->num_partitions,
        .creator = state_quota_account(c, req),
    };
    struct change_event event = {AUDIT_CREATE, "topic_created", "topic", record.name};
    change_set_add(change_set, item, RECORD_TOPIC_CREATED, &record, event, "topic=%s partitions=%d",
                   effect_text(&c->effects, record.name), record.partitions);
}

/* A concurrent request created the topic after the check. */
static void reject_item(struct request *req, void *response, int32_t item, int16_t error)
{
    struct create_topics_response *message = response;
    struct create_topics_response_topic *result = &message->topics[item];
    /* Take back the id and the description that the result has by now. */
    struct span name = result->name;
    codec_set_defaults(create_topics_response_topic_schema(), result);
    result->name = name;
    set_error(result, response_format_error(req, error, "Topic '%.*s' already exists.",
                                            RESPONSE_SPAN(name)));
}

void create_topics_handle(struct coordinator *c, struct request *req)
{
    const struct create_topics_request *request = req->body;
    if (change_set_rejects_count(c, req, request->topics_count)) {
        return;
    }

    struct span *names = arena_alloc(req->arena, sizeof *names * (size_t)request->topics_count);
    for (int32_t i = 0; i < request->topics_count; i++) {
        names[i] = request->topics[i].name;
    }
    const uint8_t *is_repeated = repeated_names(req->arena, names, request->topics_count);

    struct create_topics_response *response = create_topics_error(req, KAFKA_NONE);
    struct change_set *change_set = change_set_new(c, req, response);
    for (int32_t i = 0; i < request->topics_count; i++) {
        const struct create_topics_request_topic *requested = &request->topics[i];
        struct create_topics_response_topic *result = &response->topics[i];
        if (is_repeated[i]) {
            set_error(result, topics_reject_repeated());
            continue;
        }
        struct request_error failure = check_topic(c, req, requested, result);
        set_error(result, failure);
        if (failure.error == KAFKA_NONE && !request->validate_only) {
            create(c, req, change_set, i, result);
        }
    }
    change_set_propose_items(c, change_set, req, reject_item);
}

void *create_topics_error(struct request *req, int16_t error)
{
    const struct create_topics_request *request = req->body;
    struct create_topics_response *response = response_new(req, create_topics_response_schema());
    response->topics_count = request->topics_count;
    response->topics =
        response_elements(req, create_topics_response_topic_schema(), request->topics_count);
    for (int32_t i = 0; i < request->topics_count; i++) {
        response->topics[i].name = request->topics[i].name;
        set_error(&response->topics[i], topics_reject_request(error));
        yield_steps(req->yield, 1);
    }
    return response;
}
