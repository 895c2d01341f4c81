/* DELETE /v1/groups/{group}: deletes a group without members, and its offsets.
 * DELETE /v1/groups/{group}/offsets/{topic}: deletes its offsets in a page of partitions. */
#include <stdio.h>

#include "rpc/base/minmax.h"
#include "rpc/kafka/api.h"
#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/admin/handlers.h"
#include "server/core/state/group/group.h"
#include "server/core/state/state.h"
#include "server/http/exchange.h"
#include "server/http/json/json_writer.h"
#include "server/http/port.h"
#include "server/http/reject.h"
#include "server/http/respond.h"
#include "server/server.h"

enum { PAGE_PARTITIONS = 5000 };

/* A gateway also deletes the group in Kafka. That would surprise an operator who cleans up after
 * migrating it back, so it requires force. Returns true if the request was rejected. */
static bool reject_unforced_kafka_delete(struct exchange *exchange)
{
    const struct server *server = exchange->port->env.server;
    const struct config_gateway *gateway = &server->config->gateway;
    bool deletes_in_kafka = gateway->is_on && gateway->mirrors;
    if (!deletes_in_kafka || exchange->query.is_forced) {
        return false;
    }
    const struct group_slot *slot = state_group(driver_state(&server->driver), exchange->parts[0]);
    if (slot == NULL) {
        respond_error(exchange, 404, KAFKA_GROUP_ID_NOT_FOUND,
                      "Roster has no group of this name. If Kafka has one, force=true (--force) "
                      "deletes it there, with its offsets.");
    } else if (group_cutover_of(slot->committed)->stage != CUTOVER_NONE) {
        respond_error(exchange, 409, KAFKA_OPERATION_NOT_ATTEMPTED,
                      "This would also delete the group's offsets in Kafka. If they are not needed "
                      "there, add force=true (--force).");
    }
    return exchange->has_responded;
}

void group_delete_begin(struct exchange *exchange)
{
    if (reject_unforced_kafka_delete(exchange)) {
        return;
    }
    struct delete_groups_request *request = arena_alloc(&exchange->arena, sizeof *request);
    request->groups_names = exchange->parts;
    request->groups_names_count = 1;
    exchange_call(exchange, API_DeleteGroups, 2, request);
}

static void reject_deletion(struct exchange *exchange, int16_t error)
{
    if (error == KAFKA_GROUP_ID_NOT_FOUND) {
        reject_with_error(exchange, error,
                          SPAN_LITERAL("Group not found. rosterctl group list or GET /v1/groups "
                                       "lists all groups."));
    } else if (error == KAFKA_NON_EMPTY_GROUP) {
        reject_with_error(
            exchange, error,
            SPAN_LITERAL("The group has members. Stop them, or wait until their sessions expire; "
                         "rosterctl group describe or GET /v1/groups/{group} lists them."));
    } else if (error == KAFKA_GROUP_SUBSCRIBED_TO_TOPIC) {
        reject_with_error(
            exchange, error,
            SPAN_LITERAL(
                "A member subscribes to this topic. Stop it, or change its subscription."));
    } else if (error == KAFKA_UNKNOWN_TOPIC_OR_PARTITION) {
        reject_with_error(
            exchange, error,
            SPAN_LITERAL(
                "Topic not found. rosterctl topic list or GET /v1/topics lists all topics."));
    } else {
        reject_with_error(exchange, error, SPAN_NULL);
    }
}

void group_delete_respond(struct exchange *exchange, const void *response)
{
    const struct delete_groups_response *deleted = response;
    if (deleted->results[0].error_code == KAFKA_NONE) {
        respond_no_content(exchange);
    } else {
        reject_deletion(exchange, deleted->results[0].error_code);
    }
}

static int32_t count_partitions(const struct exchange *exchange)
{
    const struct topic *topic = state_topic(exchange_state(exchange), exchange->parts[1]);
    return topic == NULL ? 0 : topic->partitions_count;
}

void group_delete_offsets_begin(struct exchange *exchange)
{
    struct offset_delete_request *request = arena_alloc(&exchange->arena, sizeof *request);
    struct offset_delete_request_topic *topic = arena_alloc(&exchange->arena, sizeof *topic);
    /* At least one partition, so that the coordinator reports an unknown or denied topic. */
    int32_t count = max(count_partitions(exchange), 1);
    int32_t first = (int32_t)min(exchange->query.after[0], (uint64_t)count - 1);
    topic->name = exchange->parts[1];
    topic->partitions_count = min(count - first, PAGE_PARTITIONS);
    topic->partitions = codec_new(&exchange->arena, offset_delete_request_partition_schema(),
                                  topic->partitions_count);
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        topic->partitions[i].partition_index = first + i;
    }
    *request = (struct offset_delete_request){
        .group_id = exchange->parts[0], .topics = topic, .topics_count = 1};

    struct request call = exchange_new_call(exchange, API_OffsetDelete, request);
    call.is_large = true;
    /* This route is about the whole topic. Its pages ascend, so the last one completes it. */
    call.leaves_topics = first + topic->partitions_count == count;
    exchange_submit(exchange, &call);
}

void group_delete_offsets_respond(struct exchange *exchange, const void *response)
{
    const struct offset_delete_response *deleted = response;
    const struct offset_delete_response_topic *topic = deleted->topics;
    if (deleted->error_code != KAFKA_NONE) {
        reject_deletion(exchange, deleted->error_code);
    } else if (topic->partitions[0].error_code != KAFKA_NONE) {
        reject_deletion(exchange, topic->partitions[0].error_code);
    } else {
        char text[16];
        int32_t next = topic->partitions[0].partition_index + topic->partitions_count;
        snprintf(text, sizeof text, "%d", next);
        bool has_more = next < count_partitions(exchange);
        struct buf *out = respond_begin_json(exchange);
        json_writer_set_string(out, "next", has_more ? text : NULL);
        respond_end_json(exchange, 200);
    }
}
