#include "tests/scenarios/runner/world.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/kafka/codec.h"
#include "server/core/gateway/offset_sync_requests.h"
#include "server/core/group/consumer/target/job.h"
#include "server/core/group/worker/worker_requests.h"
#include "server/core/state/records/record.h"
#include "server/core/state/state.h"
#include "server/core/topics/shard_requests.h"
#include "server/driver/compute.h"
#include "tests/scenarios/runner/print.h"
#include "tests/unit/server/core/limits.h"

void world_fail(struct world *w, const char *format, ...)
{
    if (w->error[0] != 0) {
        return;
    }
    va_list args;
    va_start(args, format);
    vsnprintf(w->error, sizeof w->error, format, args);
    va_end(args);
}

void world_init(struct world *w)
{
    *w = (struct world){.limits = test_limits, .leader = -1};
    /* Most transcripts do without the initial delay, and most others want all of it. */
    w->limits.initial_rebalance_delay_ms = 0;
    w->limits.initial_rebalance_quiet_ms = INT32_MAX;
    w->names = calloc(1, sizeof *w->names);
    ensure(w->names != NULL);
}

static void close_entries(struct world_entry *entries, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        buf_close(&entries[i].records);
    }
    free(entries);
}

void world_close(struct world *w)
{
    for (size_t i = 0; i < w->jobs_count; i++) {
        job_free(w->jobs[i].job);
    }
    if (w->frozen != NULL) {
        coordinator_release(w->nodes[w->frozen_node].coordinator, w->frozen);
    }
    for (int i = 0; i < WORLD_NODES; i++) {
        if (w->nodes[i].coordinator != NULL) {
            coordinator_free(w->nodes[i].coordinator);
        }
    }
    for (size_t i = 0; i < WORLD_PRINCIPALS; i++) {
        principal_release(w->principals[i]);
    }
    for (size_t i = 0; i < w->requests_count; i++) {
        arena_close(&w->requests[i]->arena);
        buf_close(&w->requests[i]->bytes);
        free(w->requests[i]);
    }
    free(w->requests);
    close_entries(w->log, w->log_count);
    close_entries(w->held, w->held_count);
    buf_close(&w->out);
    free(w->names);
}

/* ---- Effects ---- */

static void print_response(struct world *w, const struct world_request *req, const void *response)
{
    const struct api *api = world_api(req->req.api_key);
    struct buf bytes = BUF_EMPTY;
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    codec_encode(api->response(), req->req.api_version, response, &bytes);
    struct reader reader = reader_of(bytes.data == NULL ? SPAN_EMPTY : buf_span(&bytes));
    void *decoded = arena_alloc(&arena, api->response()->size);
    enum codec_error error =
        codec_decode(api->response(), req->req.api_version, &reader, &arena, decoded);
    if (error != CODEC_OK || reader_left(&reader) != 0) {
        world_fail(w, "the response to %s does not decode: %s", req->label,
                   codec_error_name(error));
    } else if (!w->is_quiet) {
        print_format(&w->out, "%" PRId64 " %s < %s", w->now_ms, req->label, api->name);
        print_struct(&w->out, w->names, api->response(), req->req.api_version, decoded);
        print_format(&w->out, "\n");
    }
    arena_close(&arena);
    buf_close(&bytes);
}

static void handle_response(struct world *w, const struct effect *effect)
{
    for (size_t i = w->requests_count; i > 0; i--) {
        struct world_request *req = w->requests[i - 1];
        if (&req->req != effect->req) {
            continue;
        }
        if (req->has_response) {
            world_fail(w, "%s got two responses", req->label);
        }
        req->has_response = true;
        print_response(w, req, effect->response);
        return;
    }
    world_fail(w, "response to an unknown request");
}

static void push(struct world_entry **entries, size_t *count, struct world_entry entry)
{
    *entries = memory_grow(*entries, (int32_t)*count, sizeof **entries);
    (*entries)[(*count)++] = entry;
}

static void handle_propose(struct world *w, int node, const struct effect *effect)
{
    struct world_entry entry = {
        .applied = {.term = w->term, .number = effect->number},
        .proposer = node,
        .incarnation = w->nodes[node].incarnation,
    };
    buf_append(&entry.records, effect->records.data, effect->records.len);
    if (w->leader != node) {
        world_fail(w, "%s proposed something and does not lead", w->nodes[node].name);
    }
    if (w->shows_records && !w->is_quiet) {
        char prefix[32];
        snprintf(prefix, sizeof prefix, "%" PRId64, w->now_ms);
        print_records(&w->out, w->names, prefix, effect->records);
        if (effect->linger_ms > 0) {
            print_format(&w->out, "%s may linger %d ms\n", prefix, effect->linger_ms);
        }
    }
    push(&w->held, &w->held_count, entry);
}

static bool is_wanted(const struct world *w, const char *line)
{
    char event[80];
    snprintf(event, sizeof event, " %.*s ", (int)strcspn(line, " "), line);
    if (w->log_events[0] == 0) {
        /* These repeat the responses of nearly every transcript. */
        return strstr(" shards_owned shards_released ", event) == NULL;
    }
    return strstr(w->log_events, event) != NULL;
}

static void handle_log(struct world *w, int node, const struct effect *effect)
{
    static const char *const levels[] = {"debug", "info", "warn", "error"};
    if (w->is_quiet || effect->level == EFFECT_DEBUG || !is_wanted(w, effect->line)) {
        return;
    }
    print_format(&w->out, "%" PRId64 " ", w->now_ms);
    if (node != w->leader) {
        print_format(&w->out, "%s: ", w->nodes[node].name);
    }
    print_format(&w->out, "log %s ", levels[effect->level]);
    names_shrink(w->names, span_from_cstr(effect->line), &w->out);
    print_format(&w->out, "\n");
}

/* The job runs at once, unless the script holds jobs back. */
static void push_job(struct world *w, int node, struct job *job)
{
    ensure(w->jobs_count < WORLD_JOBS_MAX);
    w->jobs[w->jobs_count++] =
        (struct world_job){.job = job, .node = node, .incarnation = w->nodes[node].incarnation};
}

static void drain(struct world *w, int node)
{
    struct effects *effects = coordinator_effects(w->nodes[node].coordinator);
    struct effect *effect;
    while ((effect = effects_next(effects)) != NULL) {
        if (effect->kind == EFFECT_PROPOSE && w->reject != 0) {
            bool is_full = w->reject == 1;
            uint64_t number = effect->number;
            w->reject = 0;
            coordinator_proposal_rejected(w->nodes[node].coordinator, number, is_full, w->now_ms);
            continue;
        }
        switch (effect->kind) {
            case EFFECT_RESPONSE:
                handle_response(w, effect);
                break;
            case EFFECT_PROPOSE:
                handle_propose(w, node, effect);
                break;
            case EFFECT_BUILD_RESPONSE:
                abort(); /* these requests are not sliced */
            case EFFECT_COMPUTE:
                push_job(w, node, effect->job);
                break;
            case EFFECT_AUDIT:
                break;
            case EFFECT_LOG:
                handle_log(w, node, effect);
                break;
        }
    }
    effects_reset(effects);
}

static void learn_topics(struct world *w, int node)
{
    const struct state *state = coordinator_state(w->nodes[node].coordinator);
    const struct topic *topic;
    uint64_t at = 0;
    while ((topic = state_next_topic(state, &at)) != NULL) {
        names_add_topic(w->names, topic->name, topic->uuid);
    }
}

static void check_nodes(struct world *w)
{
    uint64_t hash = coordinator_state_hash(w->nodes[0].coordinator);
    /* The check reads the whole state. Behind a long log, it takes every 64th entry. */
    bool is_due = w->log_count < 100 || w->log_count % 64 == 0;
    for (int i = 0; i < WORLD_NODES; i++) {
        if (is_due) {
            coordinator_check(w->nodes[i].coordinator);
        }
        if (coordinator_state_hash(w->nodes[i].coordinator) != hash) {
            world_fail(w, "%s and %s differ at index %zu", w->nodes[0].name, w->nodes[i].name,
                       w->log_count);
        }
    }
}

/* ---- The log ---- */

static int64_t next_stamp(const struct world *w)
{
    int64_t stamp_ms = w->now_ms + w->wall_ahead_ms;
    int64_t last_ms = w->log_count == 0 ? 0 : w->log[w->log_count - 1].applied.stamp_ms;
    return stamp_ms > last_ms ? stamp_ms : last_ms;
}

static void apply_entry(struct world *w, struct world_entry entry)
{
    entry.applied.index = w->batch_index != 0 ? w->batch_index : w->log_count + 1;
    entry.applied.stamp_ms = next_stamp(w);
    entry.applied.records = entry.records.data == NULL ? SPAN_EMPTY : buf_span(&entry.records);
    push(&w->log, &w->log_count, entry);
    for (int i = 0; i < WORLD_NODES; i++) {
        struct applied applied = entry.applied;
        applied.own = entry.proposer == i && entry.incarnation == w->nodes[i].incarnation;
        coordinator_apply(w->nodes[i].coordinator, &applied, w->now_ms);
        learn_topics(w, i); /* before responses name them */
        drain(w, i);
    }
    check_nodes(w);
}

void world_append(struct world *w, struct span records)
{
    struct world_entry entry = {.applied = {.term = w->term}, .proposer = -1};
    buf_append(&entry.records, records.data, records.len);
    apply_entry(w, entry);
}

void world_commit(struct world *w, size_t count)
{
    for (size_t i = 0; i < count && w->held_count > 0; i++) {
        struct world_entry first = w->held[0];
        w->held_count--;
        memmove(w->held, w->held + 1, w->held_count * sizeof *w->held);
        apply_entry(w, first);
    }
}

void world_lose(struct world *w)
{
    for (size_t i = 0; i < w->held_count; i++) {
        buf_close(&w->held[i].records);
    }
    w->held_count = 0;
}

/* ---- Time ---- */

static int64_t wall(const struct world *w)
{
    return w->is_wall_off ? -1 : w->now_ms + w->wall_ahead_ms;
}

static int next_node(const struct world *w, int64_t *due_ms)
{
    int node = -1;
    *due_ms = INT64_MAX;
    for (int i = 0; i < WORLD_NODES; i++) {
        int64_t at_ms = coordinator_next_deadline(w->nodes[i].coordinator);
        if (at_ms < *due_ms) {
            *due_ms = at_ms;
            node = i;
        }
    }
    return node;
}

void world_compute(struct world *w)
{
    size_t count = w->jobs_count;
    for (size_t i = 0; i < count; i++) {
        struct world_job first = w->jobs[0];
        struct world_node *node = &w->nodes[first.node];
        w->jobs_count--;
        memmove(w->jobs, w->jobs + 1, w->jobs_count * sizeof *w->jobs);
        if (node->incarnation != first.incarnation) {
            job_free(first.job);
            continue;
        }
        compute_run(first.job);
        coordinator_computed(node->coordinator, first.job, w->now_ms);
        drain(w, first.node);
    }
}

static void flow(struct world *w)
{
    bool is_busy = true;
    while (is_busy && w->error[0] == 0) {
        is_busy = false;
        if (!w->is_holding && w->held_count > 0) {
            world_commit(w, 1);
            is_busy = true;
        } else if (!w->is_holding_jobs && w->jobs_count > 0) {
            world_compute(w);
            is_busy = true;
        }
    }
}

void world_settle(struct world *w)
{
    for (int i = 0; i < WORLD_NODES; i++) {
        drain(w, i);
    }
    flow(w);
    check_nodes(w);
    world_advance(w, w->now_ms);
}

void world_advance(struct world *w, int64_t to_ms)
{
    for (int count = 0; w->error[0] == 0; count++) {
        int64_t due_ms;
        int node = next_node(w, &due_ms);
        if (node < 0 || due_ms > to_ms) {
            break;
        }
        if (count > WORLD_DEADLINES_MAX) {
            world_fail(w, "%s has a deadline that never ends", w->nodes[node].name);
            return;
        }
        w->now_ms = due_ms > w->now_ms ? due_ms : w->now_ms;
        coordinator_tick(w->nodes[node].coordinator, w->now_ms, wall(w));
        drain(w, node);
        flow(w);
    }
    w->now_ms = to_ms > w->now_ms ? to_ms : w->now_ms;
}

/* ---- Requests ---- */

/* splitmix64 (Vigna): well distributed, and the same in each run. */
static void fill_entropy(struct world *w, uint8_t *entropy, size_t size)
{
    for (size_t i = 0; i < size; i += 8) {
        uint64_t z = w->entropy += UINT64_C(0x9e3779b97f4a7c15);
        z = (z ^ (z >> 30)) * UINT64_C(0xbf58476d1ce4e5b9);
        z = (z ^ (z >> 27)) * UINT64_C(0x94d049bb133111eb);
        z ^= z >> 31;
        memcpy(entropy + i, &z, 8);
    }
}

struct world_request *world_new_request(struct world *w, const char *label, int node)
{
    struct world_request *req = calloc(1, sizeof *req);
    ensure(req != NULL && w->requests_count < WORLD_REQUESTS_MAX);
    arena_init(&req->arena, SIZE_MAX);
    snprintf(req->label, sizeof req->label, "%s", label);
    req->node = node;
    req->incarnation = w->nodes[node].incarnation;
    req->req.arena = &req->arena;
    req->req.client_id = SPAN_LITERAL("client");
    req->req.client_host = SPAN_LITERAL("/127.0.0.1");
    fill_entropy(w, req->req.entropy, sizeof req->req.entropy);
    w->requests =
        memory_grow(w->requests, (int32_t)w->requests_count, sizeof(struct world_request *));
    w->requests[w->requests_count++] = req;
    return req;
}

struct principal *world_principal(struct world *w, struct span name)
{
    static const uint8_t address[] = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 255, 255, 127, 0, 0, 1};
    size_t at = 0;
    while (w->principals[at] != NULL && !span_equal(w->principals[at]->name, name)) {
        ensure(++at < WORLD_PRINCIPALS);
    }
    if (w->principals[at] == NULL) {
        w->principals[at] = principal_new(name, address);
    }
    return w->principals[at];
}

struct world_request *world_find_request(struct world *w, struct span label)
{
    for (size_t i = w->requests_count; i > 0; i--) {
        if (span_equal(label, span_from_cstr(w->requests[i - 1]->label))) {
            return w->requests[i - 1];
        }
    }
    return NULL;
}

static const struct api *move_api(int16_t key)
{
    static const struct api move = {.name = "Move",
                                    .request = offset_sync_request_schema,
                                    .response = offset_sync_response_schema};
    static const struct api txn = {.name = "Move",
                                   .min_version = 9,
                                   .max_version = 9,
                                   .request = offset_commit_request_schema,
                                   .response = offset_sync_response_schema};
    bool is_txn = key == REQUEST_OFFSET_SYNC_TXN_CHECK || key == REQUEST_OFFSET_SYNC_TXN_MARK;
    return is_txn ? &txn : &move;
}

const struct api *world_api(int16_t key)
{
    if (key >= REQUEST_OFFSET_SYNC_COPY && key <= REQUEST_OFFSET_SYNC_START) {
        return move_api(key);
    }
    const struct api *api = api_find(key);
    api = api != NULL ? api : worker_requests_find(key);
    return api != NULL ? api : shard_requests_find(key);
}

/* The request is encoded and decoded in its version, so that the coordinator sees what a client can
 * send. */
void world_send(struct world *w, int node, struct world_request *req)
{
    const struct kafka_schema *schema = world_api(req->req.api_key)->request();
    codec_encode(schema, req->req.api_version, req->req.body, &req->bytes);
    struct reader reader = reader_of(req->bytes.data == NULL ? SPAN_EMPTY : buf_span(&req->bytes));
    void *request = arena_alloc(&req->arena, schema->size);
    enum codec_error error =
        codec_decode(schema, req->req.api_version, &reader, &req->arena, request);
    if (error != CODEC_OK || reader_left(&reader) != 0) {
        world_fail(w, "the request %s does not decode: %s", req->label, codec_error_name(error));
        return;
    }
    req->req.body = request;
    ensure(coordinator_serves(req->req.api_key));
    coordinator_request(w->nodes[node].coordinator, &req->req, w->now_ms);
}

/* ---- Roles ---- */

void world_start(struct world *w)
{
    w->is_started = true;
    for (int i = 0; i < WORLD_NODES; i++) {
        struct world_node *node = &w->nodes[i];
        node->id = (uint64_t)i + 1;
        node->incarnation = 1;
        snprintf(node->name, sizeof node->name, "n%d", i + 1);
        node->coordinator = coordinator_new(&w->limits, node->id);
    }
    w->is_quiet = true;
    world_win(w, 0);
    world_elected(w);
    world_settle(w);
    w->is_quiet = false;
}

static void notify_leader(struct world *w)
{
    for (int i = 0; i < WORLD_NODES; i++) {
        coordinator_leader(w->nodes[i].coordinator, w->leader < 0 ? 0 : w->nodes[w->leader].id,
                           w->term, w->now_ms);
    }
}

void world_depose(struct world *w)
{
    if (w->leader < 0) {
        world_fail(w, "nobody leads");
        return;
    }
    int node = w->leader;
    coordinator_deposed(w->nodes[node].coordinator, w->now_ms);
    drain(w, node);
    w->leader = -1;
    notify_leader(w);
}

void world_win(struct world *w, int node)
{
    if (w->leader >= 0) {
        world_fail(w, "%s leads still", w->nodes[w->leader].name);
        return;
    }
    w->leader = node;
    w->term++;
    coordinator_winning(w->nodes[node].coordinator, w->term, w->now_ms);
    notify_leader(w);
}

void world_elected(struct world *w)
{
    if (w->leader < 0 || w->held_count > 0) {
        world_fail(w, w->leader < 0 ? "nobody won" : "held proposals must be committed or lost");
        return;
    }
    coordinator_elected(w->nodes[w->leader].coordinator, w->term, w->now_ms);
}

/* ---- Snapshots ---- */

static struct coordinator *restore(struct world *w,
                                   uint64_t id,
                                   struct coordinator *from,
                                   void *frozen)
{
    struct buf bytes = BUF_EMPTY;
    struct coordinator *fresh = coordinator_new(&w->limits, id);
    coordinator_encode(frozen, &bytes);
    coordinator_release(from, frozen);
    if (coordinator_restore(fresh, buf_span(&bytes)) != 0) {
        world_fail(w, "a snapshot cannot be restored");
    }
    buf_close(&bytes);
    return fresh;
}

static void replay(struct world *w, struct coordinator *fresh, uint64_t after_index)
{
    for (size_t i = (size_t)after_index; i < w->log_count && w->error[0] == 0; i++) {
        struct applied applied = w->log[i].applied;
        applied.own = false;
        coordinator_apply(fresh, &applied, w->now_ms);
        while (effects_next(coordinator_effects(fresh)) != NULL) {
        }
        effects_reset(coordinator_effects(fresh));
    }
}

static void check_equal(struct world *w, const struct coordinator *fresh, const char *what)
{
    coordinator_check(fresh);
    if (coordinator_state_hash(fresh) != coordinator_state_hash(w->nodes[0].coordinator)) {
        world_fail(w, "%s gives another state", what);
    }
}

void world_restart(struct world *w, int node)
{
    struct coordinator *old = w->nodes[node].coordinator;
    if (w->leader == node) {
        world_fail(w, "%s leads: depose it first", w->nodes[node].name);
        return;
    }
    w->nodes[node].coordinator = restore(w, w->nodes[node].id, old, coordinator_freeze(old));
    w->nodes[node].incarnation++;
    coordinator_free(old);
    notify_leader(w);
}

void world_freeze(struct world *w, int node)
{
    if (w->frozen != NULL) {
        world_fail(w, "a snapshot is under way");
        return;
    }
    w->frozen = coordinator_freeze(w->nodes[node].coordinator);
    w->frozen_node = node;
    w->frozen_index = w->log_count;
}

void world_thaw(struct world *w)
{
    if (w->frozen == NULL) {
        world_fail(w, "there is no snapshot");
        return;
    }
    struct coordinator *fresh = restore(w, 99, w->nodes[w->frozen_node].coordinator, w->frozen);
    w->frozen = NULL;
    replay(w, fresh, w->frozen_index);
    check_equal(w, fresh, "snapshot and log");
    coordinator_free(fresh);
}

static void check_snapshot(struct world *w)
{
    struct coordinator *from = w->nodes[1].coordinator;
    struct coordinator *fresh = restore(w, 99, from, coordinator_freeze(from));
    check_equal(w, fresh, "a snapshot");
    coordinator_free(fresh);
}

static void check_replay(struct world *w)
{
    struct coordinator *fresh = coordinator_new(&w->limits, 99);
    replay(w, fresh, 0);
    check_equal(w, fresh, "the log from its start");
    coordinator_free(fresh);
}

void world_finish(struct world *w)
{
    w->is_quiet = true;
    if (w->leader >= 0) {
        int node = w->leader;
        world_depose(w);
        coordinator_flush(w->nodes[node].coordinator);
        drain(w, node);
    }
    for (size_t i = 0; i < w->requests_count; i++) {
        const struct world_request *req = w->requests[i];
        if (!req->has_response && req->incarnation == w->nodes[req->node].incarnation) {
            world_fail(w, "%s never got a response", req->label);
        }
    }
    for (int i = 0; i < WORLD_NODES; i++) {
        if (coordinator_delayed_requests(w->nodes[i].coordinator) != 0) {
            world_fail(w, "%s has unknown delayed requests", w->nodes[i].name);
        }
    }
    if (w->frozen != NULL) {
        world_thaw(w);
    }
    check_snapshot(w);
    check_replay(w);
}
