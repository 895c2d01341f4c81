#include "server/admin/routes/topic_page.h"

#include "rpc/kafka/errors.h"
#include "server/core/state/state.h"
#include "server/core/state/topic/shard_names.h"
#include "server/http/exchange.h"
#include "server/http/json/page.h"
#include "server/http/json/to_json.h"
#include "server/http/percent.h"
#include "server/http/respond.h"

json_t *topic_page_head(struct exchange *exchange, const struct topic *topic)
{
    json_t *json = to_json_object();
    to_json_set(json, "topic", to_json_text(topic->name));
    to_json_set(json, "path",
                json_string(percent_encode(&exchange->arena, "/v1/topics/", topic->name)));
    to_json_set(json, "id", to_json_uuid(topic->uuid));
    to_json_set(json, "partition_count", json_integer(topic->partitions_count));
    if (topic->is_upstream) {
        to_json_set(json, "is_kafkas", json_true());
    }
    return json;
}

void topic_page_set_partition(json_t *item, const struct topic *topic, int32_t partition)
{
    struct span name = shard_names_label(topic, partition).name;
    to_json_set(item, "partition", json_integer(partition));
    if (name.len > 0) {
        to_json_set(item, "name", to_json_text(name));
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

void topic_page_respond(struct exchange *exchange, const char *key, topic_page_item *show)
{
    const struct topic *topic = find_topic(exchange);
    if (topic == NULL) {
        return;
    }
    uint64_t id = topic->id;
    uint64_t at = exchange->query.after[0];
    uint64_t count = (uint64_t)topic->partitions_count;
    page_begin_object(exchange, topic_page_head(exchange, topic));
    page_begin_list(exchange, key);
    for (int32_t n = 0; n < exchange->query.limit && at < count && topic != NULL; at++) {
        struct shard_digits digits;
        bool is_found = query_finds(&exchange->query, shard_names_of(topic, (int32_t)at, &digits),
                                    exchange->yield);
        json_t *item = is_found ? show(exchange, topic, (int32_t)at) : NULL;
        if (is_found) {
            n++;
        }
        if (item != NULL) {
            page_add(exchange, item);
        } else {
            yield_steps(exchange->yield, 1);
        }
        topic = state_topic_by_id(exchange_state(exchange), id);
    }
    page_respond(exchange, at < count, at, 0);
}
