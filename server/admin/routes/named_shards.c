/* POST /v1/topics/{topic}/shards, and PUT and DELETE of /v1/topics/{topic}/shards/{name}: named
 * shards are made and deleted (docs/reference/shards.md). Both ports have these routes. */
#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "server/admin/handlers.h"
#include "server/core/limits.h"
#include "server/core/state/topic/lineage.h"
#include "server/core/state/topic/parent_key.h"
#include "server/core/topics/shard_requests.h"
#include "server/http/exchange.h"
#include "server/http/json/body.h"
#include "server/http/json/json_writer.h"
#include "server/http/reject.h"
#include "server/http/respond.h"

/* Long enough for any owner, including a Kafka client, to learn of a deletion. */
enum { DEFAULT_WAIT_MS = 10000 };

/* [members]: the allowed JSON fields. Returns NULL after sending an error response. */
static struct shard_names_request *new_request(struct exchange *exchange, const char *members)
{
    static const int64_t unchanged = -1;
    int64_t weight;
    if (!body_has_only(exchange, exchange->json, members)) {
        return NULL;
    }
    if (!body_number(exchange, exchange->json, "weight", 0, LIMIT_SHARD_WEIGHT, &unchanged,
                     &weight)) {
        return NULL;
    }
    struct shard_names_request *request =
        codec_new(&exchange->arena, shard_names_request_schema(), 1);
    request->topic = exchange->parts[0];
    request->weight = (int32_t)weight;
    return request;
}

/* Reads the optional "if_version". Returns false after sending an error response. */
static bool read_condition(struct exchange *exchange, struct shard_names_request *request)
{
    static const int64_t absent = -1;
    int64_t version;
    if (!body_number(exchange, exchange->json, "if_version", 0, INT64_MAX, &absent, &version)) {
        return false;
    }
    if (version != absent) {
        request->is_conditional = true;
        request->if_version = version;
    }
    return true;
}

static bool is_list_of_shards(yyjson_val *list)
{
    if (!yyjson_is_arr(list) || yyjson_arr_size(list) > LIMIT_SHARD_NAMES) {
        return false;
    }
    yyjson_arr_iter items = yyjson_arr_iter_with(list);
    for (size_t i = 0; i < yyjson_arr_size(list); i++) {
        yyjson_val *item = yyjson_arr_iter_next(&items);
        if (!yyjson_is_str(item) && !yyjson_is_obj(item)) {
            return false;
        }
    }
    return true;
}

/* These return false after sending an error response. */

/* Reads the "requires" of [json], if any, for the creations from [first] up to [end]. */
static bool read_requirement(struct exchange *exchange,
                             yyjson_val *json,
                             struct shard_names_request *request,
                             size_t first,
                             size_t end)
{
    struct span labels = SPAN_NULL;
    if (!body_labels(exchange, json, "requires", &labels)) {
        return false;
    }
    if (span_is_null(labels)) {
        return true;
    }
    if (request->requirements == NULL) {
        size_t count = (size_t)request->create_count;
        request->requirements =
            arena_alloc(&exchange->arena, count * sizeof *request->requirements);
        request->requirements_count = request->create_count;
    }
    for (size_t i = first; i < end; i++) {
        request->requirements[i].labels = labels;
    }
    return true;
}

static bool read_parents(struct exchange *exchange,
                         yyjson_val *json,
                         struct shard_declaration *declaration)
{
    declaration->is_stream = true;
    return body_texts(exchange, json, "parents", SHARD_PARENTS, &declaration->parents,
                      &declaration->parents_count);
}

static bool read_parent_keys(struct exchange *exchange,
                             yyjson_val *item,
                             struct shard_declaration *declaration)
{
    struct span *texts;
    int32_t count;
    if (!body_texts(exchange, item, "parent_keys", SHARD_PARENTS, &texts, &count)) {
        return false;
    }
    uint64_t keys[SHARD_PARENTS] = {0};
    for (int32_t i = 0; i < count; i++) {
        keys[i] = parent_key_parse(texts[i]);
        if (keys[i] == 0) {
            respond_error(exchange, 400, KAFKA_INVALID_REQUEST,
                          "The field \"parent_keys\" must have keys from a list of shards.");
            return false;
        }
    }
    declaration->parent_key = (int64_t)keys[0];
    declaration->other_parent_key = (int64_t)keys[1];
    return true;
}

static bool read_declaration(struct exchange *exchange,
                             yyjson_val *item,
                             struct span *name,
                             struct shard_declaration *declaration)
{
    if (!body_has_only(exchange, item, "name parents parent_keys stream requires")) {
        return false;
    }
    if (!body_text(exchange, item, "name", name)) {
        return false;
    }
    if (!read_parents(exchange, item, declaration)) {
        return false;
    }
    if (!read_parent_keys(exchange, item, declaration)) {
        return false;
    }
    if (body_has_field(item, "requires") && !body_has_field(item, "parents")) {
        declaration->is_stream = false; /* it is an object only for its requirements */
    }
    /* An import declares the shards of splits and merges too. */
    if (body_has_field(item, "stream")) {
        return body_flag(exchange, item, "stream", &declaration->is_stream);
    }
    return true;
}

static bool read_creations(struct exchange *exchange, struct shard_names_request *request)
{
    yyjson_val *list = yyjson_obj_get(exchange->json, "create");
    if (!body_has_field(exchange->json, "create")) {
        return true;
    }
    if (!is_list_of_shards(list)) {
        respond_error(exchange, 400, KAFKA_INVALID_REQUEST,
                      "The field \"create\" must be an array of at most %d strings, or objects "
                      "with \"name\" and \"parents\".",
                      LIMIT_SHARD_NAMES);
        return false;
    }

    size_t count = yyjson_arr_size(list);
    request->create_count = (int32_t)count;
    request->create = arena_alloc(&exchange->arena, count * sizeof *request->create);
    request->declarations = arena_alloc(&exchange->arena, count * sizeof *request->declarations);
    if (!read_requirement(exchange, exchange->json, request, 0, count)) {
        return false;
    }
    yyjson_arr_iter items = yyjson_arr_iter_with(list);
    for (size_t i = 0; i < count; i++) {
        yyjson_val *item = yyjson_arr_iter_next(&items);
        if (yyjson_is_str(item)) {
            request->create[i] = json_body_text(item);
            continue;
        }
        request->declarations_count = request->create_count;
        if (!read_declaration(exchange, item, &request->create[i], &request->declarations[i])) {
            return false;
        }
        if (!read_requirement(exchange, item, request, i, i + 1)) {
            return false;
        }
    }
    return true;
}

void named_shards_begin(struct exchange *exchange)
{
    struct shard_names_request *request =
        new_request(exchange, "create unlist delete weight requires if_version force");
    if (request == NULL) {
        return;
    }
    if (!read_creations(exchange, request)) {
        return;
    }
    if (!body_texts(exchange, exchange->json, "unlist", LIMIT_SHARD_NAMES, &request->unlist,
                    &request->unlist_count)) {
        return;
    }
    if (!body_texts(exchange, exchange->json, "delete", LIMIT_SHARD_NAMES, &request->remove,
                    &request->remove_count)) {
        return;
    }
    if (!read_condition(exchange, request)) {
        return;
    }
    if (!body_flag(exchange, exchange->json, "force", &request->force)) {
        return;
    }
    exchange_call_large(exchange, SHARD_REQUEST_ShardNames, 0, request);
}

void named_shards_put_begin(struct exchange *exchange)
{
    struct shard_names_request *request = new_request(exchange, "weight parents requires");
    if (request == NULL) {
        return;
    }
    request->create = &exchange->parts[1];
    request->create_count = 1;
    if (!read_requirement(exchange, exchange->json, request, 0, 1)) {
        return;
    }
    if (body_has_field(exchange->json, "parents")) {
        request->declarations = arena_alloc(&exchange->arena, sizeof *request->declarations);
        request->declarations_count = 1;
        if (!read_parents(exchange, exchange->json, request->declarations)) {
            return;
        }
    }
    exchange_call(exchange, SHARD_REQUEST_ShardNames, 0, request);
}

void named_shards_delete_begin(struct exchange *exchange)
{
    struct shard_names_request *request = new_request(exchange, "");
    if (request != NULL) {
        request->remove = &exchange->parts[1];
        request->remove_count = 1;
        request->force = exchange->query.is_forced;
        request->wait_ms = exchange->query.wait_ms < 0 ? DEFAULT_WAIT_MS : exchange->query.wait_ms;
        exchange_call(exchange, SHARD_REQUEST_ShardNames, 0, request);
    }
}

/* ---- Responses ---- */

/* Returns true if it has responded with the coordinator's error. */
static bool reject_if_failed(struct exchange *exchange, const struct shard_names_response *done)
{
    if (done->error_code == KAFKA_NONE) {
        return false;
    }
    exchange->retry_later = done->error_code == KAFKA_REASSIGNMENT_IN_PROGRESS;
    reject_with_error(exchange, done->error_code, done->error_message);
    return true;
}

static void respond_with_shard(struct exchange *exchange,
                               unsigned status,
                               const struct shard_names_response *done)
{
    struct buf *out = respond_begin_json(exchange);
    json_writer_set_text(out, "topic", exchange->parts[0]);
    json_writer_set_text(out, "name", exchange->parts[1]);
    json_writer_set_number(out, "partition", done->partition);
    if (done->relisted > 0) {
        json_writer_set_bool(out, "relisted", true);
    }
    respond_end_json(exchange, status);
}

void named_shards_respond(struct exchange *exchange, const void *response)
{
    const struct shard_names_response *done = response;
    if (!reject_if_failed(exchange, done)) {
        struct buf *out = respond_begin_json(exchange);
        json_writer_set_number(out, "created_count", done->created);
        json_writer_set_number(out, "deleted_count", done->deleted);
        if (body_has_field(exchange->json, "unlist")) {
            json_writer_set_number(out, "unlisted_count", done->unlisted);
        }
        if (done->relisted > 0) {
            json_writer_set_number(out, "relisted_count", done->relisted);
        }
        if (done->requirements_changed > 0) {
            json_writer_set_number(out, "requires_changed_count", done->requirements_changed);
        }
        if (done->skipped > 0) {
            json_writer_set_number(out, "skipped_count", done->skipped);
        }
        if (done->version != 0) {
            json_writer_set_number(out, "version", done->version);
        }
        respond_end_json(exchange, 200);
    }
}

void named_shards_put_respond(struct exchange *exchange, const void *response)
{
    const struct shard_names_response *done = response;
    if (reject_if_failed(exchange, done)) {
        return;
    }
    if (done->skipped > 0) {
        respond_error(exchange, 409, KAFKA_DUPLICATE_RESOURCE,
                      "A shard of this name was split or merged, and its children continue its "
                      "work. To use the name again, unlist it first.");
        return;
    }
    respond_with_shard(exchange, done->created > 0 ? 201 : 200, done);
}

void named_shards_delete_respond(struct exchange *exchange, const void *response)
{
    const struct shard_names_response *done = response;
    if (reject_if_failed(exchange, done)) {
        return;
    }
    if (done->ending > 0) {
        respond_with_shard(exchange, 202, done);
    } else {
        respond_no_content(exchange);
    }
}
