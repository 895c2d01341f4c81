/* A worker that saves cursors, and finishes a shard when it finds the end (stream.h). It ignores
 * its lease, so only the owner epoch keeps its late heartbeats from doing harm. */
#include <inttypes.h>
#include <stdlib.h>

#include "rpc/kafka/errors.h"
#include "server/core/group/worker/worker_requests.h"
#include "tests/simulation/cluster/oracle/oracle.h"
#include "tests/simulation/cluster/oracle/oracle_release.h"
#include "tests/simulation/cluster/streams/stream.h"
#include "tests/simulation/cluster/workers/lossy_rpc.h"

enum { POLL_MS = 400, TIMEOUT_MS = 1000, RETRY_MS = 100, RESTART_MS = 2000 };
enum { IDLE_PER_MILLE = 200, IDLE_MS_MAX = 8000, FAILURES = 2 };
#define ID_PREFIX "feed/s"

static event_fn heartbeat;

static struct span id_of(int shard, struct arena *arena)
{
    char text[TEXT];
    snprintf(text, sizeof text, ID_PREFIX "%d", shard);
    return arena_copy(arena, span_from_cstr(text));
}

static int shard_of(struct span id)
{
    char text[TEXT];
    oracle_text(text, id);
    return (int)strtol(text + strlen(ID_PREFIX), NULL, 10);
}

static void schedule(struct sim *sim, struct stream_reader *reader, int64_t after_ms, event_fn *fn)
{
    events_add(sim, sim->now_ms + after_ms, fn, reader, ++reader->heartbeat);
}

void stream_reader_restart(struct sim *sim, struct stream_reader *reader)
{
    *reader = (struct stream_reader){
        .group = reader->group, .number = ++sim->stream->members, .heartbeat = reader->heartbeat};
    schedule(sim, reader, rng_below(&sim->rng, RESTART_MS), heartbeat);
}

static void try_another(struct sim *sim, void *who, uint64_t tag)
{
    struct stream_reader *reader = who;
    if (tag == reader->heartbeat) {
        reader->machine = (reader->machine + 1) % sim->machines_count;
        heartbeat(sim, reader, tag);
    }
}

/* ---- Responses ---- */

static void check_saved(struct sim *sim,
                        struct stream_reader *reader,
                        const struct worker_heartbeat_response *response)
{
    bool is_rejected[STREAM_SHARDS_MAX] = {false};
    for (int32_t i = 0; i < response->rejected_count; i++) {
        is_rejected[shard_of(response->rejected[i].shard)] = true;
    }
    for (int s = 0; s < sim->stream->shards_count; s++) {
        struct stream_work *work = &reader->work[s];
        if ((work->has_saved || work->position.is_finished) && !is_rejected[s]) {
            stream_oracle_check_saved(sim, s, work);
        }
        if (work->is_released) {
            *work = (struct stream_work){0};
        }
    }
}

/* A new owner may make no progress for a while. Half of those report why. */
static void draw_idleness(struct sim *sim, struct stream_work *work)
{
    if (!sim->stream->has_seals || sim->stage != STAGE_CHAOS) {
        return;
    }
    if (!rng_per_mille(&sim->rng, IDLE_PER_MILLE)) {
        return;
    }
    work->idle_until_ms = sim->now_ms + rng_below(&sim->rng, IDLE_MS_MAX);
    if (rng_per_mille(&sim->rng, 500)) {
        work->symptom = (enum stream_symptom)rng_between(&sim->rng, 1, STREAM_SYMPTOMS - 1);
    }
}

static void apply_assignment(struct sim *sim,
                             struct stream_reader *reader,
                             const struct worker_heartbeat_response *response)
{
    for (int32_t i = 0; i < response->shards_count; i++) {
        const struct worker_offset *given = &response->shards[i];
        int s = shard_of(given->shard);
        if (reader->work[s].epoch != given->owner_epoch) {
            reader->work[s] = (struct stream_work){
                .epoch = given->owner_epoch,
                .position = {.offset = given->offset,
                             .time_ms = given->time_ms,
                             .record = stream_cursor_record(sim, s, given->text)},
            };
            draw_idleness(sim, &reader->work[s]);
            stream_oracle_check_start(sim, s, &reader->work[s]);
        }
    }
    for (int32_t i = 0; i < response->release_count; i++) {
        struct stream_work *work = &reader->work[shard_of(response->release[i].shard)];
        if (work->epoch != response->release[i].owner_epoch) {
            *work = (struct stream_work){.epoch = response->release[i].owner_epoch};
        }
        work->is_released = true;
    }
}

static void on_response(struct sim *sim, void *who, uint64_t tag, const void *body)
{
    struct stream_reader *reader = who;
    const struct worker_heartbeat_response *response = body;
    if (tag != reader->heartbeat) {
        return;
    }
    if (response != NULL && response->error_code == KAFKA_UNKNOWN_MEMBER_ID) {
        stream_reader_restart(sim, reader);
        return;
    }
    if (response == NULL || response->error_code != KAFKA_NONE) {
        schedule(sim, reader, RETRY_MS, try_another);
        return;
    }
    check_saved(sim, reader, response);
    apply_assignment(sim, reader, response);
    reader->version = response->version;
    schedule(sim, reader, rng_below(&sim->rng, RETRY_MS), heartbeat);
}

/* ---- Heartbeats ---- */

/* The end may be found together with the last record, or later. */
static void read_records(struct sim *sim, int shard, struct stream_work *work)
{
    const struct stream_shard *source = &sim->stream->shards[shard];
    struct stream_position *position = &work->position;
    if (!source->is_dropped && position->record < STREAM_RECORDS) {
        position->record = (int)rng_between(&sim->rng, position->record + 1, STREAM_RECORDS);
        position->offset++;
        work->has_saved = true;
    }
    bool is_at_end = source->is_closed && position->record == STREAM_RECORDS;
    if ((is_at_end || source->is_dropped) && rng_per_mille(&sim->rng, 600)) {
        position->is_finished = true;
        stream_oracle_note_finish(sim, shard, work);
    }
}

/* Once the work runs again, this withdraws the report. */
static void report_symptom(struct worker_heartbeat_request *request,
                           struct span shard,
                           const struct stream_work *work,
                           bool is_idle)
{
    switch (work->symptom) {
        case STREAM_LAG:
            request->lag[request->lag_count++] =
                (struct worker_lag){shard, is_idle ? STREAM_RECORDS : 0};
            break;
        case STREAM_TIME_LAG:
            request->time_lag_ms[request->time_lag_ms_count++] =
                (struct worker_lag){shard, is_idle ? IDLE_MS_MAX : 0};
            break;
        case STREAM_HANG:
            if (is_idle) {
                request->stalled[request->stalled_count++] =
                    (struct worker_stall){shard, work->epoch, IDLE_MS_MAX, SPAN_LITERAL("read()")};
            }
            break;
        case STREAM_FAILURE:
            request->failures[request->failures_count++] = (struct worker_failure){
                shard, work->epoch, is_idle ? FAILURES : 0, SPAN_LITERAL("throttled")};
            break;
        default:
            break;
    }
}

static void report(struct sim *sim,
                   struct stream_reader *reader,
                   struct worker_heartbeat_request *request,
                   struct arena *arena)
{
    for (int s = 0; s < sim->stream->shards_count; s++) {
        struct stream_work *work = &reader->work[s];
        if (work->epoch == 0) {
            continue;
        }
        bool is_idle = sim->now_ms < work->idle_until_ms;
        if (!work->is_released && !work->position.is_finished && !is_idle) {
            read_records(sim, s, work);
        }
        struct worker_shard held = {id_of(s, arena), work->epoch};
        report_symptom(request, held.shard, work, is_idle);
        if (work->has_saved) {
            request->offsets[request->offsets_count++] = (struct worker_offset){
                .shard = held.shard,
                .owner_epoch = work->epoch,
                .offset = work->position.offset,
                .time_ms = -1,
                .text = stream_cursor(s, work->position.record, arena),
            };
        }
        if (work->position.is_finished) {
            request->finished[request->finished_count++] = held;
        }
        if (work->is_released) {
            request->released[request->released_count++] = held;
        }
    }
}

static void heartbeat(struct sim *sim, void *who, uint64_t tag)
{
    struct stream_reader *reader = who;
    if (tag != reader->heartbeat || sim->stage == STAGE_END) {
        return;
    }
    char id[TEXT];
    snprintf(id, sizeof id, "r%" PRIu64, reader->number);
    struct span topic = STREAM_TOPIC;
    struct worker_offset offsets[STREAM_SHARDS_MAX];
    struct worker_shard finished[STREAM_SHARDS_MAX];
    struct worker_shard released[STREAM_SHARDS_MAX];
    struct worker_lag lags[STREAM_SHARDS_MAX];
    struct worker_lag time_lags[STREAM_SHARDS_MAX];
    struct worker_stall stalled[STREAM_SHARDS_MAX];
    struct worker_failure failures[STREAM_SHARDS_MAX];
    struct worker_heartbeat_request request = {
        .group_id = stream_group_name(reader->group),
        .member_id = span_from_cstr(id),
        .version = reader->version,
        .topics = &topic,
        .topics_count = 1,
        .session_timeout_ms = STREAM_SESSION_MS,
        .release_timeout_ms = reader->number % 2 == 0 ? STREAM_SESSION_MS : MEMBER_NO_TIMEOUT,
        .capacity = 1,
        .starts_latest = reader->group == STREAM_GROUP_LATEST,
        .offsets = offsets,
        .finished = finished,
        .released = released,
        .lag = lags,
        .time_lag_ms = time_lags,
        .stalled = stalled,
        .failures = failures,
        .wait_ms = POLL_MS,
    };
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    report(sim, reader, &request, &arena);
    oracle_release_sent(sim, &request);
    schedule(sim, reader, TIMEOUT_MS, try_another);
    struct lossy_rpc_params params = {.machine = reader->machine,
                                      .key = WORKER_REQUEST_WorkerHeartbeat,
                                      .done = on_response,
                                      .who = reader,
                                      .tag = reader->heartbeat};
    lossy_rpc_send(sim, params, &request);
    arena_close(&arena);
}
