/* GET /v1/topics/{topic}/shards/{name}/holders: which groups keep a sealed shard from being
 * retired. */
#include "rpc/kafka/errors.h"
#include "server/admin/handlers.h"
#include "server/core/state/state.h"
#include "server/core/state/topic/lineage.h"
#include "server/core/state/topic/shard_names.h"
#include "server/core/topics/shard_requests.h"
#include "server/http/exchange.h"
#include "server/http/json/json_writer.h"
#include "server/http/reject.h"
#include "server/http/respond.h"

void shard_holders_begin(struct exchange *exchange)
{
    struct shard_holders_request *request = arena_alloc(&exchange->arena, sizeof *request);
    const struct topic *topic = state_topic(exchange_state(exchange), exchange->parts[0]);
    *request = (struct shard_holders_request){
        .topic = exchange->parts[0],
        .limit = exchange->query.limit,
        /* The coordinator rejects an unknown topic. */
        .partition = topic == NULL ? -1 : shard_names_find(topic, exchange->parts[1]),
    };
    if (topic != NULL && request->partition < 0) {
        respond_error(exchange, 404, KAFKA_UNKNOWN_TOPIC_OR_PARTITION,
                      "The topic has no shard \"%.*s\".", RESPONSE_SPAN(exchange->parts[1]));
        return;
    }
    exchange_call(exchange, SHARD_REQUEST_ShardHolders, 0, request);
}

void shard_holders_respond(struct exchange *exchange, const void *response)
{
    const struct shard_holders_response *found = response;
    if (found->error_code != KAFKA_NONE) {
        reject_with_error(exchange, found->error_code, found->error_message);
        return;
    }

    struct buf *out = respond_begin_json(exchange);
    json_writer_set_string(out, "state", lineage_state_name((enum shard_state)found->state));
    json_writer_set_optional(out, "end", found->end_offset);
    json_writer_set_number(out, "group_count", found->groups_total);
    json_writer_set_array(out, "groups");
    for (int32_t i = 0; i < found->groups_count; i++) {
        const struct shard_holders_response_group *holder = &found->groups[i];
        json_writer_begin_object(out);
        json_writer_set_text(out, "group", holder->group_id);
        json_writer_set_optional(out, "committed", holder->committed_offset);
        json_writer_end_object(out);
    }
    json_writer_end_array(out);
    respond_end_json(exchange, 200);
}
