#include "server/net/loop_budget.h"

#include <string.h>

static const int32_t limits[LOOP_WORK_KINDS] = {
    [LOOP_WORK_ACCEPT] = LOOP_BUDGET_ACCEPTS,   [LOOP_WORK_READ] = LOOP_BUDGET_READS,
    [LOOP_WORK_REQUEST] = LOOP_BUDGET_REQUESTS, [LOOP_WORK_WRITE] = LOOP_BUDGET_WRITES,
    [LOOP_WORK_CLOSE] = LOOP_BUDGET_CLOSES,
};

static void restart_cpu_time(struct loop_budget *budget)
{
    budget->sampled_us = budget->clocks.monotonic_us();
    budget->restarted_us = budget->sampled_us;
    budget->began_us = budget->clocks.cpu_us();
    budget->used_us = 0;
}

void loop_budget_init(struct loop_budget *budget, struct loop_budget_clocks clocks)
{
    *budget = (struct loop_budget){.clocks = clocks, .number = 1};
    restart_cpu_time(budget);
}

void loop_budget_begin(struct loop_budget *budget)
{
    if (budget->clocks.monotonic_us() - budget->restarted_us >= LOOP_BUDGET_RESOLUTION_US) {
        restart_cpu_time(budget);
    }
    memset(budget->done, 0, sizeof budget->done);
    budget->number++;
}

static bool is_spent(struct loop_budget *budget)
{
    if (budget->used_us >= LOOP_BUDGET_US) {
        return true;
    }

    /* CPU time cannot exceed elapsed time, which usually saves the system call that reads it. */
    int64_t upper_bound_us = budget->used_us + budget->now_us - budget->sampled_us;
    if (upper_bound_us >= LOOP_BUDGET_US) {
        budget->sampled_us = budget->now_us;
        budget->used_us = budget->clocks.cpu_us() - budget->began_us;
    }
    return budget->used_us >= LOOP_BUDGET_US;
}

bool loop_budget_has_time(struct loop_budget *budget, enum loop_work work)
{
    int32_t done = budget->done[work];
    if (done == 0) {
        return true;
    }
    if (budget->has_worked) {
        budget->has_worked = false;
        budget->now_us = budget->clocks.monotonic_us();
    }

    /* A few units are allowed even if other work has spent the budget, so that no kind starves. */
    if (done < LOOP_BUDGET_MIN_UNITS && budget->now_us - budget->first_us[work] < LOOP_BUDGET_US) {
        return true;
    }
    return done < limits[work] && !is_spent(budget);
}

void loop_budget_count(struct loop_budget *budget, enum loop_work work)
{
    budget->has_worked = true;
    if (budget->done[work] == 0) {
        budget->first_us[work] = budget->clocks.monotonic_us();
    }
    budget->done[work]++;
}
