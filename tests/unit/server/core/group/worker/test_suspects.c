/* Which member gets a suspect shard after its back-off (strikes.h). */
#include <criterion/criterion.h>

#include "rpc/base/minmax.h"
#include "server/core/group/consumer/failures/strikes.h"
#include "tests/unit/server/core/group/worker/fixture.h"

TestSuite(suspects, .init = fixture_init, .fini = fixture_close);

/* The fixture's workers. A member id cannot be used again after a crash. */
enum { A, B, C, D };
enum { BACKOFF_MS = 4500 };

static const struct group_slot *slot(void)
{
    return state_group(fixture.harness.core->state, SPAN_LITERAL("g"));
}

static int shards_of(int worker)
{
    const struct member *member = group_find_member(slot()->committed, span_of(&"ABCD"[worker], 1));
    struct range_set held = consumer_held(member, &fixture.arena);
    return (int)range_set_partitions(&held);
}

/* Runs heartbeats until the assignment is stable. The clock stands still. */
static void settle(void)
{
    for (int i = 0; i < 4; i++) {
        fixture_wait(0);
        fixture_heartbeat();
    }
}

static void run(int64_t ms)
{
    for (int64_t end_ms = fixture.harness.now_ms + ms; fixture.harness.now_ms < end_ms;) {
        fixture_wait(min(end_ms - fixture.harness.now_ms, 500));
        fixture_heartbeat();
    }
    settle();
}

static void start(int worker)
{
    fixture.workers[worker] = (struct fixture_worker){.capacity = 1};
    settle();
}

static void crash(int worker)
{
    struct worker_leave_request request = {.group_id = SPAN_LITERAL("g"),
                                           .member_id = span_of(&"ABCD"[worker], 1),
                                           .cause = CAUSE_CRASH};
    fixture_request(WORKER_REQUEST_WorkerLeave, 0, &request);
    fixture.workers[worker].capacity = 0;
    settle();
}

/* A has worked for [uptime_ms]. The other of the two shards has crashed with B and C, and is
 * backing off. */
static void make_suspect(int64_t uptime_ms)
{
    fixture_close();
    fixture_init();
    fixture_create(0, 2, 0);
    start(A);
    run(uptime_ms);
    for (int worker = B; worker <= C; worker++) {
        start(worker);
        crash(worker);
    }
    cr_assert_eq(shards_of(A), 1);
}

Test(suspects, a_suspect_stays_with_a_long_running_member_until_its_strikes_expire)
{
    make_suspect(MINUTE_MS);
    start(D);
    run(BACKOFF_MS);
    cr_assert(shards_of(A) == 2 && shards_of(D) == 0);
    run(LIMIT_CRASH_RESET_MS - BACKOFF_MS);
    cr_assert_eq(shards_of(D), 0);
    run(3 * BACKOFF_MS);
    cr_assert_eq(shards_of(D), 1);
    cr_assert_eq(slot()->committed->consumer->pending_cause, CAUSE_NONE);
}

Test(suspects, a_new_leader_restores_the_balance)
{
    make_suspect(MINUTE_MS);
    start(D);
    run(BACKOFF_MS);
    cr_assert_eq(shards_of(D), 0);
    harness_depose(&fixture.harness);
    harness_elect(&fixture.harness);
    run(1000);
    cr_assert_eq(shards_of(D), 1);
}

Test(suspects, a_young_member_gets_a_suspect_that_no_other_has_room_for)
{
    make_suspect(MINUTE_MS);
    fixture_set(GROUP_SETTING_MAX_SHARDS, 1);
    start(D);
    run(BACKOFF_MS);
    cr_assert(shards_of(A) == 1 && shards_of(D) == 1);
}

Test(suspects, range_leaves_out_a_young_member_only_if_the_others_have_room)
{
    for (int32_t limit = 1; limit <= 2; limit++) {
        make_suspect(MINUTE_MS);
        fixture.harness.core->limits.consumer_assignors[0] = "range";
        fixture.harness.core->limits.consumer_assignors[1] = "uniform";
        fixture.harness.core->limits.member_partitions_max = limit;
        start(D);
        run(BACKOFF_MS);
        cr_expect_eq(shards_of(A), limit);
        cr_expect_eq(shards_of(D), 2 - limit);
    }
}

/* D has an uptime of 0 in the rebalance of its join. */
Test(suspects, a_member_is_young_only_beyond_the_margin)
{
    for (int64_t more_ms = 0; more_ms <= 1; more_ms++) {
        make_suspect(0);
        run(LIMIT_CRASH_YOUNG_MARGIN_MS + more_ms);
        start(D);
        cr_assert_eq(shards_of(D), more_ms == 0 ? 1 : 0);
    }
}

/* The shard already has a strike when B crashes with it. If B is not young, any member may be next,
 * and the assignor chooses the new one. */
Test(suspects, a_member_is_never_young_after_five_minutes_of_work)
{
    enum { ENOUGH_MS = (LIMIT_CRASH_UPTIME_MAX_MS - LIMIT_CRASH_YOUNG_MARGIN_MS) / 2 };
    for (int64_t less_ms = 0; less_ms <= 1; less_ms++) {
        fixture_close();
        fixture_init();
        fixture_create(0, 2, 0);
        start(A);
        fixture_work(2 * LIMIT_CRASH_UPTIME_MAX_MS);
        start(B);
        run(ENOUGH_MS - less_ms);
        strikes_add_crash(fixture.harness.core, slot()->runtime, slot()->committed->members[B]);
        crash(B);
        start(C);
        run(BACKOFF_MS);
        cr_assert_eq(shards_of(C), less_ms == 0 ? 1 : 0);
    }
}
