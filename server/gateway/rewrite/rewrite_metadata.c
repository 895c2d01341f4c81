/* Metadata, v0-13. Merges Kafka's brokers (at their proxy endpoints) and topics with Roster's nodes
 * and own topics.
 *
 * The names of Roster's topics are never sent to Kafka, which might auto-create them. If Kafka does
 * not respond, its topics are served from the replicated state without leaders, because a missing
 * topic would trigger a rebalance. */

#include "server/gateway/rewrite/metadata_wire.h"
#include "server/gateway/rewrite/rewrite_message.h"

/* Estimated response bytes per topic, and per partition with three replicas. */
enum { TOPIC_BYTES = 64, PARTITION_BYTES = 42, LOOKUP_STEPS = 4 };

static bool requests_all_topics(const struct rewrite *rewrite)
{
    const struct metadata_request *request = rewrite->request;
    if (request->topics_count < 0) {
        return true;
    }
    /* Version 0 has no null array, and uses an empty one. It may also be empty because Roster's
     * topics were taken out. */
    bool was_empty = request->topics_count == 0 && rewrite->own == NULL;
    return rewrite->req.api_version == 0 && was_empty;
}

static struct metadata_response_broker at_endpoint(int32_t id,
                                                   struct span rack,
                                                   const struct broker_map_endpoint *endpoint)
{
    return (struct metadata_response_broker){
        .node_id = id, .host = endpoint->host, .port = endpoint->port, .rack = rack};
}

/* Appends the aliases of the listed brokers. librdkafka's producers accept only a coordinator that
 * Metadata lists. */
static void add_aliases(struct rewrite *rewrite, struct metadata_response *response)
{
    struct metadata_response_broker *aliases =
        arena_alloc(rewrite->arena, (size_t)response->brokers_count * sizeof *aliases);
    int32_t aliases_count = 0;
    for (int32_t i = 0; i < response->brokers_count; i++) {
        const struct metadata_response_broker *broker = &response->brokers[i];
        const struct broker_map_endpoint *endpoint =
            broker_map_endpoint(rewrite->broker_map, rewrite->listener, broker->node_id);
        if (endpoint != NULL && rewrite_message_shows_alias(rewrite, endpoint)) {
            aliases[aliases_count++] = at_endpoint(endpoint->alias_id, broker->rack, endpoint);
        }
        yield_steps(rewrite->req.yield, LOOKUP_STEPS);
    }
    response->brokers =
        rewrite_message_join(rewrite, REWRITE_ITEMS(response->brokers), REWRITE_ITEMS(aliases));
    response->brokers_count += aliases_count;
}

/* ---- Without Kafka ---- */

/* Undoes the split made by rewrite_metadata_begin(). */
static struct metadata_request whole_request(struct rewrite *rewrite)
{
    struct metadata_request whole = *(const struct metadata_request *)rewrite->request;
    const struct metadata_request *own = rewrite->own;
    if (own != NULL) {
        whole.topics =
            rewrite_message_join(rewrite, REWRITE_ITEMS(whole.topics), REWRITE_ITEMS(own->topics));
        whole.topics_count += own->topics_count;
    }
    return whole;
}

/* Lists the brokers that other nodes can reach, so that the client can retry there. */
static enum rewrite_step respond_from_state(struct rewrite *rewrite)
{
    struct metadata_request request = whole_request(rewrite);
    bool kafka_authorizes = rewrite->config->listener[CONFIG_LISTENER_KAFKA].has_sasl &&
                            !span_is_null(rewrite->broker_map->cluster_id);
    if (kafka_authorizes && requests_all_topics(rewrite)) {
        return REWRITE_CLOSE; /* only Kafka knows which of its topics this user may see */
    }
    rewrite->local.is_kafka_fallback = true;
    struct metadata_response *response = rewrite_message_local(rewrite, &request);
    if (response == NULL) {
        return REWRITE_CLOSE;
    }

    const struct broker_map *broker_map = rewrite->broker_map;
    struct metadata_response_broker *served =
        arena_alloc(rewrite->arena, (size_t)broker_map->brokers_count * sizeof *served);
    int32_t served_count = 0;
    for (int32_t i = 0; i < broker_map->brokers_count; i++) {
        const struct broker_map_broker *broker = &broker_map->brokers[i];
        const struct broker_map_endpoint *endpoint = &broker->endpoints[rewrite->listener];
        if (broker->is_listed && endpoint->is_served) {
            served[served_count++] = at_endpoint(broker->id, broker->rack, endpoint);
        }
    }
    response->brokers =
        rewrite_message_join(rewrite, REWRITE_ITEMS(served), REWRITE_ITEMS(response->brokers));
    response->brokers_count += served_count;
    add_aliases(rewrite, response);
    response->cluster_id = broker_map->cluster_id;
    return rewrite_message_respond(rewrite, response);
}

/* ---- The request ---- */

static bool is_own(const struct rewrite *rewrite, const void *item)
{
    const struct metadata_request_topic *topic = item;
    return rewrite_message_is_own(rewrite, topic->name, &topic->topic_id);
}

static size_t estimate_bytes(const struct rewrite *rewrite)
{
    const struct metadata_request *request = rewrite->request;
    const struct state_totals *totals = state_totals(rewrite->local.state);
    size_t all = TOPIC_BYTES * totals->topics + PARTITION_BYTES * totals->partitions;
    if (requests_all_topics(rewrite)) {
        return all;
    }
    size_t bytes = 0;
    for (int32_t i = 0; i < request->topics_count && bytes < all; i++) {
        yield_steps(rewrite->req.yield, LOOKUP_STEPS);
        const struct metadata_request_topic *asked = &request->topics[i];
        const struct topic *topic = rewrite_message_topic(rewrite, asked->name, &asked->topic_id);
        if (topic != NULL) {
            bytes += PARTITION_BYTES * (size_t)topic->partitions_count;
        }
    }
    return bytes + 2 * rewrite->frame.len;
}

enum rewrite_step rewrite_metadata_begin(struct rewrite *rewrite)
{
    struct metadata_request *request = rewrite->request;
    if (span_is_null(rewrite->broker_map->cluster_id)) {
        return respond_from_state(rewrite);
    }
    struct rewrite_items taken = rewrite_message_split(rewrite, REWRITE_ITEMS(request->topics),
                                                       &request->topics_count, is_own);
    if (taken.count > 0) {
        struct metadata_request *own = arena_alloc(rewrite->arena, sizeof *own);
        rewrite->own = own;
        *own = *request;
        own->topics = taken.at;
        own->topics_count = taken.count;
        if (request->topics_count == 0) {
            return respond_from_state(rewrite);
        }
    }
    rewrite->expected_bytes = estimate_bytes(rewrite);
    if (taken.count > 0) {
        return rewrite_message_forward(rewrite);
    }
    return rewrite_message_pass_request(rewrite);
}

/* ---- The response ---- */

/* Kafka's response, after the first pass. */
struct scan {
    struct metadata_response head;
    struct wire topics; /* at the first one */
    bool *is_hidden;    /* for each topic */
    int32_t hidden_count;
};

/* Whether the topic is new, has grown or was recreated. [known] may be NULL. */
static bool is_news(const struct topic *known, const struct metadata_response_topic *seen)
{
    if (known == NULL || known->partitions_count < seen->partitions_count) {
        return true;
    }
    return !uuid_is_zero(seen->topic_id) && !uuid_equal(known->uuid, seen->topic_id);
}

/* Reports an unknown topic. Returns whether one of Roster's own topics hides it. */
static bool inspect_topic(struct rewrite *rewrite, const struct metadata_response_topic *seen)
{
    const struct topic *known = state_topic(rewrite->local.state, seen->name);
    if (known != NULL && !known->is_upstream) {
        return true;
    }
    if (seen->error_code != KAFKA_NONE) {
        return false;
    }
    bool is_named_and_known = known != NULL && !requests_all_topics(rewrite);
    if (rewrite->principal->is_relayed && is_named_and_known) {
        /* Have the decision cached for respond_from_state(). */
        access_decide(rewrite->local.access, rewrite->principal, ACL_DESCRIBE, ACL_TOPIC,
                      seen->name);
    }
    if (rewrite->hooks.topic != NULL && is_news(known, seen)) {
        rewrite->hooks.topic(rewrite->hooks.ctx, seen->name, &seen->topic_id,
                             seen->partitions_count);
    }
    return false;
}

/* Returns false if the response is malformed or from another cluster. */
static bool scan_response(struct rewrite *rewrite, struct span encoded, struct scan *scan)
{
    struct wire wire = rewrite_message_body(rewrite, encoded);
    metadata_wire_read_head(&wire, rewrite->arena, &scan->head);
    struct span cluster_id = scan->head.cluster_id;
    if (!span_is_null(cluster_id) && !span_equal(cluster_id, rewrite->broker_map->cluster_id)) {
        rewrite_message_report_broker(rewrite, -1);
        return false;
    }
    scan->topics = wire;
    scan->is_hidden = arena_alloc_raw(rewrite->arena, (size_t)scan->head.topics_count);
    for (int32_t i = 0; i < scan->head.topics_count && !reader_is_failed(&wire.reader); i++) {
        struct metadata_response_topic topic;
        metadata_wire_read_topic(&wire, &topic);
        scan->is_hidden[i] = false;
        if (!reader_is_failed(&wire.reader)) {
            scan->is_hidden[i] = inspect_topic(rewrite, &topic);
        }
        if (scan->is_hidden[i]) {
            scan->hidden_count++;
        }
        yield_steps(rewrite->req.yield, LOOKUP_STEPS);
    }
    metadata_wire_copy_end(&wire, NULL);
    return !reader_is_failed(&wire.reader);
}

/* Drops brokers without an endpoint. Returns whether the controller remains. */
static bool redirect_brokers(struct rewrite *rewrite, struct metadata_response *head)
{
    int32_t count = 0;
    bool has_controller = false;
    for (int32_t i = 0; i < head->brokers_count; i++) {
        struct metadata_response_broker seen = head->brokers[i];
        const struct broker_map_broker *known =
            broker_map_broker(rewrite->broker_map, seen.node_id);
        if (known == NULL || !known->is_listed) {
            rewrite_message_report_broker(rewrite, seen.node_id);
        }
        if (known != NULL && known->endpoints[rewrite->listener].node_id != 0) {
            head->brokers[count++] =
                at_endpoint(seen.node_id, seen.rack, &known->endpoints[rewrite->listener]);
            if (seen.node_id == head->controller_id) {
                has_controller = true;
            }
        }
        yield_steps(rewrite->req.yield, LOOKUP_STEPS);
    }
    head->brokers_count = count;
    return has_controller;
}

static bool has_endpoint(const void *ctx, int32_t id)
{
    const struct rewrite *rewrite = ctx;
    return broker_map_endpoint(rewrite->broker_map, rewrite->listener, id) != NULL;
}

/* Returns Roster's part of the response, or NULL if this node cannot serve it. */
static const struct metadata_response *own_part(struct rewrite *rewrite)
{
    if (requests_all_topics(rewrite)) {
        return rewrite_message_local(rewrite, rewrite->request);
    }
    if (rewrite->own != NULL) {
        return rewrite_message_local(rewrite, rewrite->own);
    }

    /* Only the nodes are needed. An empty topic list means all topics in v0, so this uses v1. */
    struct metadata_request no_topics = {0};
    int16_t version = rewrite->req.api_version;
    rewrite->req.api_version = 1;
    const struct metadata_response *response = rewrite_message_local(rewrite, &no_topics);
    rewrite->req.api_version = version;
    return response;
}

/* Encodes [own], and returns a cursor at its first topic. */
static struct wire own_topics(struct rewrite *rewrite, const struct metadata_response *own)
{
    struct metadata_response head;
    codec_encode_yielding(metadata_response_schema(), rewrite->req.api_version, own,
                          &rewrite->scratch, rewrite->req.yield);
    struct wire wire = rewrite_message_wire(rewrite, buf_span(&rewrite->scratch));
    metadata_wire_read_head(&wire, rewrite->arena, &head);
    return wire;
}

enum rewrite_step rewrite_metadata_end(struct rewrite *rewrite, struct span encoded)
{
    if (span_is_null(encoded)) {
        return respond_from_state(rewrite);
    }
    /* The number of topics precedes them, so a first pass counts the hidden ones. */
    struct scan upstream = {0};
    if (!scan_response(rewrite, encoded, &upstream)) {
        return respond_from_state(rewrite);
    }
    const struct metadata_response *own = own_part(rewrite);
    if (own == NULL) {
        return REWRITE_CLOSE;
    }
    struct wire ours = own_topics(rewrite, own);
    struct metadata_response head = upstream.head;
    bool has_controller = redirect_brokers(rewrite, &head);
    if (!has_controller) {
        head.controller_id = own->controller_id;
    }
    head.brokers =
        rewrite_message_join(rewrite, REWRITE_ITEMS(head.brokers), REWRITE_ITEMS(own->brokers));
    head.brokers_count += own->brokers_count;
    add_aliases(rewrite, &head);
    head.topics_count += own->topics_count - upstream.hidden_count;

    /* The second pass copies Kafka's topics without decoding them, and appends Roster's. */
    buf_reserve(&rewrite->out, encoded.len + reader_left(&ours.reader));
    rewrite_message_begin_response(rewrite);
    metadata_wire_write_head(&upstream.topics, &head, &rewrite->out);
    for (int32_t i = 0; i < upstream.head.topics_count; i++) {
        if (upstream.is_hidden[i]) {
            metadata_wire_read_topic(&upstream.topics, &(struct metadata_response_topic){0});
        } else {
            metadata_wire_copy_topic(&upstream.topics,
                                     (struct metadata_wire_leaders){has_endpoint, rewrite},
                                     &rewrite->out);
        }
    }
    for (int32_t i = 0; i < own->topics_count; i++) {
        metadata_wire_copy_topic(&ours, (struct metadata_wire_leaders){0}, &rewrite->out);
    }
    metadata_wire_copy_end(&upstream.topics, &rewrite->out);
    frame_end_response(&rewrite->out, 0);
    return REWRITE_RESPOND;
}
