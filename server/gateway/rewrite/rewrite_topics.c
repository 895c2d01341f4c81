/* CreateTopics, DeleteTopics and CreatePartitions go to Kafka, except for Roster's own topics,
 * which get an error. Such a topic hides a Kafka topic of the same name, which the client must not
 * change by accident. */
#include "server/gateway/rewrite/rewrite_message.h"

#define IS_OWN \
    SPAN_LITERAL("This topic belongs to Roster, not Kafka: change it with rosterctl topic.")

enum { DELETE_TOPICS_WITH_IDS = 6 };

static bool is_own_creation(const struct rewrite *rewrite, const void *item)
{
    return rewrite_message_is_own(rewrite, ((const struct create_topics_request_topic *)item)->name,
                                  NULL);
}

static bool is_own_growth(const struct rewrite *rewrite, const void *item)
{
    return rewrite_message_is_own(
        rewrite, ((const struct create_partitions_request_topic *)item)->name, NULL);
}

static bool is_own_deletion(const struct rewrite *rewrite, const void *item)
{
    const struct delete_topics_request_topic *topic = item;
    return rewrite_message_is_own(rewrite, topic->name, &topic->topic_id);
}

static bool is_own_name(const struct rewrite *rewrite, const void *item)
{
    return rewrite_message_is_own(rewrite, *(const struct span *)item, NULL);
}

/* Removes Roster's topics from the request. [*left] points to the count of the rest. */
static struct rewrite_items take_own(struct rewrite *rewrite, int32_t **left)
{
    struct create_topics_request *creation = rewrite->request;
    struct create_partitions_request *growth = rewrite->request;
    struct delete_topics_request *deletion = rewrite->request;
    if (rewrite->api->key == API_CreateTopics) {
        *left = &creation->topics_count;
        return rewrite_message_split(rewrite, REWRITE_ITEMS(creation->topics), *left,
                                     is_own_creation);
    }
    if (rewrite->api->key == API_CreatePartitions) {
        *left = &growth->topics_count;
        return rewrite_message_split(rewrite, REWRITE_ITEMS(growth->topics), *left, is_own_growth);
    }
    if (rewrite->req.api_version >= DELETE_TOPICS_WITH_IDS) {
        *left = &deletion->topics_count;
        return rewrite_message_split(rewrite, REWRITE_ITEMS(deletion->topics), *left,
                                     is_own_deletion);
    }
    *left = &deletion->topic_names_count;
    return rewrite_message_split(rewrite, REWRITE_ITEMS(deletion->topic_names), *left, is_own_name);
}

static void reject_creations(struct rewrite *rewrite, struct create_topics_response *response)
{
    const struct rewrite_items *own = rewrite->own;
    struct create_topics_response_topic *rejected = codec_new_yielding(
        rewrite->arena, create_topics_response_topic_schema(), own->count, rewrite->req.yield);
    int32_t rejected_count = own->count;
    for (int32_t i = 0; i < own->count; i++) {
        rejected[i].name = ((const struct create_topics_request_topic *)own->at)[i].name;
        rejected[i].error_code = KAFKA_TOPIC_ALREADY_EXISTS;
        rejected[i].error_message = IS_OWN;
        yield_steps(rewrite->req.yield, 1);
    }
    response->topics =
        rewrite_message_join(rewrite, REWRITE_ITEMS(response->topics), REWRITE_ITEMS(rejected));
    response->topics_count += own->count;
}

static void reject_growths(struct rewrite *rewrite, struct create_partitions_response *response)
{
    const struct rewrite_items *own = rewrite->own;
    struct create_partitions_response_result *rejected = codec_new_yielding(
        rewrite->arena, create_partitions_response_result_schema(), own->count, rewrite->req.yield);
    int32_t rejected_count = own->count;
    for (int32_t i = 0; i < own->count; i++) {
        rejected[i].name = ((const struct create_partitions_request_topic *)own->at)[i].name;
        rejected[i].error_code = KAFKA_POLICY_VIOLATION;
        rejected[i].error_message = IS_OWN;
        yield_steps(rewrite->req.yield, 1);
    }
    response->results =
        rewrite_message_join(rewrite, REWRITE_ITEMS(response->results), REWRITE_ITEMS(rejected));
    response->results_count += own->count;
}

static void reject_deletions(struct rewrite *rewrite, struct delete_topics_response *response)
{
    const struct rewrite_items *own = rewrite->own;
    struct delete_topics_response_topic *rejected = codec_new_yielding(
        rewrite->arena, delete_topics_response_topic_schema(), own->count, rewrite->req.yield);
    int32_t rejected_count = own->count;
    for (int32_t i = 0; i < own->count; i++) {
        if (rewrite->req.api_version >= DELETE_TOPICS_WITH_IDS) {
            rejected[i].name = ((const struct delete_topics_request_topic *)own->at)[i].name;
            rejected[i].topic_id =
                ((const struct delete_topics_request_topic *)own->at)[i].topic_id;
        } else {
            rejected[i].name = ((const struct span *)own->at)[i];
        }
        rejected[i].error_code = KAFKA_POLICY_VIOLATION;
        rejected[i].error_message = IS_OWN;
        yield_steps(rewrite->req.yield, 1);
    }
    response->responses =
        rewrite_message_join(rewrite, REWRITE_ITEMS(response->responses), REWRITE_ITEMS(rejected));
    response->responses_count += own->count;
}

static enum rewrite_step respond_with_errors(struct rewrite *rewrite, void *response)
{
    if (response == NULL) {
        return REWRITE_CLOSE;
    }
    if (rewrite->api->key == API_CreateTopics) {
        reject_creations(rewrite, response);
    } else if (rewrite->api->key == API_CreatePartitions) {
        reject_growths(rewrite, response);
    } else {
        reject_deletions(rewrite, response);
    }
    return rewrite_message_respond(rewrite, response);
}

/* Before v6 a response has only names. A topic that is newer than the request may be a recreated
 * one. */
static void report_deletions(struct rewrite *rewrite, const struct delete_topics_response *response)
{
    struct uuid *ids = arena_alloc(rewrite->arena, (size_t)response->responses_count * sizeof *ids);
    size_t count = 0;
    for (int32_t i = 0; i < response->responses_count; i++) {
        const struct delete_topics_response_topic *result = &response->responses[i];
        const struct topic *topic = state_topic(rewrite->local.state, result->name);
        bool predates_request = topic != NULL && topic->version <= rewrite->index;
        struct uuid id = result->topic_id;
        if (uuid_is_zero(id) && predates_request) {
            id = topic->uuid;
        }
        if (result->error_code == KAFKA_NONE && !uuid_is_zero(id)) {
            ids[count++] = id;
        }
        yield_steps(rewrite->req.yield, 1);
    }
    if (count > 0) {
        rewrite->hooks.deleted(rewrite->hooks.ctx, span_of(ids, count * sizeof *ids));
    }
}

enum rewrite_step rewrite_topics_begin(struct rewrite *rewrite)
{
    rewrite->index = state_totals(rewrite->local.state)->index;
    int32_t *left;
    struct rewrite_items taken = take_own(rewrite, &left);
    if (taken.count == 0) {
        return rewrite_message_pass_request(rewrite);
    }
    if (!rewrite->local.has_caught_up) {
        return REWRITE_CLOSE; /* the client retries on an up-to-date node */
    }
    struct rewrite_items *own = arena_alloc(rewrite->arena, sizeof *own);
    rewrite->own = own;
    *own = taken;
    if (*left > 0) {
        return rewrite_message_forward(rewrite);
    }
    void *empty_response = codec_new(rewrite->arena, rewrite->api->response(), 1);
    return respond_with_errors(rewrite, empty_response);
}

enum rewrite_step rewrite_topics_end(struct rewrite *rewrite, struct span encoded)
{
    bool reports = rewrite->api->key == API_DeleteTopics && rewrite->hooks.deleted != NULL;
    void *response = NULL;
    if (reports || rewrite->own != NULL) {
        response = rewrite_message_decode(rewrite, encoded);
    }
    if (reports && response != NULL) {
        report_deletions(rewrite, response);
    }
    if (rewrite->own == NULL) {
        return rewrite_message_pass_response(rewrite, encoded);
    }
    return respond_with_errors(rewrite, response);
}
