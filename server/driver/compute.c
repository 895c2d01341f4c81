#include "server/driver/compute.h"

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "server/core/compute_job.h"
#include "server/driver/pattern.h"
#include "server/system/clock.h"

/* Time for matching all patterns of a job with all topics. */
enum { PATTERNS_BUDGET_MS = 1000 };

/* ---- Patterns ---- */

static void match(struct job *job, int32_t index, int64_t deadline_ms)
{
    struct buf error = BUF_EMPTY;
    struct pattern *pattern = pattern_compile(compute_job_pattern(job, index), &error);
    if (pattern == NULL) {
        struct span message = error.data == NULL ? SPAN_EMPTY : buf_span(&error);
        compute_job_reject_pattern(job, index, message);
        buf_close(&error);
        return;
    }

    size_t count;
    const struct span *names = compute_job_topic_names(job, &count);
    bool *matches = memory_new(count + 1);
    enum pattern_result result = pattern_match(pattern, names, count, deadline_ms, matches);
    if (result == PATTERN_MATCHED) {
        compute_job_set_matches(job, index, matches);
    } else {
        compute_job_reject_pattern(
            job, index, SPAN_LITERAL("The regular expression takes too long to match all topics."));
    }
    free(matches);
    pattern_free(pattern);
    buf_close(&error);
}

void compute_run(struct job *job)
{
    if (compute_job_is_target(job)) {
        compute_job_assign(job);
        return;
    }
    int64_t deadline_ms = pattern_deadline_ms(PATTERNS_BUDGET_MS);
    for (int32_t i = 0; i < compute_job_patterns_count(job); i++) {
        match(job, i, deadline_ms);
    }
}

/* ---- The thread pool ---- */

/* Most jobs take microseconds, so a task runs several. Jobs that it has not started after TASK_MS
 * are requeued. */
enum { TASK_JOBS = 32, TASK_MS = 5 };

struct compute_task {
    uv_work_t work;
    struct compute *compute;
    struct compute_queue *queue;
    struct job *jobs[TASK_JOBS];
    int count;
    int done;
};

static void run(uv_work_t *work)
{
    struct compute_task *task = work->data;
    int64_t end_ms = clock_thread_cpu_ms() + TASK_MS;
    do {
        compute_run(task->jobs[task->done]);
        task->done++;
    } while (task->done < task->count && clock_thread_cpu_ms() < end_ms);
}

static struct compute_bucket *bucket_of(struct compute_queue *queue, const struct job *job)
{
    return &queue->buckets[compute_job_account(job) % COMPUTE_BUCKETS];
}

/* At least one job must be waiting. */
static struct compute_bucket *next_bucket(struct compute_queue *queue)
{
    do {
        queue->cursor = (queue->cursor + 1) % COMPUTE_BUCKETS;
    } while (queue->buckets[queue->cursor].first == NULL);
    return &queue->buckets[queue->cursor];
}

static struct job *pop(struct compute_queue *queue, struct compute_bucket *bucket)
{
    struct job *job = bucket->first;
    bucket->first = compute_job_next(job);
    queue->waiting--;
    return job;
}

static void put_back(struct compute_queue *queue, struct job *job)
{
    struct compute_bucket *bucket = bucket_of(queue, job);
    if (bucket->first == NULL) {
        bucket->last = job;
    }
    compute_job_set_next(job, bucket->first);
    bucket->first = job;
    queue->waiting++;
}

static void after(uv_work_t *work, int status);

static void begin_tasks(struct compute *compute, struct compute_queue *queue)
{
    while (compute->is_stopped && queue->waiting > 0) {
        struct compute_bucket *bucket = next_bucket(queue);
        struct job *job = pop(queue, bucket);
        compute_job_discard(job);
        compute->running--;
    }

    while (queue->waiting > 0 && queue->threads < COMPUTE_THREADS) {
        struct compute_task *task = memory_new(sizeof *task);
        *task = (struct compute_task){.work.data = task, .compute = compute, .queue = queue};
        struct compute_bucket *bucket = next_bucket(queue);
        while (bucket->first != NULL && task->count < TASK_JOBS) {
            task->jobs[task->count++] = pop(queue, bucket);
        }
        ensure(uv_queue_work(compute->loop, &task->work, run, after) == 0);
        queue->threads++;
    }
}

static void after(uv_work_t *work, int status)
{
    struct compute_task *task = work->data;
    struct compute *compute = task->compute;
    ensure(status == 0); /* nobody cancels this work */

    /* Each goes to the front of its bucket, so going backwards restores their order. */
    for (int i = task->count - 1; i >= task->done; i--) {
        put_back(task->queue, task->jobs[i]);
    }
    task->queue->threads--;
    begin_tasks(compute, task->queue);
    for (int i = 0; i < task->done; i++) {
        compute->running--;
        compute->done(compute->ctx, task->jobs[i]);
    }
    free(task);
}

void compute_init(struct compute *compute,
                  uv_loop_t *loop,
                  void (*done)(void *ctx, struct job *job),
                  void *ctx)
{
    *compute = (struct compute){.loop = loop, .done = done, .ctx = ctx};
}

void compute_start(struct compute *compute, struct job *job)
{
    struct compute_queue *queue =
        compute_job_is_target(job) ? &compute->targets : &compute->patterns;
    struct compute_bucket *bucket = bucket_of(queue, job);
    compute_job_set_next(job, NULL);
    if (bucket->first == NULL) {
        bucket->first = job;
    } else {
        compute_job_set_next(bucket->last, job);
    }
    bucket->last = job;
    queue->waiting++;
    compute->running++;
    begin_tasks(compute, queue);
}

void compute_stop(struct compute *compute)
{
    compute->is_stopped = true;
}
