/* Deploys and crashes among workers of different shapes (docs/guides/stateful.md). */
#include <criterion/criterion.h>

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

Test(capacities, without_a_like_spare_the_group_rebalances_at_once)
{
    begin();
    start(1, nullptr);
    drain(LARGE);
    SERVICE_EXPECT("50 50");
    start(4, nullptr);
    drain(SMALL);
    SERVICE_EXPECT("20 80");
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
