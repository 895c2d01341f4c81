/* Rebalances of a classic group with more members than one loop iteration handles. */
#include <stdio.h>

#include "rpc/base/ensure.h"
#include "rpc/kafka/api.h"
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/core/group/runtime/pending_write.h"
#include "tests/unit/server/core/harness.h"

enum { MEMBERS = 3 * LIMIT_REMOVED_SESSIONS + 1 };

static struct harness harness;
static struct arena arena;
static struct span ids[MEMBERS];
static int32_t joined, listed, synced, rejected, lines;

static void on_response(struct request *req, const void *response)
{
    if (req->api_key == API_JoinGroup) {
        const struct join_group_response *join = response;
        rejected += join->error_code == KAFKA_REBALANCE_IN_PROGRESS;
        listed += join->members_count;
        if (join->error_code == KAFKA_NONE) {
            ensure(arena_copy(&arena, join->leader).len > 0); /* the sanitizer checks its bytes */
            ids[joined++] = arena_copy(&arena, join->member_id);
        }
    } else if (req->api_key == API_SyncGroup) {
        const struct sync_group_request *request = req->body;
        const struct sync_group_response *sync = response;
        bool is_rejected = sync->error_code == KAFKA_REBALANCE_IN_PROGRESS;
        ensure(is_rejected || (sync->error_code == KAFKA_NONE &&
                               span_equal(sync->assignment, request->member_id)));
        rejected += is_rejected;
        synced += !is_rejected;
    }
}

static void on_line(const char *line)
{
    lines += strncmp(line, "member", strlen("member")) == 0;
}

static void send_request(int16_t api_key, const void *request, size_t size)
{
    static uint64_t number;
    struct request *req = arena_alloc(&arena, sizeof *req);
    *req = (struct request){.api_key = api_key,
                            .api_version = 3,
                            .body = memcpy(arena_alloc(&arena, size), request, size),
                            .client_id = SPAN_LITERAL("c"),
                            .client_host = SPAN_LITERAL("/h"),
                            .arena = &arena};
    number++;
    memcpy(req->entropy, &number, sizeof number);
    harness_request(&harness, req);
}

/* Returns how many proposals it has taken. There must be only one at a time. */
static uint64_t commit(void)
{
    uint64_t before = harness.index;
    ensure(harness.waiting_count == 1);
    harness_commit(&harness);
    return harness.index - before;
}

/* Lets time pass until [*count] has reached its goal. */
static void await(const int32_t *count, int32_t goal)
{
    while (*count < goal) {
        int32_t before = *count;
        harness_tick(&harness, harness.now_ms + 1);
        ensure(*count > before);
    }
    ensure(*count == goal);
}

static uint64_t portions(int32_t most)
{
    return (uint64_t)((MEMBERS + most - 1) / most);
}

static void join(const char *group)
{
    static struct join_group_request_protocol protocol;
    protocol = (struct join_group_request_protocol){SPAN_LITERAL("range"), SPAN_LITERAL("data")};
    struct join_group_request request = {.group_id = span_from_cstr(group),
                                         .session_timeout_ms = 1800000,
                                         .rebalance_timeout_ms = 1800000,
                                         .member_id = SPAN_EMPTY,
                                         .protocol_type = SPAN_LITERAL("consumer"),
                                         .protocols = &protocol,
                                         .protocols_count = 1};
    send_request(API_JoinGroup, &request, sizeof request);
}

static void join_all(const char *group)
{
    joined = listed = 0;
    join(group);
    harness_commit(&harness);
    for (int32_t i = 1; i < MEMBERS; i++) {
        join(group);
    }
    while (harness.waiting_count == 0) {
        harness_tick(&harness, harness.now_ms + 10);
    }
    ensure(commit() == 1 && joined < MEMBERS);
    await(&joined, MEMBERS);
}

static void leave(const char *group, int32_t count)
{
    static struct leave_group_request_member members[MEMBERS];
    for (int32_t i = 0; i < count; i++) {
        members[i].member_id = ids[i];
    }
    struct leave_group_request request = {
        .group_id = span_from_cstr(group), .members = members, .members_count = count};
    send_request(API_LeaveGroup, &request, sizeof request);
}

static void sync_one(const char *group, int32_t i)
{
    static struct sync_group_request_assignment shares[MEMBERS];
    bool is_leader = i == 0; /* it got a response first */
    for (int32_t k = 0; is_leader && k < MEMBERS; k++) {
        shares[k] = (struct sync_group_request_assignment){ids[k], ids[k]};
    }
    struct sync_group_request request = {.group_id = span_from_cstr(group),
                                         .generation_id = 1,
                                         .member_id = ids[i],
                                         .assignments = shares,
                                         .assignments_count = is_leader ? MEMBERS : 0};
    send_request(API_SyncGroup, &request, sizeof request);
}

static void sync_all(void)
{
    for (int32_t i = MEMBERS - 1; i >= 0; i--) {
        sync_one("calm", i);
    }
    ensure(commit() == 1 && synced <= LIMIT_READY_REQUESTS);
    await(&synced, MEMBERS);
}

/* The leader syncs first, so all others queue behind its write. The last arrives during a yield. */
static void sync_behind_leader(void)
{
    synced = 0;
    for (int32_t i = 0; i < MEMBERS - 1; i++) {
        sync_one("late", i);
    }
    harness_commit(&harness);
    sync_one("late", MEMBERS - 1);
    ensure(synced <= LIMIT_READY_REQUESTS);
    await(&synced, MEMBERS);
}

/* A queued leave is proposed at once, without a yield after it. */
static void leave_behind_leader(void)
{
    synced = 0;
    sync_one("left", 0);
    leave("left", 1);
    for (int32_t i = 1; i < MEMBERS - 1; i++) {
        sync_one("left", i);
    }
    harness_commit(&harness);
    harness_tick(&harness, harness.now_ms);
    harness_commit(&harness);
    ensure(
        state_group(coordinator_state(harness.core), SPAN_LITERAL("left"))->committed->is_changed);
    await(&synced, MEMBERS - 1);
}

/* All but the leader wait for their assignments when a further client joins. */
static void join_before_leader(void)
{
    join_all("joined");
    for (int32_t i = 1; i < MEMBERS; i++) {
        sync_one("joined", i);
    }
    join("joined");
    ensure(rejected <= LIMIT_READY_REQUESTS);
    await(&rejected, MEMBERS - 1);
}

/* Only a write that exceeds one part is split. These bytes are never applied. */
static void check_whole_proposal(size_t bytes, size_t proposals)
{
    struct harness whole = harness;
    struct buf records = BUF_EMPTY;
    harness_init(&harness, on_response);
    join("g");
    harness_commit(&harness);
    buf_append(&records, arena_alloc(&arena, bytes), bytes);
    struct group_runtime *runtime =
        state_group(coordinator_state(harness.core), SPAN_LITERAL("g"))->runtime;
    pending_write_propose(harness.core, runtime, &records, NULL, NULL);
    harness_drain(&harness);
    ensure(harness.waiting_count == proposals);
    harness_close(&harness);
    harness = whole;
}

/* Without a delay, a first generation is written before any tick. */
static void check_no_delay(void)
{
    struct coordinator_limits limits = *coordinator_limits(harness.core);
    limits.initial_rebalance_delay_ms = 0;
    coordinator_set_limits(harness.core, &limits);
    joined = 0;
    join("at once");
    harness_commit(&harness);
    ensure(joined == 1);
}

int main(void)
{
    arena_init(&arena, SIZE_MAX);
    harness_init(&harness, on_response);
    harness.log = on_line;
    join_all("calm");
    ensure(joined == MEMBERS && listed == MEMBERS);
    sync_all();
    leave("calm", MEMBERS);
    ensure(commit() == portions(LIMIT_REMOVED_SESSIONS) && lines == 100 + 1);
    ensure(coordinator_delayed_requests(harness.core) == 0);

    join_all("late");
    sync_behind_leader();

    join_all("left");
    leave_behind_leader();

    join_before_leader();

    check_whole_proposal(LIMIT_PART_BYTES, 1);
    check_whole_proposal(LIMIT_PART_BYTES + 1, 2);
    check_no_delay();
    harness_close(&harness);
    arena_close(&arena);
    puts("pass");
    return 0;
}
