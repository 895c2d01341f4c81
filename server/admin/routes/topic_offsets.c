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

static void on_offsets(struct exchange *exchange, const struct offset_query *query)
{
    struct offset_query_range *range = arena_alloc(&exchange->arena, sizeof *range);
    size_t bytes = (size_t)query->ranges->count * sizeof *range->parts;
    range->topic = query->ranges->topic;
    range->count = query->ranges->count;
    range->parts = memcpy(arena_alloc(&exchange->arena, bytes), query->ranges->parts, bytes);
    exchange->context = range;
    exchange_call(exchange, REQUEST_READ, 0, NULL);
}

void topic_offsets_begin(struct exchange *exchange)
{
    struct server *server = exchange->server;
    const struct topic *topic = state_topic(exchange_state(exchange), exchange->parts[0]);
    if (topic == NULL || !topic->is_upstream || server->to_kafka == NULL ||
        exchange->query.after[0] >= (uint64_t)topic->partitions_count) {
        exchange_call(exchange, REQUEST_READ, 0, NULL);
        return;
    }
    struct offset_query *query =
        offset_query_new(server, server->to_kafka->kafka, 1, exchange->query.limit);
    offset_query_add(query, topic, (int32_t)exchange->query.after[0], topic->partitions_count);
    kafka_offsets_begin(exchange, query, exchange->query.at_ms, on_offsets);
}

/* NULL: Kafka was not asked for it. */
static const struct offset_query_partition *part_of(const struct exchange *exchange,
                                                    const struct topic *topic,
                                                    int32_t partition)
{
    const struct offset_query_range *range = exchange->context;
    int32_t at = partition - (int32_t)exchange->query.after[0];
    bool is_asked = range != NULL && range->topic == topic->id && at < range->count;
    return is_asked ? &range->parts[at] : NULL;
}

static void write_partition(struct buf *out,
                            const struct exchange *exchange,
                            const struct topic *topic,
                            int32_t partition)
{
    const struct offset_query_partition *part = part_of(exchange, topic, partition);
    int64_t start = 0, end = lineage_shard(topic, partition)->end, at = -1;
    int16_t error = part != NULL         ? part->error
                    : topic->is_upstream ? KAFKA_BROKER_NOT_AVAILABLE
                                         : KAFKA_NONE;
    if (shard_names_phase(topic, partition) != SHARD_LIVE) {
        return;
    }
    if (error != KAFKA_NONE) {
        start = end = -1;
    } else if (part != NULL) {
        start = part->offsets[KAFKA_OFFSETS_START];
        end = part->offsets[KAFKA_OFFSETS_END];
        at = part->offsets[KAFKA_OFFSETS_AT] < 0 ? end : part->offsets[KAFKA_OFFSETS_AT];
    }
    json_writer_begin_object(out);
    topic_page_set_partition(out, topic, partition);
    json_writer_set_optional(out, "start", start);
    json_writer_set_optional(out, "end", end);
    if (exchange->query.at_ms >= 0) {
        json_writer_set_optional(out, "offset_then", at);
    }
    json_writer_set_string(out, "error", error == KAFKA_NONE ? NULL : kafka_error_name(error));
    json_writer_end_object(out);
}

void topic_offsets_respond(struct exchange *exchange, const void *response)
{
    (void)response;
    topic_page_respond(exchange, "partitions", write_partition);
}
