/* POST /v1/topics, PUT /v1/topics/{topic}/partitions, DELETE /v1/topics/{topic} */
#include "rpc/kafka/api.h"
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/admin/handlers.h"
#include "server/http/exchange.h"
#include "server/http/json/body.h"
#include "server/http/json/json_writer.h"
#include "server/http/percent.h"
#include "server/http/reject.h"
#include "server/http/respond.h"

enum { PARTITIONS_DEFAULT = 1, TIMEOUT_MS = 5000 };

void topic_create_begin(struct exchange *exchange)
{
    static const int64_t absent = PARTITIONS_DEFAULT;
    struct create_topics_request *request = arena_alloc(&exchange->arena, sizeof *request);
    struct create_topics_request_topic *topic = arena_alloc(&exchange->arena, sizeof *topic);
    int64_t partitions;
    if (!body_has_only(exchange, exchange->json, "topic partition_count")) {
        return;
    }
    if (!body_text(exchange, exchange->json, "topic", &topic->name)) {
        return;
    }
    if (!body_number(exchange, exchange->json, "partition_count", 1, INT32_MAX, &absent,
                     &partitions)) {
        return;
    }

    topic->num_partitions = (int32_t)partitions;
    topic->replication_factor = -1; /* the default */
    request->topics = topic;
    request->topics_count = 1;
    request->timeout_ms = TIMEOUT_MS;
    exchange_call(exchange, API_CreateTopics, 7, request);
}

void topic_create_respond(struct exchange *exchange, const void *response)
{
    const struct create_topics_response_topic *topic =
        ((const struct create_topics_response *)response)->topics;
    if (topic->error_code != KAFKA_NONE) {
        reject_with_error(exchange, topic->error_code, topic->error_message);
        return;
    }
    struct buf *out = respond_begin_json(exchange);
    json_writer_set_text(out, "topic", topic->name);
    json_writer_set_string(out, "path",
                           percent_encode(&exchange->arena, "/v1/topics/", topic->name));
    json_writer_set_uuid(out, "id", topic->topic_id);
    json_writer_set_number(out, "partition_count", topic->num_partitions);
    respond_end_json(exchange, 201);
}

void topic_grow_begin(struct exchange *exchange)
{
    struct create_partitions_request *request = arena_alloc(&exchange->arena, sizeof *request);
    struct create_partitions_request_topic *topic = arena_alloc(&exchange->arena, sizeof *topic);
    int64_t partitions;
    if (!body_has_only(exchange, exchange->json, "partition_count")) {
        return;
    }
    if (!body_number(exchange, exchange->json, "partition_count", 1, INT32_MAX, NULL,
                     &partitions)) {
        return;
    }
    topic->name = exchange->parts[0];
    topic->count = (int32_t)partitions;
    topic->assignments_count = -1; /* a null array */
    request->topics = topic;
    request->topics_count = 1;
    request->timeout_ms = TIMEOUT_MS;
    exchange_call(exchange, API_CreatePartitions, 3, request);
}

void topic_grow_respond(struct exchange *exchange, const void *response)
{
    const struct create_partitions_response *grown = response;
    if (grown->results->error_code == KAFKA_NONE) {
        respond_no_content(exchange);
    } else {
        reject_with_error(exchange, grown->results->error_code, grown->results->error_message);
    }
}

void topic_delete_begin(struct exchange *exchange)
{
    struct delete_topics_request *request = arena_alloc(&exchange->arena, sizeof *request);
    request->topic_names = exchange->parts;
    request->topic_names_count = 1;
    request->timeout_ms = TIMEOUT_MS;
    exchange_call(exchange, API_DeleteTopics, 5, request);
}

void topic_delete_respond(struct exchange *exchange, const void *response)
{
    const struct delete_topics_response_topic *topic =
        ((const struct delete_topics_response *)response)->responses;
    if (topic->error_code == KAFKA_NONE) {
        respond_no_content(exchange);
    } else {
        reject_with_error(exchange, topic->error_code, topic->error_message);
    }
}
