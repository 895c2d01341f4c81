#include "server/gateway/metadata/refresher.h"

#include <stdlib.h>

#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/kafka/api_versions.h"
#include "server/system/clock.h"

enum { METADATA_WITH_IDS = 10, METADATA_BY_IDS = 12 };

static const struct state *state_of(const struct refresher *r)
{
    return driver_state(&r->env.server->driver);
}

static int64_t clock_ms(const struct refresher *r)
{
    return driver_now_ms(&r->env.server->driver);
}

static void wake(const struct refresher *r)
{
    alarm_schedule(r->env.alarm, clock_ms(r) + 1);
}

/* Short at first, so that a hung broker delays little. Doubles after failures, for large
 * clusters. */
static int64_t request_timeout_ms(const struct refresher *r)
{
    const struct config *config = r->env.server->config;
    int64_t ms = config->gateway_metadata_ms << min(r->failures, 10);
    return min(ms, config->gateway_request_ms);
}

/* ---- Metadata ---- */

static void end_refresh(struct refresher *r, enum metadata_sync_problem problem)
{
    struct metadata_sync_status *status = r->env.status;
    status->problem = problem;
    if (problem == METADATA_SYNC_OK) {
        status->counters.refreshes++;
    }
    if (problem != METADATA_SYNC_OK) {
        status->counters.refreshes_failed++;
    }
    if (problem == METADATA_SYNC_OK) {
        hidden_topics_log_new(&r->diff.hidden, &status->hidden);
        hidden_topics_close(&status->hidden);
        status->hidden = r->diff.hidden;
        r->diff.hidden = (struct hidden_topics){0};
        status->refreshed_ms = clock_wall_ms();
    } else {
        deletion_check_retry_all(&r->check);
    }
    r->failures = problem == METADATA_SYNC_NO_RESPONSE ? r->failures + 1 : 0;
    bool is_transient =
        problem == METADATA_SYNC_NO_RESPONSE || problem == METADATA_SYNC_NOT_WRITTEN;
    if (is_transient || r->diff.is_recreated || broker_slots_has_missing(&r->slots)) {
        refresh_backoff_trigger(&r->backoff);
    }
    refresh_backoff_end_refresh(&r->backoff, r->has_changes,
                                r->env.server->config->gateway_refresh_ms, clock_ms(r));
    topic_diff_close(&r->diff);
    kafka_request_free(r->req);
    r->req = NULL;
    r->phase = REFRESH_IDLE;
    wake(r);
}

static void reject_list(struct refresher *r, enum metadata_sync_problem problem)
{
    const struct metadata_response *list = r->req->response;
    struct log_text id;
    if (log_hint_is_due(&r->hints, clock_ms(r), metadata_sync_problem_name(problem), SPAN_EMPTY)) {
        log_event(LOG_LEVEL_ERROR, "kafka_rejected problem=%s cluster_id=%s hint=\"%s\"",
                  metadata_sync_problem_name(problem), log_text(&id, list->cluster_id),
                  metadata_sync_problem_remedy(problem));
    }
    end_refresh(r, problem);
}

static void compare(void *data, struct yield *yield)
{
    struct refresher *r = data;
    topic_diff_compute(&r->diff, state_of(r), r->req->response, &r->check, yield);
}

static void on_yield(void *data)
{
    (void)data;
}

static void on_compared(void *data, bool is_complete)
{
    struct refresher *r = data;
    if (is_complete) { /* otherwise the refresher has been freed */
        r->task = NULL;
        r->phase = REFRESH_WRITING;
        wake(r);
    }
}

static void on_list(void *ctx, struct kafka_request *req)
{
    static const struct task_kind comparing = {compare, on_yield, on_compared};
    struct refresher *r = ctx;
    const struct config *config = r->env.server->config;
    const struct metadata_response *list = req->response;
    const struct kafka_cluster *known = kafka_cluster_of(state_of(r));
    const struct broker_slots_rules rules = {
        config->gateway.slots, (int32_t)config->gateway_node_id_base, config->gateway_drop_ms};
    r->env.status->error = req->error;
    if (list == NULL || list->error_code != KAFKA_NONE) {
        end_refresh(r, METADATA_SYNC_NO_RESPONSE);
    } else if (known != NULL && !span_equal(known->record.cluster_id, list->cluster_id)) {
        reject_list(r, METADATA_SYNC_OTHER_CLUSTER);
    } else if (!broker_slots_update(&r->slots, known, list, req->broker_id, &rules, clock_ms(r))) {
        reject_list(r, METADATA_SYNC_UNSUPPORTED);
    } else {
        r->cluster_id.len = 0;
        buf_append(&r->cluster_id, list->cluster_id.data, list->cluster_id.len);
        r->is_cluster_due = true;
        r->phase = REFRESH_COMPARING;
        r->task = scheduler_add(&r->env.server->dispatch.scheduler, &comparing, r);
        wake(r);
    }
}

/* Round-robin over the listed, reachable brokers. Returns -1 if there is none. */
static int32_t next_broker(const struct refresher *r)
{
    const struct kafka_cluster *known = kafka_cluster_of(state_of(r));
    int32_t first = -1;
    for (int32_t i = 0; known != NULL && i < known->record.brokers_count; i++) {
        const struct record_kafka_broker *broker = &known->record.brokers[i];
        if (broker->is_listed && kafka_client_status(r->env.kafka, broker->id).is_reachable) {
            if (broker->id > r->last_broker) {
                return broker->id;
            }
            first = first < 0 ? broker->id : first;
        }
    }
    return first;
}

static void begin_refresh(struct refresher *r)
{
    refresh_backoff_begin_refresh(&r->backoff);
    r->phase = REFRESH_FETCHING;
    r->written = 0;
    r->has_changes = false;
    r->req = kafka_request_new(r->env.kafka, API_Metadata);
    *(struct metadata_request *)r->req->request = (struct metadata_request){.topics_count = -1};
    r->req->min_version = METADATA_WITH_IDS;
    r->req->timeout_ms = request_timeout_ms(r);
    r->last_broker = next_broker(r);
    if (r->last_broker < 0) {
        kafka_request_send_any(r->req, on_list, r);
    } else {
        kafka_request_send(r->req, r->last_broker, on_list, r);
    }
}

/* ---- Versions ---- */

static void on_versions(void *ctx, int32_t broker_id, const void *response)
{
    struct refresher *r = ctx;
    const struct api_versions_response *encoded = response;
    (void)broker_id;
    if (encoded->error_code == KAFKA_NONE) {
        common_versions_add(&r->collected, encoded);
    }
}

/* A broker that did not respond may be the oldest, so ranges widen only if all responded. */
static void on_versions_end(void *ctx, int32_t asked)
{
    struct refresher *r = ctx;
    const struct kafka_cluster *known = kafka_cluster_of(state_of(r));
    if (r->collected.responses > 0 && r->env.status->problem != METADATA_SYNC_OTHER_CLUSTER) {
        if (r->collected.responses < asked && known != NULL) {
            common_versions_add_stored(&r->collected, known);
        }
        r->common = r->collected;
        r->is_cluster_due = true;
    }
    wake(r);
}

static void request_versions(struct refresher *r)
{
    static const struct fan_out_callbacks kind = {API_ApiVersions, on_versions, on_versions_end};
    const struct fan_out_params params = {&r->versions_request, 0, request_timeout_ms(r)};
    r->collected = (struct common_versions){0};
    r->versions_due_ms = clock_ms(r) + r->env.server->config->gateway_refresh_ms;
    fan_out_begin(&r->versions, r->env.kafka, kafka_cluster_of(state_of(r)), &params, &kind, r);
}

/* ---- Deletion probes ---- */

static void on_probe_response(void *ctx, int32_t broker_id, const void *response)
{
    struct refresher *r = ctx;
    deletion_check_on_response(&r->check, state_of(r), broker_id, response);
}

static void on_probe_end(void *ctx, int32_t asked)
{
    struct refresher *r = ctx;
    deletion_check_end_probe(&r->check, asked, r->env.server->config->gateway_drop_ms, clock_ms(r),
                             &r->gone);
    wake(r);
}

static void begin_probe(struct refresher *r)
{
    static const struct fan_out_callbacks kind = {API_Metadata, on_probe_response, on_probe_end};
    const struct kafka_cluster *known = kafka_cluster_of(state_of(r));
    const struct record_kafka_api *api = kafka_cluster_api(known, API_Metadata);
    bool by_id = api != NULL && api->max_version >= METADATA_BY_IDS;
    arena_reset(&r->probe_arena, 0);
    struct metadata_request *request = arena_alloc(&r->probe_arena, sizeof *request);
    deletion_check_begin_probe(&r->check, state_of(r), by_id, clock_ms(r), &r->probe_arena,
                               request);
    const struct fan_out_params params = {request, by_id ? METADATA_BY_IDS : METADATA_WITH_IDS,
                                          request_timeout_ms(r)};
    if (request->topics_count > 0) {
        fan_out_begin(&r->probe, r->env.kafka, known, &params, &kind, r);
    }
}

/* ---- Publishing ---- */

/* gateway.groups without the blanks around its items. */
static struct span group_list(const struct config *config, struct arena *arena)
{
    struct span list = span_from_cstr(config->gateway_groups);
    uint8_t *text = arena_alloc(arena, list.len + 1);
    size_t len = 0;
    for (struct span item; endpoint_next_item(&list, &item); len += item.len + 1) {
        memcpy(text + len, item.data, item.len);
        text[len + item.len] = ',';
    }
    return span_of(text, len - (len > 0));
}

static bool write_cluster(struct refresher *r)
{
    const struct kafka_cluster *known = kafka_cluster_of(state_of(r));
    if (!r->is_cluster_due || r->slots.count == 0 || (known == NULL && r->common.responses == 0)) {
        return false;
    }
    struct record_kafka_cluster cluster =
        known == NULL ? (struct record_kafka_cluster){0} : known->record;
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    cluster.cluster_id = buf_span(&r->cluster_id);
    cluster.groups = group_list(r->env.server->config, &arena);
    cluster.brokers = r->slots.brokers;
    cluster.brokers_count = r->slots.count;
    if (r->common.responses > 0) {
        common_versions_write(&r->common, &arena, &cluster);
    }
    r->is_cluster_due = false;
    bool is_sent = publisher_send_cluster(r->env.publisher, &cluster);
    arena_close(&arena);
    return is_sent;
}

static void handle_topics(struct refresher *r, const struct publisher *publisher)
{
    const struct kafka_update_request *request = &publisher->request;
    int32_t taken = 0;
    struct span first = SPAN_NULL;
    for (int32_t i = 0; i < request->topics_count; i++) {
        int16_t error = publisher->response->errors[i];
        if (error == KAFKA_NONE && taken++ == 0) {
            first = request->topics[i].name;
        } else if (error != KAFKA_NONE) {
            hidden_topics_add(
                &r->diff.hidden, request->topics[i].name,
                error == KAFKA_POLICY_VIOLATION ? HIDDEN_OVER_LIMIT : HIDDEN_UNSUPPORTED);
        }
    }
    if (taken > 0) {
        log_event(LOG_LEVEL_INFO, "kafka_topics_learned count=%d first=%.*s", taken, (int)first.len,
                  (const char *)first.data);
    }
    r->env.status->counters.topics_learned += (uint64_t)taken;
    r->has_changes |= taken > 0;
    r->written += (size_t)request->topics_count;
}

/* A later refresh finds uncommitted changes again. */
static void handle_response(struct refresher *r, struct publisher *publisher)
{
    const struct kafka_update_request *request = &publisher->request;
    size_t gone_bytes = (size_t)request->gone_count * sizeof(struct uuid);
    if (publisher->response->failure.error != KAFKA_NONE) {
        r->gone.len = 0;
        if (r->phase == REFRESH_WRITING) {
            end_refresh(r, METADATA_SYNC_NOT_WRITTEN);
        }
    } else if (request->cluster != NULL) {
        r->versions_due_ms =
            request->cluster->brokers_count != r->common.responses ? 0 : r->versions_due_ms;
    } else if (gone_bytes > 0) {
        r->gone.len -= gone_bytes;
        memmove(r->gone.data, r->gone.data + gone_bytes, r->gone.len);
        r->env.status->counters.topics_dropped += (uint64_t)request->gone_count;
        r->backoff.delay_ms = 0; /* a recreated topic may be waiting for the name */
    } else {
        handle_topics(r, publisher);
    }
    publisher->response = NULL;
}

/* Returns whether a proposal was sent. */
static bool write_next(struct refresher *r)
{
    const struct record_kafka_topic *added = (const void *)r->diff.added.data;
    size_t count = r->diff.added.len / sizeof *added;
    if (write_cluster(r)) {
        return true;
    }
    if (r->gone.len > 0) {
        publisher_send_deleted(r->env.publisher, (const void *)r->gone.data,
                               r->gone.len / sizeof(struct uuid));
        return true;
    }
    if (r->phase != REFRESH_WRITING) {
        return false;
    }
    if (kafka_cluster_of(state_of(r)) == NULL) { /* the versions are not known yet */
        if (r->versions.requests == NULL) {
            end_refresh(r, METADATA_SYNC_NO_RESPONSE);
        }
        return false;
    }
    if (r->written < count) {
        publisher_send_topics(r->env.publisher, added + r->written, count - r->written);
        return true;
    }
    end_refresh(r, METADATA_SYNC_OK);
    return false;
}

/* ---- Lifecycle ---- */

void refresher_step(struct refresher *r)
{
    struct publisher *publisher = r->env.publisher;
    if (publisher->response != NULL) {
        handle_response(r, publisher);
    }
    if (publisher->is_in_flight || write_next(r)) {
        return;
    }
    if (r->check.is_any_due && r->probe.requests == NULL && r->phase != REFRESH_COMPARING) {
        begin_probe(r);
    }
    if (r->phase == REFRESH_IDLE && clock_ms(r) >= refresh_backoff_due_ms(&r->backoff)) {
        r->versions_due_ms = kafka_cluster_of(state_of(r)) == NULL ? 0 : r->versions_due_ms;
        begin_refresh(r);
    }
    if (r->versions.requests == NULL && clock_ms(r) >= r->versions_due_ms) {
        request_versions(r);
    }
    alarm_schedule(r->env.alarm,
                   r->phase == REFRESH_IDLE ? refresh_backoff_due_ms(&r->backoff) : INT64_MAX);
    alarm_schedule(r->env.alarm, r->versions.requests == NULL ? r->versions_due_ms : INT64_MAX);
}

struct refresher *refresher_new(const struct refresher_env *env)
{
    struct refresher *r = memory_new(sizeof *r);
    r->env = *env;
    r->last_broker = -1;
    r->versions_request =
        (struct api_versions_request){.client_software_name = API_VERSIONS_GATEWAY,
                                      .client_software_version = SPAN_LITERAL("1"),
                                      .node_id = -1};
    env->publisher->response = NULL;
    arena_init(&r->probe_arena, SIZE_MAX);
    return r;
}

void refresher_free(struct refresher *r)
{
    if (r == NULL) {
        return;
    }
    if (r->task != NULL) {
        scheduler_cancel(&r->env.server->dispatch.scheduler, r->task);
    }
    if (r->req != NULL) {
        kafka_request_free(r->req);
    }
    fan_out_stop(&r->versions);
    fan_out_stop(&r->probe);
    topic_diff_close(&r->diff);
    broker_slots_close(&r->slots);
    deletion_check_close(&r->check);
    arena_close(&r->probe_arena);
    buf_close(&r->cluster_id);
    buf_close(&r->gone);
    free(r);
}
