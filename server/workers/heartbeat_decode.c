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

#define FIELDS                                                                                \
    "version topics session_ms address name capacity rack release_ms start offsets released " \
    "finished load leaving draining delta wait_ms process failures rejoin prepare_ms ready "  \
    "stalled lag time_lag_ms former_cluster"

enum {
    ITEM_STEPS = 4,
    LOAD_UNITS = 1000, /* the coordinator gets loads in thousandths */
};
/* The highest load, lag or duration that is passed on. */
static const double report_max = 1e12;

/* Always returns false, for the caller to pass on. */
static bool reject_field(struct exchange *exchange, const char *name, const char *expected)
{
    respond_error(exchange, 400, KAFKA_INVALID_REQUEST, "The field \"%s\" must be %s.", name,
                  expected);
    return false;
}

/* A null field counts as absent. */
static json_t *find(const json_t *object, const char *name)
{
    json_t *value = json_object_get(object, name);
    return json_is_null(value) ? NULL : value;
}

static struct span copy_text(struct exchange *exchange, const json_t *value)
{
    return arena_copy(&exchange->arena,
                      span_of(json_string_value(value), json_string_length(value)));
}

static bool is_optional_text(const json_t *value)
{
    return value == NULL || json_is_string(value);
}

static struct span copy_optional_text(struct exchange *exchange, const json_t *value)
{
    if (value == NULL) {
        return SPAN_EMPTY;
    }
    return copy_text(exchange, value);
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

static bool read_text(struct exchange *exchange,
                      const json_t *json,
                      const char *name,
                      struct span *out)
{
    const json_t *value = find(json, name);
    if (value == NULL) {
        return true;
    }
    if (!json_is_string(value)) {
        return reject_field(exchange, name, "a string");
    }
    *out = copy_text(exchange, value);
    return true;
}

static bool read_number(struct exchange *exchange,
                        const json_t *json,
                        const char *name,
                        int32_t *out)
{
    const int64_t absent = *out;
    int64_t number;
    if (!body_number(exchange, json, name, 0, INT32_MAX, &absent, &number)) {
        return false;
    }
    *out = (int32_t)number;
    return true;
}

static bool read_flag(struct exchange *exchange, const json_t *json, const char *name, bool *out)
{
    const json_t *value = find(json, name);
    if (value != NULL && !json_is_boolean(value)) {
        return reject_field(exchange, name, "true or false");
    }
    *out = json_is_true(value);
    return true;
}

static bool read_draining(struct exchange *exchange,
                          const json_t *json,
                          struct worker_heartbeat_request *req)
{
    if (!read_flag(exchange, json, "draining", &req->draining)) {
        return false;
    }
    if (req->draining) {
        req->wall_ms = clock_wall_ms(); /* the coordinator has no clock for the drain's deadline */
    }
    return true;
}

/* The coordinator does not know the cluster's identity, so it is told only of other clusters. */
static bool read_former_cluster(struct exchange *exchange,
                                const json_t *json,
                                struct worker_heartbeat_request *req)
{
    struct span former = SPAN_EMPTY;
    if (!read_text(exchange, json, "former_cluster", &former)) {
        return false;
    }
    const char *own = exchange->server->driver.cluster_identity.text;
    if (!span_is_empty(former) && !span_equal(former, span_from_cstr(own))) {
        req->former_cluster = former;
        req->wall_ms = clock_wall_ms();
    }
    return true;
}

static bool read_start(struct exchange *exchange, const json_t *json, bool *starts_latest)
{
    struct span start = SPAN_LITERAL("earliest");
    if (!read_text(exchange, json, "start", &start)) {
        return false;
    }
    *starts_latest = span_equal(start, SPAN_LITERAL("latest"));
    if (*starts_latest || span_equal(start, SPAN_LITERAL("earliest"))) {
        return true;
    }
    return reject_field(exchange, "start", "\"earliest\" or \"latest\"");
}

static bool read_texts(struct exchange *exchange,
                       const json_t *json,
                       const char *name,
                       struct span **texts,
                       int32_t *count)
{
    const json_t *list = find(json, name);
    if (list != NULL && !json_is_array(list)) {
        return reject_field(exchange, name, "an array of strings");
    }

    *texts = arena_alloc_raw(&exchange->arena, json_array_size(list) * sizeof **texts);
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *item = json_array_get(list, i);
        yield_steps(exchange->yield, ITEM_STEPS);
        if (!json_is_string(item)) {
            return reject_field(exchange, name, "an array of strings");
        }
        (*texts)[(*count)++] = copy_text(exchange, item);
    }
    return true;
}

/* ---- Fields with one entry per shard ---- */

/* An iterator over an object whose keys are shards. */
struct items {
    struct exchange *exchange;
    json_t *object;
    void *next;
    bool is_valid;     /* the caller clears it at a malformed item, which ends the iteration */
    struct span shard; /* of the present item */
    const json_t *value;
};

/* Some languages cannot tell an empty object from an empty list. */
static struct items items_of(struct exchange *exchange, const json_t *json, const char *name)
{
    json_t *object = find(json, name);
    bool is_empty_list = json_is_array(object) && json_array_size(object) == 0;
    bool is_empty = object == NULL || is_empty_list;
    return (struct items){.exchange = exchange,
                          .object = object,
                          .next = json_object_iter(object),
                          .is_valid = is_empty || json_is_object(object)};
}

static void *alloc_items(const struct items *items, size_t size)
{
    return arena_alloc_raw(&items->exchange->arena, json_object_size(items->object) * size);
}

static bool next_item(struct items *items)
{
    if (!items->is_valid || items->next == NULL) {
        return false;
    }
    yield_steps(items->exchange->yield, ITEM_STEPS);
    items->shard =
        arena_copy(&items->exchange->arena, span_from_cstr(json_object_iter_key(items->next)));
    items->value = json_object_iter_value(items->next);
    items->next = json_object_iter_next(items->object, items->next);
    return true;
}

/* Call after the iteration. Rejects the field if it was malformed. */
static bool end_items(const struct items *items, const char *name, const char *expected)
{
    if (!items->is_valid) {
        return reject_field(items->exchange, name, expected);
    }
    return true;
}

static bool is_word(const json_t *value, const char *word)
{
    if (!json_is_string(value)) {
        return false;
    }
    struct span text = span_of(json_string_value(value), json_string_length(value));
    return span_equal(text, span_from_cstr(word));
}

/* Returns an error message, or NULL. */
static const char *read_offset(const struct items *items, struct worker_offset *out)
{
    const json_t *epoch = find(items->value, "owner_epoch");
    const json_t *offset = find(items->value, "offset");
    const json_t *time = find(items->value, "time");
    const json_t *text = find(items->value, "text");
    if (!json_is_integer(epoch) || !json_is_integer(offset)) {
        return "An entry must have the integer fields owner_epoch and offset.";
    }

    bool is_time_valid = time == NULL || json_is_integer(time);
    if (!is_time_valid || !is_optional_text(text)) {
        return "The time must be an integer in milliseconds, and the text must be a string.";
    }

    const json_t *kind = find(items->value, "kind");
    bool is_cron_status = is_word(kind, "cron");
    bool is_cursor = kind == NULL || is_word(kind, "cursor");
    if (!is_cron_status && !is_cursor) {
        return "The kind must be cursor or cron.";
    }

    *out = (struct worker_offset){
        .shard = items->shard,
        .owner_epoch = json_integer_value(epoch),
        .offset = json_integer_value(offset),
        .time_ms = time == NULL ? -1 : json_integer_value(time),
        .text = copy_optional_text(items->exchange, text),
        .is_cron_status = is_cron_status,
    };
    return NULL;
}

static bool read_offsets(struct exchange *exchange,
                         const json_t *json,
                         struct decoded_heartbeat *out)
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
                        const json_t *json,
                        const char *name,
                        struct worker_shard **shards,
                        int32_t *count)
{
    struct items items = items_of(exchange, json, name);
    *shards = alloc_items(&items, sizeof **shards);
    while (next_item(&items)) {
        items.is_valid = json_is_integer(items.value);
        (*shards)[(*count)++] = (struct worker_shard){
            .shard = items.shard, .owner_epoch = json_integer_value(items.value)};
    }
    return end_items(&items, name,
                     "an object with the owner epoch of each shard, such as {\"jobs/3\": 812}");
}

/* An out-of-range load is ignored or clamped, so that it does not cost the worker its session. */
static bool read_load(struct exchange *exchange,
                      const json_t *json,
                      struct worker_heartbeat_request *req)
{
    struct items items = items_of(exchange, json, "load");
    req->load = alloc_items(&items, sizeof *req->load);
    while (next_item(&items)) {
        double load = json_number_value(items.value);
        items.is_valid = json_is_number(items.value) || json_is_null(items.value);
        if (json_is_number(items.value) && load >= 0) {
            load = min(load, report_max);
            req->load[req->load_count++] = (struct worker_load){
                .shard = items.shard, .load = (int64_t)(load * (double)LOAD_UNITS)};
        }
    }
    return end_items(&items, "load",
                     "an object with a number for each shard, such as {\"jobs/3\": 1.5}");
}

static bool read_failures(struct exchange *exchange,
                          const json_t *json,
                          struct worker_heartbeat_request *req)
{
    struct items items = items_of(exchange, json, "failures");
    req->failures = alloc_items(&items, sizeof *req->failures);
    while (next_item(&items)) {
        const json_t *epoch = find(items.value, "owner_epoch");
        const json_t *count = find(items.value, "count");
        const json_t *error = find(items.value, "error");
        json_int_t number = json_integer_value(count);
        bool is_count_valid = json_is_integer(count) && number >= 0;
        bool has_required = json_is_integer(epoch) && is_count_valid;
        if (!has_required || !is_optional_text(error)) {
            items.is_valid = false;
            break;
        }
        req->failures[req->failures_count++] = (struct worker_failure){
            .shard = items.shard,
            .owner_epoch = json_integer_value(epoch),
            .count = (int32_t)min(number, INT32_MAX),
            .error = copy_optional_text(exchange, error),
        };
    }
    return end_items(&items, "failures",
                     "an object such as {\"jobs/3\": {\"owner_epoch\": 812, \"count\": 2, "
                     "\"error\": \"timed out\"}}");
}

/* Like a load, a lag is ignored or clamped. The sum over a group then cannot overflow. */
static bool read_lags(struct exchange *exchange,
                      const json_t *json,
                      const char *name,
                      struct worker_lag **lags,
                      int32_t *count)
{
    struct items items = items_of(exchange, json, name);
    *lags = alloc_items(&items, sizeof **lags);
    while (next_item(&items)) {
        double lag = json_number_value(items.value);
        items.is_valid = json_is_number(items.value) || json_is_null(items.value);
        if (json_is_number(items.value) && lag >= 0) {
            (*lags)[(*count)++] = (struct worker_lag){items.shard, (int64_t)min(lag, report_max)};
        }
    }
    return end_items(&items, name,
                     "an object with a number for each shard, such as {\"jobs/3\": 120}");
}

static bool read_stalled(struct exchange *exchange,
                         const json_t *json,
                         struct worker_heartbeat_request *req)
{
    struct items items = items_of(exchange, json, "stalled");
    req->stalled = alloc_items(&items, sizeof *req->stalled);
    while (next_item(&items)) {
        const json_t *epoch = find(items.value, "owner_epoch");
        const json_t *silence = find(items.value, "silent_ms");
        const json_t *location = find(items.value, "location");
        bool has_required = json_is_integer(epoch) && json_is_number(silence);
        if (!has_required || !is_optional_text(location)) {
            items.is_valid = false;
            break;
        }

        double silent_ms = max(json_number_value(silence), 0.0);
        req->stalled[req->stalled_count++] = (struct worker_stall){
            .shard = items.shard,
            .owner_epoch = json_integer_value(epoch),
            .silent_ms = (int64_t)min(silent_ms, report_max),
            .location = copy_optional_text(exchange, location),
        };
    }
    return end_items(
        &items, "stalled",
        "an object such as {\"jobs/3\": {\"owner_epoch\": 812, \"silent_ms\": 73000}}");
}

/* ---- The whole body. The first invalid field is the one that is reported. ---- */

/* What a worker says about itself. The coordinator stores it on a join. In later heartbeats, the
 * name and the process show whether the worker has been replaced. */
static bool read_worker(struct exchange *exchange,
                        const json_t *json,
                        struct worker_heartbeat_request *req)
{
    if (!read_number(exchange, json, "prepare_ms", &req->prepare_ms)) {
        return false;
    }
    if (!read_number(exchange, json, "session_ms", &req->session_ms)) {
        return false;
    }
    if (!read_text(exchange, json, "address", &req->address)) {
        return false;
    }
    if (!read_text(exchange, json, "name", &req->name)) {
        return false;
    }
    if (!read_text(exchange, json, "process", &req->process)) {
        return false;
    }
    if (!read_number(exchange, json, "capacity", &req->capacity)) {
        return false;
    }
    if (!read_text(exchange, json, "rack", &req->rack)) {
        return false;
    }
    if (!read_number(exchange, json, "release_ms", &req->release_ms)) {
        return false;
    }
    return read_start(exchange, json, &req->starts_latest);
}

/* What it reports about its shards. */
static bool read_reports(struct exchange *exchange,
                         const json_t *json,
                         struct decoded_heartbeat *out)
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
    return read_stalled(exchange, json, req);
}

/* Whether it is returning or leaving, and what response it wants. */
static bool read_intent(struct exchange *exchange,
                        const json_t *json,
                        struct worker_heartbeat_request *req)
{
    if (!read_flag(exchange, json, "rejoin", &req->rejoin)) {
        return false;
    }
    if (!read_former_cluster(exchange, json, req)) {
        return false;
    }
    if (!read_flag(exchange, json, "leaving", &req->leaving)) {
        return false;
    }
    if (!read_draining(exchange, json, req)) {
        return false;
    }
    if (!read_flag(exchange, json, "delta", &req->delta)) {
        return false;
    }
    return read_number(exchange, json, "wait_ms", &req->wait_ms);
}

bool heartbeat_decode(struct exchange *exchange, struct decoded_heartbeat *out)
{
    json_t *json = exchange->json;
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
    if (!read_texts(exchange, json, "topics", &req->topics, &req->topics_count)) {
        return false;
    }
    if (!read_texts(exchange, json, "ready", &req->ready, &req->ready_count)) {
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
