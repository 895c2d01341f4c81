/* Jobs leave threads of the pool to the log. */
#include <criterion/criterion.h>

#include "server/core/consumer/job.h"
#include "server/core/store/editions.h"
#include "server/driver/compute.h"
#include "tests/rpc/leaks.h"

TestSuite(compute, .fini = leaks_abort);

enum { JOBS = 100 };

static uv_loop_t loop;
static struct compute compute;
static int returned;

static void done(void *ctx, struct job *job)
{
    (void)ctx;
    cr_assert_leq(loop.active_reqs.count, COMPUTE_THREADS);
    returned++;
    job_free(job);
}

static void start_jobs(void)
{
    cr_assert_eq(uv_loop_init(&loop), 0);
    compute_init(&compute, &loop, done, NULL);
    for (unsigned i = 1; i <= JOBS; i++) {
        struct job *job = memory_new(sizeof *job);
        job->kind = JOB_PATTERNS;
        compute_start(&compute, job);
        cr_assert_eq(loop.active_reqs.count, i < COMPUTE_THREADS ? i : COMPUTE_THREADS);
    }
}

static int count_returned(void)
{
    uv_run(&loop, UV_RUN_DEFAULT);
    cr_assert_eq(compute.running, 0);
    cr_assert_eq(uv_loop_close(&loop), 0);
    return returned;
}

Test(compute, all_jobs_come_back_through_few_threads)
{
    start_jobs();
    cr_assert_eq(count_returned(), JOBS);
}

Test(compute, a_node_that_ends_waits_only_for_jobs_that_have_begun)
{
    start_jobs();
    compute_stop(&compute);
    cr_assert_eq(count_returned(), COMPUTE_THREADS);
}
