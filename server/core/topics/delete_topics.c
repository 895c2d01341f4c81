/* DeleteTopics (20), v0-6. Version notes: v5 messages; v6 topics by name or by id.
 *
 * A deleted topic's offsets become invisible at once; offsets/expiry.c removes them later. */
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/core/containers/repeated.h"
#include "server/core/handlers.h"
#include "server/core/request/authorize.h"
#include "server/core/request/change_set.h"
#include "server/core/request/rate_quota.h"
#include "server/core/topics/topics.h"

/* The first versions with THROTTLING_QUOTA_EXCEEDED, and with topic ids. */
enum { THROTTLING_SINCE = 5, TOPIC_IDS_SINCE = 6 };

static int32_t count_of(const struct request *req)
{
    const struct delete_topics_request *request = req->body;
    return req->api_version < TOPIC_IDS_SINCE ? request->topic_names_count : request->topics_count;
}

static void set_error(struct delete_topics_response_topic *result, struct request_error failure)
{
    result->error_code = failure.error;
    result->error_message = failure.text;
}

static struct request_error find_by_name(const struct coordinator *c,
                                         struct request *req,
                                         struct span name,
                                         const struct topic **topic)
{
    struct request_error denial = authorize_topic_or_cluster(c, req, ACL_DELETE, name);
    if (denial.error != KAFKA_NONE) {
        return denial;
    }
    return topics_find_own(c, name, topic);
}

static struct request_error find_by_id(const struct coordinator *c,
                                       struct request *req,
                                       const struct uuid *id,
                                       const struct topic **topic)
{
    const struct topic *found = state_topic_by_uuid(c->state, id);
    if (found == NULL) {
        return (struct request_error){KAFKA_UNKNOWN_TOPIC_ID, SPAN_LITERAL("Topic id not found.")};
    }
    struct request_error failure = find_by_name(c, req, found->name, topic);
    failure.text = SPAN_NULL; /* the message would leak the name */
    return failure;
}

/* Finds the topic that an item of the request names. */
static struct request_error find_topic(const struct coordinator *c,
                                       struct request *req,
                                       int32_t item,
                                       const struct topic **topic)
{
    const struct delete_topics_request *request = req->body;
    if (req->api_version < TOPIC_IDS_SINCE) {
        return find_by_name(c, req, request->topic_names[item], topic);
    }
    const struct delete_topics_request_topic *requested = &request->topics[item];
    bool has_name = !span_is_null(requested->name);
    bool has_id = !uuid_is_zero(requested->topic_id);
    if (has_name == has_id) {
        return (struct request_error){KAFKA_INVALID_REQUEST,
                                      SPAN_LITERAL("Specify either the topic's name or its id.")};
    }
    if (has_id) {
        return find_by_id(c, req, &requested->topic_id, topic);
    }
    return find_by_name(c, req, requested->name, topic);
}

/* Resolves each item's topic and fills in its response. Rejected items are NULL. */
static const struct topic **find_topics(const struct coordinator *c,
                                        struct request *req,
                                        struct delete_topics_response *response)
{
    int32_t count = response->responses_count;
    const struct topic **topics = arena_alloc(req->arena, sizeof *topics * (size_t)count);
    for (int32_t i = 0; i < count; i++) {
        struct delete_topics_response_topic *result = &response->responses[i];
        topics[i] = NULL;
        struct request_error failure = find_topic(c, req, i, &topics[i]);
        set_error(result, failure);
        if (topics[i] != NULL) {
            /* Copied, because the topic is freed before the response is sent. */
            result->name = arena_copy(req->arena, topics[i]->name);
            result->topic_id = topics[i]->uuid;
        }
    }
    return topics;
}

/* Rejects items that refer to the same topic, by name or by id. */
static void reject_repeated(struct request *req,
                            struct delete_topics_response *response,
                            const struct topic **topics)
{
    int32_t count = response->responses_count;
    int32_t found = 0;
    struct span *names = arena_alloc(req->arena, sizeof *names * (size_t)count);
    int32_t *items = arena_alloc(req->arena, sizeof *items * (size_t)count);
    for (int32_t i = 0; i < count; i++) {
        if (topics[i] != NULL) {
            names[found] = topics[i]->name;
            items[found++] = i;
        }
    }
    const uint8_t *is_repeated = repeated_names(req->arena, names, found);
    for (int32_t i = 0; i < found; i++) {
        if (is_repeated[i]) {
            set_error(&response->responses[items[i]], topics_reject_repeated());
            topics[items[i]] = NULL;
        }
    }
}

static void reject_item(struct request *req, void *response, int32_t item, int16_t error)
{
    struct delete_topics_response *message = response;
    (void)req;
    set_error(
        &message->responses[item],
        (struct request_error){error, SPAN_LITERAL("Another request has deleted the topic.")});
}

void delete_topics_handle(struct coordinator *c, struct request *req)
{
    if (change_set_rejects_count(c, req, count_of(req))) {
        return;
    }
    struct delete_topics_response *response = delete_topics_error(req, KAFKA_NONE);
    struct change_set *change_set = change_set_new(c, req, response);
    const struct topic **topics = find_topics(c, req, response);
    reject_repeated(req, response, topics);

    for (int32_t i = 0; i < response->responses_count; i++) {
        if (topics[i] == NULL) {
            continue;
        }
        struct request_error failure = rate_quota_check_mutation(c, req, THROTTLING_SINCE);
        set_error(&response->responses[i], failure);
        if (failure.error == KAFKA_NONE) {
            rate_quota_charge_mutation(c, req, topics[i]->partitions_count);
            struct record_topic_deleted record = {.topic = topics[i]->id};
            struct change_event event = {AUDIT_DELETE, "topic_deleted", "topic", topics[i]->name};
            change_set_add(change_set, i, RECORD_TOPIC_DELETED, &record, event,
                           "topic=%s partitions=%d reason=operator",
                           effect_text(&c->effects, topics[i]->name), topics[i]->partitions_count);
        }
    }
    change_set_propose_items(c, change_set, req, reject_item);
}

void *delete_topics_error(struct request *req, int16_t error)
{
    const struct delete_topics_request *request = req->body;
    struct delete_topics_response *response = response_new(req, delete_topics_response_schema());
    bool by_names = req->api_version < TOPIC_IDS_SINCE;
    int32_t count = count_of(req);
    response->responses_count = count;
    response->responses = response_elements(req, delete_topics_response_topic_schema(), count);
    for (int32_t i = 0; i < count; i++) {
        struct delete_topics_response_topic *result = &response->responses[i];
        result->name = by_names ? request->topic_names[i] : request->topics[i].name;
        if (!by_names) {
            result->topic_id = request->topics[i].topic_id;
        }
        set_error(result, topics_reject_request(error));
        yield_steps(req->yield, 1);
    }
    return response;
}
