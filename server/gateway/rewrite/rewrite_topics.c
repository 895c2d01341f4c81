/* CreateTopics, DeleteTopics and CreatePartitions go to Kafka, except for Roster's own topics,
 * which get an error. Such a topic hides a Kafka topic of the same name, which the client must not
 * change by accident. */
#include "server/gateway/rewrite/rewrite_message.h"

#define IS_OWN \
    SPAN_LITERAL("This topic belongs to Roster, not Kafka: change it with rosterctl topic.")

static bool is_own_creation(const struct rewrite *a, const void *item)
{
    return rewrite_message_is_own(a, ((const struct create_topics_request_topic *)item)->name,
                                  NULL);
}

static bool is_own_growth(const struct rewrite *a, const void *item)
{
    return rewrite_message_is_own(a, ((const struct create_partitions_request_topic *)item)->name,
                                  NULL);
}

static bool is_own_deletion(const struct rewrite *a, const void *item)
{
    const struct delete_topics_request_topic *topic = item;
    return rewrite_message_is_own(a, topic->name, &topic->topic_id);
}

static bool is_own_name(const struct rewrite *a, const void *item)
{
    return rewrite_message_is_own(a, *(const struct span *)item, NULL);
}

/* Removes Roster's topics from the request. [*left] points to the count of the rest. */
static struct rewrite_items take_own(struct rewrite *a, int32_t **left)
{
    struct create_topics_request *creation = a->request;
    struct create_partitions_request *growth = a->request;
    struct delete_topics_request *deletion = a->request;
    if (a->api->key == API_CreateTopics) {
        *left = &creation->topics_count;
        return rewrite_message_split(a, REWRITE_ITEMS(creation->topics), *left, is_own_creation);
    }
    if (a->api->key == API_CreatePartitions) {
        *left = &growth->topics_count;
        return rewrite_message_split(a, REWRITE_ITEMS(growth->topics), *left, is_own_growth);
    }
    if (a->req.api_version >= 6) {
        *left = &deletion->topics_count;
        return rewrite_message_split(a, REWRITE_ITEMS(deletion->topics), *left, is_own_deletion);
    }
    *left = &deletion->topic_names_count;
    return rewrite_message_split(a, REWRITE_ITEMS(deletion->topic_names), *left, is_own_name);
}

static void reject_creations(struct rewrite *a, struct create_topics_response *response)
{
    const struct rewrite_items *own = a->own;
    struct create_topics_response_topic *rejected = codec_new_yielding(
        a->arena, create_topics_response_topic_schema(), own->count, a->req.yield);
    int32_t rejected_count = own->count;
    for (int32_t i = 0; i < own->count; i++, yield_steps(a->req.yield, 1)) {
        rejected[i].name = ((const struct create_topics_request_topic *)own->at)[i].name;
        rejected[i].error_code = KAFKA_TOPIC_ALREADY_EXISTS;
        rejected[i].error_message = IS_OWN;
    }
    response->topics =
        rewrite_message_join(a, REWRITE_ITEMS(response->topics), REWRITE_ITEMS(rejected));
    response->topics_count += own->count;
}

static void reject_growths(struct rewrite *a, struct create_partitions_response *response)
{
    const struct rewrite_items *own = a->own;
    struct create_partitions_response_result *rejected = codec_new_yielding(
        a->arena, create_partitions_response_result_schema(), own->count, a->req.yield);
    int32_t rejected_count = own->count;
    for (int32_t i = 0; i < own->count; i++, yield_steps(a->req.yield, 1)) {
        rejected[i].name = ((const struct create_partitions_request_topic *)own->at)[i].name;
        rejected[i].error_code = KAFKA_POLICY_VIOLATION;
        rejected[i].error_message = IS_OWN;
    }
    response->results =
        rewrite_message_join(a, REWRITE_ITEMS(response->results), REWRITE_ITEMS(rejected));
    response->results_count += own->count;
}

static void reject_deletions(struct rewrite *a, struct delete_topics_response *response)
{
    const struct rewrite_items *own = a->own;
    struct delete_topics_response_topic *rejected = codec_new_yielding(
        a->arena, delete_topics_response_topic_schema(), own->count, a->req.yield);
    int32_t rejected_count = own->count;
    for (int32_t i = 0; i < own->count; i++, yield_steps(a->req.yield, 1)) {
        if (a->req.api_version >= 6) {
            rejected[i].name = ((const struct delete_topics_request_topic *)own->at)[i].name;
            rejected[i].topic_id =
                ((const struct delete_topics_request_topic *)own->at)[i].topic_id;
        } else {
            rejected[i].name = ((const struct span *)own->at)[i];
        }
        rejected[i].error_code = KAFKA_POLICY_VIOLATION;
        rejected[i].error_message = IS_OWN;
    }
    response->responses =
        rewrite_message_join(a, REWRITE_ITEMS(response->responses), REWRITE_ITEMS(rejected));
    response->responses_count += own->count;
}

static enum rewrite_step respond_with_errors(struct rewrite *a, void *response)
{
    if (response == NULL) {
        return REWRITE_CLOSE;
    }
    if (a->api->key == API_CreateTopics) {
        reject_creations(a, response);
    } else if (a->api->key == API_CreatePartitions) {
        reject_growths(a, response);
    } else {
        reject_deletions(a, response);
    }
    return rewrite_message_respond(a, response);
}

/* Before v6 a response has only names. A topic that is newer than the request may be a recreated
 * one. */
static void report_deletions(struct rewrite *a, const struct delete_topics_response *response)
{
    struct uuid *ids = arena_alloc(a->arena, (size_t)response->responses_count * sizeof *ids);
    size_t count = 0;
    for (int32_t i = 0; i < response->responses_count; i++, yield_steps(a->req.yield, 1)) {
        const struct delete_topics_response_topic *result = &response->responses[i];
        const struct topic *topic = state_topic(a->local.state, result->name);
        bool by_name =
            uuid_is_zero(result->topic_id) && topic != NULL && topic->version <= a->index;
        ids[count] = by_name ? topic->uuid : result->topic_id;
        if (result->error_code == KAFKA_NONE && !uuid_is_zero(ids[count])) {
            count++;
        }
    }
    if (count > 0) {
        a->hooks.deleted(a->hooks.ctx, span_of(ids, count * sizeof *ids));
    }
}

enum rewrite_step rewrite_topics_begin(struct rewrite *a)
{
    a->index = state_totals(a->local.state)->index;
    int32_t *left;
    struct rewrite_items taken = take_own(a, &left);
    if (taken.count == 0) {
        return rewrite_message_pass_request(a);
    }
    if (!a->local.has_caught_up) {
        return REWRITE_CLOSE; /* the client retries on an up-to-date node */
    }
    struct rewrite_items *own = a->own = arena_alloc(a->arena, sizeof *own);
    *own = taken;
    return *left > 0 ? rewrite_message_forward(a)
                     : respond_with_errors(a, codec_new(a->arena, a->api->response(), 1));
}

enum rewrite_step rewrite_topics_end(struct rewrite *a, struct span encoded)
{
    bool reports = a->api->key == API_DeleteTopics && a->hooks.deleted != NULL;
    void *response = reports || a->own != NULL ? rewrite_message_decode(a, encoded) : NULL;
    if (reports && response != NULL) {
        report_deletions(a, response);
    }
    return a->own == NULL ? rewrite_message_pass_response(a, encoded)
                          : respond_with_errors(a, response);
}
