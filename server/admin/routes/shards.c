/* GET /v1/topics/{topic}/shards: a page of a topic's partitions with their lineage
 * (docs/guides/shards.md). */
#include "server/admin/handlers.h"
#include "server/admin/lag.h"
#include "server/admin/routes/topic_page.h"
#include "server/core/state/topic/lineage.h"
#include "server/core/state/topic/shard_names.h"
#include "server/core/state/topic/topic.h"
#include "server/http/exchange.h"
#include "server/http/json/to_json.h"

static json_t *show_shard(const struct exchange *exchange,
                          const struct topic *topic,
                          int32_t partition)
{
    const struct shard *shard = lineage_shard(topic, partition);
    json_t *json = to_json_object();
    json_t *parents = to_json_array();
    json_t *children = to_json_array();
    for (int32_t i = 0; i < SHARD_PARENTS && shard->parents[i] >= 0; i++) {
        to_json_add(parents, json_integer(shard->parents[i]));
    }
    for (int32_t i = 0; i < shard->children_count; i++) {
        to_json_add(children, json_integer(shard->first_child + i));
    }
    topic_page_set_partition(json, topic, partition);
    to_json_set(json, "state", json_string(lineage_state_name(shard->state)));
    to_json_set(json, "end", to_json_optional(lag_end(exchange->server, topic, partition)));
    to_json_set(json, "parents", parents);
    to_json_set(json, "children", children);
    if (topic->labels != NULL) {
        static const char *const phases[] = {
            [SHARD_VACANT] = "vacant", [SHARD_LIVE] = "live", [SHARD_ENDING] = "ending"};
        struct shard_label label = shard_names_label(topic, partition);
        to_json_set(json, "phase", json_string(phases[label.phase]));
        to_json_set(json, "weight", json_integer(label.weight));
    }
    return json;
}

void shards_respond(struct exchange *exchange, const void *response)
{
    (void)response;
    topic_page_respond(exchange, "shards", show_shard);
}
