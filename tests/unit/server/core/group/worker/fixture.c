#include "tests/unit/server/core/group/worker/fixture.h"

#include <stdio.h>

#include "rpc/base/ensure.h"
#include "rpc/kafka/codec.h"
#include "server/core/containers/hash.h"
#include "server/core/request/coordinator_private.h"

struct fixture fixture;
static struct fair_share_holder other_groups[LIMIT_FAILURES];

static void on_response(struct request *req, const void *response)
{
    ((struct fixture_request *)req)->response = response;
    fixture.responses++;
}

void fixture_init(void)
{
    fixture = (struct fixture){0};
    memset(fixture.owner, -1, sizeof fixture.owner);
    arena_init(&fixture.arena, SIZE_MAX);
    harness_init(&fixture.harness, on_response);
}

void fixture_close(void)
{
    for (int32_t i = 0; i < LIMIT_FAILURES; i++) {
        fair_share_remove(&fixture.harness.core->failures, &other_groups[i]);
    }
    harness_close(&fixture.harness);
    arena_close(&fixture.arena);
}

/* ---- Requests ---- */

void fixture_wait(int64_t ms)
{
    int64_t end_ms = fixture.harness.now_ms + ms;
    do {
        harness_commit(&fixture.harness);
        int64_t next_ms = coordinator_next_deadline(fixture.harness.core);
        next_ms = next_ms < fixture.harness.now_ms ? fixture.harness.now_ms : next_ms;
        harness_tick(&fixture.harness, next_ms < end_ms ? next_ms : end_ms);
    } while (fixture.harness.now_ms < end_ms || fixture.harness.waiting_count > 0);
}

const void **fixture_begin(int16_t key, int16_t version, const void *request)
{
    struct fixture_request *made = arena_alloc(&fixture.arena, sizeof *made);
    made->req = (struct request){.api_key = key,
                                 .api_version = version,
                                 .body = request,
                                 .client_id = SPAN_LITERAL("fixture"),
                                 .client_host = SPAN_LITERAL("/127.0.0.1"),
                                 .principal = fixture.principal,
                                 .arena = &fixture.arena};
    memcpy(made->req.entropy, &fixture.responses,
           sizeof fixture.responses); /* distinct topic ids */
    harness_request(&fixture.harness, &made->req);
    return &made->response;
}

const void *fixture_request(int16_t key, int16_t version, const void *request)
{
    const void **response = fixture_begin(key, version, request);
    for (int64_t waited_ms = 0; *response == NULL; waited_ms++) {
        ensure(waited_ms < MINUTE_MS);
        fixture_wait(waited_ms > 0);
    }
    return *response;
}

static struct span numbered(const char *prefix, int32_t number)
{
    char text[32];
    snprintf(text, sizeof text, "%s%d", prefix, number);
    return arena_copy(&fixture.arena, span_from_cstr(text));
}

struct span *fixture_names(int32_t first, int32_t count)
{
    struct span *names = arena_alloc(&fixture.arena, (size_t)count * sizeof *names);
    for (int32_t i = 0; i < count; i++) {
        names[i] = numbered("s", first + i);
    }
    return names;
}

int32_t fixture_shard_number(struct span id)
{
    int32_t number = 0;
    for (size_t i = strlen("t/s"); i < id.len; i++) {
        number = 10 * number + id.data[i] - '0';
    }
    return number;
}

const struct shard_names_response *fixture_create(int32_t first, int32_t count, int32_t weight)
{
    struct shard_names_request request = {.topic = SPAN_LITERAL("t"),
                                          .create = fixture_names(first, count),
                                          .create_count = count,
                                          .weight = weight};
    return fixture_request(SHARD_REQUEST_ShardNames, 0, &request);
}

void fixture_create_long(int32_t count, size_t name_bytes)
{
    struct span *names = fixture_names(0, count);
    for (int32_t i = 0; i < count; i++) {
        uint8_t *name = arena_alloc_raw(&fixture.arena, name_bytes);
        memset(name, 'x', name_bytes);
        memcpy(name, names[i].data, names[i].len);
        names[i] = span_of(name, name_bytes);
    }
    struct shard_names_request request = {
        .topic = SPAN_LITERAL("t"), .create = names, .create_count = count, .weight = -1};
    fixture_request(SHARD_REQUEST_ShardNames, 0, &request);
}

void fixture_policy(struct group_policy_request request)
{
    request.group_id = SPAN_LITERAL("g");
    request.wall_ms = fixture.harness.now_ms;
    const struct group_policy_response *response =
        fixture_request(SHARD_REQUEST_GroupPolicy, 0, &request);
    ensure(response->error_code == 0);
}

void fixture_set(enum group_setting setting, int32_t value)
{
    struct group_policy_request_setting change = {(int32_t)setting, value};
    fixture_policy((struct group_policy_request){
        .kind = POLICY_SETTING, .settings = &change, .settings_count = 1});
}

/* ---- Workers ---- */

static void report(int worker, struct worker_heartbeat_request *request)
{
    static struct worker_load loads[FIXTURE_SHARDS];
    static uint64_t draws;
    request->load = loads;
    for (int32_t i = 0; i < FIXTURE_SHARDS && fixture.load[i] > 0; i++) {
        if (fixture.owner[i] == worker) {
            int noise = ((int)(hash_of_id(draws++) % 2001) - 1000) * fixture.noise_percent / 100;
            loads[request->load_count++] = (struct worker_load){
                numbered("t/s", i), (int64_t)(fixture.load[i] * (1000 + noise))};
        }
    }
}

static void report_failures(int worker, struct worker_heartbeat_request *request)
{
    static struct worker_failure failures[FIXTURE_SHARDS];
    int32_t count = fixture.workers[worker].failures;
    request->failures = failures;
    for (int32_t i = 0; i < FIXTURE_SHARDS && count > 0; i++) {
        if (fixture.owner[i] == worker) {
            failures[request->failures_count++] = (struct worker_failure){
                numbered("t/s", i), fixture.owner_epoch[i], count, SPAN_LITERAL("failed")};
        }
    }
}

static void take(int worker, struct span id, int64_t owner_epoch)
{
    int32_t shard = fixture_shard_number(id);
    if (fixture.owner[shard] >= 0 && fixture.owner[shard] != worker) {
        fixture.moves++;
        fixture.moved_ms[shard] = fixture.harness.now_ms;
    }
    fixture.owner[shard] = worker;
    fixture.owner_epoch[shard] = owner_epoch;
}

static void send_heartbeat(int worker)
{
    struct span topic = SPAN_LITERAL("t");
    struct worker_heartbeat_request request;
    codec_set_defaults(worker_heartbeat_request_schema(), &request);
    request.group_id = SPAN_LITERAL("g");
    request.member_id = span_of(&"ABCDEFGH"[worker], 1);
    request.name = fixture.workers[worker].is_named ? request.member_id : request.name;
    request.topics = &topic;
    request.topics_count = 1;
    request.session_timeout_ms = MINUTE_MS;
    request.capacity = fixture.workers[worker].capacity < 0 ? 0 : fixture.workers[worker].capacity;
    request.draining = fixture.workers[worker].is_draining;
    request.wall_ms = fixture.harness.now_ms;
    request.wait_ms = 0;
    report(worker, &request);
    report_failures(worker, &request);
    do {
        request.version = fixture.workers[worker].version;
        const struct worker_heartbeat_response *response =
            fixture_request(WORKER_REQUEST_WorkerHeartbeat, 0, &request);
        ensure(response->error_code == 0);
        fixture.workers[worker].version = response->version;
        fixture.workers[worker].is_drained = response->drained;
        for (int32_t i = 0; i < response->shards_count; i++) {
            take(worker, response->shards[i].shard, response->shards[i].owner_epoch);
        }
        request.released = response->release;
        request.released_count = response->release_count;
    } while (request.released_count > 0);
}

void fixture_heartbeat(void)
{
    for (int i = 0; i < FIXTURE_WORKERS; i++) {
        if (fixture.workers[i].capacity != 0) {
            send_heartbeat(i);
        }
    }
    arena_reset(&fixture.arena, 1 << 16);
}

void fixture_work(int64_t ms)
{
    for (; ms > 0; ms -= 10000) {
        fixture_wait(10000);
        fixture_heartbeat();
    }
}

void fixture_add_workers(int count, int32_t capacity)
{
    for (int i = 0; count > 0; i++) {
        if (fixture.workers[i].version == 0) {
            fixture.workers[i].capacity = capacity;
            count--;
        }
    }
    for (int i = 0; i < 3; i++) {
        fixture_heartbeat();
        fixture_wait(100);
    }
}

void fixture_add_failing_groups(int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        fair_share_add_request(&fixture.harness.core->failures, &other_groups[i], 0);
    }
}
