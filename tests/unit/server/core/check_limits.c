/* Limits that take thousands of requests to reach, each at its value and one beyond it. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/kafka/api.h"
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/core/state/node.h"
#include "server/core/state/state.h"
#include "tests/unit/server/core/harness.h"

static int responses;
static int16_t last_error;
static char last_id[64];
static size_t last_id_len;
static int last_generation;

static void on_response(struct request *req, const void *response)
{
    responses++;
    switch (req->api_key) {
        case API_JoinGroup: {
            const struct join_group_response *join = response;
            last_error = join->error_code;
            last_generation = join->generation_id;
            last_id_len = join->member_id.len;
            memcpy(last_id, join->member_id.data, last_id_len);
            break;
        }
        case API_Heartbeat:
            last_error = ((const struct heartbeat_response *)response)->error_code;
            break;
        case API_LeaveGroup:
            last_error = ((const struct leave_group_response *)response)->error_code;
            break;
        default:
            abort();
    }
}

/* The requests live until the end. */
static struct arena arena;
static int made;

static struct request *new_call(int16_t key, int16_t version, const void *request)
{
    struct request *req = arena_alloc(&arena, sizeof *req);
    *req = (struct request){
        .api_key = key,
        .api_version = version,
        .body = request,
        .client_id = SPAN_LITERAL("c"),
        .client_host = SPAN_LITERAL("/127.0.0.1"),
        .arena = &arena,
    };
    made++;
    memcpy(req->entropy, &made, sizeof made);
    return req;
}

static void join(struct harness *harness, int16_t version)
{
    struct join_group_request_protocol *protocol = arena_alloc(&arena, sizeof *protocol);
    struct join_group_request *request = arena_alloc(&arena, sizeof *request);
    *protocol = (struct join_group_request_protocol){SPAN_LITERAL("range"), SPAN_LITERAL("x")};
    *request = (struct join_group_request){
        .group_id = SPAN_LITERAL("g"),
        .session_timeout_ms = 1800000,
        .rebalance_timeout_ms = 300000,
        .member_id = SPAN_EMPTY,
        .group_instance_id = SPAN_NULL,
        .protocol_type = SPAN_LITERAL("consumer"),
        .protocols = protocol,
        .protocols_count = 1,
    };
    harness_request(harness, new_call(API_JoinGroup, version, request));
}

static void start(struct harness *harness)
{
    responses = 0;
    arena_init(&arena, SIZE_MAX);
    harness_init(harness, on_response);
}

static void end(struct harness *harness)
{
    harness_close(harness);
    arena_close(&arena);
}

/* Counts issued but unused member ids, including those whose records are in flight. */
static void check_pending(void)
{
    struct harness harness;
    start(&harness);
    for (int i = 0; i < LIMIT_PENDING_MEMBERS; i++) {
        join(&harness, 5);
        if (i % 1000 < 500) {
            harness_commit(&harness);
        }
    }
    ensure(coordinator_counters(harness.core)->limit_group_size == 0);
    int before = responses;
    join(&harness, 5);
    ensure(responses == before + 1 && last_error == KAFKA_GROUP_MAX_SIZE_REACHED);
    ensure(coordinator_counters(harness.core)->limit_group_size == 1);
    harness_commit(&harness);
    ensure(responses == LIMIT_PENDING_MEMBERS + 1 && last_error == KAFKA_MEMBER_ID_REQUIRED);
    end(&harness);
}

/* Requests of a member that the leader has proposed to remove. */
static void check_waiting(void)
{
    struct harness harness;
    start(&harness);
    join(&harness, 3);
    harness_commit(&harness);
    harness_tick(&harness, harness.now_ms + 3000);
    harness_commit(&harness);
    ensure(last_error == 0 && last_generation == 1);
    struct heartbeat_request member_heartbeat = {
        .group_id = SPAN_LITERAL("g"),
        .generation_id = 1,
        .member_id = span_of(last_id, last_id_len),
        .group_instance_id = SPAN_NULL,
    };
    struct leave_group_request leave = {
        .group_id = SPAN_LITERAL("g"),
        .member_id = member_heartbeat.member_id,
    };
    harness_request(&harness, new_call(API_LeaveGroup, 2, &leave));
    responses = 0;
    for (int i = 0; i < LIMIT_WAITING_REQUESTS; i++) {
        harness_request(&harness, new_call(API_Heartbeat, 4, &member_heartbeat));
    }
    ensure(responses == 0 && coordinator_counters(harness.core)->limit_waiting_requests == 0);
    harness_request(&harness, new_call(API_Heartbeat, 4, &member_heartbeat));
    ensure(responses == 1 && last_error == KAFKA_COORDINATOR_NOT_AVAILABLE);
    ensure(coordinator_counters(harness.core)->limit_waiting_requests == 1);
    harness_commit(&harness);
    for (int slice = 1; slice < LIMIT_WAITING_REQUESTS / LIMIT_READY_REQUESTS; slice++) {
        /* The response to LeaveGroup takes one unit of the first tick's budget. */
        ensure(responses == slice * LIMIT_READY_REQUESTS + (slice == 1 ? 1 : 2));
        harness_tick(&harness, harness.now_ms + 1);
    }
    ensure(responses == LIMIT_WAITING_REQUESTS + 2 && last_error == KAFKA_UNKNOWN_MEMBER_ID);
    ensure(coordinator_delayed_requests(harness.core) == 0);
    end(&harness);
}

/* Requests that arrive between an election and the moment when the new leader's barrier is applied.
 */
static void check_loading(void)
{
    struct harness harness;
    start(&harness);
    struct heartbeat_request member_heartbeat = {
        .group_id = SPAN_LITERAL("g"),
        .generation_id = 1,
        .member_id = SPAN_LITERAL("m"),
        .group_instance_id = SPAN_NULL,
    };
    coordinator_suspended(harness.core, harness.now_ms);
    for (int i = 0; i < LIMIT_LOADING_REQUESTS; i++) {
        harness_request(&harness, new_call(API_Heartbeat, 4, &member_heartbeat));
    }
    ensure(responses == 0);
    harness_request(&harness, new_call(API_Heartbeat, 4, &member_heartbeat));
    ensure(responses == 1 && last_error == KAFKA_NOT_COORDINATOR);
    ensure(coordinator_counters(harness.core)->limit_loading_requests == 1);
    harness_commit(&harness);
    harness_tick(&harness, harness.now_ms);
    harness_commit(&harness);
    ensure(responses == LIMIT_LOADING_REQUESTS + 1);
    end(&harness);
}

static int ignored;

static void on_log(const char *line)
{
    ignored += strncmp(line, "node_ignored ", 13) == 0;
}

/* When the coordinator knows as many nodes as it may, it ignores new ones and still takes new
 * registrations of known ones. */
static void check_nodes(void)
{
    struct harness harness;
    struct buf registration = BUF_EMPTY;
    struct node_listener listener = {SPAN_LITERAL("L"), SPAN_LITERAL("host"), 9092, 0, 0};
    struct node node = {.rack = SPAN_NULL, .listeners = &listener, .listeners_count = 1};
    start(&harness);
    harness.log = on_log;
    node_encode_registration(&node, &registration);
    for (uint64_t id = 1; id <= LIMIT_NODES + 1; id++) {
        ensure(ignored == 0);
        harness_registration(&harness, id, buf_span(&registration));
        harness_commit(&harness);
    }
    ensure(ignored == 1);
    const struct state *state = coordinator_state(harness.core);
    ensure(state_node(state, LIMIT_NODES) != NULL && state_node(state, LIMIT_NODES + 1) == NULL);
    listener.port++;
    registration.len = 0;
    node_encode_registration(&node, &registration);
    harness_registration(&harness, 1, buf_span(&registration));
    harness_commit(&harness);
    ensure(ignored == 1 && state_node(state, 1)->listeners[0].port == listener.port);
    harness_registration(&harness, 2, SPAN_EMPTY); /* a departed node frees its slot */
    harness_commit(&harness);
    harness_registration(&harness, LIMIT_NODES + 1, buf_span(&registration));
    harness_commit(&harness);
    ensure(state_node(state, 2) == NULL && state_node(state, LIMIT_NODES + 1) != NULL);
    buf_close(&registration);
    end(&harness);
}

int main(void)
{
    check_nodes();
    check_pending();
    check_waiting();
    check_loading();
    printf("ok\n");
    return 0;
}
