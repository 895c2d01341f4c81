/* A minimal conforming client of the worker protocol (worker_set.h). */
#include <inttypes.h>

#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "tests/simulation/cluster/oracle/oracle_release.h"
#include "tests/simulation/cluster/workers/lossy_rpc.h"
#include "tests/simulation/cluster/workers/worker_set.h"

enum { RELEASE_MS = 5000, RETRY_MS = 50, PREPARE_MS = 500, SHORT_POLL_MS = 300 };

/* The stop_ms of work that has been asked to stop, and hangs. */
static const int64_t HANGS_MS = INT64_MAX - 1;

static event_fn heartbeat;

struct span worker_member_id(const struct worker *worker, char text[TEXT])
{
    snprintf(text, TEXT, "h%" PRIu64, worker->number);
    return span_from_cstr(text);
}

bool worker_is_processing(const struct sim *sim, const struct worker *worker, int shard)
{
    return sim->now_ms < worker->end_ms && sim->now_ms < worker->owned_shards[shard].stop_ms;
}

bool worker_hangs(const struct sim *sim, const struct worker *worker)
{
    for (int s = 0; s < WORKER_SET_SHARDS; s++) {
        if (worker->owned_shards[s].stop_ms == HANGS_MS && worker_is_processing(sim, worker, s)) {
            return true;
        }
    }
    return false;
}

bool worker_prepares(const struct sim *sim, const struct worker *worker)
{
    if (sim->worker_set->is_stateful) {
        return sim->worker_set->is_uniform || worker->number % 5 != 0;
    }
    return sim->options.has_policies && worker->number % 3 == 0;
}

static void schedule(struct sim *sim, struct worker *worker, int64_t after_ms, event_fn *fn)
{
    events_add(sim, sim->now_ms + after_ms, fn, worker, ++worker->heartbeat);
}

static void begin(struct sim *sim, void *who, uint64_t tag)
{
    struct worker *worker = who;
    if (tag != worker->heartbeat) {
        return;
    }
    worker->number = ++sim->worker_set->members;
    worker->reports_delta = rng_per_mille(&sim->rng, 500);
    worker->has_name = !sim->worker_set->is_uniform && rng_per_mille(&sim->rng, 500);
    worker->is_slow = rng_per_mille(&sim->rng, 150);
    worker->has_release_timeout = rng_per_mille(&sim->rng, 500);
    worker->has_label = sim->worker_set->is_stateful && rng_per_mille(&sim->rng, 400);
    heartbeat(sim, worker, tag);
}

void worker_crash(struct sim *sim, struct worker *worker, bool has_watchdog)
{
    char id[TEXT];
    struct worker_leave_request request = {.group_id = WORKER_SET_GROUP,
                                           .member_id = worker_member_id(worker, id)};
    request.cause = worker->is_leaving ? CAUSE_NONE : CAUSE_CRASH;
    request.restart_timeout_ms = rng_per_mille(&sim->rng, 500) ? sim->options.session_ms : 0;
    sim_trace(sim, "%s ends, watchdog=%d", id, has_watchdog);
    if (has_watchdog) {
        lossy_rpc_send(sim,
                       (struct lossy_rpc_params){.machine = worker->machine,
                                                 .key = WORKER_REQUEST_WorkerLeave},
                       &request);
    }
    *worker = (struct worker){.heartbeat = worker->heartbeat, .machine = worker->machine};
    schedule(sim, worker, rng_below(&sim->rng, WORKER_SET_RESTART_MS), begin);
}

void worker_switch_off(struct sim *sim, struct worker *worker)
{
    worker_crash(sim, worker, true);
    worker->heartbeat++; /* cancels the restart */
}

static void give_up(struct sim *sim, void *who, uint64_t tag)
{
    struct worker *worker = who;
    if (tag == worker->heartbeat) {
        worker_crash(sim, worker, true);
    }
}

static void try_another(struct sim *sim, void *who, uint64_t tag)
{
    struct worker *worker = who;
    if (tag == worker->heartbeat && sim->now_ms >= worker->pinned_ms) {
        worker->machine = (worker->machine + 1) % sim->machines_count;
    }
    heartbeat(sim, worker, tag);
}

/* ---- Responses ---- */

static void check_saved(struct sim *sim,
                        struct worker *worker,
                        const struct worker_heartbeat_response *response)
{
    bool is_rejected[WORKER_SET_SHARDS] = {false};
    for (int32_t i = 0; i < response->rejected_count; i++) {
        is_rejected[worker_set_shard_of(response->rejected[i].shard)] = true;
    }
    for (int s = 0; s < WORKER_SET_SHARDS; s++) {
        struct owned_shard *owned_shard = &worker->owned_shards[s];
        if (owned_shard->epoch != 0 && owned_shard->offset >= 0 && !is_rejected[s]) {
            worker_oracle_check_saved(sim, s, owned_shard);
        }
        if (owned_shard->is_released) {
            *owned_shard = (struct owned_shard){0};
        }
    }
}

/* When work stops that is asked to now. */
static int64_t draw_stop_ms(struct sim *sim, const struct worker *worker)
{
    if (worker->is_stuck) {
        return HANGS_MS;
    }
    if (!worker->is_slow || sim->stage != STAGE_CHAOS) {
        return sim->now_ms + rng_below(&sim->rng, 100);
    }
    if (rng_per_mille(&sim->rng, 300)) {
        return HANGS_MS;
    }
    return sim->now_ms + rng_below(&sim->rng, 3 * RELEASE_MS);
}

static void apply_assignment(struct sim *sim,
                             struct worker *worker,
                             const struct worker_heartbeat_response *response)
{
    bool is_named[WORKER_SET_SHARDS] = {false};
    for (int32_t i = 0; i < response->shards_count; i++) {
        int s = worker_set_shard_of(response->shards[i].shard);
        is_named[s] = true;
        if (worker->owned_shards[s].epoch != response->shards[i].owner_epoch) {
            worker->owned_shards[s] = (struct owned_shard){.epoch = response->shards[i].owner_epoch,
                                                           .offset = response->shards[i].offset,
                                                           .stop_ms = INT64_MAX};
            worker_standby_check_start(sim, worker, s);
            worker_oracle_check_start(sim, s, &worker->owned_shards[s]);
        }
    }
    for (int32_t i = 0; i < response->release_count; i++) {
        int s = worker_set_shard_of(response->release[i].shard);
        is_named[s] = true;
        if (worker->owned_shards[s].epoch != response->release[i].owner_epoch) {
            worker->owned_shards[s] =
                (struct owned_shard){.epoch = response->release[i].owner_epoch, .offset = -1};
        } else if (worker->owned_shards[s].stop_ms == INT64_MAX) {
            worker->owned_shards[s].stop_ms = draw_stop_ms(sim, worker);
        }
    }
    for (int s = 0; s < WORKER_SET_SHARDS && response->has_shards && response->since == 0; s++) {
        if (!is_named[s] && worker_is_processing(sim, worker, s)) {
            sim_fail(sim, "h%" PRIu64 " has lost %.3s within its lease", worker->number,
                     worker_set_shard(s).data);
        }
        worker->owned_shards[s] = is_named[s] ? worker->owned_shards[s] : (struct owned_shard){0};
    }
}

bool worker_has_nothing(const struct worker *worker)
{
    int s = 0;
    while (s < WORKER_SET_SHARDS && worker->owned_shards[s].epoch == 0) {
        s++;
    }
    return s == WORKER_SET_SHARDS;
}

static void on_response(struct sim *sim, void *who, uint64_t tag, const void *response)
{
    struct worker *worker = who;
    const struct worker_heartbeat_response *received = response;
    if (tag != worker->heartbeat) {
        return;
    }
    if (received != NULL && (received->error_code == KAFKA_UNKNOWN_MEMBER_ID ||
                             received->error_code == KAFKA_FENCED_INSTANCE_ID)) {
        schedule(sim, worker, rng_below(&sim->rng, sim->options.session_ms), give_up);
        return;
    }
    if (received == NULL || received->error_code != KAFKA_NONE) {
        schedule(sim, worker, RETRY_MS, try_another);
        return;
    }
    sim_trace(sim,
              "h%" PRIu64 " hears from n%d: sent=%" PRId64 " version=%" PRId64
              " shards=%d release=%d",
              worker->number, worker->machine + 1, worker->sent_ms, received->version,
              received->shards_count, received->release_count);
    check_saved(sim, worker, received);
    apply_assignment(sim, worker, received);
    worker_standby_receive(sim, worker, received);
    worker->version = received->version;
    worker->preparing = 0;
    for (int32_t i = 0; i < received->prepare_count; i++) {
        worker->preparing |= 1U << worker_set_shard_of(received->prepare[i].shard);
    }
    if (worker->is_draining && (received->drained || sim->stage != STAGE_CHAOS)) {
        worker->is_leaving = true;
    }
    worker->end_ms = worker->sent_ms + received->valid_ms;
    worker_oracle_check_owners(sim);
    schedule(sim, worker, 0,
             worker->is_leaving && worker_has_nothing(worker) ? give_up : heartbeat);
}

/* ---- Heartbeats ---- */

static void report_failure(struct sim *sim,
                           struct worker *worker,
                           int shard,
                           struct worker_heartbeat_request *request)
{
    struct owned_shard *owned_shard = &worker->owned_shards[shard];
    bool fails_in_chaos = worker->number % 4 == 0;
    if (worker->is_failing || (fails_in_chaos && sim->stage == STAGE_CHAOS)) {
        owned_shard->failures = max(owned_shard->failures + 1, LIMIT_FAILURE_ATTEMPTS);
        sim->worker_set->failures++;
    } else if (fails_in_chaos || owned_shard->failures > 0) {
        owned_shard->failures = 0;
    } else {
        return;
    }
    request->failures[request->failures_count++] = (struct worker_failure){
        worker_set_shard(shard), owned_shard->epoch, owned_shard->failures, SPAN_LITERAL("failed")};
}

static void report(struct sim *sim, struct worker *worker, struct worker_heartbeat_request *request)
{
    bool is_busy = rng_per_mille(&sim->rng, 400);
    for (int s = 0; s < WORKER_SET_SHARDS; s++) {
        struct owned_shard *owned_shard = &worker->owned_shards[s];
        if (worker_is_processing(sim, worker, s)) {
            owned_shard->offset += is_busy;
            if (sim->worker_set->reports_load) {
                int64_t load =
                    sim->stage == STAGE_CHAOS ? 1000 << (s + sim->now_ms / 20000) % 5 : 1000;
                request->load[request->load_count++] =
                    (struct worker_load){worker_set_shard(s), load};
            }
            report_failure(sim, worker, s, request);
            bool may_stop = sim->stage == STAGE_CHAOS && owned_shard->stop_ms != HANGS_MS;
            bool gives_back = may_stop && rng_per_mille(&sim->rng, 20);
            owned_shard->stop_ms = gives_back ? sim->now_ms : owned_shard->stop_ms;
        }
        if (owned_shard->epoch != 0 && owned_shard->offset >= 0) {
            request->offsets[request->offsets_count++] =
                (struct worker_offset){.shard = worker_set_shard(s),
                                       .owner_epoch = owned_shard->epoch,
                                       .offset = owned_shard->offset,
                                       .time_ms = -1,
                                       .text = SPAN_EMPTY};
        }
        if ((worker->preparing >> s & 1) != 0 && is_busy && !worker->fails_to_prepare) {
            request->ready[request->ready_count++] = worker_set_shard(s);
        }
        owned_shard->is_released = owned_shard->epoch != 0 && owned_shard->stop_ms <= sim->now_ms;
        if (owned_shard->is_released) {
            request->released[request->released_count++] =
                (struct worker_shard){worker_set_shard(s), owned_shard->epoch};
        }
    }
}

static void heartbeat(struct sim *sim, void *who, uint64_t tag)
{
    struct worker *worker = who;
    if (tag != worker->heartbeat) {
        return;
    }
    char id[TEXT];
    struct worker_heartbeat_request request = {
        .group_id = WORKER_SET_GROUP,
        .member_id = worker_member_id(worker, id),
        .version = sim->now_ms < worker->end_ms ? worker->version : 0,
        .process = SPAN_LITERAL("host:1"),
        .failures = (struct worker_failure[WORKER_SET_SHARDS]){{.count = 0}},
        .topics = (struct span[]){worker_set_topic(0), worker_set_topic(WORKER_SET_NAMES)},
        .topics_count = WORKER_SET_TOPICS,
        .session_timeout_ms = sim->options.session_ms,
        .name = worker->has_name ? worker_set_name((int)(worker - sim->worker_set->workers))
                                 : SPAN_EMPTY,
        .capacity = 1,
        .release_timeout_ms = worker->has_release_timeout ? RELEASE_MS : MEMBER_NO_TIMEOUT,
        .offsets = (struct worker_offset[WORKER_SET_SHARDS]){{.offset = 0}},
        .released = (struct worker_shard[WORKER_SET_SHARDS]){{.owner_epoch = 0}},
        .load = (struct worker_load[WORKER_SET_SHARDS]){{.load = 0}},
        .leaving = worker->is_leaving,
        .draining = worker->is_draining,
        .prepare_timeout_ms = worker_prepares(sim, worker) ? PREPARE_MS : 0,
        .labels = worker->has_label ? WORKER_SET_LABEL : SPAN_EMPTY,
        .rack =
            sim->worker_set->is_stateful ? worker_set_name((int)(worker->number % 2)) : SPAN_EMPTY,
        .standby_ready = (struct worker_standby[WORKER_SET_SHARDS]){{.is_ready = false}},
        .standby_fetch = (struct worker_standby[WORKER_SET_SHARDS]){{.is_ready = false}},
        .ready = (struct span[WORKER_SET_SHARDS]){{.len = 0}},
        .wall_ms = sim->wall_ms_max,
        .delta = worker->reports_delta,
        .wait_ms = rng_per_mille(&sim->rng, 200) ? 0
                   : sim->seed % 3 == 0          ? SHORT_POLL_MS
                                                 : -1,
    };
    report(sim, worker, &request);
    worker_standby_send(sim, worker, &request);
    oracle_release_sent(sim, &request);
    bool is_patient = sim->stage == STAGE_CHAOS && rng_per_mille(&sim->rng, 100);
    schedule(sim, worker,
             is_patient ? 2 * request.session_timeout_ms : request.session_timeout_ms / 4 + 200,
             try_another);
    worker->sent_ms = sim->now_ms;
    lossy_rpc_send(sim,
                   (struct lossy_rpc_params){worker->machine, WORKER_REQUEST_WorkerHeartbeat, 0,
                                             on_response, worker, worker->heartbeat},
                   &request);
}
