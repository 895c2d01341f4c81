/* The scheduler: time slices, order and completion of tasks. */
#include <criterion/criterion.h>

#include "server/system/tasks/scheduler.h"

struct work {
    int64_t steps;
    int64_t taken;
    int waits;
    int place; /* among those that have ended, from 1 on */
    bool is_whole;
};

static uv_loop_t loop;
static struct scheduler scheduler;
static int64_t now_us;
static int64_t slice_us = SCHEDULER_BUDGET_US;
static int ended;

static int64_t monotonic_us(void)
{
    return now_us += slice_us;
}

static void run(void *data, struct yield *yield)
{
    for (struct work *work = data; work->taken < work->steps; yield_steps(yield, 1)) {
        work->taken++;
    }
}

static void waits(void *data)
{
    ((struct work *)data)->waits++;
}

static void done(void *data, bool is_whole)
{
    struct work *work = data;
    work->place = ++ended;
    work->is_whole = is_whole;
}

static struct scheduler_task *add(struct work *work, int64_t steps)
{
    static const struct task_kind kind = {run, waits, done};
    *work = (struct work){.steps = steps};
    return scheduler_add(&scheduler, &kind, work);
}

static void await(const struct work *work)
{
    while (work->place == 0) {
        scheduler_run(&scheduler);
    }
}

static void set_up(void)
{
    cr_assert_eq(uv_loop_init(&loop), 0);
    scheduler_init(&scheduler, &loop, monotonic_us);
}

static void finish(void)
{
    scheduler_close(&scheduler);
    uv_run(&loop, UV_RUN_DEFAULT);
    cr_assert_eq(uv_loop_close(&loop), 0);
}

TestSuite(scheduler, .init = set_up);

Test(scheduler, an_iteration_runs_slices_until_its_budget_is_spent)
{
    struct work work;
    add(&work, YIELD_LONG_STEPS);
    scheduler_run(&scheduler);
    cr_assert_eq(work.taken, SCHEDULER_SLICE_STEPS);
    slice_us--;
    scheduler_run(&scheduler);
    cr_assert_eq(work.taken, 3 * SCHEDULER_SLICE_STEPS);
    cr_assert(uv_loop_alive(&loop));
    await(&work);
    cr_assert(work.is_whole);
    cr_assert(uv_loop_alive(&loop), "for one more turn");
    scheduler_run(&scheduler);
    cr_assert_not(uv_loop_alive(&loop));
    finish();
}

Test(scheduler, a_task_becomes_long_at_the_limit)
{
    for (int more = 0; more <= 1; more++) {
        struct work work;
        add(&work, YIELD_LONG_STEPS - 1 + more);
        await(&work);
        cr_assert_eq(work.waits, more);
    }
    finish();
}

static struct scheduler_task *add_for(uint8_t host, struct work *work, int64_t steps)
{
    static const struct task_kind kind = {run, waits, done};
    const uint8_t address[NETWORK_BYTES] = {[10] = 0xff, 0xff, 10, 0, 0, host};
    *work = (struct work){.steps = steps};
    return scheduler_add_for(&scheduler, address, &kind, work);
}

Test(scheduler, addresses_are_served_round_robin)
{
    struct work flood[200], other;
    for (int i = 0; i < 200; i++) {
        add_for(1, &flood[i], 1);
    }
    add_for(2, &other, 1);
    await(&other);
    cr_assert_eq(other.place, 2);
    finish();
    for (int i = 0; i < 200; i++) {
        cr_assert_eq(flood[i].place, i + 1 + (i >= 1));
    }
}

Test(scheduler, a_long_task_waits_for_only_a_few_long_ones_of_another_client)
{
    struct work flood[200], other;
    for (int i = 0; i < 200; i++) {
        add_for(1, &flood[i], 4 * YIELD_LONG_STEPS);
    }
    await(&flood[50]);
    add_for(2, &other, 4 * YIELD_LONG_STEPS);
    await(&other);
    cr_assert_leq(other.place, 51 + 3);
    await(&flood[199]);
    finish();
}

Test(scheduler, long_tasks_wait_for_each_other_and_others_pass_them)
{
    struct work first, second, middle, small;
    add(&first, 10 * YIELD_LONG_STEPS);
    add(&second, 2 * YIELD_LONG_STEPS);
    add(&middle, YIELD_LONG_STEPS / 2);
    add(&small, 1);
    await(&first);
    cr_assert(middle.place == 1 && small.place == 2);
    cr_assert_eq(second.taken, YIELD_LONG_STEPS);
    finish();
    cr_assert(second.place == 4 && !second.is_whole);
}

Test(scheduler, a_cancelled_task_ends_soon_and_takes_no_further_step)
{
    struct work first, waiting, running, next, fresh;
    add_for(1, &first, 10 * YIELD_LONG_STEPS);
    struct scheduler_task *waiting_task = add_for(1, &waiting, 10 * YIELD_LONG_STEPS);
    struct scheduler_task *running_task = add_for(1, &running, YIELD_LONG_STEPS);
    add_for(1, &next, 1);
    while (running.taken == 0) {
        scheduler_run(&scheduler);
    }
    scheduler_cancel(&scheduler, running_task);
    scheduler_cancel(&scheduler, waiting_task);
    scheduler_cancel(&scheduler, add_for(1, &fresh, 1));
    await(&first);
    cr_assert(first.place == 5 && next.is_whole);
    cr_assert(!running.is_whole && running.taken == SCHEDULER_SLICE_STEPS);
    cr_assert(!waiting.is_whole && waiting.taken == YIELD_LONG_STEPS);
    cr_assert(!fresh.is_whole && fresh.taken == 0);
    finish();
}
