/* Failure reports, and the moves that they cause. */
#include <criterion/criterion.h>

#include "server/core/group/consumer/failures/failures.h"
#include "server/core/group/consumer/failures/strikes.h"
#include "tests/unit/server/core/group/worker/fixture.h"

TestSuite(failures, .init = fixture_init, .fini = fixture_close);

static void start(int32_t shards, int workers)
{
    fixture_create(0, shards, 0);
    fixture_add_workers(workers, 1);
    fixture.moves = 0;
}

static void run(int64_t ms)
{
    for (int64_t end_ms = fixture.harness.now_ms + ms; fixture.harness.now_ms < end_ms;) {
        fixture_heartbeat();
        fixture_wait(500);
    }
}

static int shards_of(int worker)
{
    int count = 0;
    for (int i = 0; i < FIXTURE_SHARDS; i++) {
        count += fixture.owner[i] == worker;
    }
    return count;
}

static int32_t failing(void)
{
    return failures_count(state_group(fixture.harness.core->state, SPAN_LITERAL("g")));
}

static struct shard_strikes first_shard(void)
{
    const struct state *state = fixture.harness.core->state;
    return strikes_of(state_group(state, SPAN_LITERAL("g")),
                      state_topic(state, SPAN_LITERAL("t"))->id, 0);
}

static void resume(struct span shard)
{
    fixture_policy((struct group_policy_request){.kind = POLICY_PAUSE,
                                                 .removes = true,
                                                 .shards = &shard,
                                                 .shards_count = shard.len > 0,
                                                 .all = shard.len == 0});
}

Test(failures, a_single_shard_moves_to_a_healthy_worker_and_stays)
{
    start(1, 2);
    fixture.workers[0].failures = LIMIT_FAILURE_ATTEMPTS - 1;
    run(MINUTE_MS);
    cr_assert(fixture.owner[0] == 0 && failing() == 1);
    fixture.workers[0].failures++;
    run(2000);
    cr_assert(fixture.owner[0] == 1 && failing() == 0);
    run((LIMIT_FAILURE_MEMORY_RUNS + 1) * MINUTE_MS);
    cr_assert_eq(fixture.moves, 1);
    cr_assert_eq(fixture.harness.core->counters.shard_failures, LIMIT_FAILURE_ATTEMPTS);
    cr_assert_eq(fixture.harness.core->failures.used, 0);
}

Test(failures, are_forgotten_with_a_deleted_shard)
{
    start(1, 2);
    fixture.workers[0].failures = LIMIT_FAILURE_ATTEMPTS;
    run(10000);
    cr_assert(fixture.owner[0] == 1 && fixture.harness.core->failures.used == 1);
    struct shard_names_request request = {
        .topic = SPAN_LITERAL("t"), .remove = fixture_names(0, 1), .remove_count = 1};
    fixture_request(SHARD_REQUEST_ShardNames, 0, &request);
    run(MINUTE_MS);
    cr_assert_eq(fixture.harness.core->failures.used, 0);
    cr_assert_eq(first_shard().moves, 0);
}

Test(failures, a_shard_that_fails_everywhere_visits_all_workers_with_backoff)
{
    static const int64_t backoffs_s[] = {0, 0, 4, 8, 32, 128, 300, 300};
    int visits[4] = {0};
    start(1, 4);
    for (int i = 0; i < 4; i++) {
        fixture.workers[i].failures = LIMIT_FAILURE_ATTEMPTS;
    }
    for (int32_t i = 0; i < 8; i++) {
        int64_t due_ms = fixture.harness.now_ms + 1000 * backoffs_s[i];
        while (fixture.moves == i) {
            cr_assert_lt(fixture.harness.now_ms, due_ms + 2000);
            fixture.workers[fixture.owner[0]].failures++;
            run(1);
        }
        cr_assert_gt(fixture.harness.now_ms, due_ms - 500 * backoffs_s[i] - 2000);
        cr_assert_eq(visits[fixture.owner[0]]++, i / 4);
    }
    cr_assert(first_shard().moves == 8 && first_shard().strikes == 0);
    resume(SPAN_LITERAL("t/s0"));
    run(2000);
    cr_assert_gt(fixture.moves, 8);
}

/* A command that prints nothing ends its series of failures only after a minute. */
Test(failures, a_move_that_has_waited_for_its_backoff_needs_another_failure)
{
    start(1, 2);
    fixture.workers[0].failures = fixture.workers[1].failures = LIMIT_FAILURE_ATTEMPTS;
    run(50000);
    cr_assert_eq(fixture.moves, 2);
    fixture.workers[0].failures++;
    run(2000);
    cr_assert_eq(fixture.moves, 3);
}

Test(failures, a_failing_worker_loses_its_shards_and_is_tried_again_later)
{
    start(12, 3);
    fixture.workers[1].failures = LIMIT_FAILURE_ATTEMPTS;
    run(LIMIT_FAILURE_MEMORY_MS - 1000);
    cr_assert(shards_of(0) == 6 && shards_of(2) == 6 && fixture.moves == 4);
    fixture.workers[1].failures = 0;
    run(5000);
    cr_assert(shards_of(0) == 4 && shards_of(1) == 4);
}

Test(failures, a_rebalance_gives_a_failing_worker_nothing)
{
    start(12, 3);
    fixture.workers[1].failures = LIMIT_FAILURE_ATTEMPTS;
    run(5000);
    fixture.workers[1].failures = 0; /* so that it would keep what it gets */
    fixture_add_workers(1, 1);
    fixture_create(12, 12, 0);
    run(5000);
    cr_assert_eq(shards_of(1), 0);
    cr_assert_eq(shards_of(0) + shards_of(2) + shards_of(3), 24);
    cr_assert_geq(shards_of(3), 6);
}

Test(failures, work_that_runs_rarely_stays_away_for_many_runs)
{
    enum { INTERVAL_MS = LIMIT_FAILURE_MEMORY_MS + MINUTE_MS };
    start(2, 2);
    for (int i = 0; i < LIMIT_FAILURE_ATTEMPTS; i++) {
        run(INTERVAL_MS);
        fixture.workers[1].failures++;
    }
    run(LIMIT_FAILURE_MEMORY_RUNS * INTERVAL_MS - MINUTE_MS);
    cr_assert(shards_of(0) == 2 && fixture.moves == 1);
    fixture.workers[1].failures = 0;
    run(2 * MINUTE_MS);
    cr_assert_eq(shards_of(1), 1);
}

Test(failures, reports_are_limited_and_expire)
{
    start(LIMIT_GROUP_FAILURES + 1, 1);
    fixture.workers[0].failures = LIMIT_FAILURE_ATTEMPTS;
    run(1);
    fixture.workers[0].failures = 0;
    run(LIMIT_FAILURE_REPORT_MS - 2000);
    cr_assert_eq(failing(), LIMIT_GROUP_FAILURES);
    cr_assert_eq(fixture.harness.core->counters.limit_failures, 1);
    run(3000);
    cr_assert_eq(failing(), 0);

    fixture_add_failing_groups(LIMIT_FAILURES - 1);
    fixture.workers[0].failures = 1;
    run(1000);
    cr_assert_eq(failing(), 1);
}

Test(failures, the_first_crash_after_moves_has_no_backoff)
{
    start(1, 2);
    fixture.workers[0].failures = LIMIT_FAILURE_ATTEMPTS;
    run(2000);
    struct worker_leave_request request = {
        .group_id = SPAN_LITERAL("g"), .member_id = SPAN_LITERAL("B"), .cause = CAUSE_CRASH};
    fixture_request(WORKER_REQUEST_WorkerLeave, 0, &request);
    cr_assert(first_shard().strikes == 1 && !first_shard().is_backing_off);
    fixture.workers[1].capacity = 0;
    fixture_add_workers(0, 0);
    cr_assert_eq(fixture.owner[0], 0);
}

Test(failures, moves_expire_only_when_the_work_has_stopped_failing)
{
    start(1, 2);
    fixture.workers[0].failures = LIMIT_FAILURE_ATTEMPTS;
    fixture.workers[1].failures = 1;
    run(2 * LIMIT_CRASH_RESET_MS);
    cr_assert_eq(first_shard().moves, 1);
    fixture.workers[1].failures = 0;
    run(LIMIT_FAILURE_REPORT_MS + LIMIT_CRASH_RESET_MS + 10000);
    cr_assert_eq(first_shard().moves, 0);
}

Test(failures, a_resume_ends_the_ejection_that_its_shard_caused)
{
    start(2, 2);
    for (int all = 0; all < 2; all++) {
        int worker = fixture.owner[1];
        fixture.workers[worker].failures = LIMIT_FAILURE_ATTEMPTS;
        run(5000);
        fixture.workers[worker].failures = 0;
        resume(SPAN_LITERAL("t/s0"));
        run(5000);
        cr_assert_eq(shards_of(worker), 0);
        resume(span_from_cstr(all ? "" : "t/s1"));
        run(5000);
        cr_assert_eq(shards_of(worker), 1);
    }
}
