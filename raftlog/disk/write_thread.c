#include "raftlog/disk/write_thread.h"

#include <uv.h>

#include "rpc/base/ensure.h"

static uv_mutex_t lock; /* of [jobs] */
static STAILQ_HEAD(, write_thread_job) jobs = STAILQ_HEAD_INITIALIZER(jobs);
static uv_sem_t jobs_count;

static void run_jobs(void *unused)
{
    (void)unused;
    for (;;) {
        uv_sem_wait(&jobs_count);
        uv_mutex_lock(&lock);
        struct write_thread_job *job = STAILQ_FIRST(&jobs);
        STAILQ_REMOVE_HEAD(&jobs, link);
        uv_mutex_unlock(&lock);
        job->run(job);
    }
}

static void start(void)
{
    uv_thread_t thread;
    ensure(uv_mutex_init(&lock) == 0);
    ensure(uv_sem_init(&jobs_count, 0) == 0);
    ensure(uv_thread_create(&thread, run_jobs, NULL) == 0);
}

void write_thread_start(void)
{
    static uv_once_t once = UV_ONCE_INIT;
    uv_once(&once, start);
}

void write_thread_submit(struct write_thread_job *job)
{
    uv_mutex_lock(&lock);
    STAILQ_INSERT_TAIL(&jobs, job, link);
    uv_mutex_unlock(&lock);
    uv_sem_post(&jobs_count);
}
