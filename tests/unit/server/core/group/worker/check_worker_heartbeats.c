/* What transcripts of workers cannot show: many workers, many shards, allocations, and a restore.
 * The argument is the number of idle workers. */
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "rpc/base/ensure.h"
#include "rpc/base/yield.h"
#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/worker/departed.h"
#include "server/core/group/worker/shard_id.h"
#include "server/core/group/worker/worker_heartbeat.h"
#include "server/core/state/group/group_policy.h"
#include "server/core/state/records/record.h"
#include "server/core/state/restore_fence.h"
#include "server/core/state/state.h"
#include "server/core/topics/shard_requests.h"
#include "tests/unit/server/core/allocations.h"
#include "tests/unit/server/core/harness.h"

enum { SESSION_MS = 10000 };

struct worker {
    struct request req;
    struct arena arena;
    char id[16];
    bool is_sliced;
    struct worker_heartbeat_request request;
    const struct worker_heartbeat_response *last_response; /* NULL: its heartbeat is waiting */
};

static struct harness harness;
static struct worker *workers;
static int workers_count;
static struct span topics[LIMIT_WORKER_TOPICS + 1];

static void on_response(struct request *req, const void *response)
{
    struct worker *worker = (struct worker *)(void *)req;
    if (req->api_key == WORKER_REQUEST_WorkerHeartbeat) {
        worker->last_response = response;
        worker->request.version = worker->last_response->version;
    }
}

static void send_request(struct worker *worker, int16_t key, const void *request)
{
    arena_reset(&worker->arena, SIZE_MAX);
    worker->last_response = NULL;
    worker->req = (struct request){.api_key = key,
                                   .body = request,
                                   .arena = &worker->arena,
                                   .is_sliced = worker->is_sliced,
                                   .client_id = SPAN_EMPTY,
                                   .client_host = SPAN_EMPTY};
    harness_request(&harness, &worker->req);
}

static const struct worker_heartbeat_response *await(const struct worker *worker)
{
    for (harness_commit(&harness); worker->last_response == NULL; harness_commit(&harness)) {
        harness_tick(&harness, harness.now_ms + 1);
    }
    return worker->last_response;
}

static const struct worker_heartbeat_response *send_heartbeat(struct worker *worker)
{
    send_request(worker, WORKER_REQUEST_WorkerHeartbeat, &worker->request);
    return await(worker);
}

static void heartbeat_all(void)
{
    for (int i = 0; i < workers_count; i++) {
        send_request(&workers[i], WORKER_REQUEST_WorkerHeartbeat, &workers[i].request);
    }
    for (int i = 0; i < workers_count; i++) {
        ensure(await(&workers[i])->error_code == KAFKA_NONE);
    }
}

static void apply(enum record_type type, const void *record)
{
    struct buf records = BUF_EMPTY;
    record_append(&records, type, record);
    coordinator_apply(
        harness.core,
        &(struct applied){.index = ++harness.index, .term = 1, .records = buf_span(&records)},
        harness.now_ms);
    buf_close(&records);
}

static void begin(int count, int32_t shards)
{
    harness_init(&harness, on_response);
    apply(RECORD_TOPIC_CREATED,
          &(struct record_topic_created){.name = topics[0], .uuid = {{7}}, .partitions = shards});
    workers_count = count;
    workers = calloc((size_t)count, sizeof *workers);
    ensure(workers != NULL);
    for (int i = 0; i < count; i++) {
        struct worker_heartbeat_request *request = &workers[i].request;
        arena_init(&workers[i].arena, SIZE_MAX);
        snprintf(workers[i].id, sizeof workers[i].id, "w%d", i);
        codec_set_defaults(worker_heartbeat_request_schema(), request);
        request->group_id = SPAN_LITERAL("g");
        request->member_id = span_from_cstr(workers[i].id);
        request->topics = topics;
        request->topics_count = 1;
    }
}

static void end(void)
{
    harness_close(&harness);
    for (int i = 0; i < workers_count; i++) {
        arena_close(&workers[i].arena);
    }
    free(workers);
}

static double ms_since(clock_t began)
{
    return (double)(clock() - began) * 1000 / CLOCKS_PER_SEC;
}

/* The heartbeats are staggered, as in production. */
static void idle_round(void)
{
    for (int i = 0; i < workers_count; i++) {
        send_request(&workers[i], WORKER_REQUEST_WorkerHeartbeat, &workers[i].request);
        if (i % 10 == 0) {
            harness_tick(&harness, harness.now_ms + 1);
        }
    }
    for (int i = 0; i < workers_count; i++) {
        ensure(await(&workers[i])->valid_ms > 0 && !workers[i].last_response->has_shards);
    }
}

static void check_idle(int count)
{
    begin(count, 1);
    heartbeat_all();
    idle_round();
    uint64_t index = harness.index, allocations = allocations_made();
    clock_t began = clock();
    idle_round();
    /* All share one read barrier, which needs no entry. It allocates a proposal, and at most one
     * list of requests. */
    ensure(harness.index == index && allocations_made() <= allocations + 2);
    printf("an idle heartbeat of %d workers: %.2f us\n", count, ms_since(began) * 1000 / count);

    /* One leaves. That takes its removal and a target, and no record of any other. */
    index = harness.index;
    struct worker *last = &workers[--workers_count];
    struct worker_leave_request leave = {.group_id = SPAN_LITERAL("g"),
                                         .member_id = last->request.member_id};
    send_request(last, WORKER_REQUEST_WorkerLeave, &leave);
    idle_round();
    idle_round();
    ensure(harness.index == index + 2);
    workers_count++;
    end();
}

/* Sends heartbeats until the worker has received each shard exactly once. */
static void gain_all(struct worker *worker)
{
    bool *is_reported = calloc(LIMIT_PARTITIONS, sizeof *is_reported);
    ensure(is_reported != NULL);
    for (int i = 0; i < LIMIT_PARTITIONS / LIMIT_HEARTBEAT_SHARDS; i++) {
        int64_t since = worker->request.version;
        const struct worker_heartbeat_response *last_response = send_heartbeat(worker);
        ensure(last_response->since == since &&
               last_response->shards_count == LIMIT_HEARTBEAT_SHARDS);
        for (int32_t k = 0; k < last_response->shards_count; k++) {
            int number = 0;
            for (size_t at = strlen("t/"); at < last_response->shards[k].shard.len; at++) {
                number = 10 * number + last_response->shards[k].shard.data[at] - '0';
            }
            ensure(!is_reported[number]);
            is_reported[number] = true;
        }
    }
    free(is_reported);
}

static void check_many_shards(void)
{
    begin(2, LIMIT_PARTITIONS);
    struct worker *a = &workers[0];
    int64_t began_ms = harness.now_ms;
    clock_t began = clock();
    a->request.delta = true;
    gain_all(a);
    ensure(harness.now_ms - began_ms < 1000);
    printf("%d shards gained: %.0f ms of work, %d ms of waits\n", LIMIT_PARTITIONS, ms_since(began),
           (int)(harness.now_ms - began_ms));

    a->request.version = 0;
    a->request.delta = false;
    ensure(send_heartbeat(a)->error_code == KAFKA_INVALID_REQUEST);
    a->request.delta = true;
    gain_all(a);

    /* One change is one shard in the response. */
    a->request.released =
        &(struct worker_shard){SPAN_LITERAL("t/99999"), a->last_response->version};
    a->request.released_count = 1;
    ensure(send_heartbeat(a)->shards_count == 0);
    ensure(send_heartbeat(a)->shards_count == 1);
    ensure(send_heartbeat(&workers[1])->shards_count == 0);
    ensure(send_heartbeat(a)->release_count == LIMIT_HEARTBEAT_SHARDS);
    end();
}

static const struct group *the_group(void)
{
    return state_group(coordinator_state(harness.core), SPAN_LITERAL("g"))->committed;
}

/* The worker releases and regains every second shard, so each shard is a separate range. */
static void split_ranges(struct worker *worker)
{
    static struct worker_shard released[LIMIT_HEARTBEAT_SHARDS];
    static char names[LIMIT_HEARTBEAT_SHARDS][16];
    uint64_t topic = state_topic(coordinator_state(harness.core), topics[0])->id;
    worker->request.released = released;
    worker->request.released_count = LIMIT_HEARTBEAT_SHARDS;
    for (int32_t p = 0; p < LIMIT_PARTITIONS;) {
        for (int32_t i = 0; i < LIMIT_HEARTBEAT_SHARDS; i++, p += 2) {
            snprintf(names[i], sizeof names[i], "t/%d", p);
            released[i] = (struct worker_shard){
                span_from_cstr(names[i]),
                (int64_t)consumer_assigned_range(the_group(), topic, p)->owner_epoch};
        }
        send_heartbeat(worker);
    }
    worker->request.released_count = 0;
    while (consumer_phase(the_group()) != CONSUMER_RECONCILED) {
        send_heartbeat(worker);
    }
    ensure(consumer_count_ranges(the_group()->members[0]) == LIMIT_PARTITIONS);
}

/* A worker with very many ranges gets a second topic. */
static void check_many_ranges(void)
{
    struct span both[] = {topics[0], SPAN_LITERAL("u")};
    begin(1, LIMIT_PARTITIONS);
    workers->request.topics = both;
    workers->request.topics_count = 2;
    workers->request.delta = true;
    gain_all(workers);
    split_ranges(workers);
    apply(RECORD_TOPIC_CREATED,
          &(struct record_topic_created){.name = both[1], .uuid = {{8}}, .partitions = 3});
    const struct worker_heartbeat_response *last_response = send_heartbeat(workers);
    while (last_response->shards_count == 0) {
        last_response = send_heartbeat(workers);
    }
    ensure(last_response->error_code == KAFKA_NONE && last_response->shards_count == 3);
    end();
}

static void check_limits(void)
{
    begin(1, LIMIT_HEARTBEAT_SHARDS + 1);
    workers->request.topics_count = LIMIT_WORKER_TOPICS + 1;
    ensure(send_heartbeat(workers)->error_code == KAFKA_INVALID_REQUEST);
    workers->request.topics_count = LIMIT_WORKER_TOPICS;
    ensure(send_heartbeat(workers)->shards_count == LIMIT_HEARTBEAT_SHARDS);
    ensure(!send_heartbeat(workers)->has_shards);
    workers->request.delta = true;
    ensure(send_heartbeat(workers)->shards_count == 1);
    end();
}

/* The first worker owns [held] shards, and is asked to release them all. Meanwhile it is assigned a
 * second topic with one shard. Returns how many shards it gains before any release. */
static int32_t gain_while_releasing(int32_t held, bool is_delta)
{
    struct span both[] = {topics[0], SPAN_LITERAL("u")};
    begin(2, held);
    workers->request.topics = both;
    workers->request.topics_count = 2;
    workers->request.delta = is_delta;
    workers->request.wait_ms = 0;
    ensure(send_heartbeat(workers)->shards_count == held);

    struct group_policy_request request = {
        .group_id = SPAN_LITERAL("g"), .kind = POLICY_PAUSE, .topics = both, .topics_count = 1};
    send_request(&workers[1], SHARD_REQUEST_GroupPolicy, &request);
    do {
        send_heartbeat(workers);
    } while (workers->last_response->release_count == 0);
    ensure(workers->last_response->release_count == held);

    apply(RECORD_TOPIC_CREATED,
          &(struct record_topic_created){.name = both[1], .uuid = {{8}}, .partitions = 1});
    while (consumer_target_of(the_group()->members[0]).count == 0) {
        send_heartbeat(workers);
    }
    send_heartbeat(workers);
    int64_t gained = assigned_ranges_partitions(consumer_owned(the_group()->members[0]));
    end();
    return (int32_t)gained;
}

/* R24 (worker leases): without `delta`, each response lists all shards that the worker holds. */
static void check_held_shards_fit(void)
{
    ensure(gain_while_releasing(LIMIT_HEARTBEAT_SHARDS - 1, /*is_delta=*/false) == 1);
    ensure(gain_while_releasing(LIMIT_HEARTBEAT_SHARDS, /*is_delta=*/false) == 0);
    ensure(gain_while_releasing(LIMIT_HEARTBEAT_SHARDS, /*is_delta=*/true) == 1);
}

/* A worker gains [held] shards with `delta`, and then leaves without it. */
static int16_t leave_without_delta(int32_t held)
{
    begin(1, held);
    workers->request.delta = true;
    do {
        send_heartbeat(workers);
    } while (consumer_phase(the_group()) != CONSUMER_RECONCILED);
    workers->request.delta = false;
    workers->request.leaving = true;
    int16_t error = send_heartbeat(workers)->error_code;
    end();
    return error;
}

static void check_cut_release_needs_delta(void)
{
    ensure(leave_without_delta(LIMIT_HEARTBEAT_SHARDS) == KAFKA_NONE);
    ensure(leave_without_delta(LIMIT_HEARTBEAT_SHARDS + 1) == KAFKA_INVALID_REQUEST);
}

static void leave_meanwhile(struct yield *yield)
{
    struct worker_leave_request leave = {.group_id = SPAN_LITERAL("g"),
                                         .member_id = SPAN_LITERAL("w0")};
    yield->pause_at = INT64_MAX;
    send_request(&workers[1], WORKER_REQUEST_WorkerLeave, &leave);
    harness_commit(&harness);
}

/* Copying long texts yields, and the worker may leave meanwhile. */
static void check_long_texts(void)
{
    enum { SHARDS = 40 };
    static const char text[4096];
    struct worker_offset progress[SHARDS];
    begin(2, SHARDS);
    memcpy(progress, send_heartbeat(workers)->shards, sizeof progress);
    for (int i = 0; i < SHARDS; i++) {
        progress[i].shard = arena_copy(&workers[1].arena, progress[i].shard);
        progress[i].offset = i;
        progress[i].text = span_of(text, sizeof text);
    }
    workers->request.offsets = progress;
    workers->request.offsets_count = SHARDS;
    workers->request.version = 0;
    const struct worker_offset *last_response = send_heartbeat(workers)->shards;
    for (int i = 0; i < SHARDS; i++) {
        ensure(last_response[i].offset == i && last_response[i].text.len == sizeof text);
    }

    workers->request.version = workers->request.offsets_count = 0;
    send_request(workers, WORKER_REQUEST_WorkerHeartbeat, &workers->request);
    workers->req.is_sliced = true;
    harness_tick(&harness, harness.now_ms + LIMIT_RETELL_MS);
    harness_commit(&harness);
    struct yield yield = {.pause = leave_meanwhile};
    coordinator_response_built(harness.core, &workers->req,
                               coordinator_build_response(harness.core, &workers->req, &yield),
                               harness.now_ms);
    harness_tick(&harness, coordinator_next_deadline(harness.core));
    ensure(workers->last_response->error_code == KAFKA_COORDINATOR_NOT_AVAILABLE);
    end();
}

/* The first and last offsets are rejected. The same heartbeat releases a shard. */
static void check_one_record(int32_t stored)
{
    static struct worker_offset progress[LIMIT_HEARTBEAT_SHARDS];
    int32_t count = stored + 2;
    begin(2, count);
    memcpy(progress, send_heartbeat(workers)->shards, (size_t)count * sizeof *progress);
    for (int i = 0; i < count; i++) {
        progress[i].shard = arena_copy(&workers[1].arena, progress[i].shard);
        progress[i].offset = 5;
        progress[i].owner_epoch += i == 0 || i == count - 1;
    }
    struct worker_shard released = {progress[stored].shard, progress[stored].owner_epoch};
    workers->request.offsets = progress;
    workers->request.offsets_count = count;
    workers->request.released = &released;
    workers->request.released_count = 1;
    workers->request.version = 0; /* a pending update does not end the heartbeat early */
    uint64_t before = coordinator_counters(harness.core)->proposals;
    const struct worker_heartbeat_response *last_response = send_heartbeat(workers);
    ensure(last_response->error_code == KAFKA_NONE && last_response->rejected_count == 2);
    ensure(span_equal(last_response->rejected[0].shard, progress[0].shard));
    ensure(span_equal(last_response->rejected[1].shard, progress[count - 1].shard));
    ensure(state_totals(coordinator_state(harness.core))->offsets == (uint64_t)stored);
    ensure(coordinator_counters(harness.core)->proposals - before == 1);
    end();
}

/* Each list has [count] items, and only its last one changes something. */
static void check_full_lists(int32_t count)
{
    static struct worker_offset progress[LIMIT_HEARTBEAT_SHARDS];
    static struct worker_load loads[LIMIT_HEARTBEAT_SHARDS];
    static struct worker_shard released[LIMIT_HEARTBEAT_SHARDS];
    begin(1, 1);
    struct worker_offset held = send_heartbeat(workers)->shards[0];
    held.shard = SPAN_LITERAL("t/0");
    for (int32_t i = 0; i < count; i++) {
        int64_t epoch = held.owner_epoch + (i < count - 1);
        progress[i] = (struct worker_offset){.shard = held.shard, .owner_epoch = epoch};
        progress[i].offset = 5;
        loads[i] = (struct worker_load){held.shard, i < count - 1 ? -1 : 1000};
        released[i] = (struct worker_shard){held.shard, epoch};
    }
    struct worker_heartbeat_request *request = &workers->request;
    request->offsets = progress;
    request->load = loads;
    request->released = released;
    request->offsets_count = request->load_count = request->released_count = count;
    send_heartbeat(workers);
    ensure(workers->last_response->error_code == KAFKA_NONE &&
           workers->last_response->rejected_count == count - 1);
    const struct group_slot *slot = state_group(coordinator_state(harness.core), request->group_id);
    ensure(slot->committed->offsets.count == 1 &&
           slot->runtime->consumer->balance.loads_valid_until_ms > 0);
    struct shard_id id = shard_id_read(coordinator_state(harness.core), held.shard);
    ensure(shard_id_held(id, slot->committed->members[0], held.owner_epoch) == NULL);
    end();
}

/* A heartbeat hits an exhausted state quota once, however many offsets it has. */
static void check_offsets_over_quota(void)
{
    static struct worker_offset progress[LIMIT_HEARTBEAT_SHARDS];
    begin(1, 1);
    progress[0] = send_heartbeat(workers)->shards[0];
    progress[0].shard = SPAN_LITERAL("t/0");
    progress[0].offset = 5;
    for (int i = 1; i < LIMIT_HEARTBEAT_SHARDS; i++) {
        progress[i] = progress[0];
    }
    struct coordinator_limits limits = *coordinator_limits(harness.core);
    limits.state_bytes_max = 1;
    coordinator_set_limits(harness.core, &limits);
    workers->request.offsets = progress;
    workers->request.offsets_count = LIMIT_HEARTBEAT_SHARDS;
    ensure(send_heartbeat(workers)->rejected_count == LIMIT_HEARTBEAT_SHARDS);
    ensure(coordinator_counters(harness.core)->limit_state_bytes == 1);
    end();
}

static void restore_from_backup(void)
{
    struct buf bytes = BUF_EMPTY;
    struct state *state = state_new();
    void *frozen = coordinator_freeze(harness.core);
    coordinator_encode(frozen, &bytes);
    coordinator_release(harness.core, frozen);
    ensure(state_restore(state, buf_span(&bytes)) == 0 && state_fence(state, 1));
    state_check(state);
    bytes.len = 0;
    frozen = state_freeze(state);
    state_encode(frozen, &bytes);
    state_release(state, frozen);
    harness.index = state_totals(state)->index;
    coordinator_deposed(harness.core, harness.now_ms);
    ensure(coordinator_restore(harness.core, buf_span(&bytes)) == 0);
    coordinator_elected(harness.core, 1, harness.now_ms);
    state_free(state);
    buf_close(&bytes);
}

/* The shard may have had another owner after the backup, so not even a DELETE frees it. */
static void check_restore(void)
{
    begin(2, 1);
    ensure(send_heartbeat(&workers[0])->shards_count == 1);
    restore_from_backup();
    int64_t restored_ms = harness.now_ms;
    ensure(send_heartbeat(&workers[0])->error_code == KAFKA_UNKNOWN_MEMBER_ID);
    struct worker_leave_request leave = {.group_id = SPAN_LITERAL("g"),
                                         .member_id = SPAN_LITERAL("w0")};
    send_request(&workers[0], WORKER_REQUEST_WorkerLeave, &leave);
    while (send_heartbeat(&workers[1])->shards_count == 0) {
        ensure(harness.now_ms < restored_ms + SESSION_MS);
    }
    ensure(harness.now_ms == restored_ms + SESSION_MS);
    ensure(workers[1].last_response->shards->owner_epoch > INT64_C(1) << 40);
    end();
}

/* R24 (worker leases): before its first batch, a restored cluster has the age of its backup. */
static void check_rejoin_before_first_batch(void)
{
    begin(2, 1);
    restore_from_backup();
    workers[1].request.rejoin = true;
    workers[1].request.wall_ms = INT64_C(1800000000000);
    ensure(send_heartbeat(&workers[1])->error_code == KAFKA_INCONSISTENT_CLUSTER_ID);
    end();
}

static void check_joins_evict_no_departed_id(void)
{
    begin(1, 1);
    departed_add(harness.core, SPAN_LITERAL("g"), SPAN_LITERAL("gone"));
    for (int i = 0; i < 20 * LIMIT_DEPARTED; i++) {
        workers[0].request.process = span_of(&i, sizeof i);
        departed_add_process(harness.core, &workers[0].request);
    }
    ensure(departed_has(harness.core, SPAN_LITERAL("g"), SPAN_LITERAL("gone")));
    end();
}

int main(int argc, char **argv)
{
    for (int i = 0; i <= LIMIT_WORKER_TOPICS; i++) {
        topics[i] = SPAN_LITERAL("t");
    }
    check_idle(argc > 1 ? (int)strtol(argv[1], NULL, 10) : 1000);
    check_many_shards();
    check_many_ranges();
    check_limits();
    check_held_shards_fit();
    check_cut_release_needs_delta();
    check_long_texts();
    check_one_record(LIMIT_HEARTBEAT_SHARDS - 2);
    check_full_lists(LIMIT_HEARTBEAT_SHARDS);
    check_offsets_over_quota();
    check_restore();
    check_rejoin_before_first_batch();
    check_joins_evict_no_departed_id();
    return 0;
}
