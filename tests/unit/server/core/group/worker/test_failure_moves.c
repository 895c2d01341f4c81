/* Where failing shards go, and what becomes of the copies (docs/guides/stateful.md). */
#include <criterion/criterion.h>

#include "server/core/group/consumer/failures/failure_destinations.h"
#include "server/core/request/coordinator_private.h"
#include "tests/unit/server/core/group/worker/service.h"

enum { A, B, C, D };

TestSuite(failure_moves, .init = service_init, .fini = fixture_close);

static void start(int count, int32_t capacity)
{
    for (int i = 0; i < count; i++) {
        service_start((struct service_options){.capacity = capacity});
    }
}

static void begin(int32_t shards, int32_t standbys)
{
    service_require(0, 1, nullptr);
    fixture_set(GROUP_SETTING_STANDBYS, standbys);
    service_settle();
    service_require(0, shards, nullptr);
    service_settle();
    service_settle();
    service.counts = (struct service_counts){};
}

static void run(int64_t ms)
{
    for (int64_t end_ms = fixture.harness.now_ms + ms; fixture.harness.now_ms < end_ms;) {
        service_settle();
    }
}

static int32_t copies_on(int worker)
{
    int32_t count = 0;
    for (int32_t i = 0; i < service.shards_count; i++) {
        count += service.workers[worker].copies[i].is_loaded;
    }
    return count;
}

static void expect_one_copy_of_each_shard(void)
{
    for (int32_t i = 0; i < service.shards_count; i++) {
        int count = 0;
        for (int k = 0; k < service.workers_count; k++) {
            count += service.workers[k].is_running && service.workers[k].copies[i].is_loaded;
        }
        cr_assert_eq(count, 1, "s%d has %d copies", i, count);
    }
}

static void set_all(bool is_failing, bool is_slow)
{
    for (int i = 0; i < service.workers_count; i++) {
        service.workers[i].is_failing = is_failing;
        service.workers[i].is_slow = is_slow;
    }
}

/* ---- The next owner ---- */

Test(failure_moves, all_shards_of_a_worker_go_to_their_standbys_within_a_sweep)
{
    constexpr int WORKERS = FAILURE_DESTINATIONS_MAX + 2; /* one move does not suffice */
    start(WORKERS, 1);
    begin(40 * WORKERS, 1);
    service.workers[A].is_failing = true;
    service_heartbeat(A);
    fixture_wait(600);
    service_heartbeat(A);
    cr_assert_eq(service_shards_of(A), 0);
    service_settle();
    cr_assert_eq(service.counts.warm_starts, 40);
    cr_assert_eq(service.counts.cold_starts, 0);
}

Test(failure_moves, without_a_copy_they_are_spread_by_capacity)
{
    start(2, 8);
    start(2, 1);
    begin(180, 0);
    SERVICE_EXPECT("80 80 10 10");
    service.workers[A].is_failing = true;
    SERVICE_EXPECT("0 144 18 18");
}

Test(failure_moves, without_a_copy_they_are_spread_by_weight)
{
    start(3, 1);
    fixture_create(0, 1, 30);
    service.shards_count = 1;
    service_settle();
    fixture_create(1, 40, 1);
    service.shards_count = 41;
    service_settle();
    int heavy = service.owner[0];
    service.workers[(heavy + 1) % 3].is_failing = true;
    service_settle();
    /* Both have the weight 35. */
    cr_assert_eq(service_shards_of(heavy), 6);
    cr_assert_eq(service_shards_of((heavy + 2) % 3), 35);
}

Test(failure_moves, max_shards_wins_over_a_copy)
{
    start(3, 1);
    begin(12, 1);
    fixture_set(GROUP_SETTING_MAX_SHARDS, 5);
    service.workers[A].is_failing = true;
    SERVICE_EXPECT("2 5 5");
}

Test(failure_moves, an_ejected_member_comes_after_the_others)
{
    start(5, 1);
    begin(60, 0);
    service.workers[A].is_failing = true;
    SERVICE_EXPECT("0 15 15 15 15");
    service.workers[B].is_failing = true;
    SERVICE_EXPECT("0 0 20 20 20");
}

/* ---- The copies of an ejected member ---- */

static void eject_while_the_others_load_nothing(void)
{
    start(4, 1);
    begin(48, 1);
    cr_assert_eq(copies_on(A), 12);
    set_all(false, true);
    service.workers[A].is_failing = true;
    SERVICE_EXPECT("0 16 16 16");
    cr_assert_eq(copies_on(A), 12);
}

Test(failure_moves, the_copies_of_an_ejected_member_stay_until_others_are_ready)
{
    eject_while_the_others_load_nothing();
    run(130000); /* two prepare timeouts */
    cr_assert_eq(copies_on(A), 12);
    set_all(false, false);
    service_settle();
    cr_assert_eq(copies_on(A), 0);
    expect_one_copy_of_each_shard();
    service_stop(B, 0);
    SERVICE_EXPECT("0 24 24");
    cr_assert_eq(service.counts.cold_starts, 0);
}

Test(failure_moves, a_new_leader_keeps_the_copy_that_is_ready)
{
    start(4, 1);
    begin(48, 1);
    set_all(false, true);
    service.workers[D].is_failing = true; /* the last, so that the order does not favor it */
    SERVICE_EXPECT("16 16 16 0");
    service_fail_over();
    run(10000);
    cr_assert_eq(copies_on(D), 12);
}

Test(failure_moves, they_stay_if_no_other_member_qualifies)
{
    start(2, 1);
    begin(12, 1);
    service.workers[A].is_failing = true;
    SERVICE_EXPECT("0 12");
    cr_assert_eq(copies_on(A), 6);
}

/* ---- All work fails, as when its database is down ---- */

Test(failure_moves, after_an_outage_each_shard_has_a_copy)
{
    start(9, 1);
    begin(270, 1);
    set_all(true, false);
    run(25000);
    set_all(false, false);
    run(8000);
    cr_assert_gt(fixture.harness.core->counters.failure_moves, 270);
    expect_one_copy_of_each_shard();
    for (int i = 0; i < service.workers_count; i++) {
        cr_assert_leq(service_shards_of(i), 45, "%s", service_shares());
    }

    service.counts = (struct service_counts){};
    service_stop(A, 0);
    service_settle();
    cr_assert(service.counts.warm_starts > 0 && service.counts.cold_starts == 0);
}

Test(failure_moves, a_lone_worker_keeps_its_shards)
{
    start(1, 1);
    begin(12, 1);
    set_all(true, false);
    run(25000);
    SERVICE_EXPECT("12");
    cr_assert_eq(service.counts.cold_starts, 0);
}
