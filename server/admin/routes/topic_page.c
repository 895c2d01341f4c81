#include "server/admin/routes/topic_page.h"

#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/admin/group_topics.h"
#include "server/core/state/ranges/ranges.h"
#include "server/core/state/state.h"
#include "server/core/state/topic/shard_names.h"
#include "server/http/exchange.h"
#include "server/http/json/json_writer.h"
#include "server/http/json/page.h"
#include "server/http/percent.h"
#include "server/http/respond.h"

void topic_page_write_head(struct exchange *exchange, const struct topic *topic)
{
    struct buf *out = &exchange->text;
    json_writer_set_text(out, "topic", topic->name);
    json_writer_set_string(out, "path",
                           percent_encode(&exchange->arena, "/v1/topics/", topic->name));
    json_writer_set_uuid(out, "id", topic->uuid);
    json_writer_set_number(out, "partition_count", topic->partitions_count);
    if (topic->is_upstream) {
        json_writer_set_bool(out, "upstream", true);
    }
}

void topic_page_set_partition(struct buf *out, const struct topic *topic, int32_t partition)
{
    struct span name = shard_names_label(topic, partition).name;
    json_writer_set_number(out, "partition", partition);
    if (name.len > 0) {
        json_writer_set_text(out, "name", name);
    }
}

static const struct topic *find_topic(struct exchange *exchange)
{
    const struct topic *topic = state_topic(exchange_state(exchange), exchange->parts[0]);
    if (topic == NULL) {
        respond_error(
            exchange, 404, KAFKA_UNKNOWN_TOPIC_OR_PARTITION,
            "Topic \"%.*s\" not found. rosterctl topic list or GET /v1/topics lists all topics.",
            (int)exchange->parts[0].len, (const char *)exchange->parts[0].data);
    }
    return topic;
}

static bool is_listed(struct exchange *exchange, const struct topic *topic, int32_t partition)
{
    if (exchange->query.is_named && shard_names_phase(topic, partition) == SHARD_VACANT) {
        return false;
    }
    struct shard_digits digits;
    struct span name = shard_names_of(topic, partition, &digits);
    return search_finds(exchange->query.search, name, exchange->yield);
}

/* The partitions that the parameter "shard" leaves. */
static struct range range_of(const struct exchange *exchange, const struct topic *topic)
{
    if (span_is_null(exchange->query.shard)) {
        return (struct range){topic->id, 0, topic->partitions_count};
    }
    int32_t partition = group_topics_find_shard(exchange, topic);
    if (partition < 0) {
        return (struct range){topic->id, 0, 0};
    }
    return (struct range){topic->id, partition, 1};
}

/* May yield. */
static int64_t count_partitions(struct exchange *exchange, const struct topic *topic)
{
    struct range range = range_of(exchange, topic);
    bool may_have_vacancies = exchange->query.is_named && topic->labels != NULL;
    if (exchange->query.search == NULL && !may_have_vacancies) {
        return range.count;
    }
    int64_t total = 0;
    for (int32_t i = range.first; topic != NULL && i < ranges_end_of(range); i++) {
        if (is_listed(exchange, topic, i)) {
            total++;
        }
        yield_steps(exchange->yield, 1);
        topic = state_topic_by_id(exchange_state(exchange), range.topic);
    }
    return total;
}

void topic_page_respond(struct exchange *exchange,
                        const char *key,
                        topic_page_item *write_item,
                        const void *ctx)
{
    const struct topic *topic = find_topic(exchange);
    if (topic == NULL) {
        return;
    }

    uint64_t id = topic->id;
    struct range range = range_of(exchange, topic);
    uint64_t at = max(exchange->query.after[0], (uint64_t)range.first);
    uint64_t end = (uint64_t)ranges_end_of(range);
    struct buf *out = respond_begin_json(exchange);
    topic_page_write_head(exchange, topic);
    /* Read before the first yield, so that the version is never newer than an item. */
    json_writer_set_number(out, "version", (int64_t)topic->shards_version);
    if (exchange->query.wants_total) {
        json_writer_set_number(out, "total", count_partitions(exchange, topic));
        topic = state_topic_by_id(exchange_state(exchange), id);
    }
    json_writer_set_array(out, key);
    int32_t found = 0;
    for (; at < end && found < exchange->query.limit; at++) {
        if (topic == NULL) {
            break; /* it was deleted during the last yield */
        }
        if (is_listed(exchange, topic, (int32_t)at)) {
            write_item(out, exchange, topic, (int32_t)at, ctx);
            found++;
        }
        page_yield(exchange);
        topic = state_topic_by_id(exchange_state(exchange), id);
    }
    page_respond(exchange, at < end, at, 0);
}
