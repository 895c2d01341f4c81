/* GET /v1/topics/{topic}/offsets: where a page of partitions begins and ends, and with `at` the
 * first offset from that time on. For one of Kafka's topics the leader asks the brokers first. */
#include "rpc/kafka/errors.h"
#include "server/admin/handlers.h"
#include "server/admin/kafka_offsets.h"
#include "server/admin/routes/topic_page.h"
#include "server/core/group/admin/linearizable_read.h"
#include "server/core/state/state.h"
#include "server/core/state/topic/lineage.h"
#include "server/core/state/topic/shard_names.h"
#include "server/gateway/gateway.h"
#include "server/http/exchange.h"
#include "server/http/json/json_writer.h"

/* The query is freed on return, so its results are copied for respond(). */
static void on_offsets(struct exchange *exchange, const struct offset_query *query)
{
    struct offset_query_range *range = arena_alloc(&exchange->arena, sizeof *range);
    size_t bytes = (size_t)query->ranges->count * sizeof *range->parts;
    range->topic = query->ranges->topic;
    range->count = query->ranges->count;
    range->parts = arena_alloc(&exchange->arena, bytes);
    memcpy(range->parts, query->ranges->parts, bytes);
    exchange->context = range;
    exchange_call(exchange, REQUEST_READ, 0, NULL);
}

/* Whether the page has partitions of one of Kafka's topics. [topic] may be NULL. */
static bool must_ask_kafka(const struct exchange *exchange, const struct topic *topic)
{
    if (topic == NULL || exchange->server->to_kafka == NULL) {
        return false;
    }
    return topic->is_upstream && exchange->query.after[0] < (uint64_t)topic->partitions_count;
}

void topic_offsets_begin(struct exchange *exchange)
{
    struct server *server = exchange->server;
    const struct topic *topic = state_topic(exchange_state(exchange), exchange->parts[0]);
    if (!must_ask_kafka(exchange, topic)) {
        exchange_call(exchange, REQUEST_READ, 0, NULL);
        return;
    }
    struct offset_query *query =
        offset_query_new(server, server->to_kafka->kafka, 1, exchange->query.limit);
    offset_query_add(query, topic, (int32_t)exchange->query.after[0], topic->partitions_count);
    kafka_offsets_begin(exchange, query, exchange->query.timestamp_ms, on_offsets);
}

/* NULL: Kafka was not asked for it. */
static const struct offset_query_partition *part_of(const struct exchange *exchange,
                                                    const struct topic *topic,
                                                    int32_t partition)
{
    const struct offset_query_range *range = exchange->context;
    /* The topic may have been recreated, or have grown, while Kafka was asked. */
    if (range == NULL || range->topic != topic->id) {
        return NULL;
    }
    int32_t at = partition - (int32_t)exchange->query.after[0];
    return at < range->count ? &range->parts[at] : NULL;
}

static void write_partition(struct buf *out,
                            const struct exchange *exchange,
                            const struct topic *topic,
                            int32_t partition,
                            const void *ctx)
{
    (void)ctx;
    if (!shard_names_exists(topic, partition)) {
        return;
    }

    const struct offset_query_partition *part = part_of(exchange, topic, partition);
    int16_t error = KAFKA_NONE;
    int64_t start = -1;
    int64_t end = -1;
    int64_t at = -1;
    if (part == NULL && !topic->is_upstream) {
        start = 0;
        end = lineage_shard(topic, partition)->end;
    } else if (part == NULL) {
        error = KAFKA_BROKER_NOT_AVAILABLE;
    } else if (part->error != KAFKA_NONE) {
        error = part->error;
    } else {
        start = part->offsets[KAFKA_OFFSETS_START];
        end = part->offsets[KAFKA_OFFSETS_END];
        /* Kafka returns no offset if all records are older than the time. */
        at = part->offsets[KAFKA_OFFSETS_AT] < 0 ? end : part->offsets[KAFKA_OFFSETS_AT];
    }

    json_writer_begin_object(out);
    topic_page_set_partition(out, topic, partition);
    json_writer_set_optional(out, "start", start);
    json_writer_set_optional(out, "end", end);
    if (exchange->query.timestamp_ms >= 0) {
        json_writer_set_optional(out, "offset_then", at);
    }
    json_writer_set_string(out, "error", error == KAFKA_NONE ? NULL : kafka_error_name(error));
    json_writer_end_object(out);
}

void topic_offsets_respond(struct exchange *exchange, const void *response)
{
    (void)response;
    topic_page_respond(exchange, "partitions", write_partition, NULL);
}
