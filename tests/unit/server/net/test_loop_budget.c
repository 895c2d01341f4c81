/* Each limit of an iteration, at its value and beyond. test_conns_loop_budget.c shows what
 * connections do with them. */
#include <criterion/criterion.h>

#include "server/net/loop_budget.h"

static const struct {
    enum loop_work work;
    int32_t count;
} bounds[] = {
    {LOOP_WORK_ACCEPT, LOOP_BUDGET_ACCEPTS},   {LOOP_WORK_READ, LOOP_BUDGET_READS},
    {LOOP_WORK_REQUEST, LOOP_BUDGET_REQUESTS}, {LOOP_WORK_WRITE, LOOP_BUDGET_WRITES},
    {LOOP_WORK_CLOSE, LOOP_BUDGET_CLOSES},
};

static struct loop_budget budget;
static int64_t now_us;
static int64_t waited_us;
static int requested;

static int64_t cpu_us(void)
{
    requested++;
    return now_us;
}

static int64_t monotonic_us(void)
{
    return now_us + waited_us;
}

static const struct loop_budget_clocks clocks = {cpu_us, monotonic_us};

static void work_off(enum loop_work work, int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        cr_assert(loop_budget_has_time(&budget, work));
        loop_budget_count(&budget, work);
    }
}

Test(loop_budget, so_many_of_each)
{
    loop_budget_init(&budget, clocks);
    for (int i = 0; i < LOOP_WORK_KINDS; i++) {
        work_off(bounds[i].work, bounds[i].count);
        cr_assert_not(loop_budget_has_time(&budget, bounds[i].work));
    }
    loop_budget_begin(&budget);
    cr_assert(loop_budget_has_time(&budget, LOOP_WORK_ACCEPT));
}

Test(loop_budget, all_kinds_of_work_share_one_time_limit)
{
    loop_budget_init(&budget, clocks);
    for (int i = 0; i < LOOP_WORK_KINDS; i++) {
        loop_budget_begin(&budget);
        work_off(bounds[i].work, LOOP_BUDGET_MIN_UNITS);
        now_us += LOOP_BUDGET_US - 1;
        cr_assert(loop_budget_has_time(&budget, bounds[i].work));
        loop_budget_begin(&budget);
        now_us += LOOP_BUDGET_US;
        work_off(bounds[i].work, LOOP_BUDGET_MIN_UNITS);
        cr_assert_not(loop_budget_has_time(&budget, bounds[i].work));
    }
}

Test(loop_budget, asks_for_the_cpu_time_only_if_it_may_be_up)
{
    loop_budget_init(&budget, clocks);
    requested = 0;
    waited_us += LOOP_BUDGET_US - 1;
    work_off(LOOP_WORK_REQUEST, LOOP_BUDGET_REQUESTS / 2);
    cr_assert_eq(requested, 0);
    waited_us++;
    work_off(LOOP_WORK_REQUEST, LOOP_BUDGET_REQUESTS / 2);
    cr_assert_eq(requested, 1);
}

Test(loop_budget, short_iterations_share_a_reading_of_the_cpu_time)
{
    loop_budget_init(&budget, clocks);
    requested = 0;
    for (int i = 1; i <= LOOP_BUDGET_RESOLUTION_US; i++) {
        now_us++;
        loop_budget_begin(&budget);
        cr_assert_eq(requested, i == LOOP_BUDGET_RESOLUTION_US);
    }
    cr_assert_eq(budget.began_us, now_us);
}

Test(loop_budget, the_least_work_is_measured_in_time_too)
{
    loop_budget_init(&budget, clocks);
    now_us += LOOP_BUDGET_US;
    work_off(LOOP_WORK_REQUEST, 1);
    now_us += LOOP_BUDGET_US - 1;
    work_off(LOOP_WORK_REQUEST, 1);
    now_us++;
    cr_assert_not(loop_budget_has_time(&budget, LOOP_WORK_REQUEST));
    cr_assert(loop_budget_has_time(&budget, LOOP_WORK_WRITE), "one at least");
}
