/* The ready queue responds to each waiting request exactly once and in order, and no input exceeds
 * its budget. */
#include <stdio.h>

#include "rpc/base/ensure.h"
#include "rpc/kafka/api.h"
#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/group/worker/worker_heartbeat.h"
#include "server/core/request/response.h"
#include "tests/unit/server/core/harness.h"

enum { BUDGET = LIMIT_READY_REQUESTS, CALLS = 3 * BUDGET + 1, LONG_MS = 1800000 };

static struct harness harness;
static struct arena arena;
static struct request *last;
static int64_t version;
static uint64_t decided;
static int32_t rejected, served, looks;

static void on_response(struct request *req, const void *response)
{
    const struct worker_heartbeat_response *member_heartbeat = response;
    int16_t error = req->api_key == API_JoinGroup
                        ? ((const struct join_group_response *)response)->error_code
                        : member_heartbeat->error_code;
    version = req->api_key == API_JoinGroup ? 0 : member_heartbeat->version;
    ensure(error == KAFKA_NONE || error == KAFKA_NOT_COORDINATOR ||
           harness.now_ms >= req->arrived_ms + LIMIT_PROPOSAL_TIMEOUT_MS);
    *(error == KAFKA_NONE ? &served : &rejected) += 1;
}

static void send_request(int16_t api_key, const void *request, size_t size)
{
    static uint64_t number;
    last = arena_alloc(&arena, sizeof *last);
    *last = (struct request){.api_key = api_key,
                             .api_version = 3,
                             .body = memcpy(arena_alloc(&arena, size), request, size),
                             .client_id = SPAN_LITERAL("c"),
                             .client_host = SPAN_LITERAL("/h"),
                             .arena = &arena};
    number++;
    memcpy(last->entropy, &number, sizeof number);
    harness_request(&harness, last);
}

static struct span name_of(int32_t number)
{
    char text[16];
    snprintf(text, sizeof text, "n%d", number);
    return arena_copy(&arena, span_from_cstr(text));
}

/* The entry is another leader's. */
static void apply(enum record_type type, const void *record)
{
    struct buf records = BUF_EMPTY;
    record_append(&records, type, record);
    struct applied applied = {.index = ++harness.index, .term = 1, .records = buf_span(&records)};
    coordinator_apply(harness.core, &applied, harness.now_ms);
    buf_close(&records);
}

static void begin(void)
{
    harness_init(&harness, on_response);
    rejected = served = 0;
    decided = 0;
}

/* Carries out the effects of an input. Returns how many requests it has completed. */
static int32_t count_responses(void)
{
    int32_t before = rejected + served;
    harness_drain(&harness);
    coordinator_check(harness.core);
    return rejected + served - before;
}

static int32_t tick(void)
{
    ensure(coordinator_next_deadline(harness.core) <= harness.now_ms);
    coordinator_tick(harness.core, harness.now_ms, harness.now_ms);
    return count_responses();
}

/* ---- Where requests wait ---- */

static void join(int32_t group)
{
    static struct join_group_request_protocol protocol;
    protocol = (struct join_group_request_protocol){SPAN_LITERAL("range"), SPAN_EMPTY};
    struct join_group_request request = {.group_id = name_of(group),
                                         .session_timeout_ms = LONG_MS,
                                         .rebalance_timeout_ms = LONG_MS,
                                         .member_id = SPAN_EMPTY,
                                         .protocol_type = SPAN_LITERAL("consumer"),
                                         .protocols = &protocol,
                                         .protocols_count = 1};
    send_request(API_JoinGroup, &request, sizeof request);
}

static void in_one_group(void)
{
    for (int32_t i = 0; i < CALLS; i++) {
        join(0);
        harness_commit(&harness);
    }
}

static void in_many_groups(void)
{
    for (int32_t i = 0; i < CALLS; i++) {
        join(i);
        harness_commit(&harness);
    }
}

static void in_proposals(void)
{
    for (int32_t i = 0; i < CALLS; i++) {
        join(i);
    }
}

static void for_the_barrier(void)
{
    coordinator_suspended(harness.core, harness.now_ms);
    in_proposals();
}

static void for_updates(void)
{
    static struct span topic;
    static int64_t versions[CALLS];
    struct worker_heartbeat_request request;
    topic = SPAN_LITERAL("t");
    apply(RECORD_TOPIC_CREATED,
          &(struct record_topic_created){.name = topic, .uuid = {{7}}, .partitions = 1});
    codec_set_defaults(worker_heartbeat_request_schema(), &request);
    request.group_id = name_of(0);
    request.topics = &topic;
    request.topics_count = 1;
    request.session_timeout_ms = LONG_MS;
    for (int32_t i = 0; i < 3 * CALLS; i++) {
        bool waits = i >= 2 * CALLS;
        request.member_id = name_of(i % CALLS);
        request.version = i < CALLS ? 0 : versions[i % CALLS];
        request.wait_ms = waits ? 2000 : 0;
        send_request(WORKER_REQUEST_WorkerHeartbeat, &request, sizeof request);
        for (harness_commit(&harness); !waits && served <= i; harness_commit(&harness)) {
            harness_tick(&harness, harness.now_ms + 1);
        }
        versions[i % CALLS] = version;
    }
}

/* ---- Checks ---- */

static void check_redirect(void (*delay)(void), void (*input)(struct coordinator *, int64_t))
{
    begin();
    delay();
    ensure(coordinator_delayed_requests(harness.core) == CALLS);
    ready_renew_budget(harness.core);
    input(harness.core, harness.now_ms);
    ensure(count_responses() == BUDGET);
    coordinator_disconnected(harness.core, last, harness.now_ms);
    ensure(count_responses() == 0);
    ensure(tick() == BUDGET && tick() == BUDGET && tick() == 1);
    ensure(rejected == CALLS && coordinator_delayed_requests(harness.core) == 0);
    harness_close(&harness);
}

static void check_expiry(void (*delay)(void))
{
    begin();
    delay();
    harness.now_ms += LIMIT_PROPOSAL_TIMEOUT_MS;
    int32_t first = tick();
    ensure(first > 0 && first <= BUDGET);
    harness_tick(&harness, harness.now_ms);
    ensure(rejected == CALLS);
    harness_close(&harness);
}

static void record_decided(struct coordinator *c, struct request *req)
{
    ensure(req->sequence == decided++); /* no request overtakes another */
    respond_ok(c, req);
}

static void record_due(void *ctx, struct deadline *deadline)
{
    (void)ctx;
    (void)deadline;
    ensure(coordinator_delayed_requests(harness.core) == 0);
    looks++;
}

static void join_noted(void)
{
    static struct request_handler recording;
    join(0);
    recording = *last->handler;
    recording.handle = record_decided;
    last->handler = &recording;
}

static void check_flush(void (*delay)(void))
{
    begin();
    delay();
    harness_depose(&harness);
    coordinator_flush(harness.core);
    harness_drain(&harness);
    ensure(rejected == CALLS);
    harness_close(&harness);
}

/* The generation is committed, so its responses stay valid after the node is deposed. */
static void check_queued_responses(void)
{
    begin();
    in_one_group();
    while (harness.waiting_count == 0) {
        harness_tick(&harness, harness.now_ms + 10);
    }
    harness_commit(&harness);
    harness_depose(&harness);
    ensure(served > 0 && served <= BUDGET + 1 && tick() == BUDGET);
    harness_tick(&harness, harness.now_ms);
    ensure(served == CALLS);
    harness_close(&harness);
}

/* The leader pauses, requests arrive, and it resumes. */
static void queue_undecided(void)
{
    begin();
    coordinator_suspended(harness.core, harness.now_ms);
    for (int32_t i = 0; i < CALLS; i++) {
        join_noted();
    }
    harness_commit(&harness);
    ensure(served == BUDGET);
}

/* A new request queues behind the others, and no session expires before all are decided. */
static void check_order(void)
{
    struct deadline expiry;
    queue_undecided();
    deadline_init(&expiry, record_due);
    deadline_set(&harness.core->deadlines, &expiry, harness.now_ms);
    ensure(tick() == BUDGET);
    join_noted();
    ensure(served == 2 * BUDGET + 2);
    harness_tick(&harness, harness.now_ms + LIMIT_PROPOSAL_TIMEOUT_MS);
    ensure(served == CALLS + 1 && looks == 1);
    harness_close(&harness);
}

/* Some requests go back to wait for the barrier, while later ones are still queued. */
static void check_order_after_second_pause(void)
{
    queue_undecided();
    coordinator_suspended(harness.core, harness.now_ms);
    ensure(tick() == 0);
    join_noted();
    harness_commit(&harness);
    harness_tick(&harness, harness.now_ms);
    ensure(served == CALLS + 1);
    harness_close(&harness);
}

/* No request of one term is decided in the next. */
static void check_new_term(void)
{
    queue_undecided();
    coordinator_elected(harness.core, harness.core->term + 1, harness.now_ms);
    harness_tick(&harness, harness.now_ms);
    ensure(served == BUDGET && rejected == CALLS - BUDGET);
    harness_close(&harness);
}

int main(void)
{
    void (*const places[])(void) = {in_one_group, in_many_groups, for_the_barrier, for_updates};
    arena_init(&arena, SIZE_MAX);
    for (size_t i = 0; i < sizeof places / sizeof places[0]; i++) {
        check_redirect(places[i], coordinator_deposed);
        check_redirect(places[i], coordinator_stopping);
        check_flush(places[i]);
    }
    check_redirect(in_proposals, coordinator_deposed);
    check_queued_responses();
    check_expiry(for_the_barrier);
    check_expiry(in_proposals);
    check_order();
    check_order_after_second_pause();
    check_new_term();
    arena_close(&arena);
    puts("pass");
    return 0;
}
