/* Metadata, v0-13. Merges Kafka's brokers (at their proxy endpoints) and topics with Roster's nodes
 * and own topics.
 *
 * The names of Roster's topics are never sent to Kafka, which might auto-create them. If Kafka does
 * not respond, its topics are served from the replicated state without leaders, because a missing
 * topic would trigger a rebalance. */
#include <string.h>

#include "server/gateway/rewrite/metadata_wire.h"
#include "server/gateway/rewrite/rewrite_message.h"

/* Estimated response bytes per topic, and per partition with three replicas. */
enum { TOPIC_BYTES = 64, PARTITION_BYTES = 42, LOOKUP_STEPS = 4 };

static bool requests_all_topics(const struct rewrite *a)
{
    const struct metadata_request *request = a->request;
    return request->topics_count < 0 ||
           (a->req.api_version == 0 && request->topics_count == 0 && a->own == NULL);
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
static void add_aliases(struct rewrite *a, struct metadata_response *response)
{
    struct metadata_response_broker *aliases =
        arena_alloc(a->arena, (size_t)response->brokers_count * sizeof *aliases);
    int32_t aliases_count = 0;
    for (int32_t i = 0; i < response->brokers_count; i++) {
        const struct metadata_response_broker *broker = &response->brokers[i];
        const struct broker_map_endpoint *endpoint =
            broker_map_endpoint(a->broker_map, a->listener, broker->node_id);
        if (endpoint != NULL && rewrite_message_shows_alias(a, endpoint)) {
            aliases[aliases_count++] = at_endpoint(endpoint->alias_id, broker->rack, endpoint);
        }
        yield_steps(a->req.yield, LOOKUP_STEPS);
    }
    response->brokers =
        rewrite_message_join(a, REWRITE_ITEMS(response->brokers), REWRITE_ITEMS(aliases));
    response->brokers_count += aliases_count;
}

/* ---- Without Kafka ---- */

/* Undoes the split made by rewrite_metadata_begin(). */
static struct metadata_request whole_request(struct rewrite *a)
{
    struct metadata_request whole = *(const struct metadata_request *)a->request;
    const struct metadata_request *own = a->own;
    if (own != NULL) {
        whole.topics =
            rewrite_message_join(a, REWRITE_ITEMS(whole.topics), REWRITE_ITEMS(own->topics));
        whole.topics_count += own->topics_count;
    }
    return whole;
}

/* Lists the brokers that other nodes can reach, so that the client can retry there. */
static enum rewrite_step respond_from_state(struct rewrite *a)
{
    struct metadata_request request = whole_request(a);
    if (requests_all_topics(a) && a->config->listener[CONFIG_LISTENER_KAFKA].has_sasl &&
        !span_is_null(a->broker_map->cluster_id)) {
        return REWRITE_CLOSE; /* only Kafka knows which of its topics this user may see */
    }
    a->local.is_kafka_fallback = true;
    struct metadata_response *response = rewrite_message_local(a, &request);
    if (response == NULL) {
        return REWRITE_CLOSE;
    }
    const struct broker_map *broker_map = a->broker_map;
    struct metadata_response_broker *served =
        arena_alloc(a->arena, (size_t)broker_map->brokers_count * sizeof *served);
    int32_t served_count = 0;
    for (int32_t i = 0; i < broker_map->brokers_count; i++) {
        const struct broker_map_broker *broker = &broker_map->brokers[i];
        const struct broker_map_endpoint *endpoint = &broker->endpoints[a->listener];
        if (broker->is_listed && endpoint->is_served) {
            served[served_count++] = at_endpoint(broker->id, broker->rack, endpoint);
        }
    }
    response->brokers =
        rewrite_message_join(a, REWRITE_ITEMS(served), REWRITE_ITEMS(response->brokers));
    response->brokers_count += served_count;
    add_aliases(a, response);
    response->cluster_id = broker_map->cluster_id;
    return rewrite_message_respond(a, response);
}

/* ---- The request ---- */

static bool is_own(const struct rewrite *a, const void *item)
{
    const struct metadata_request_topic *topic = item;
    return rewrite_message_is_own(a, topic->name, &topic->topic_id);
}

static size_t estimate_bytes(const struct rewrite *a)
{
    const struct metadata_request *request = a->request;
    const struct state_totals *totals = state_totals(a->local.state);
    size_t all = TOPIC_BYTES * totals->topics + PARTITION_BYTES * totals->partitions;
    if (requests_all_topics(a)) {
        return all;
    }
    size_t bytes = 0;
    for (int32_t i = 0; i < request->topics_count && bytes < all; i++) {
        yield_steps(a->req.yield, LOOKUP_STEPS);
        const struct metadata_request_topic *asked = &request->topics[i];
        const struct topic *topic = uuid_is_zero(asked->topic_id)
                                        ? state_topic(a->local.state, asked->name)
                                        : state_topic_by_uuid(a->local.state, &asked->topic_id);
        bytes += topic == NULL ? 0 : PARTITION_BYTES * (size_t)topic->partitions_count;
    }
    return bytes + 2 * a->frame.len;
}

enum rewrite_step rewrite_metadata_begin(struct rewrite *a)
{
    struct metadata_request *request = a->request;
    if (span_is_null(a->broker_map->cluster_id)) {
        return respond_from_state(a);
    }
    struct rewrite_items taken =
        rewrite_message_split(a, REWRITE_ITEMS(request->topics), &request->topics_count, is_own);
    if (taken.count > 0) {
        struct metadata_request *own = a->own = arena_alloc(a->arena, sizeof *own);
        *own = *request;
        own->topics = taken.at;
        own->topics_count = taken.count;
        if (request->topics_count == 0) {
            return respond_from_state(a);
        }
    }
    a->expected_bytes = estimate_bytes(a);
    return taken.count > 0 ? rewrite_message_forward(a) : rewrite_message_pass_request(a);
}

/* ---- The response ---- */

/* Kafka's response, after the first pass. */
struct scan {
    struct metadata_response head;
    struct wire topics; /* at the first one */
    bool *is_hidden;    /* for each topic */
    int32_t hidden_count;
};

/* Reports an unknown topic. Returns whether one of Roster's own topics hides it. */
static bool inspect_topic(struct rewrite *a, const struct metadata_response_topic *seen)
{
    const struct topic *known = state_topic(a->local.state, seen->name);
    if (known != NULL && !known->is_upstream) {
        return true;
    }
    if (a->principal->is_relayed && known != NULL && seen->error_code == KAFKA_NONE &&
        !requests_all_topics(a)) {
        /* Have the decision cached for respond_from_state(). */
        access_decide(a->local.access, a->principal, ACL_DESCRIBE, ACL_TOPIC, seen->name);
    }
    bool has_id = !uuid_is_zero(seen->topic_id);
    if (a->hooks.topic != NULL && seen->error_code == KAFKA_NONE &&
        (known == NULL || known->partitions_count < seen->partitions_count ||
         (has_id && memcmp(&known->uuid, &seen->topic_id, sizeof known->uuid) != 0))) {
        a->hooks.topic(a->hooks.ctx, seen->name, &seen->topic_id, seen->partitions_count);
    }
    return false;
}

/* Returns false if the response is malformed or from another cluster. */
static bool scan_response(struct rewrite *a, struct span encoded, struct scan *scan)
{
    struct wire wire = rewrite_message_body(a, encoded);
    metadata_wire_read_head(&wire, a->arena, &scan->head);
    struct span cluster_id = scan->head.cluster_id;
    if (!span_is_null(cluster_id) && !span_equal(cluster_id, a->broker_map->cluster_id)) {
        rewrite_message_report_broker(a, -1);
        return false;
    }
    scan->topics = wire;
    scan->is_hidden = arena_alloc_raw(a->arena, (size_t)scan->head.topics_count);
    for (int32_t i = 0; i < scan->head.topics_count && !reader_is_failed(&wire.reader); i++) {
        struct metadata_response_topic topic;
        metadata_wire_read_topic(&wire, &topic);
        scan->is_hidden[i] = !reader_is_failed(&wire.reader) && inspect_topic(a, &topic);
        if (scan->is_hidden[i]) {
            scan->hidden_count++;
        }
        yield_steps(a->req.yield, LOOKUP_STEPS);
    }
    metadata_wire_copy_end(&wire, NULL);
    return !reader_is_failed(&wire.reader);
}

/* Drops brokers without an endpoint. Returns whether the controller remains. */
static bool redirect_brokers(struct rewrite *a, struct metadata_response *head)
{
    int32_t count = 0;
    bool has_controller = false;
    for (int32_t i = 0; i < head->brokers_count; i++) {
        struct metadata_response_broker seen = head->brokers[i];
        const struct broker_map_broker *known = broker_map_broker(a->broker_map, seen.node_id);
        if (known == NULL || !known->is_listed) {
            rewrite_message_report_broker(a, seen.node_id);
        }
        if (known != NULL && known->endpoints[a->listener].node_id != 0) {
            head->brokers[count++] =
                at_endpoint(seen.node_id, seen.rack, &known->endpoints[a->listener]);
            has_controller |= seen.node_id == head->controller_id;
        }
        yield_steps(a->req.yield, LOOKUP_STEPS);
    }
    head->brokers_count = count;
    return has_controller;
}

static bool has_endpoint(const void *ctx, int32_t id)
{
    const struct rewrite *a = ctx;
    return broker_map_endpoint(a->broker_map, a->listener, id) != NULL;
}

/* Returns Roster's part of the response, or NULL if this node cannot serve it. An empty topic list
 * means all topics in v0, so that case uses v1. */
static const struct metadata_response *own_part(struct rewrite *a)
{
    struct metadata_request none = {0};
    int16_t version = a->req.api_version;
    const void *request = requests_all_topics(a) ? a->request : a->own != NULL ? a->own : &none;
    a->req.api_version = request == &none ? 1 : version;
    const struct metadata_response *response = rewrite_message_local(a, request);
    a->req.api_version = version;
    return response;
}

/* Encodes [own], and returns a cursor at its first topic. */
static struct wire own_topics(struct rewrite *a, const struct metadata_response *own)
{
    struct metadata_response head;
    codec_encode_yielding(metadata_response_schema(), a->req.api_version, own, &a->scratch,
                          a->req.yield);
    struct wire wire = rewrite_message_wire(a, buf_span(&a->scratch));
    metadata_wire_read_head(&wire, a->arena, &head);
    return wire;
}

enum rewrite_step rewrite_metadata_end(struct rewrite *a, struct span encoded)
{
    struct scan upstream = {0};
    if (span_is_null(encoded) || !scan_response(a, encoded, &upstream)) {
        return respond_from_state(a);
    }
    const struct metadata_response *own = own_part(a);
    if (own == NULL) {
        return REWRITE_CLOSE;
    }
    struct wire ours = own_topics(a, own);
    struct metadata_response head = upstream.head;
    if (!redirect_brokers(a, &head)) {
        head.controller_id = own->controller_id;
    }
    head.brokers =
        rewrite_message_join(a, REWRITE_ITEMS(head.brokers), REWRITE_ITEMS(own->brokers));
    head.brokers_count += own->brokers_count;
    add_aliases(a, &head);
    head.topics_count += own->topics_count - upstream.hidden_count;

    buf_reserve(&a->out, encoded.len + reader_left(&ours.reader));
    rewrite_message_begin_response(a);
    metadata_wire_write_head(&upstream.topics, &head, &a->out);
    for (int32_t i = 0; i < upstream.head.topics_count; i++) {
        if (upstream.is_hidden[i]) {
            metadata_wire_read_topic(&upstream.topics, &(struct metadata_response_topic){0});
        } else {
            metadata_wire_copy_topic(&upstream.topics,
                                     (struct metadata_wire_leaders){has_endpoint, a}, &a->out);
        }
    }
    for (int32_t i = 0; i < own->topics_count; i++) {
        metadata_wire_copy_topic(&ours, (struct metadata_wire_leaders){0}, &a->out);
    }
    metadata_wire_copy_end(&upstream.topics, &a->out);
    frame_end_response(&a->out, 0);
    return REWRITE_RESPOND;
}
