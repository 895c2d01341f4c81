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

enum {
    /* Up to version 3, a JoinGroup without a member id joins at once. Later ones only get an id. */
    JOIN_VERSION_AT_ONCE = 3,
    JOIN_VERSION_ID_REQUIRED = 5,
    HEARTBEAT_VERSION = 4,
    LEAVE_VERSION = 2,
    FIRST_GENERATION = 1,
    INITIAL_REBALANCE_DELAY_MS = 3000,
};

/* A leading coordinator, and the requests that a test has sent to it. */
struct fixture {
    struct harness harness;
    struct arena arena; /* owns the requests, since the coordinator keeps those that wait */
    int requests_sent;
};

/* What the coordinator has responded and logged. Global, since the callbacks have no context. */
static struct observations {
    int join_responses;
    int heartbeat_responses;
    int leave_responses;
    int16_t last_error;
    int32_t generation;   /* of the last JoinGroup response */
    struct buf member_id; /* likewise */
    int ignored_nodes;
} seen;

static void on_response(struct request *req, const void *response)
{
    switch (req->api_key) {
        case API_JoinGroup: {
            const struct join_group_response *join = response;
            seen.join_responses++;
            seen.last_error = join->error_code;
            seen.generation = join->generation_id;
            seen.member_id.len = 0;
            buf_append(&seen.member_id, join->member_id.data, join->member_id.len);
            break;
        }
        case API_Heartbeat: {
            const struct heartbeat_response *heartbeat = response;
            seen.heartbeat_responses++;
            seen.last_error = heartbeat->error_code;
            break;
        }
        case API_LeaveGroup: {
            const struct leave_group_response *leave = response;
            seen.leave_responses++;
            seen.last_error = leave->error_code;
            break;
        }
        default:
            abort();
    }
}

static void on_log(const char *line)
{
    const char *event = "node_ignored ";
    if (strncmp(line, event, strlen(event)) == 0) {
        seen.ignored_nodes++;
    }
}

static void fixture_init(struct fixture *f)
{
    seen = (struct observations){.member_id = BUF_EMPTY};
    f->requests_sent = 0;
    arena_init(&f->arena, SIZE_MAX);
    harness_init(&f->harness, on_response);
    f->harness.log = on_log;
}

static void fixture_close(struct fixture *f)
{
    harness_close(&f->harness);
    arena_close(&f->arena);
    buf_close(&seen.member_id);
}

static void send_request(struct fixture *f, int16_t api_key, int16_t version, const void *body)
{
    struct request *req = arena_alloc(&f->arena, sizeof *req);
    *req = (struct request){
        .api_key = api_key,
        .api_version = version,
        .body = body,
        .client_id = SPAN_LITERAL("c"),
        .client_host = SPAN_LITERAL("/127.0.0.1"),
        .arena = &f->arena,
    };
    /* A new member's id is made from the entropy, so that must differ between requests. */
    f->requests_sent++;
    memcpy(req->entropy, &f->requests_sent, sizeof f->requests_sent);
    harness_request(&f->harness, req);
}

/* Sends the first JoinGroup of a new member, whose timeouts outlast the test. */
static void send_join(struct fixture *f, int16_t version)
{
    struct join_group_request_protocol *protocol = arena_alloc(&f->arena, sizeof *protocol);
    *protocol = (struct join_group_request_protocol){
        .name = SPAN_LITERAL("range"),
        .metadata = SPAN_LITERAL("x"),
    };
    struct join_group_request *join = arena_alloc(&f->arena, sizeof *join);
    *join = (struct join_group_request){
        .group_id = SPAN_LITERAL("g"),
        .session_timeout_ms = 1800000,
        .rebalance_timeout_ms = 300000,
        .member_id = SPAN_EMPTY,
        .group_instance_id = SPAN_NULL,
        .protocol_type = SPAN_LITERAL("consumer"),
        .protocols = protocol,
        .protocols_count = 1,
    };
    send_request(f, API_JoinGroup, version, join);
}

static void send_heartbeats(struct fixture *f, struct span member_id, int count)
{
    struct heartbeat_request *heartbeat = arena_alloc(&f->arena, sizeof *heartbeat);
    *heartbeat = (struct heartbeat_request){
        .group_id = SPAN_LITERAL("g"),
        .generation_id = FIRST_GENERATION,
        .member_id = member_id,
        .group_instance_id = SPAN_NULL,
    };
    for (int i = 0; i < count; i++) {
        send_request(f, API_Heartbeat, HEARTBEAT_VERSION, heartbeat);
    }
}

static void send_leave(struct fixture *f, struct span member_id)
{
    struct leave_group_request *leave = arena_alloc(&f->arena, sizeof *leave);
    *leave = (struct leave_group_request){.group_id = SPAN_LITERAL("g"), .member_id = member_id};
    send_request(f, API_LeaveGroup, LEAVE_VERSION, leave);
}

/* Returns the id of the only member, which is valid until the next JoinGroup response. */
static struct span form_group_of_one(struct fixture *f)
{
    send_join(f, JOIN_VERSION_AT_ONCE);
    harness_commit(&f->harness);
    harness_tick(&f->harness, f->harness.now_ms + INITIAL_REBALANCE_DELAY_MS);
    harness_commit(&f->harness);
    ensure(seen.last_error == KAFKA_NONE);
    ensure(seen.generation == FIRST_GENERATION);
    return buf_span(&seen.member_id);
}

/* LIMIT_PENDING_MEMBERS bounds the member ids that a group has issued, and nobody has used yet. */
static void check_pending_members(void)
{
    struct fixture f;
    fixture_init(&f);

    /* Ids count even while their records are in flight. So commit only during the first half of
     * each thousand, which leaves the last ids uncommitted. */
    for (int i = 0; i < LIMIT_PENDING_MEMBERS; i++) {
        send_join(&f, JOIN_VERSION_ID_REQUIRED);
        if (i % 1000 < 500) {
            harness_commit(&f.harness);
        }
    }
    ensure(coordinator_counters(f.harness.core)->limit_group_size == 0);

    /* One more is rejected at once. */
    int responses_before = seen.join_responses;
    send_join(&f, JOIN_VERSION_ID_REQUIRED);
    ensure(seen.join_responses == responses_before + 1);
    ensure(seen.last_error == KAFKA_GROUP_MAX_SIZE_REACHED);
    ensure(coordinator_counters(f.harness.core)->limit_group_size == 1);

    /* Those in flight still get their ids. */
    harness_commit(&f.harness);
    ensure(seen.join_responses == LIMIT_PENDING_MEMBERS + 1);
    ensure(seen.last_error == KAFKA_MEMBER_ID_REQUIRED);
    fixture_close(&f);
}

/* While a member's removal is proposed but not committed, its requests wait for the outcome.
 * LIMIT_WAITING_REQUESTS bounds them. */
static void check_waiting_requests(void)
{
    struct fixture f;
    fixture_init(&f);
    struct span member_id = form_group_of_one(&f);
    send_leave(&f, member_id);

    send_heartbeats(&f, member_id, LIMIT_WAITING_REQUESTS);
    ensure(seen.heartbeat_responses == 0);
    ensure(coordinator_counters(f.harness.core)->limit_waiting_requests == 0);

    /* One more is rejected at once. */
    send_heartbeats(&f, member_id, 1);
    ensure(seen.heartbeat_responses == 1);
    ensure(seen.last_error == KAFKA_COORDINATOR_NOT_AVAILABLE);
    ensure(coordinator_counters(f.harness.core)->limit_waiting_requests == 1);

    /* The commit ends the wait. To keep the event loop responsive, it serves only one slice of the
     * requests, and the LeaveGroup is one of them. */
    seen.heartbeat_responses = 0;
    ensure(seen.leave_responses == 0);
    harness_commit(&f.harness);
    ensure(seen.leave_responses == 1);
    ensure(seen.heartbeat_responses == LIMIT_READY_REQUESTS - 1);

    /* Each tick serves the heartbeats up to the end of the next slice. */
    for (int slice = 2; slice <= LIMIT_WAITING_REQUESTS / LIMIT_READY_REQUESTS; slice++) {
        harness_tick(&f.harness, f.harness.now_ms + 1);
        ensure(seen.heartbeat_responses == slice * LIMIT_READY_REQUESTS);
        ensure(seen.leave_responses == 1);
    }
    ensure(seen.heartbeat_responses == LIMIT_WAITING_REQUESTS);
    ensure(seen.last_error == KAFKA_UNKNOWN_MEMBER_ID);
    ensure(coordinator_delayed_requests(f.harness.core) == 0);
    fixture_close(&f);
}

/* Requests wait between an election and the moment when the new leader's barrier is applied.
 * LIMIT_LOADING_REQUESTS bounds them. */
static void check_loading_requests(void)
{
    struct fixture f;
    fixture_init(&f);
    struct span member_id = SPAN_LITERAL("m");
    /* A leader that was suspended needs a new barrier, as after an election. */
    coordinator_suspended(f.harness.core, f.harness.now_ms);

    send_heartbeats(&f, member_id, LIMIT_LOADING_REQUESTS);
    ensure(seen.heartbeat_responses == 0);

    /* One more is rejected at once. */
    send_heartbeats(&f, member_id, 1);
    ensure(seen.heartbeat_responses == 1);
    ensure(seen.last_error == KAFKA_NOT_COORDINATOR);
    ensure(coordinator_counters(f.harness.core)->limit_loading_requests == 1);

    /* After the barrier, all that have waited get their responses. */
    harness_commit(&f.harness);
    harness_tick(&f.harness, f.harness.now_ms);
    harness_commit(&f.harness);
    ensure(seen.heartbeat_responses == LIMIT_LOADING_REQUESTS + 1);
    fixture_close(&f);
}

static void register_node(struct fixture *f, uint64_t id, int32_t port)
{
    struct node_listener listener = {
        .name = SPAN_LITERAL("L"),
        .host = SPAN_LITERAL("host"),
        .port = port,
    };
    struct node node = {.rack = SPAN_NULL, .listeners = &listener, .listeners_count = 1};
    struct buf registration = BUF_EMPTY;
    node_encode_registration(&node, &registration);
    harness_registration(&f->harness, id, buf_span(&registration));
    harness_commit(&f->harness);
    buf_close(&registration);
}

static void unregister_node(struct fixture *f, uint64_t id)
{
    harness_registration(&f->harness, id, SPAN_EMPTY);
    harness_commit(&f->harness);
}

/* LIMIT_NODES bounds the nodes whose addresses the coordinator knows. */
static void check_nodes(void)
{
    enum { PORT = 9092, OTHER_PORT = 9093, EXTRA_NODE = LIMIT_NODES + 1 };
    struct fixture f;
    fixture_init(&f);
    const struct state *state = coordinator_state(f.harness.core);

    for (uint64_t id = 1; id <= LIMIT_NODES; id++) {
        register_node(&f, id, PORT);
    }
    ensure(seen.ignored_nodes == 0);

    /* One more is ignored. */
    register_node(&f, EXTRA_NODE, PORT);
    ensure(seen.ignored_nodes == 1);
    ensure(state_node(state, LIMIT_NODES) != NULL);
    ensure(state_node(state, EXTRA_NODE) == NULL);

    /* A known node can still change its address. */
    register_node(&f, 1, OTHER_PORT);
    ensure(seen.ignored_nodes == 1);
    ensure(state_node(state, 1)->listeners[0].port == OTHER_PORT);

    /* A node that leaves makes room for another. */
    unregister_node(&f, 2);
    register_node(&f, EXTRA_NODE, OTHER_PORT);
    ensure(state_node(state, 2) == NULL);
    ensure(state_node(state, EXTRA_NODE) != NULL);
    fixture_close(&f);
}

int main(void)
{
    check_pending_members();
    check_waiting_requests();
    check_loading_requests();
    check_nodes();
    printf("ok\n");
    return 0;
}
