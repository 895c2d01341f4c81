#include "server/gateway/looker/lookout.h"

#include <stdlib.h>

#include "rpc/errors.h"
#include "rpc/schema.h"
#include "server/core/store/editions.h"
#include "server/local/api_versions.h"
#include "server/system/clock.h"

enum { METADATA_WITH_IDS = 10, METADATA_BY_IDS = 12 };

static const struct state *state_of(const struct lookout *l)
{
    return driver_state(&l->means.server->driver);
}

static int64_t now_of(const struct lookout *l)
{
    return driver_now_ms(&l->means.server->driver);
}

static void wake(const struct lookout *l)
{
    alarm_ask(l->means.alarm, now_of(l) + 1);
}

/* A silent broker must not hold up looks, and a large Kafka must get the time that it needs. */
static int64_t patience_ms(const struct lookout *l)
{
    const struct config *config = l->means.server->config;
    int64_t ms = config->gateway_metadata_ms << (l->failures < 10 ? l->failures : 10);
    return ms < config->gateway_request_ms ? ms : config->gateway_request_ms;
}

/* ---- The look ---- */

static void end_look(struct lookout *l, enum looker_problem problem)
{
    struct looker_status *status = l->means.status;
    status->problem = problem;
    status->counters.looks += problem == LOOKER_FINE;
    status->counters.looks_failed += problem != LOOKER_FINE;
    if (problem == LOOKER_FINE) {
        hidden_log_new(&l->findings.hidden, &status->hidden);
        hidden_close(&status->hidden);
        status->hidden = l->findings.hidden;
        l->findings.hidden = (struct hidden){0};
        status->looked_ms = clock_wall_ms();
    } else {
        doubts_renew(&l->doubts);
    }
    l->failures = problem == LOOKER_NO_ANSWER ? l->failures + 1 : 0;
    bool may_pass = problem == LOOKER_NO_ANSWER || problem == LOOKER_NOT_WRITTEN;
    if (may_pass || l->findings.has_successor || seating_is_unsure(&l->seating)) {
        eagerness_sight(&l->eagerness);
    }
    eagerness_end_look(&l->eagerness, l->has_found, l->means.server->config->gateway_look_ms,
                       now_of(l));
    findings_close(&l->findings);
    ask_free(l->look);
    l->look = NULL;
    l->phase = LOOK_IDLE;
    wake(l);
}

static void refuse_list(struct lookout *l, enum looker_problem problem)
{
    const struct metadata_response *list = l->look->response;
    struct log_text id;
    if (hint_is_due(&l->hints, now_of(l), looker_problem_name(problem), SPAN_EMPTY)) {
        log_event(LOG_LEVEL_ERROR, "kafka_refused problem=%s cluster_id=%s remedy=\"%s\"",
                  looker_problem_name(problem), log_text(&id, list->cluster_id),
                  looker_problem_remedy(problem));
    }
    end_look(l, problem);
}

static void compare(void *data, struct pace *pace)
{
    struct lookout *l = data;
    findings_make(&l->findings, state_of(l), l->look->response, &l->doubts, pace);
}

static void keep_waiting(void *data)
{
    (void)data;
}

static void on_compared(void *data, bool is_whole)
{
    struct lookout *l = data;
    if (is_whole) { /* else the lookout is gone */
        l->chore = NULL;
        l->phase = LOOK_WRITING;
        wake(l);
    }
}

static void on_list(void *ctx, struct ask *ask)
{
    static const struct chore_kind comparing = {compare, keep_waiting, on_compared};
    struct lookout *l = ctx;
    const struct config *config = l->means.server->config;
    const struct metadata_response *list = ask->response;
    const struct kafka_cluster *known = kafka_cluster_of(state_of(l));
    const struct seating_rules rules = {
        config->gateway.slots, (int32_t)config->gateway_node_id_base, config->gateway_drop_ms};
    l->means.status->trouble = ask->trouble;
    if (list == NULL || list->error_code != KAFKA_NONE) {
        end_look(l, LOOKER_NO_ANSWER);
    } else if (known != NULL && !span_equal(known->is.cluster_id, list->cluster_id)) {
        refuse_list(l, LOOKER_OTHER_CLUSTER);
    } else if (!seating_take(&l->seating, known, list, ask->broker_id, &rules, now_of(l))) {
        refuse_list(l, LOOKER_UNFIT);
    } else {
        l->cluster_id.len = 0;
        buf_append(&l->cluster_id, list->cluster_id.data, list->cluster_id.len);
        l->is_cluster_due = true;
        l->phase = LOOK_COMPARING;
        l->chore = slicer_add(&l->means.server->dispatch.slicer, &comparing, l);
        wake(l);
    }
}

/* Returns the listed and reached broker after the last one, in a circle; -1: there is none. */
static int32_t next_broker(const struct lookout *l)
{
    const struct kafka_cluster *known = kafka_cluster_of(state_of(l));
    int32_t first = -1;
    for (int32_t i = 0; known != NULL && i < known->is.brokers_count; i++) {
        const struct record_kafka_broker *broker = &known->is.brokers[i];
        if (broker->is_listed && upstream_status(l->means.upstream, broker->id).is_reached) {
            if (broker->id > l->last_broker) {
                return broker->id;
            }
            first = first < 0 ? broker->id : first;
        }
    }
    return first;
}

static void begin_look(struct lookout *l)
{
    eagerness_begin_look(&l->eagerness);
    l->phase = LOOK_ASKING;
    l->written = 0;
    l->has_found = false;
    l->look = ask_new(l->means.upstream, API_Metadata);
    *(struct metadata_request *)l->look->request = (struct metadata_request){.topics_count = -1};
    l->look->min_version = METADATA_WITH_IDS;
    l->look->timeout_ms = patience_ms(l);
    l->last_broker = next_broker(l);
    if (l->last_broker < 0) {
        ask_any(l->look, on_list, l);
    } else {
        ask_broker(l->look, l->last_broker, on_list, l);
    }
}

/* ---- Versions ---- */

static void on_versions(void *ctx, int32_t broker_id, const void *response)
{
    struct lookout *l = ctx;
    const struct api_versions_response *answer = response;
    (void)broker_id;
    if (answer->error_code == KAFKA_NONE) {
        common_hear(&l->heard, answer);
    }
}

/* A broker that has not answered may be the oldest, so the versions only grow if all have. */
static void on_versions_end(void *ctx, int32_t asked)
{
    struct lookout *l = ctx;
    const struct kafka_cluster *known = kafka_cluster_of(state_of(l));
    if (l->heard.heard > 0 && l->means.status->problem != LOOKER_OTHER_CLUSTER) {
        if (l->heard.heard < asked && known != NULL) {
            common_hear_facts(&l->heard, known);
        }
        l->common = l->heard;
        l->is_cluster_due = true;
    }
    wake(l);
}

static void ask_for_versions(struct lookout *l)
{
    static const struct canvass_kind kind = {API_ApiVersions, on_versions, on_versions_end};
    const struct canvass_question question = {&l->versions_request, 0, patience_ms(l)};
    l->heard = (struct common){0};
    l->versions_due_ms = now_of(l) + l->means.server->config->gateway_look_ms;
    canvass_begin(&l->versions, l->means.upstream, kafka_cluster_of(state_of(l)), &question, &kind,
                  l);
}

/* ---- Inquiries ---- */

static void on_word(void *ctx, int32_t broker_id, const void *response)
{
    struct lookout *l = ctx;
    doubts_hear(&l->doubts, state_of(l), broker_id, response);
}

static void on_inquiry_end(void *ctx, int32_t asked)
{
    struct lookout *l = ctx;
    doubts_judge(&l->doubts, asked, l->means.server->config->gateway_drop_ms, now_of(l), &l->gone);
    wake(l);
}

static void inquire(struct lookout *l)
{
    static const struct canvass_kind kind = {API_Metadata, on_word, on_inquiry_end};
    const struct kafka_cluster *known = kafka_cluster_of(state_of(l));
    const struct record_kafka_api *api = kafka_cluster_api(known, API_Metadata);
    bool by_id = api != NULL && api->max_version >= METADATA_BY_IDS;
    arena_reset(&l->inquiry_arena, 0);
    struct metadata_request *request = arena_alloc(&l->inquiry_arena, sizeof *request);
    doubts_ask(&l->doubts, state_of(l), by_id, now_of(l), &l->inquiry_arena, request);
    const struct canvass_question question = {request, by_id ? METADATA_BY_IDS : METADATA_WITH_IDS,
                                              patience_ms(l)};
    if (request->topics_count > 0) {
        canvass_begin(&l->inquiry, l->means.upstream, known, &question, &kind, l);
    }
}

/* ---- The log ---- */

static bool write_cluster(struct lookout *l)
{
    const struct kafka_cluster *known = kafka_cluster_of(state_of(l));
    if (!l->is_cluster_due || l->seating.count == 0 || (known == NULL && l->common.heard == 0)) {
        return false;
    }
    struct record_kafka_cluster cluster =
        known == NULL ? (struct record_kafka_cluster){0} : known->is;
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    cluster.cluster_id = buf_span(&l->cluster_id);
    cluster.brokers = l->seating.brokers;
    cluster.brokers_count = l->seating.count;
    if (l->common.heard > 0) {
        common_write(&l->common, &arena, &cluster);
    }
    l->is_cluster_due = false;
    bool is_sent = bulletin_of_cluster(l->means.bulletin, &cluster);
    arena_close(&arena);
    return is_sent;
}

static void take_topics(struct lookout *l, const struct bulletin *bulletin)
{
    const struct kafka_news_request *request = &bulletin->request;
    int32_t taken = 0;
    struct span first = SPAN_NULL;
    for (int32_t i = 0; i < request->topics_count; i++) {
        int16_t error = bulletin->response->errors[i];
        if (error == KAFKA_NONE && taken++ == 0) {
            first = request->topics[i].name;
        } else if (error != KAFKA_NONE) {
            hidden_add(&l->findings.hidden, request->topics[i].name,
                       error == KAFKA_POLICY_VIOLATION ? HIDDEN_NO_ROOM : HIDDEN_UNFIT);
        }
    }
    if (taken > 0) {
        log_event(LOG_LEVEL_INFO, "kafka_topics_learned count=%d first=%.*s", taken, (int)first.len,
                  (const char *)first.data);
    }
    l->means.status->counters.topics_learned += (uint64_t)taken;
    l->has_found |= taken > 0;
    l->written += (size_t)request->topics_count;
}

/* What the log has not taken is found again by a later look. */
static void take_response(struct lookout *l, struct bulletin *bulletin)
{
    const struct kafka_news_request *request = &bulletin->request;
    size_t gone_bytes = (size_t)request->gone_count * sizeof(struct uuid);
    if (bulletin->response->refusal.error != KAFKA_NONE) {
        l->gone.len = 0;
        if (l->phase == LOOK_WRITING) {
            end_look(l, LOOKER_NOT_WRITTEN);
        }
    } else if (request->cluster != NULL) {
        l->versions_due_ms =
            request->cluster->brokers_count != l->common.heard ? 0 : l->versions_due_ms;
    } else if (gone_bytes > 0) {
        l->gone.len -= gone_bytes;
        memmove(l->gone.data, l->gone.data + gone_bytes, l->gone.len);
        l->means.status->counters.topics_dropped += (uint64_t)request->gone_count;
        l->eagerness.rest_ms = 0; /* a successor may be waiting for the name */
    } else {
        take_topics(l, bulletin);
    }
    bulletin->response = NULL;
}

/* Returns whether a bulletin was sent. */
static bool write_next(struct lookout *l)
{
    const struct record_kafka_topic *news = (const void *)l->findings.news.data;
    size_t count = l->findings.news.len / sizeof *news;
    if (write_cluster(l)) {
        return true;
    }
    if (l->gone.len > 0) {
        bulletin_of_gone(l->means.bulletin, (const void *)l->gone.data,
                         l->gone.len / sizeof(struct uuid));
        return true;
    }
    if (l->phase != LOOK_WRITING) {
        return false;
    }
    if (kafka_cluster_of(state_of(l)) == NULL) { /* the versions are not known yet */
        if (l->versions.asks == NULL) {
            end_look(l, LOOKER_NO_ANSWER);
        }
        return false;
    }
    if (l->written < count) {
        bulletin_of_topics(l->means.bulletin, news + l->written, count - l->written);
        return true;
    }
    end_look(l, LOOKER_FINE);
    return false;
}

/* ---- Life ---- */

void lookout_step(struct lookout *l)
{
    struct bulletin *bulletin = l->means.bulletin;
    if (bulletin->response != NULL) {
        take_response(l, bulletin);
    }
    if (bulletin->is_under_way || write_next(l)) {
        return;
    }
    if (l->doubts.is_any_due && l->inquiry.asks == NULL && l->phase != LOOK_COMPARING) {
        inquire(l);
    }
    if (l->phase == LOOK_IDLE && now_of(l) >= eagerness_due_ms(&l->eagerness)) {
        l->versions_due_ms = kafka_cluster_of(state_of(l)) == NULL ? 0 : l->versions_due_ms;
        begin_look(l);
    }
    if (l->versions.asks == NULL && now_of(l) >= l->versions_due_ms) {
        ask_for_versions(l);
    }
    alarm_ask(l->means.alarm, l->phase == LOOK_IDLE ? eagerness_due_ms(&l->eagerness) : INT64_MAX);
    alarm_ask(l->means.alarm, l->versions.asks == NULL ? l->versions_due_ms : INT64_MAX);
}

struct lookout *lookout_new(const struct lookout_means *means)
{
    struct lookout *l = memory_new(sizeof *l);
    l->means = *means;
    l->last_broker = -1;
    l->versions_request =
        (struct api_versions_request){.client_software_name = API_VERSIONS_GATEWAY,
                                      .client_software_version = SPAN_LITERAL("1"),
                                      .node_id = -1};
    means->bulletin->response = NULL;
    arena_init(&l->inquiry_arena, SIZE_MAX);
    return l;
}

void lookout_free(struct lookout *l)
{
    if (l == NULL) {
        return;
    }
    if (l->chore != NULL) {
        slicer_cancel(&l->means.server->dispatch.slicer, l->chore);
    }
    if (l->look != NULL) {
        ask_free(l->look);
    }
    canvass_stop(&l->versions);
    canvass_stop(&l->inquiry);
    findings_close(&l->findings);
    seating_close(&l->seating);
    doubts_close(&l->doubts);
    arena_close(&l->inquiry_arena);
    buf_close(&l->cluster_id);
    buf_close(&l->gone);
    free(l);
}
