/* GET /v1/topics/{topic}/shards/{partition}/holders: which groups keep a sealed shard from being
 * retired. */
#include "rpc/base/decimal.h"
#include "rpc/base/minmax.h"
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

enum { PARTITION_DIGITS_MAX = 9 };

/* Returns -1 if [text] is not a partition number. */
static int32_t parse_partition(struct span text)
{
    if (text.len > PARTITION_DIGITS_MAX) {
        return -1;
    }
    return (int32_t)decimal_parse(text, INT32_MAX);
}

void shard_holders_begin(struct exchange *exchange)
{
    struct shard_holders_request *request = arena_alloc(&exchange->arena, sizeof *request);
    const struct topic *topic = state_topic(exchange_state(exchange), exchange->parts[0]);
    bool is_named = topic != NULL && topic->labels != NULL;
    *request = (struct shard_holders_request){
        .topic = exchange->parts[0],
        .limit = exchange->query.limit,
    };
    if (is_named) {
        request->partition = shard_names_find(topic, exchange->parts[1]);
    } else {
        request->partition = parse_partition(exchange->parts[1]);
    }
    if (request->partition < 0 && is_named) {
        respond_error(exchange, 404, KAFKA_UNKNOWN_TOPIC_OR_PARTITION,
                      "The topic has no shard \"%.*s\".", RESPONSE_SPAN(exchange->parts[1]));
        return;
    }
    if (request->partition < 0) {
        respond_error(exchange, 400, KAFKA_INVALID_REQUEST, "\"%.*s\" is not a partition number.",
                      (int)min(exchange->parts[1].len, 100), (const char *)exchange->parts[1].data);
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
