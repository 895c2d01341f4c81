/* What becomes of the copies when a group changes its shape (docs/guides/stateful.md). */
#include <criterion/criterion.h>

#include "server/core/containers/hash.h"
#include "tests/unit/server/core/group/worker/service.h"

TestSuite(standby_moves, .init = service_init, .fini = fixture_close);

static void settle(void)
{
    service_settle();
    service_settle();
}

/* The workers are all in the rack "a". */
static void begin(int32_t shards, int workers, int32_t standbys)
{
    service_require(0, shards, nullptr);
    fixture_set(GROUP_SETTING_STANDBYS, standbys);
    for (int i = 0; i < workers; i++) {
        service_start((struct service_options){.rack = "a"});
    }
    settle();
    service.counts = (struct service_counts){};
}

static int join(const char *rack, bool is_slow)
{
    int worker = service_start((struct service_options){.rack = rack});
    service.workers[worker].is_slow = is_slow;
    settle();
    return worker;
}

/* Those that it is told to keep. */
static int32_t copies_on(int worker)
{
    int32_t count = 0;
    for (int32_t i = 0; i < service.shards_count; i++) {
        count += service.workers[worker].copies[i].is_listed && service.owner[i] != worker;
    }
    return count;
}

/* The number of shards that have exactly [wanted] loaded copies. */
static int32_t shards_with_copies(int32_t wanted)
{
    int32_t count = 0;
    for (int32_t i = 0; i < service.shards_count; i++) {
        int32_t copies = 0;
        for (int k = 0; k < service.workers_count; k++) {
            copies += service.workers[k].is_running && service.workers[k].copies[i].is_loaded;
        }
        count += copies == wanted;
    }
    return count;
}

/* ---- The bound ---- */

Test(standby_moves, the_only_worker_of_a_rack_gets_twice_its_share)
{
    begin(3000, 29, 1);
    int lone = join("b", false);
    cr_assert_eq(service_shards_of(lone), 100);
    cr_assert_eq(copies_on(lone), 200);
    cr_assert_eq(shards_with_copies(1), 3000);

    service.counts = (struct service_counts){};
    fixture_set(GROUP_SETTING_STANDBY_REFRESH_MS, MINUTE_MS);
    service_fail_over();
    settle();
    cr_assert_eq(service.counts.loads + service.counts.discards, 0);
}

Test(standby_moves, the_bound_is_for_each_standby_and_rounded_up)
{
    begin(100, 11, 2);
    cr_assert_eq(copies_on(join("b", false)), 34);
    cr_assert_eq(shards_with_copies(2), 100);
}

Test(standby_moves, max_shards_replaces_the_bound)
{
    begin(120, 5, 1);
    fixture_set(GROUP_SETTING_MAX_SHARDS, 70);
    cr_assert_eq(copies_on(join("b", false)), 70);
    cr_assert_eq(shards_with_copies(1), 120);
}

Test(standby_moves, a_worker_gives_up_copies_when_its_share_falls)
{
    begin(120, 2, 1);
    int lone = join("b", false);
    cr_assert_eq(copies_on(lone), 80);
    for (int i = 0; i < 3; i++) {
        join("a", false);
    }
    cr_assert_eq(copies_on(lone), 40);
    cr_assert_eq(shards_with_copies(1), 120);
    cr_assert_eq(service.counts.cold_starts, 0);
}

Test(standby_moves, no_shard_loses_its_standby_to_the_bound)
{
    begin(100, 0, 1);
    service_start((struct service_options){.rack = "a", .capacity = 9});
    int small = join("b", false);
    cr_assert_eq(copies_on(small), 90);

    /* Both exceed their bounds, so the rack no longer counts. */
    int other = join("a", false);
    cr_assert_leq(copies_on(small), 52);
    cr_assert_leq(copies_on(other), 52);
    cr_assert_eq(shards_with_copies(1), 100);
}

Test(standby_moves, the_share_follows_the_requirements)
{
    begin(120, 0, 1);
    service_require(0, 120, "gpu");
    for (int i = 0; i < 12; i++) {
        service_start(
            (struct service_options){.rack = i == 0 ? "b" : "a", .labels = i < 4 ? "gpu" : ""});
    }
    settle();
    cr_assert_eq(service_shards_of(0), 30);
    cr_assert_eq(copies_on(0), 60);
}

/* ---- Outgoing copies ---- */

/* Returns the first worker of a new rack, which has loaded nothing. */
static int begin_moves(void)
{
    begin(24, 3, 1);
    int slow = join("b", true);
    cr_assert_geq(copies_on(slow), 12);
    cr_assert_eq(shards_with_copies(1), 24);
    return slow;
}

Test(standby_moves, a_copy_goes_when_its_successor_is_ready)
{
    int slow = begin_moves();
    cr_assert_eq(service.counts.discards, 0);
    service.workers[slow].is_slow = false;
    settle();
    cr_assert_eq(copies_on(slow), 12);
    cr_assert_eq(shards_with_copies(1), 24);
}

Test(standby_moves, a_crash_is_warm_meanwhile)
{
    begin_moves();
    service_stop(0, 0);
    SERVICE_EXPECT("12 12 0");
    cr_assert_eq(service.counts.cold_starts, 0);
}

Test(standby_moves, it_stays_if_its_successor_leaves)
{
    service_stop(begin_moves(), 0);
    settle();
    fixture_wait(2 * MINUTE_MS);
    settle();
    cr_assert_eq(service.counts.loads + service.counts.discards, 0);
}

Test(standby_moves, a_new_leader_keeps_the_ready_one)
{
    int slow = begin_moves();
    service_fail_over();
    settle();
    cr_assert_eq(service.counts.discards, 0);
    service.workers[slow].is_slow = false;
    settle();
    cr_assert_eq(copies_on(slow), 12);
    cr_assert_eq(shards_with_copies(1), 24);
}

Test(standby_moves, other_changes_do_not_extend_the_prepare_timeout)
{
    begin_moves();
    fixture_wait(MINUTE_MS / 2);
    service_require(24, 1, nullptr);
    settle();
    cr_assert_eq(service.counts.discards, 0);
    fixture_wait(MINUTE_MS / 2 - 10'000);
    service_settle();
    cr_assert_geq(service.counts.discards, 12);
}

Test(standby_moves, a_crash_is_warm_at_any_moment_after_a_rack_has_joined)
{
    begin(3000, 30, 1);
    for (int i = 0; i < 5; i++) {
        service.workers[service_start((struct service_options){.rack = "b"})].is_slow = true;
    }
    for (int step = 0; step < 60; step++) {
        if (step % 10 == 9 && step < 50) {
            service.workers[30 + step / 10].is_slow = false;
        }
        for (int i = 0; i < service.workers_count; i++) {
            service_heartbeat(i);
        }
        arena_reset(&fixture.arena, 1 << 16);
        fixture_wait(250);
        cr_assert_eq(shards_with_copies(0), 0, "at step %d", step);
    }
    settle();
    cr_assert_eq(shards_with_copies(1), 3000);
}

Test(standby_moves, a_moving_shard_gets_a_standby_that_can_load_it)
{
    begin(300, 4, 1);
    join("a", true);
    service.workers[0].is_draining = true;
    settle();
    for (int32_t i = 0; i < service.shards_count; i++) {
        cr_assert(service.owner[i] == 0 || service_standby_of(i) != NOBODY, "s%d has none", i);
    }
}

/* ---- The number of moves ---- */

Test(standby_moves, few_move_with_weights_and_capacities)
{
    static const char *const racks[] = {"a", "b", "c"};
    constexpr int32_t SHARDS = 1200;
    constexpr int WORKERS = 24;
    for (int32_t i = 0; i < SHARDS; i++) {
        fixture_create(i, 1, 1 + (int32_t)(hash_of_id((uint64_t)i) % 20));
    }
    service_require(0, SHARDS, nullptr);
    fixture_set(GROUP_SETTING_STANDBYS, 1);
    fixture_policy((struct group_policy_request){.kind = POLICY_PAUSE, .all = true});
    for (int i = 0; i < WORKERS; i++) {
        service_start((struct service_options){.rack = racks[i % 3], .capacity = 1 + i / 3 % 2});
    }
    service_settle();
    fixture_policy(
        (struct group_policy_request){.kind = POLICY_PAUSE, .all = true, .removes = true});
    settle();

    service.counts = (struct service_counts){};
    for (int i = 0; i < 3; i++) {
        join(racks[i], false);
    }
    /* The three are due a thirteenth of the copies. */
    cr_assert_leq(service.counts.discards, SHARDS / 13 * 3 / 2, "%d", service.counts.discards);
    cr_assert_eq(shards_with_copies(1), SHARDS);
}
