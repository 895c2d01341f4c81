/* Strikes and back-offs of shards whose owners crash. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "rpc/kafka/codec.h"
#include "server/core/group/consumer/placement/strikes.h"
#include "tests/unit/server/core/group/worker/fixture.h"

TestSuite(crashes, .init = fixture_init, .fini = fixture_close);

static char member[16];

static struct worker_heartbeat_request request_of(const char *id, struct span *topic)
{
    struct worker_heartbeat_request request;
    codec_set_defaults(worker_heartbeat_request_schema(), &request);
    request.group_id = SPAN_LITERAL("g");
    request.member_id = span_from_cstr(id);
    request.topics = topic;
    request.topics_count = 1;
    request.session_ms = 10 * MINUTE_MS;
    request.wait_ms = 0;
    return request;
}

/* Joins if no worker runs. Returns the number of its shards. */
static int32_t heartbeat(void)
{
    static int joins;
    if (member[0] == '\0') {
        snprintf(member, sizeof member, "w%d", joins++);
    }
    struct span topic = SPAN_LITERAL("t");
    struct worker_heartbeat_request request = request_of(member, &topic);
    const struct worker_heartbeat_response *response =
        fixture_request(WORKER_REQUEST_WorkerHeartbeat, 0, &request);
    cr_assert_eq(response->error_code, 0);
    cr_assert_gt(response->shards_count, 0);
    request.version = response->version;
    request.offsets = response->shards; /* an empty group without offsets would expire */
    request.offsets_count = 1;
    response->shards[0].offset++;
    fixture_request(WORKER_REQUEST_WorkerHeartbeat, 0, &request);
    return response->shards_count;
}

static void crash_with(int32_t shards)
{
    cr_assert_eq(heartbeat(), shards);
    struct worker_leave_request request = {
        .group_id = SPAN_LITERAL("g"), .member_id = span_from_cstr(member), .cause = CAUSE_CRASH};
    fixture_request(WORKER_REQUEST_WorkerLeave, 0, &request);
    member[0] = '\0';
}

static const struct group_slot *slot(void)
{
    return state_group(fixture.harness.core->state, SPAN_LITERAL("g"));
}

static int32_t strikes(void)
{
    return strikes_of(slot(), state_topic(fixture.harness.core->state, SPAN_LITERAL("t"))->id, 0)
        .strikes;
}

Test(crashes, the_backoff_of_a_minority_grows_and_separates_shards)
{
    static const int64_t full_ms[] = {4000, 12000, 48000, 192000, 300000, 300000};
    struct span other = SPAN_LITERAL("u");
    fixture_request(SHARD_REQUEST_ShardNames, 0,
                    &(struct shard_names_request){
                        .topic = other, .create = fixture_names(0, 1000), .create_count = 1000});
    struct worker_heartbeat_request healthy = request_of("healthy", &other);
    fixture_request(WORKER_REQUEST_WorkerHeartbeat, 0, &healthy);
    fixture_create(0, 1000, 0);
    crash_with(1000);
    for (int i = 0; i < 6; i++) {
        fixture_request(WORKER_REQUEST_WorkerHeartbeat, 0, &healthy);
        crash_with(1000);
        fixture_wait(full_ms[i] / 2 - 100);
        cr_assert_eq(strikes(), i + 2);
        uint64_t topic = state_topic(fixture.harness.core->state, SPAN_LITERAL("t"))->id;
        int32_t early = 0;
        for (int32_t p = 0; p < 1000; p++) {
            struct shard_strikes shard = strikes_of(slot(), topic, p);
            cr_assert(shard.is_backing_off);
            early += shard.until_ms < fixture.harness.now_ms + full_ms[i] / 4;
        }
        cr_assert(early > 250 && early < 750);
        fixture_wait(full_ms[i] / 2 + 400);
    }
}

Test(crashes, strikes_expire_when_an_owner_survives)
{
    fixture_create(0, 1, 0);
    crash_with(1);
    fixture_wait(5 * MINUTE_MS);
    heartbeat();
    fixture_wait(LIMIT_CRASH_RESET_MS - 1000);
    heartbeat();
    fixture_wait(MINUTE_MS);
    cr_assert_eq(strikes(), 1);
    heartbeat();
    fixture_wait(5000);
    cr_assert(strikes() == 0 && fixture.harness.core->crash_shards == 0);
}

/* It can have an owner until the next target, if it was moving when the previous one crashed. */
Test(crashes, a_shard_gets_no_strike_during_its_backoff)
{
    fixture_create(0, 1, 0);
    crash_with(1);
    heartbeat();
    for (int i = 0; i < 2; i++) {
        strikes_add_crash(fixture.harness.core, slot()->runtime, slot()->committed->members[0]);
        cr_assert_eq(strikes(), 2);
    }
}

Test(crashes, an_empty_group_keeps_its_strikes_for_a_while)
{
    fixture_create(0, 1, 0);
    crash_with(1);
    fixture_wait(LIMIT_CRASH_MEMORY_MS - 100);
    cr_assert_eq(strikes(), 1);
    fixture_wait(5100);
    cr_assert_null(slot()->runtime);
}

Test(crashes, the_tracked_shards_are_limited)
{
    fixture_create(0, 2, 0);
    fixture.harness.core->crash_shards = LIMIT_CRASH_SHARDS - 1; /* as if in other groups */
    crash_with(2);
    cr_assert_eq(strikes(), 0);
    fixture.harness.core->crash_shards--;
    crash_with(2);
    cr_assert_eq(strikes(), 1);
}

Test(crashes, the_largest_assignment_returns_in_few_ranges)
{
    enum { SHARDS = LIMIT_HEARTBEAT_SHARDS };
    for (int32_t first = 0; first < SHARDS; first += 1000) {
        fixture_create(first, 1000, 0);
    }
    crash_with(SHARDS);
    crash_with(SHARDS);
    uint64_t topic = state_topic(fixture.harness.core->state, SPAN_LITERAL("t"))->id;
    int32_t ranges = 0;
    for (int32_t p = 0; p < SHARDS; p++) {
        struct shard_strikes shard = strikes_of(slot(), topic, p);
        cr_assert(shard.is_backing_off);
        ranges += shard.until_ms != strikes_of(slot(), topic, p + 1).until_ms;
    }
    cr_assert(ranges > 64 && ranges <= 128);
    fixture_wait(4500);
    cr_assert_eq(heartbeat(), SHARDS);
}

/* ---- Workers on one host, which restart after each crash ---- */

enum { STEP_MS = 250, RESTART_MS = 2000, RECOVERY_MS = 15000 };
enum fault { HEALTHY, POISON, OUTAGE }; /* work crashes on no shard, on the first, or on all */

struct process {
    char id[16];
    struct worker_heartbeat_request request;
    const void **response; /* NULL: no request is in flight */
    int64_t start_ms, faulty_ms;
};

struct fleet {
    int32_t workers, shards, max_shards;
    int64_t crash_ms; /* how long a process survives faulty work */
    int32_t crashes;
    struct process processes[FIXTURE_WORKERS];
};

static void restart(struct process *process)
{
    static int starts;
    static struct span topic;
    topic = SPAN_LITERAL("t");
    *process = (struct process){.start_ms = fixture.harness.now_ms + RESTART_MS};
    snprintf(process->id, sizeof process->id, "p%d", starts++);
    process->request = request_of(process->id, &topic);
}

/* Returns the number of its shards whose work succeeds. */
static int32_t step(struct fleet *fleet, struct process *process, enum fault fault)
{
    const struct worker_heartbeat_response *response =
        process->response == NULL ? NULL : *process->response;
    if (fixture.harness.now_ms < process->start_ms ||
        (process->response != NULL && response == NULL)) {
        return 0;
    }
    if (response != NULL && response->error_code == 0) {
        process->request.version = response->version;
        process->request.released = response->release;
        process->request.released_count = response->release_count;
    }
    const struct member *self = group_find_member(slot()->committed, process->request.member_id);
    struct range_set held =
        self == NULL ? (struct range_set){0} : consumer_held(self, &fixture.arena);
    bool is_faulty =
        held.count > 0 && (fault == OUTAGE || (fault == POISON && held.ranges[0].first == 0));
    process->faulty_ms = is_faulty ? process->faulty_ms + STEP_MS : 0;
    if (process->faulty_ms >= fleet->crash_ms) {
        struct worker_leave_request request = {.group_id = SPAN_LITERAL("g"),
                                               .member_id = process->request.member_id,
                                               .cause = CAUSE_CRASH};
        fixture_request(WORKER_REQUEST_WorkerLeave, 0, &request);
        fleet->crashes++;
        restart(process);
        return 0;
    }
    process->response = fixture_begin(WORKER_REQUEST_WorkerHeartbeat, 0, &process->request);
    return fault == OUTAGE ? 0 : (int32_t)range_set_partitions(&held) - is_faulty;
}

/* Returns the average number of shards whose work succeeds. */
static double run(struct fleet *fleet, enum fault fault, int32_t ms)
{
    double served = 0;
    for (int32_t at = 0; at < ms; at += STEP_MS) {
        for (int32_t i = 0; i < fleet->workers; i++) {
            served += step(fleet, &fleet->processes[i], fault);
        }
        fixture_wait(STEP_MS);
    }
    return served * STEP_MS / ms;
}

static void start(struct fleet *fleet)
{
    fixture_close();
    fixture_init();
    fixture_create(0, fleet->shards, 0);
    fixture_set(GROUP_SETTING_MAX_SHARDS, fleet->max_shards);
    for (int32_t i = 0; i < fleet->workers; i++) {
        restart(&fleet->processes[i]);
    }
    run(fleet, HEALTHY, RECOVERY_MS);
}

/* Whether all shards run together at some time within [ms]. */
static bool recovers(struct fleet *fleet, int32_t ms)
{
    while (ms > 0 && run(fleet, HEALTHY, STEP_MS) < fleet->shards) {
        ms -= STEP_MS;
    }
    return ms > 0;
}

static const int32_t SIZES[][2] = {{1, 1}, {1, 4}, {2, 3}, {2, 6}, {2, 40}, {3, 12}, {8, 64}};
static const int64_t CRASH_MS[] = {250, 3000, 15000};

Test(crashes, all_shards_run_soon_after_an_outage)
{
    static struct fleet fleet;
    for (size_t i = 0; i < sizeof SIZES / sizeof *SIZES; i++) {
        for (int32_t k = 0; k < 12; k++) {
            fleet = (struct fleet){
                .workers = SIZES[i][0], .shards = SIZES[i][1], .crash_ms = CRASH_MS[k % 3]};
            fleet.max_shards = k % 2 * (fleet.shards / fleet.workers + 1);
            start(&fleet);
            run(&fleet, OUTAGE, 2 * MINUTE_MS + k * 2750);
            cr_expect(recovers(&fleet, RECOVERY_MS), "size %zu, run %d", i, k);
        }
    }
}

Test(crashes, a_poison_shard_is_contained_until_the_strikes_are_reset)
{
    static struct fleet fleet;
    for (size_t i = 0; i < sizeof SIZES / sizeof *SIZES; i++) {
        for (int32_t k = 0; k < 3 && SIZES[i][0] > 1; k++) {
            fleet = (struct fleet){
                .workers = SIZES[i][0], .shards = SIZES[i][1], .crash_ms = CRASH_MS[k]};
            start(&fleet);
            double served = run(&fleet, POISON, 10 * MINUTE_MS) / (fleet.shards - 1);
            cr_expect(served > 0.9 && fleet.crashes <= 20,
                      "size %zu, run %d: %f served, %d crashes", i, k, served, fleet.crashes);
            strikes_reset(fixture.harness.core, slot()->runtime, 0, -1);
            cr_expect(strikes() == 0 && recovers(&fleet, RESTART_MS));
        }
    }
}
