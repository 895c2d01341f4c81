/* GET /v1/topics: a page of topics in the order of their creation. */
#include <string.h>

#include "server/admin/handlers.h"
#include "server/admin/lag.h"
#include "server/admin/limits.h"
#include "server/admin/routes/topic_page.h"
#include "server/core/state/state.h"
#include "server/core/state/topic/shard_names.h"
#include "server/http/auth/authz.h"
#include "server/http/exchange.h"
#include "server/http/json/page.h"
#include "server/http/json/to_json.h"

static bool matches_filter(const struct query *query, const struct topic *topic)
{
    return span_is_null(query->prefix) ||
           (topic->name.len >= query->prefix.len &&
            memcmp(topic->name.data, query->prefix.data, query->prefix.len) == 0);
}

void topics_respond(struct exchange *exchange, const void *response)
{
    const struct state *state = exchange_state(exchange);
    const struct query *query = &exchange->query;
    int32_t count = 0;
    const struct topic *topic = NULL;
    uint64_t at = query->after[0];
    (void)response;
    page_begin_object(exchange, to_json_object());
    page_begin_list(exchange, "topics");
    for (int32_t scanned = 0; scanned < ADMIN_SCAN_ITEMS; scanned++) {
        yield_steps(exchange->yield, 1);
        uint64_t before = at;
        topic = state_next_topic(state, &at);
        if (topic == NULL) {
            break;
        }
        if (matches_filter(query, topic) && query_finds(query, topic->name, exchange->yield) &&
            authz_may_describe(exchange, ACL_TOPIC, topic->name)) {
            if (count++ == query->limit) {
                at = before;
                break;
            }
            page_add(exchange, topic_page_head(exchange, topic));
        }
    }
    page_respond(exchange, topic != NULL, at, 0);
}

static json_t *show_partition(const struct exchange *exchange,
                              const struct topic *topic,
                              int32_t partition)
{
    if (shard_names_phase(topic, partition) != SHARD_LIVE) {
        return NULL;
    }
    json_t *json = to_json_object();
    topic_page_set_partition(json, topic, partition);
    to_json_set(json, "end", to_json_optional(lag_end(exchange->server, topic, partition)));
    return json;
}

/* GET /v1/topics/{topic}: a topic and a page of its partitions. */
void topic_respond(struct exchange *exchange, const void *response)
{
    (void)response;
    topic_page_respond(exchange, "partitions", show_partition);
}
