/* Deploys and crashes among workers of different shapes (docs/guides/stateful.md). */
#include <criterion/criterion.h>

#include "rpc/base/minmax.h"
#include "server/core/containers/hash.h"
#include "tests/unit/server/core/group/worker/service.h"

enum { LARGE, SMALL, DELAY_MS = 2 * MINUTE_MS };

TestSuite(capacities, .init = service_init, .fini = fixture_close);

static int start(int32_t capacity, const char *labels)
{
    int worker = service_start((struct service_options){.capacity = capacity, .labels = labels});
    service_settle();
    return worker;
}

static void begin(void)
{
    service_require(0, 100, nullptr);
    start(4, nullptr);
    start(1, nullptr);
    fixture_set(GROUP_SETTING_REBALANCE_DELAY_MS, DELAY_MS);
    fixture_wait(DELAY_MS);
    SERVICE_EXPECT("80 20");
    service.counts = (struct service_counts){0};
}

static void drain(int worker)
{
    service.workers[worker].is_draining = true;
    service_settle();
    cr_assert(service.workers[worker].is_drained);
    service_stop(worker, 0);
}

Test(capacities, each_spare_replaces_its_like)
{
    begin();
    start(1, "release=2"); /* no shard requires that, so it makes no difference */
    start(4, nullptr);
    SERVICE_EXPECT("80 20 0 0");
    drain(LARGE);
    SERVICE_EXPECT("20 0 80");
    drain(SMALL);
    SERVICE_EXPECT("20 80");
    cr_assert_eq(service.counts.warm_starts, 100);
}

Test(capacities, a_draining_member_waits_for_a_like_spare)
{
    begin();
    start(1, nullptr);
    service.workers[LARGE].is_draining = true;
    SERVICE_EXPECT("80 20 0");
    start(4, nullptr);
    drain(LARGE);
    SERVICE_EXPECT("20 0 80");
    drain(SMALL);
    SERVICE_EXPECT("20 80");
    cr_assert_eq(service.counts.warm_starts, 100);
}

Test(capacities, without_one_the_group_rebalances_after_the_delay)
{
    begin();
    start(1, nullptr);
    service.workers[LARGE].is_draining = true;
    SERVICE_EXPECT("80 20 0");
    fixture_wait(DELAY_MS);
    drain(LARGE);
    SERVICE_EXPECT("50 50");
}

Test(capacities, a_small_spare_does_not_inherit_from_a_large_crash)
{
    begin();
    start(1, nullptr);
    service_stop(LARGE, 0);
    SERVICE_EXPECT("50 50");
}

Test(capacities, a_deploy_that_changes_them_does_not_wait)
{
    begin();
    start(2, nullptr);
    drain(LARGE);
    start(2, nullptr);
    drain(SMALL);
    SERVICE_EXPECT("50 50");
}

Test(capacities, a_spare_that_lacks_a_label_is_not_alike)
{
    service_require(0, 6, "gpu");
    service_require(6, 6, nullptr);
    start(1, "gpu");
    start(1, nullptr);
    fixture_set(GROUP_SETTING_REBALANCE_DELAY_MS, DELAY_MS);
    fixture_wait(DELAY_MS);
    start(1, nullptr);
    start(1, "gpu");
    SERVICE_EXPECT("6 6 0 0");
    drain(LARGE);
    SERVICE_EXPECT("6 0 6");
}

/* ---- What max_shards takes from the members that it limits ---- */

/* Creates the shards while they are paused, so that one target assigns all of them. */
static void create_at_once(int32_t max_shards, int32_t count, const int32_t *weights)
{
    service_require(0, 1, nullptr);
    service_settle();
    fixture_set(GROUP_SETTING_MAX_SHARDS, max_shards);
    fixture_policy((struct group_policy_request){.kind = POLICY_PAUSE, .all = true});
    service_require(0, count, nullptr);
    for (int32_t i = 0; weights != nullptr && i < count; i++) {
        fixture_create(i, 1, weights[i]);
    }
    service_settle();
    fixture_policy(
        (struct group_policy_request){.kind = POLICY_PAUSE, .all = true, .removes = true});
    service_settle();
}

Test(capacities, the_overflow_is_spread_by_capacity)
{
    service_start((struct service_options){.capacity = 20});
    service_start((struct service_options){.capacity = 1});
    service_start((struct service_options){.capacity = 1});
    service_start((struct service_options){.capacity = 2});
    create_at_once(100, 220, nullptr);
    SERVICE_EXPECT("100 30 30 60");
}

Test(capacities, the_overflow_is_spread_by_weight)
{
    constexpr int32_t COUNT = 66;
    int32_t weights[COUNT] = {[1] = 50, [2] = 40};
    for (int32_t i = 0; i < COUNT; i++) {
        weights[i] = max(weights[i], 1);
    }
    for (int i = 0; i < 3; i++) {
        service_start((struct service_options){});
    }
    create_at_once(30, COUNT, weights);
    /* Both have the weight 62. */
    cr_assert_eq(service_shards_of(service.owner[1]), 13);
    cr_assert_eq(service_shards_of(service.owner[2]), 23);
}

static int32_t draw(int32_t low, int32_t high)
{
    static uint64_t draws;
    return low + (int32_t)(hash_of_id(++draws) % (uint64_t)(high - low + 1));
}

/* The lowest level that the fullest member can have, if each shard could be divided. Those at the
 * limit keep what they have, since the assignor has chosen their shards. */
static double best_level(const double *weights, int32_t max_shards)
{
    double weight = 0;
    double capacity = 0;
    for (int i = 0; i < service.workers_count; i++) {
        weight += weights[i];
        capacity += service.workers[i].options.capacity;
    }
    bool is_left_out[SERVICE_WORKERS] = {};
    for (int round = 0; round < service.workers_count; round++) {
        for (int i = 0; i < service.workers_count; i++) {
            double level = weights[i] / service.workers[i].options.capacity;
            bool is_limited = service_shards_of(i) == max_shards && level < weight / capacity;
            if (is_limited && !is_left_out[i]) {
                is_left_out[i] = true;
                weight -= weights[i];
                capacity -= service.workers[i].options.capacity;
            }
        }
    }
    return weight / capacity;
}

/* Returns the level of the fullest member, as a multiple of the best. */
static double place_random_state(bool has_weights)
{
    static int32_t weights[SERVICE_SHARDS];
    int32_t members = draw(3, 10);
    int32_t count = members * draw(30, 60);
    int32_t max_shards = count * draw(110, 250) / 100 / members;
    for (int32_t i = 0; i < members; i++) {
        service_start((struct service_options){.capacity = 1 << draw(0, 3)});
    }
    for (int32_t i = 0; i < count; i++) {
        weights[i] = has_weights ? draw(1, 3) * draw(1, 3) : 1;
    }
    create_at_once(max_shards, count, has_weights ? weights : nullptr);

    double owned[SERVICE_WORKERS] = {};
    for (int32_t i = 0; i < count; i++) {
        cr_assert_neq(service.owner[i], NOBODY);
        owned[service.owner[i]] += weights[i];
    }
    double highest = 0;
    for (int32_t i = 0; i < members; i++) {
        highest = max(highest, owned[i] / service.workers[i].options.capacity);
    }
    return highest / best_level(owned, max_shards);
}

Test(capacities, random_states_stay_near_the_optimum)
{
    for (int i = 0; i < 40; i++) {
        double ratio = place_random_state(i % 2 == 1);
        cr_assert_lt(ratio, 1.15, "state %d has %.2f times the optimum", i, ratio);
        fixture_close();
        service_init();
    }
}
