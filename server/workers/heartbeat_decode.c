#include "server/workers/heartbeat_decode.h"

#include "rpc/base/minmax.h"
#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "server/http/exchange.h"
#include "server/http/json/body.h"
#include "server/http/respond.h"
#include "server/server.h"
#include "server/system/clock.h"
#include "server/system/worker_id.h"

#define FIELDS                                                                                    \
    "version topics session_timeout_ms address name capacity rack release_timeout_ms start_from " \
    "offsets released finished load leaving draining delta wait_ms process failures rejoin "      \
    "prepare_timeout_ms ready stalled lag time_lag_ms former_cluster labels "                     \
    "standby_version standby_ready standby_fetch"

enum {
    ITEM_STEPS = 4,
    LOAD_UNITS = 1000, /* the coordinator gets loads in thousandths */
};
/* The highest load, lag or duration that is passed on. */
static const double report_max = 1e12;

static bool is_optional_text(yyjson_val *value)
{
    return value == NULL || yyjson_is_str(value);
}

static struct span copy_optional_text(struct exchange *exchange, yyjson_val *value)
{
    if (value == NULL) {
        return SPAN_EMPTY;
    }
    return arena_copy(&exchange->arena, json_body_text(value));
}

bool heartbeat_decode_member_id(struct exchange *exchange, struct span secret, struct span *id)
{
    char *text = arena_alloc(&exchange->arena, WORKER_ID_LEN + 1);
    if (!worker_id_derive(secret, text)) {
        respond_error(
            exchange, 400, KAFKA_INVALID_REQUEST,
            "A worker identifies itself with its secret, a UUID of the form %s. Generate a new "
            "random one at each start; use \"name\" for a stable name. To remove a member by its "
            "listed id or name, use rosterctl group remove-member.",
            WORKER_SECRET_FORM);
        return false;
    }
    *id = span_of(text, WORKER_ID_LEN);
    return true;
}

/* ---- Simple fields; an absent one leaves [out] unchanged ---- */

/* A long poll outlasts its body, so the request gets copies of all strings. */
static bool copy_text(struct exchange *exchange,
                      yyjson_val *json,
                      const char *name,
                      struct span *out)
{
    if (!body_optional_text(exchange, json, name, out)) {
        return false;
    }
    *out = arena_copy(&exchange->arena, *out);
    return true;
}

static bool copy_texts(struct exchange *exchange,
                       yyjson_val *json,
                       const char *name,
                       struct span **texts,
                       int32_t *count)
{
    if (!body_texts(exchange, json, name, INT32_MAX, texts, count)) {
        return false;
    }
    for (int32_t i = 0; i < *count; i++) {
        yield_steps(exchange->yield, ITEM_STEPS);
        (*texts)[i] = arena_copy(&exchange->arena, (*texts)[i]);
    }
    return true;
}

static bool read_draining(struct exchange *exchange,
                          yyjson_val *json,
                          struct worker_heartbeat_request *req)
{
    if (!body_flag(exchange, json, "draining", &req->draining)) {
        return false;
    }
    if (req->draining) {
        req->wall_ms = clock_wall_ms(); /* the coordinator has no clock for the drain's deadline */
    }
    return true;
}

static bool read_rejoin(struct exchange *exchange,
                        yyjson_val *json,
                        struct worker_heartbeat_request *req)
{
    if (!body_flag(exchange, json, "rejoin", &req->rejoin)) {
        return false;
    }
    if (req->rejoin) {
        req->wall_ms = clock_wall_ms(); /* for the cluster's age */
    }
    return true;
}

/* The coordinator does not know the cluster's identity, so it is told only of other clusters. */
static bool read_former_cluster(struct exchange *exchange,
                                yyjson_val *json,
                                struct worker_heartbeat_request *req)
{
    struct span former = SPAN_EMPTY;
    if (!copy_text(exchange, json, "former_cluster", &former)) {
        return false;
    }
    const char *own = exchange->server->driver.cluster_identity.text;
    req->had_offsets_here = !span_is_empty(former) && span_equal(former, span_from_cstr(own));
    if (!span_is_empty(former) && !req->had_offsets_here) {
        req->former_cluster = former;
        req->wall_ms = clock_wall_ms();
    }
    return true;
}

static bool read_start(struct exchange *exchange, yyjson_val *json, bool *starts_latest)
{
    struct span start = SPAN_LITERAL("earliest");
    if (!body_optional_text(exchange, json, "start_from", &start)) {
        return false;
    }
    *starts_latest = span_equal(start, SPAN_LITERAL("latest"));
    if (*starts_latest || span_equal(start, SPAN_LITERAL("earliest"))) {
        return true;
    }
    return body_reject(exchange, "start_from", "\"earliest\" or \"latest\"");
}

/* ---- Fields with one entry per shard ---- */

/* An iterator over an object whose keys are shards. */
struct items {
    struct exchange *exchange;
    yyjson_val *object;
    yyjson_obj_iter members;
    bool is_valid;     /* the caller clears it at a malformed item, which ends the iteration */
    struct span shard; /* of the present item */
    yyjson_val *value;
};

/* Some languages cannot tell an empty object from an empty list. */
static struct items items_of(struct exchange *exchange, yyjson_val *json, const char *name)
{
    yyjson_val *object = body_field(json, name);
    bool is_empty_list = yyjson_is_arr(object) && yyjson_arr_size(object) == 0;
    bool is_empty = object == NULL || is_empty_list;
    return (struct items){.exchange = exchange,
                          .object = object,
                          .members = yyjson_obj_iter_with(object),
                          .is_valid = is_empty || yyjson_is_obj(object)};
}

static void *alloc_items(const struct items *items, size_t size)
{
    return arena_alloc_raw(&items->exchange->arena, yyjson_obj_size(items->object) * size);
}

static bool next_item(struct items *items)
{
    if (!items->is_valid || !yyjson_obj_iter_has_next(&items->members)) {
        return false;
    }
    yyjson_val *key = yyjson_obj_iter_next(&items->members);
    items->shard = arena_copy(&items->exchange->arena, json_body_text(key));
    items->value = yyjson_obj_iter_get_val(key);
    /* Each lookup in the value visits all of its keys. */
    yield_steps(items->exchange->yield, ITEM_STEPS + (int64_t)yyjson_obj_size(items->value));
    return true;
}

/* Call after the iteration. Rejects the field if it was malformed. */
static bool end_items(const struct items *items, const char *name, const char *expected)
{
    if (!items->is_valid) {
        return body_reject(items->exchange, name, expected);
    }
    return true;
}

/* Returns an error message, or NULL. */
static const char *read_offset(const struct items *items, struct worker_offset *out)
{
    yyjson_val *epoch = body_field(items->value, "owner_epoch");
    yyjson_val *offset = body_field(items->value, "offset");
    yyjson_val *time = body_field(items->value, "timestamp_ms");
    yyjson_val *text = body_field(items->value, "text");
    if (!yyjson_is_sint(epoch) || !yyjson_is_sint(offset)) {
        return "An entry must have the integer fields owner_epoch and offset.";
    }

    bool is_time_valid = time == NULL || yyjson_is_sint(time);
    if (!is_time_valid || !is_optional_text(text)) {
        return "The timestamp_ms must be an integer, and the text must be a string.";
    }

    yyjson_val *kind = body_field(items->value, "kind");
    bool is_cron_status = yyjson_equals_str(kind, "cron");
    bool is_cursor = kind == NULL || yyjson_equals_str(kind, "cursor");
    if (!is_cron_status && !is_cursor) {
        return "The kind must be cursor or cron.";
    }

    *out = (struct worker_offset){
        .shard = items->shard,
        .owner_epoch = yyjson_get_sint(epoch),
        .offset = yyjson_get_sint(offset),
        .time_ms = time == NULL ? -1 : yyjson_get_sint(time),
        .text = copy_optional_text(items->exchange, text),
        .is_cron_status = is_cron_status,
        .clock_ms = is_cron_status ? clock_wall_ms() : 0,
    };
    return NULL;
}

static bool read_offsets(struct exchange *exchange, yyjson_val *json, struct decoded_heartbeat *out)
{
    struct items items = items_of(exchange, json, "offsets");
    out->req.offsets = alloc_items(&items, sizeof *out->req.offsets);
    out->rejected = alloc_items(&items, sizeof *out->rejected);
    while (next_item(&items)) {
        const char *problem = read_offset(&items, &out->req.offsets[out->req.offsets_count]);
        if (problem == NULL) {
            out->req.offsets_count++;
        } else {
            out->rejected[out->rejected_count++] = (struct worker_rejected_offset){
                .shard = items.shard, .reason = span_from_cstr(problem)};
        }
    }
    return end_items(&items, "offsets",
                     "an object such as {\"jobs/3\": {\"owner_epoch\": 812, \"offset\": 17}}");
}

static bool read_epochs(struct exchange *exchange,
                        yyjson_val *json,
                        const char *name,
                        struct worker_shard **shards,
                        int32_t *count)
{
    struct items items = items_of(exchange, json, name);
    *shards = alloc_items(&items, sizeof **shards);
    while (next_item(&items)) {
        items.is_valid = yyjson_is_sint(items.value);
        (*shards)[(*count)++] = (struct worker_shard){.shard = items.shard,
                                                      .owner_epoch = yyjson_get_sint(items.value)};
    }
    return end_items(&items, name,
                     "an object with the owner epoch of each shard, such as {\"jobs/3\": 812}");
}

/* An out-of-range load is ignored or clamped, so that it does not cost the worker its session. */
static bool read_load(struct exchange *exchange,
                      yyjson_val *json,
                      struct worker_heartbeat_request *req)
{
    struct items items = items_of(exchange, json, "load");
    req->load = alloc_items(&items, sizeof *req->load);
    while (next_item(&items)) {
        double load = yyjson_get_num(items.value);
        items.is_valid = yyjson_is_num(items.value) || yyjson_is_null(items.value);
        if (yyjson_is_num(items.value) && load >= 0) {
            load = min(load, report_max);
            req->load[req->load_count++] = (struct worker_load){
                .shard = items.shard, .load = (int64_t)(load * (double)LOAD_UNITS)};
        }
    }
    return end_items(&items, "load",
                     "an object with a number for each shard, such as {\"jobs/3\": 1.5}");
}

static bool read_failures(struct exchange *exchange,
                          yyjson_val *json,
                          struct worker_heartbeat_request *req)
{
    struct items items = items_of(exchange, json, "failures");
    req->failures = alloc_items(&items, sizeof *req->failures);
    while (next_item(&items)) {
        yyjson_val *epoch = body_field(items.value, "owner_epoch");
        yyjson_val *count = body_field(items.value, "count");
        yyjson_val *error = body_field(items.value, "last_error");
        int64_t number = yyjson_get_sint(count);
        bool is_count_valid = yyjson_is_sint(count) && number >= 0;
        bool has_required = yyjson_is_sint(epoch) && is_count_valid;
        if (!has_required || !is_optional_text(error)) {
            items.is_valid = false;
            break;
        }
        req->failures[req->failures_count++] = (struct worker_failure){
            .shard = items.shard,
            .owner_epoch = yyjson_get_sint(epoch),
            .count = (int32_t)min(number, INT32_MAX),
            .error = copy_optional_text(exchange, error),
        };
    }
    return end_items(&items, "failures",
                     "an object such as {\"jobs/3\": {\"owner_epoch\": 812, \"count\": 2, "
                     "\"last_error\": \"timed out\"}}");
}

/* Like a load, a lag is ignored or clamped. The sum over a group then cannot overflow. */
static bool read_lags(struct exchange *exchange,
                      yyjson_val *json,
                      const char *name,
                      struct worker_lag **lags,
                      int32_t *count)
{
    struct items items = items_of(exchange, json, name);
    *lags = alloc_items(&items, sizeof **lags);
    while (next_item(&items)) {
        double lag = yyjson_get_num(items.value);
        items.is_valid = yyjson_is_num(items.value) || yyjson_is_null(items.value);
        if (yyjson_is_num(items.value) && lag >= 0) {
            (*lags)[(*count)++] = (struct worker_lag){items.shard, (int64_t)min(lag, report_max)};
        }
    }
    return end_items(&items, name,
                     "an object with a number for each shard, such as {\"jobs/3\": 120}");
}

static bool read_stalled(struct exchange *exchange,
                         yyjson_val *json,
                         struct worker_heartbeat_request *req)
{
    struct items items = items_of(exchange, json, "stalled");
    req->stalled = alloc_items(&items, sizeof *req->stalled);
    while (next_item(&items)) {
        yyjson_val *epoch = body_field(items.value, "owner_epoch");
        yyjson_val *silence = body_field(items.value, "silent_ms");
        yyjson_val *location = body_field(items.value, "location");
        bool has_required = yyjson_is_sint(epoch) && yyjson_is_num(silence);
        if (!has_required || !is_optional_text(location)) {
            items.is_valid = false;
            break;
        }

        double silent_ms = max(yyjson_get_num(silence), 0.0);
        req->stalled[req->stalled_count++] = (struct worker_stall){
            .shard = items.shard,
            .owner_epoch = yyjson_get_sint(epoch),
            .silent_ms = (int64_t)min(silent_ms, report_max),
            .location = copy_optional_text(exchange, location),
        };
    }
    return end_items(
        &items, "stalled",
        "an object such as {\"jobs/3\": {\"owner_epoch\": 812, \"silent_ms\": 73000}}");
}

static bool read_standby(struct exchange *exchange,
                         yyjson_val *json,
                         struct worker_heartbeat_request *req)
{
    int64_t *version = &req->standby_version;
    if (!body_number(exchange, json, "standby_version", 0, INT64_MAX, version, version)) {
        return false;
    }

    struct span *fetch;
    if (!copy_texts(exchange, json, "standby_fetch", &fetch, &req->standby_fetch_count)) {
        return false;
    }
    req->standby_fetch = arena_alloc(&exchange->arena,
                                     (size_t)req->standby_fetch_count * sizeof *req->standby_fetch);
    for (int32_t i = 0; i < req->standby_fetch_count; i++) {
        req->standby_fetch[i].shard = fetch[i];
    }

    struct items items = items_of(exchange, json, "standby_ready");
    req->standby_ready = alloc_items(&items, sizeof *req->standby_ready);
    while (next_item(&items)) {
        items.is_valid = yyjson_is_bool(items.value);
        req->standby_ready[req->standby_ready_count++] =
            (struct worker_standby){items.shard, yyjson_is_true(items.value)};
    }
    return end_items(&items, "standby_ready", "an object such as {\"jobs/3\": true}");
}

/* ---- The whole body. The first invalid field is the one that is reported. ---- */

/* What a worker says about itself. The coordinator stores it on a join. In later heartbeats, the
 * name and the process show whether the worker has been replaced. */
static bool read_worker(struct exchange *exchange,
                        yyjson_val *json,
                        struct worker_heartbeat_request *req)
{
    if (!body_optional_int32(exchange, json, "prepare_timeout_ms", &req->prepare_timeout_ms)) {
        return false;
    }
    if (!body_optional_int32(exchange, json, "session_timeout_ms", &req->session_timeout_ms)) {
        return false;
    }
    if (!copy_text(exchange, json, "address", &req->address)) {
        return false;
    }
    if (!copy_text(exchange, json, "name", &req->name)) {
        return false;
    }
    if (!copy_text(exchange, json, "process", &req->process)) {
        return false;
    }
    if (!body_optional_int32(exchange, json, "capacity", &req->capacity)) {
        return false;
    }
    if (!copy_text(exchange, json, "rack", &req->rack)) {
        return false;
    }
    if (!body_labels(exchange, json, "labels", &req->labels)) {
        return false;
    }
    if (!body_optional_int32(exchange, json, "release_timeout_ms", &req->release_timeout_ms)) {
        return false;
    }
    return read_start(exchange, json, &req->starts_latest);
}

/* What it reports about its shards. */
static bool read_reports(struct exchange *exchange, yyjson_val *json, struct decoded_heartbeat *out)
{
    struct worker_heartbeat_request *req = &out->req;
    if (!read_offsets(exchange, json, out)) {
        return false;
    }
    if (!read_epochs(exchange, json, "released", &req->released, &req->released_count)) {
        return false;
    }
    if (!read_epochs(exchange, json, "finished", &req->finished, &req->finished_count)) {
        return false;
    }
    if (!read_load(exchange, json, req)) {
        return false;
    }
    if (!read_failures(exchange, json, req)) {
        return false;
    }
    if (!read_lags(exchange, json, "lag", &req->lag, &req->lag_count)) {
        return false;
    }
    if (!read_lags(exchange, json, "time_lag_ms", &req->time_lag_ms, &req->time_lag_ms_count)) {
        return false;
    }
    if (!read_standby(exchange, json, req)) {
        return false;
    }
    return read_stalled(exchange, json, req);
}

/* Whether it is returning or leaving, and what response it wants. */
static bool read_intent(struct exchange *exchange,
                        yyjson_val *json,
                        struct worker_heartbeat_request *req)
{
    if (!read_rejoin(exchange, json, req)) {
        return false;
    }
    if (!read_former_cluster(exchange, json, req)) {
        return false;
    }
    if (!body_flag(exchange, json, "leaving", &req->leaving)) {
        return false;
    }
    if (!read_draining(exchange, json, req)) {
        return false;
    }
    if (!body_flag(exchange, json, "delta", &req->delta)) {
        return false;
    }
    return body_optional_int32(exchange, json, "wait_ms", &req->wait_ms);
}

bool heartbeat_decode(struct exchange *exchange, struct decoded_heartbeat *out)
{
    yyjson_val *json = exchange->json;
    struct worker_heartbeat_request *req = &out->req;
    struct span group = exchange->parts[0];
    struct span member = exchange->parts[1];
    if (!body_has_only(exchange, json, FIELDS)) {
        return false;
    }

    *out = (struct decoded_heartbeat){0};
    codec_set_defaults(worker_heartbeat_request_schema(), req);
    req->group_id = arena_copy(&exchange->arena, group);
    if (!heartbeat_decode_member_id(exchange, member, &req->member_id)) {
        return false;
    }

    if (!body_number(exchange, json, "version", 0, INT64_MAX, &req->version, &req->version)) {
        return false;
    }
    if (!copy_texts(exchange, json, "topics", &req->topics, &req->topics_count)) {
        return false;
    }
    if (!copy_texts(exchange, json, "ready", &req->ready, &req->ready_count)) {
        return false;
    }
    if (!read_worker(exchange, json, req)) {
        return false;
    }
    if (!read_reports(exchange, json, out)) {
        return false;
    }
    return read_intent(exchange, json, req);
}
