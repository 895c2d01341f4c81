/* PUT /v1/topics/{topic}/shards: makes a topic follow a whole list of shards
 * (docs/reference/shards.md). Both ports have this route. The coordinator judges the list. */
#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "server/admin/handlers.h"
#include "server/core/topics/shard_requests.h"
#include "server/http/exchange.h"
#include "server/http/json/body.h"
#include "server/http/json/json_writer.h"
#include "server/http/json/page.h"
#include "server/http/limits.h"
#include "server/http/reject.h"
#include "server/http/respond.h"

enum { ITEM_STEPS = 8 };
#define NAMES_FORM "an array of strings, or of objects with \"name\" and \"requires\""

/* These return false after sending an error response. */

static bool read_requirement(struct exchange *exchange,
                             yyjson_val *item,
                             struct shard_sync_request *request,
                             size_t at)
{
    if (!body_has_field(item, "requires")) {
        return true;
    }
    if (request->requirements == NULL) {
        size_t count = (size_t)request->names_count;
        request->requirements =
            arena_alloc(&exchange->arena, count * sizeof *request->requirements);
        request->requirements_count = request->names_count;
    }
    return body_labels(exchange, item, "requires", &request->requirements[at].labels);
}

/* [item] is a name, or an object with that and its requirements. */
static bool read_name(struct exchange *exchange,
                      yyjson_val *item,
                      struct shard_sync_request *request,
                      size_t at)
{
    if (yyjson_is_str(item)) {
        request->names[at] = json_body_text(item);
        return true;
    }
    if (!yyjson_is_obj(item)) {
        return body_reject(exchange, "names", NAMES_FORM);
    }
    if (!body_has_only(exchange, item, "name requires")) {
        return false;
    }
    if (!body_text(exchange, item, "name", &request->names[at])) {
        return false;
    }
    return read_requirement(exchange, item, request, at);
}

static bool read_names(struct exchange *exchange, struct shard_sync_request *request)
{
    yyjson_val *list = yyjson_obj_get(exchange->json, "names");
    if (!yyjson_is_arr(list)) {
        return body_reject(exchange, "names", NAMES_FORM);
    }
    size_t count = yyjson_arr_size(list);
    request->names = arena_alloc_raw(&exchange->arena, count * sizeof *request->names);
    request->names_count = (int32_t)count;
    yyjson_arr_iter items = yyjson_arr_iter_with(list);
    for (size_t i = 0; i < count; i++) {
        yyjson_val *item = yyjson_arr_iter_next(&items);
        if (!read_name(exchange, item, request, i)) {
            return false;
        }
        yield_steps(exchange->yield, yyjson_is_str(item) ? 1 : ITEM_STEPS);
    }
    return true;
}

static bool read_stream_shard(struct exchange *exchange,
                              yyjson_val *item,
                              struct span *name,
                              struct shard_sync_request_parents *parents)
{
    if (!yyjson_is_obj(item)) {
        respond_error(exchange, 400, KAFKA_INVALID_REQUEST,
                      "Each of \"stream_shards\" must be an object with \"name\" and \"parents\".");
        return false;
    }
    if (!body_has_only(exchange, item, "name parents requires")) {
        return false;
    }
    if (!body_text(exchange, item, "name", name)) {
        return false;
    }
    return body_texts(exchange, item, "parents", HTTP_JSON_ITEMS, &parents->names,
                      &parents->names_count);
}

static bool read_stream_shards(struct exchange *exchange, struct shard_sync_request *request)
{
    yyjson_val *list = yyjson_obj_get(exchange->json, "stream_shards");
    if (!yyjson_is_arr(list)) {
        respond_error(exchange, 400, KAFKA_INVALID_REQUEST,
                      "The field \"stream_shards\" must be an array.");
        return false;
    }
    size_t count = yyjson_arr_size(list);
    request->names = arena_alloc_raw(&exchange->arena, count * sizeof *request->names);
    request->parents = arena_alloc_raw(&exchange->arena, count * sizeof *request->parents);
    request->names_count = (int32_t)count;
    request->parents_count = (int32_t)count;
    yyjson_arr_iter items = yyjson_arr_iter_with(list);
    for (size_t i = 0; i < count; i++) {
        yyjson_val *item = yyjson_arr_iter_next(&items);
        if (!read_stream_shard(exchange, item, &request->names[i], &request->parents[i])) {
            return false;
        }
        if (!read_requirement(exchange, item, request, i)) {
            return false;
        }
        yield_steps(exchange->yield, ITEM_STEPS);
    }
    return true;
}

static bool read_list(struct exchange *exchange, struct shard_sync_request *request)
{
    bool has_names = body_has_field(exchange->json, "names");
    if (has_names == body_has_field(exchange->json, "stream_shards")) {
        respond_error(exchange, 400, KAFKA_INVALID_REQUEST,
                      "The body must have either \"names\" or \"stream_shards\".");
        return false;
    }
    if (!has_names) {
        return read_stream_shards(exchange, request);
    }
    return read_names(exchange, request);
}

/* A task, which leaves the request in exchange->context. */
static void read_request(struct exchange *exchange, const void *response)
{
    (void)response;
    struct shard_sync_request *request =
        codec_new(&exchange->arena, shard_sync_request_schema(), 1);
    request->topic = exchange->parts[0];
    if (!body_has_only(exchange, exchange->json, "if_version names stream_shards")) {
        return;
    }
    if (!body_number(exchange, exchange->json, "if_version", 0, INT64_MAX, NULL,
                     &request->if_version)) {
        return;
    }
    if (read_list(exchange, request)) {
        exchange->context = request;
    }
}

static void call(struct exchange *exchange)
{
    exchange_call(exchange, SHARD_REQUEST_ShardSync, 0, exchange->context);
}

void shard_sync_begin(struct exchange *exchange)
{
    exchange_defer(exchange, read_request, call);
}

/* ---- The response ---- */

static void write_names(struct exchange *exchange,
                        const char *field,
                        const struct span *names,
                        int32_t count)
{
    json_writer_set_array(&exchange->text, field);
    for (int32_t i = 0; i < count; i++) {
        json_writer_text(&exchange->text, names[i]);
        page_yield(exchange);
    }
    json_writer_end_array(&exchange->text);
}

void shard_sync_respond(struct exchange *exchange, const void *response)
{
    const struct shard_sync_response *done = response;
    if (done->error_code != KAFKA_NONE) {
        reject_with_error(exchange, done->error_code, done->error_message);
        return;
    }

    json_writer_set_number(respond_begin_json(exchange), "version", done->version);
    write_names(exchange, "created", done->created, done->created_count);
    write_names(exchange, "relisted", done->relisted, done->relisted_count);
    write_names(exchange, "unlisted", done->unlisted, done->unlisted_count);
    write_names(exchange, "deferred", done->deferred, done->deferred_count);
    write_names(exchange, "invalid", done->invalid, done->invalid_count);
    if (done->requirements_changed > 0) {
        json_writer_set_number(&exchange->text, "requires_changed_count",
                               done->requirements_changed);
    }
    respond_end_json(exchange, 200);
}
