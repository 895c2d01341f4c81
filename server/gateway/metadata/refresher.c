#include "server/gateway/metadata/refresher.h"

#include <stdlib.h>

#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/kafka/api_versions.h"
#include "server/system/clock.h"

enum { METADATA_WITH_IDS = 10, METADATA_BY_IDS = 12 };

static const struct state *state_of(const struct refresher *refresher)
{
    return driver_state(&refresher->env.server->driver);
}

static int64_t clock_ms(const struct refresher *refresher)
{
    return driver_now_ms(&refresher->env.server->driver);
}

static void wake(const struct refresher *refresher)
{
    alarm_schedule(refresher->env.alarm, clock_ms(refresher) + 1);
}

/* Short at first, so that a hung broker delays little. Doubles after failures, for large
 * clusters. */
static int64_t request_timeout_ms(const struct refresher *refresher)
{
    const struct config *config = refresher->env.server->config;
    int64_t ms = config->gateway_metadata_ms << min(refresher->failures, 10);
    return min(ms, config->gateway_request_ms);
}

/* ---- Metadata ---- */

static void end_refresh(struct refresher *refresher, enum metadata_sync_problem problem)
{
    struct metadata_sync_status *status = refresher->env.status;
    status->problem = problem;
    if (problem == METADATA_SYNC_OK) {
        status->counters.refreshes++;
        hidden_topics_log_new(&refresher->diff.hidden, &status->hidden);
        hidden_topics_close(&status->hidden);
        status->hidden = refresher->diff.hidden;
        refresher->diff.hidden = (struct hidden_topics){0};
        status->is_replacing = refresher->diff.is_recreated;
        status->refreshed_ms = clock_wall_ms();
    } else {
        status->counters.refreshes_failed++;
        deletion_check_retry_all(&refresher->check);
    }
    refresher->failures = problem == METADATA_SYNC_NO_RESPONSE ? refresher->failures + 1 : 0;

    bool is_transient =
        problem == METADATA_SYNC_NO_RESPONSE || problem == METADATA_SYNC_NOT_WRITTEN;
    /* A recreated topic and a missing broker each take more than one refresh. */
    bool is_unfinished =
        refresher->diff.is_recreated || broker_slots_has_missing(&refresher->slots);
    if (is_transient || is_unfinished) {
        refresh_backoff_trigger(&refresher->backoff);
    }
    refresh_backoff_end_refresh(&refresher->backoff, refresher->has_changes,
                                refresher->env.server->config->gateway_refresh_ms,
                                clock_ms(refresher));

    topic_diff_close(&refresher->diff);
    kafka_request_free(refresher->req);
    refresher->req = NULL;
    refresher->phase = REFRESH_IDLE;
    wake(refresher);
}

static void reject_list(struct refresher *refresher, enum metadata_sync_problem problem)
{
    const struct metadata_response *list = refresher->req->response;
    struct log_text id;
    if (log_hint_is_due(&refresher->hints, clock_ms(refresher), metadata_sync_problem_name(problem),
                        SPAN_EMPTY)) {
        log_event(LOG_LEVEL_ERROR, "kafka_rejected problem=%s cluster_id=%s advice=\"%s\"",
                  metadata_sync_problem_name(problem), log_text(&id, list->cluster_id),
                  metadata_sync_problem_remedy(problem));
    }
    end_refresh(refresher, problem);
}

static void compare(void *data, struct yield *yield)
{
    struct refresher *refresher = data;
    topic_diff_compute(&refresher->diff, state_of(refresher), refresher->req->response,
                       &refresher->check, yield);
}

static void on_yield(void *data)
{
    (void)data;
}

static void on_compared(void *data, bool is_complete)
{
    struct refresher *refresher = data;
    if (is_complete) { /* otherwise the refresher has been freed */
        refresher->task = NULL;
        refresher->phase = REFRESH_WRITING;
        wake(refresher);
    }
}

static void on_list(void *ctx, struct kafka_request *req)
{
    static const struct task_kind comparing = {compare, on_yield, on_compared};
    struct refresher *refresher = ctx;
    const struct config *config = refresher->env.server->config;
    const struct metadata_response *list = req->response;
    const struct kafka_cluster *known = kafka_cluster_of(state_of(refresher));
    refresher->env.status->error = req->error;
    if (list == NULL || list->error_code != KAFKA_NONE) {
        end_refresh(refresher, METADATA_SYNC_NO_RESPONSE);
        return;
    }
    if (known != NULL && !span_equal(known->record.cluster_id, list->cluster_id)) {
        reject_list(refresher, METADATA_SYNC_OTHER_CLUSTER);
        return;
    }

    const struct broker_slots_rules rules = {
        .slots = config->gateway.slots,
        .id_end = (int32_t)config->gateway_node_id_base,
        .reclaim_ms = config->gateway_drop_ms,
    };
    if (!broker_slots_update(&refresher->slots, known, list, req->broker_id, &rules,
                             clock_ms(refresher))) {
        reject_list(refresher, METADATA_SYNC_UNSUPPORTED);
        return;
    }
    refresher->cluster_id.len = 0;
    buf_append(&refresher->cluster_id, list->cluster_id.data, list->cluster_id.len);
    refresher->is_cluster_due = true;

    /* The list of topics may be long, so it is compared in a task that can yield. */
    refresher->phase = REFRESH_COMPARING;
    refresher->task =
        scheduler_add(&refresher->env.server->dispatch.scheduler, &comparing, refresher);
    wake(refresher);
}

/* Round-robin over the listed, reachable brokers. Returns -1 if there is none. */
static int32_t next_broker(const struct refresher *refresher)
{
    const struct kafka_cluster *known = kafka_cluster_of(state_of(refresher));
    int32_t first = -1;
    for (int32_t i = 0; known != NULL && i < known->record.brokers_count; i++) {
        const struct record_kafka_broker *broker = &known->record.brokers[i];
        if (broker->is_listed &&
            kafka_client_status(refresher->env.kafka, broker->id).is_reachable) {
            if (broker->id > refresher->last_broker) {
                return broker->id;
            }
            if (first < 0) {
                first = broker->id;
            }
        }
    }
    return first;
}

static void begin_refresh(struct refresher *refresher)
{
    refresh_backoff_begin_refresh(&refresher->backoff);
    refresher->phase = REFRESH_FETCHING;
    refresher->written = 0;
    refresher->has_changes = false;
    refresher->req = kafka_request_new(refresher->env.kafka, API_Metadata);
    *(struct metadata_request *)refresher->req->request =
        (struct metadata_request){.topics_count = -1};
    refresher->req->min_version = METADATA_WITH_IDS;
    refresher->req->timeout_ms = request_timeout_ms(refresher);
    refresher->last_broker = next_broker(refresher);
    if (refresher->last_broker < 0) {
        kafka_request_send_any(refresher->req, on_list, refresher);
    } else {
        kafka_request_send(refresher->req, refresher->last_broker, on_list, refresher);
    }
}

/* ---- Versions ---- */

static void on_versions(void *ctx, int32_t broker_id, const void *response)
{
    struct refresher *refresher = ctx;
    const struct api_versions_response *encoded = response;
    (void)broker_id;
    if (encoded->error_code == KAFKA_NONE) {
        common_versions_add(&refresher->collected, encoded);
    }
}

/* A broker that did not respond may be the oldest, so ranges widen only if all responded. */
static void on_versions_end(void *ctx, int32_t asked)
{
    struct refresher *refresher = ctx;
    const struct kafka_cluster *known = kafka_cluster_of(state_of(refresher));
    if (refresher->collected.responses > 0 &&
        refresher->env.status->problem != METADATA_SYNC_OTHER_CLUSTER) {
        if (refresher->collected.responses < asked && known != NULL) {
            common_versions_add_stored(&refresher->collected, known);
        }
        refresher->common = refresher->collected;
        refresher->is_cluster_due = true;
    }
    wake(refresher);
}

static void request_versions(struct refresher *refresher)
{
    static const struct fan_out_callbacks kind = {API_ApiVersions, on_versions, on_versions_end};
    const struct fan_out_params params = {&refresher->versions_request, 0,
                                          request_timeout_ms(refresher)};
    refresher->collected = (struct common_versions){0};
    refresher->versions_due_ms =
        clock_ms(refresher) + refresher->env.server->config->gateway_refresh_ms;
    fan_out_begin(&refresher->versions, refresher->env.kafka, kafka_cluster_of(state_of(refresher)),
                  &params, &kind, refresher);
}

/* ---- Deletion probes ---- */

static void on_probe_response(void *ctx, int32_t broker_id, const void *response)
{
    struct refresher *refresher = ctx;
    deletion_check_on_response(&refresher->check, state_of(refresher), broker_id, response);
}

static void on_probe_end(void *ctx, int32_t asked)
{
    struct refresher *refresher = ctx;
    deletion_check_end_probe(&refresher->check, asked,
                             refresher->env.server->config->gateway_drop_ms, clock_ms(refresher),
                             &refresher->gone);
    wake(refresher);
}

static void begin_probe(struct refresher *refresher)
{
    static const struct fan_out_callbacks kind = {API_Metadata, on_probe_response, on_probe_end};
    const struct kafka_cluster *known = kafka_cluster_of(state_of(refresher));
    const struct record_kafka_api *api = kafka_cluster_api(known, API_Metadata);
    bool by_id = api != NULL && api->max_version >= METADATA_BY_IDS;
    arena_reset(&refresher->probe_arena, 0);
    struct metadata_request *request = arena_alloc(&refresher->probe_arena, sizeof *request);
    deletion_check_begin_probe(&refresher->check, state_of(refresher), by_id, clock_ms(refresher),
                               &refresher->probe_arena, request);
    const struct fan_out_params params = {request, by_id ? METADATA_BY_IDS : METADATA_WITH_IDS,
                                          request_timeout_ms(refresher)};
    if (request->topics_count > 0) {
        fan_out_begin(&refresher->probe, refresher->env.kafka, known, &params, &kind, refresher);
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
    if (len > 0) {
        len--; /* the last comma */
    }
    return span_of(text, len);
}

/* Returns whether a proposal was sent. */
static bool write_cluster(struct refresher *refresher)
{
    const struct kafka_cluster *known = kafka_cluster_of(state_of(refresher));
    if (!refresher->is_cluster_due || refresher->slots.count == 0) {
        return false;
    }
    /* The first record must wait for the versions. A later one can keep the stored ones. */
    if (known == NULL && refresher->common.responses == 0) {
        return false;
    }

    struct record_kafka_cluster cluster =
        known == NULL ? (struct record_kafka_cluster){0} : known->record;
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    cluster.cluster_id = buf_span(&refresher->cluster_id);
    cluster.groups = group_list(refresher->env.server->config, &arena);
    cluster.brokers = refresher->slots.brokers;
    cluster.brokers_count = refresher->slots.count;
    if (refresher->common.responses > 0) {
        common_versions_write(&refresher->common, &arena, &cluster);
    }
    refresher->is_cluster_due = false;
    bool is_sent = publisher_send_cluster(refresher->env.publisher, &cluster);
    arena_close(&arena);
    return is_sent;
}

static void handle_topics(struct refresher *refresher, const struct publisher *publisher)
{
    const struct kafka_update_request *request = &publisher->request;
    int32_t taken = 0;
    struct span first = SPAN_NULL;
    for (int32_t i = 0; i < request->topics_count; i++) {
        int16_t error = publisher->response->errors[i];
        if (error != KAFKA_NONE) {
            hidden_topics_add(
                &refresher->diff.hidden, request->topics[i].name,
                error == KAFKA_POLICY_VIOLATION ? HIDDEN_OVER_LIMIT : HIDDEN_UNSUPPORTED);
            continue;
        }
        if (taken == 0) {
            first = request->topics[i].name;
        }
        taken++;
    }

    if (taken > 0) {
        refresher->has_changes = true;
        log_event(LOG_LEVEL_INFO, "kafka_topics_learned count=%d first=%.*s", taken, (int)first.len,
                  (const char *)first.data);
    }
    refresher->env.status->counters.topics_learned += (uint64_t)taken;
    refresher->written += (size_t)request->topics_count;
}

/* A later refresh finds uncommitted changes again. */
static void handle_response(struct refresher *refresher, struct publisher *publisher)
{
    const struct kafka_update_request *request = &publisher->request;
    size_t gone_bytes = (size_t)request->gone_count * sizeof(struct uuid);
    if (publisher->response->failure.error != KAFKA_NONE) {
        refresher->gone.len = 0;
        if (refresher->phase == REFRESH_WRITING) {
            end_refresh(refresher, METADATA_SYNC_NOT_WRITTEN);
        }
    } else if (request->cluster != NULL) {
        /* The versions may not cover all of these brokers, so ask again at once. */
        if (request->cluster->brokers_count != refresher->common.responses) {
            refresher->versions_due_ms = 0;
        }
    } else if (gone_bytes > 0) {
        refresher->gone.len -= gone_bytes;
        memmove(refresher->gone.data, refresher->gone.data + gone_bytes, refresher->gone.len);
        refresher->env.status->counters.topics_dropped += (uint64_t)request->gone_count;
        refresher->backoff.delay_ms = 0; /* a recreated topic may be waiting for the name */
    } else {
        handle_topics(refresher, publisher);
    }
    publisher->response = NULL;
}

/* Proposes the cluster, or else deletions, or else new topics. Ends the refresh if nothing is left.
 * Returns whether a proposal was sent. */
static bool write_next(struct refresher *refresher)
{
    const struct record_kafka_topic *added = (const void *)refresher->diff.added.data;
    size_t count = refresher->diff.added.len / sizeof *added;
    if (write_cluster(refresher)) {
        return true;
    }
    if (refresher->gone.len > 0) {
        publisher_send_deleted(refresher->env.publisher, (const void *)refresher->gone.data,
                               refresher->gone.len / sizeof(struct uuid));
        return true;
    }

    if (refresher->phase != REFRESH_WRITING) {
        return false;
    }
    if (kafka_cluster_of(state_of(refresher)) == NULL) { /* the versions are not known yet */
        if (fan_out_is_idle(&refresher->versions)) {
            end_refresh(refresher, METADATA_SYNC_NO_RESPONSE);
        }
        return false;
    }
    if (refresher->written < count) {
        publisher_send_topics(refresher->env.publisher, added + refresher->written,
                              count - refresher->written);
        return true;
    }
    end_refresh(refresher, METADATA_SYNC_OK);
    return false;
}

/* ---- Lifecycle ---- */

void refresher_step(struct refresher *refresher)
{
    struct publisher *publisher = refresher->env.publisher;
    if (publisher->response != NULL) {
        handle_response(refresher, publisher);
    }
    /* While a proposal is in flight, its response causes the next step. */
    if (publisher->is_in_flight) {
        return;
    }
    if (write_next(refresher)) {
        return;
    }

    /* A comparison is still changing the list of missing topics. */
    bool can_probe = fan_out_is_idle(&refresher->probe) && refresher->phase != REFRESH_COMPARING;
    if (can_probe && refresher->check.is_any_due) {
        begin_probe(refresher);
    }
    if (refresher->phase == REFRESH_IDLE &&
        clock_ms(refresher) >= refresh_backoff_due_ms(&refresher->backoff)) {
        if (kafka_cluster_of(state_of(refresher)) == NULL) {
            refresher->versions_due_ms = 0; /* the first record needs them */
        }
        begin_refresh(refresher);
    }
    if (fan_out_is_idle(&refresher->versions) &&
        clock_ms(refresher) >= refresher->versions_due_ms) {
        request_versions(refresher);
    }

    /* The alarm keeps the earliest time. Work that is running sets it when it ends. */
    if (refresher->phase == REFRESH_IDLE) {
        alarm_schedule(refresher->env.alarm, refresh_backoff_due_ms(&refresher->backoff));
    }
    if (fan_out_is_idle(&refresher->versions)) {
        alarm_schedule(refresher->env.alarm, refresher->versions_due_ms);
    }
}

struct refresher *refresher_new(const struct refresher_env *env)
{
    struct refresher *refresher = memory_new(sizeof *refresher);
    refresher->env = *env;
    refresher->last_broker = -1;
    refresher->versions_request =
        (struct api_versions_request){.client_software_name = API_VERSIONS_GATEWAY,
                                      .client_software_version = SPAN_LITERAL("1"),
                                      .node_id = -1};
    env->publisher->response = NULL;
    arena_init(&refresher->probe_arena, SIZE_MAX);
    return refresher;
}

void refresher_free(struct refresher *refresher)
{
    if (refresher == NULL) {
        return;
    }
    if (refresher->task != NULL) {
        scheduler_cancel(&refresher->env.server->dispatch.scheduler, refresher->task);
    }
    if (refresher->req != NULL) {
        kafka_request_free(refresher->req);
    }
    fan_out_stop(&refresher->versions);
    fan_out_stop(&refresher->probe);
    topic_diff_close(&refresher->diff);
    broker_slots_close(&refresher->slots);
    deletion_check_close(&refresher->check);
    arena_close(&refresher->probe_arena);
    buf_close(&refresher->cluster_id);
    buf_close(&refresher->gone);
    free(refresher);
}
