/* What heartbeats cost: a heartbeat allocates nothing, whatever the size of its group, and members
 * cost no work between their heartbeats. This is a program of its own because it counts all
 * allocations. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/kafka/api.h"
#include "rpc/kafka/schema.h"
#include "server/core/state/security/acl.h"
#include "server/core/state/state.h"
#include "tests/unit/server/core/allocations.h"
#include "tests/unit/server/core/harness.h"

enum { SESSION_MS = 45000, HEARTBEAT_MS = 3000 };

struct worker {
    struct request req;
    struct arena arena;
    char group[16];
    uint8_t member_id[64];
    size_t member_id_len;
    int32_t generation;
};

static struct worker *workers;
static int16_t last_error;
static struct principal *user; /* of all heartbeats */

static void on_response(struct request *req, const void *response)
{
    struct worker *worker = (struct worker *)(void *)req;
    if (req->api_key == API_Heartbeat) {
        last_error = ((const struct heartbeat_response *)response)->error_code;
    } else if (req->api_key == API_JoinGroup) {
        const struct join_group_response *joined = response;
        ensure(joined->error_code == 0 && joined->member_id.len <= sizeof worker->member_id);
        memcpy(worker->member_id, joined->member_id.data, joined->member_id.len);
        worker->member_id_len = joined->member_id.len;
        worker->generation = joined->generation_id;
    }
}

static void join(struct harness *harness, struct worker *worker, int number, int group)
{
    struct join_group_request *request = arena_alloc(&worker->arena, sizeof *request);
    struct join_group_request_protocol *protocol = arena_alloc(&worker->arena, sizeof *protocol);
    snprintf(worker->group, sizeof worker->group, "g%d", group);
    *protocol = (struct join_group_request_protocol){SPAN_LITERAL("range"), SPAN_LITERAL("x")};
    *request = (struct join_group_request){
        .group_id = span_from_cstr(worker->group),
        .session_timeout_ms = SESSION_MS,
        .rebalance_timeout_ms = 300000,
        .member_id = SPAN_EMPTY,
        .protocol_type = SPAN_LITERAL("consumer"),
        .protocols = protocol,
        .protocols_count = 1,
    };
    worker->req = (struct request){
        .api_key = API_JoinGroup,
        .api_version = 3,
        .body = request,
        .client_id = SPAN_LITERAL("c"),
        .client_host = SPAN_LITERAL("/127.0.0.1"),
        .arena = &worker->arena,
    };
    memcpy(worker->req.entropy, &number, sizeof number);
    harness_request(harness, &worker->req);
}

static void send_heartbeat(struct harness *harness, struct worker *worker)
{
    struct heartbeat_request request = {
        .group_id = span_from_cstr(worker->group),
        .generation_id = worker->generation,
        .member_id = span_of(worker->member_id, worker->member_id_len),
    };
    arena_reset(&worker->arena, 4096);
    worker->req = (struct request){.api_key = API_Heartbeat,
                                   .api_version = 4,
                                   .body = &request,
                                   .arena = &worker->arena,
                                   .principal = user};
    last_error = -1;
    harness_request(harness, &worker->req);
    ensure(last_error == 0);
}

/* All members send a heartbeat every three seconds for two minutes, evenly spread. */
static uint64_t send_heartbeats(struct harness *harness, int members)
{
    uint64_t before = allocations_made();
    int64_t start_ms = harness->now_ms;
    for (int64_t n = 0; n < (int64_t)members * (120000 / HEARTBEAT_MS); n++) {
        int64_t at_ms = start_ms + n * HEARTBEAT_MS / members;
        if (at_ms > harness->now_ms) {
            harness_tick(harness, at_ms);
        }
        send_heartbeat(harness, &workers[n % members]);
    }
    return allocations_made() - before;
}

static void turn_rules_on(struct harness *harness)
{
    struct coordinator_limits limits = *coordinator_limits(harness->core);
    struct acl acl = {ACL_GROUP,         ACL_PREFIXED,           ACL_READ,    ACL_ALLOW,
                      SPAN_LITERAL("g"), SPAN_LITERAL("User:a"), ACL_WILDCARD};
    struct buf records = BUF_EMPTY;
    limits.access.is_on = true;
    coordinator_set_limits(harness->core, &limits);
    record_append(&records, RECORD_ACL, &(struct record_acl){ACL_FIELDS(&acl)});
    struct applied applied = {.index = ++harness->index, .term = 1, .records = buf_span(&records)};
    coordinator_apply(harness->core, &applied, harness->now_ms);
    buf_close(&records);
}

/* The clients send no SyncGroup. In CompletingRebalance a heartbeat gets no error, as in Stable,
 * and the deadline of that state is far away. */
static void run(int groups, int members, bool has_rules)
{
    struct harness harness;
    harness_init(&harness, on_response);
    if (has_rules) {
        turn_rules_on(&harness);
    }
    workers = calloc((size_t)members, sizeof *workers);
    for (int i = 0; i < members; i++) {
        arena_init(&workers[i].arena, SIZE_MAX);
        join(&harness, &workers[i], i, i % groups);
        harness_commit(&harness);
    }
    harness_tick(&harness, harness.now_ms + 3000); /* the initial delay */
    harness_commit(&harness);
    send_heartbeats(&harness, members); /* warms up the buffers */
    uint64_t made = send_heartbeats(&harness, members);
    printf("groups=%d members=%d heartbeats=%d allocations=%" PRIu64 "\n", groups, members,
           members * (120000 / HEARTBEAT_MS), made);
    ensure(made == 0);
    ensure(coordinator_counters(harness.core)->sessions_expired == 0);
    ensure(state_totals(coordinator_state(harness.core))->members == (uint64_t)members);
    harness_close(&harness);
    for (int i = 0; i < members; i++) {
        arena_close(&workers[i].arena);
    }
    free(workers);
}

int main(void)
{
    user = principal_new(SPAN_LITERAL("a"), (uint8_t[PRINCIPAL_ADDRESS_BYTES]){0});
    run(1, 1, false);
    run(20, 100, false);
    run(20, 100, true);
    run(1, 3000, false);
    principal_release(user);
    return 0;
}
