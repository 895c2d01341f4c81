/* Jobs leave threads of the pool to the log. */
#include <criterion/criterion.h>
#include <stdlib.h>

#include "rpc/base/memory.h"
#include "server/core/group/consumer/target/job.h"
#include "server/driver/compute.h"
#include "tests/unit/rpc/leaks.h"

TestSuite(compute, .fini = leaks_abort);

enum { JOBS = 100 };

static uv_loop_t loop;
static struct compute compute;
static int returned;
static int returned_before_other = -1; /* the job of a second client */

static void done(void *ctx, struct job *job)
{
    (void)ctx;
    cr_assert_leq(loop.active_reqs.count, COMPUTE_THREADS);
    returned_before_other = job->account == 2 ? returned : returned_before_other;
    returned++;
    job_free(job);
}

static void start_job(uint64_t account)
{
    struct job *job = memory_new(sizeof *job);
    job->kind = JOB_PATTERNS;
    job->account = account;
    compute_start(&compute, job);
}

static void start_jobs(void)
{
    cr_assert_eq(uv_loop_init(&loop), 0);
    compute_init(&compute, &loop, done, NULL);
    for (unsigned i = 1; i <= JOBS; i++) {
        start_job(1);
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

Test(compute, a_job_waits_only_for_those_of_another_client_that_have_begun)
{
    setenv("UV_THREADPOOL_SIZE", "1", 1); /* jobs then come back in the order of their start */
    start_jobs();
    start_job(2);
    cr_assert_eq(count_returned(), JOBS + 1);
    cr_assert_eq(returned_before_other, COMPUTE_THREADS);
}
