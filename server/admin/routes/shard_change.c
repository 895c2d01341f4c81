/* POST /v1/topics/{topic}/shards/split, merge, seal and end, with the body {"shards":
 * [{"partition": 3, "end": 17}, …]}. A "name" may stand for the "partition", and in a named topic
 * "children" names the new shards. Either all of these shards change, or none. */
#include <string.h>

#include "rpc/kafka/errors.h"
#include "server/admin/handlers.h"
#include "server/admin/limits.h"
#include "server/core/topics/shard_requests.h"
#include "server/http/exchange.h"
#include "server/http/json/body.h"
#include "server/http/json/json_writer.h"
#include "server/http/port.h"
#include "server/http/reject.h"
#include "server/http/respond.h"

static const char *allowed_fields(bool is_named, bool may_retire)
{
    if (may_retire) {
        return is_named ? "name end retired" : "partition end retired";
    }
    return is_named ? "name end" : "partition end";
}

/* A shard that is being sealed may omit its end: -1 stands for the end that was reported before. */
static bool read_shard(struct exchange *exchange,
                       yyjson_val *json,
                       bool seals,
                       struct shard_request_end *shard)
{
    static const int64_t reported = -1;
    bool is_named = yyjson_obj_get(json, "name") != NULL;
    /* A retired shard lets its children start at once. That is for imports, not for writers. */
    bool may_retire = seals && strcmp(exchange->port->options.name, "admin") == 0;
    if (!body_has_only(exchange, json, allowed_fields(is_named, may_retire))) {
        return false;
    }

    int64_t partition = 0;
    bool has_shard;
    if (is_named) {
        has_shard = body_text(exchange, json, "name", &shard->name);
    } else {
        has_shard = body_number(exchange, json, "partition", 0, INT32_MAX, NULL, &partition);
    }
    if (!has_shard) {
        return false;
    }
    shard->partition = (int32_t)partition;

    const int64_t *default_end = seals ? &reported : NULL;
    if (!body_number(exchange, json, "end", 0, INT64_MAX, default_end, &shard->end_offset)) {
        return false;
    }
    return body_flag(exchange, json, "retired", &shard->is_retired);
}

static void begin_change(struct exchange *exchange, int16_t key)
{
    struct shard_request *request = arena_alloc(&exchange->arena, sizeof *request);
    yyjson_val *list = yyjson_obj_get(exchange->json, "shards");
    bool seals = key != SHARD_REQUEST_ShardEnd; /* a split and a merge seal the parents */
    const char *fields = seals ? "shards children" : "shards";
    if (!body_has_only(exchange, exchange->json, fields)) {
        return;
    }
    if (!body_texts(exchange, exchange->json, "children", 2, &request->children,
                    &request->children_count)) {
        return;
    }

    size_t count = yyjson_arr_size(list); /* 0 if it is not an array */
    if (count == 0 || count > ADMIN_CHANGED_SHARDS) {
        respond_error(exchange, 400, KAFKA_INVALID_REQUEST,
                      "The field \"shards\" must be an array of 1 to %d shards.",
                      ADMIN_CHANGED_SHARDS);
        return;
    }

    request->topic = exchange->parts[0];
    request->shards_count = (int32_t)count;
    request->shards =
        arena_alloc(&exchange->arena, (size_t)request->shards_count * sizeof *request->shards);
    yyjson_arr_iter items = yyjson_arr_iter_with(list);
    for (int32_t i = 0; i < request->shards_count; i++) {
        if (!read_shard(exchange, yyjson_arr_iter_next(&items), seals, &request->shards[i])) {
            return;
        }
    }
    exchange_call(exchange, key, 0, request);
}

void shard_split_begin(struct exchange *exchange)
{
    begin_change(exchange, SHARD_REQUEST_ShardSplit);
}

void shard_merge_begin(struct exchange *exchange)
{
    begin_change(exchange, SHARD_REQUEST_ShardMerge);
}

void shard_seal_begin(struct exchange *exchange)
{
    begin_change(exchange, SHARD_REQUEST_ShardSeal);
}

void shard_end_begin(struct exchange *exchange)
{
    begin_change(exchange, SHARD_REQUEST_ShardEnd);
}

void shard_change_respond(struct exchange *exchange, const void *response)
{
    const struct shard_response *changed = response;
    if (changed->error_code != KAFKA_NONE) {
        reject_with_error(exchange, changed->error_code, changed->error_message);
        return;
    }
    struct buf *out = respond_begin_json(exchange);
    json_writer_set_text(out, "topic", exchange->parts[0]);
    json_writer_set_array(out, "children");
    for (int32_t i = 0; i < changed->children_count; i++) {
        json_writer_number(out, changed->children[i]);
    }
    json_writer_end_array(out);
    respond_end_json(exchange, 200);
}
