/* Runs the coordinator's jobs (server/core/compute_job.h) in libuv's thread pool. A
 * job computes a consumer group's target assignment, or matches regular expressions against topics.
 *
 * The log uses the same pool for file I/O, and a job can take a second, so each kind of job is
 * limited to a few threads. Waiting jobs are hashed into buckets by the account of their group, and
 * the buckets are served round-robin, so that one client cannot starve the others. */
#ifndef SERVER_COMPUTE_H
#define SERVER_COMPUTE_H

#include <stddef.h>
#include <uv.h>

struct job;

enum { COMPUTE_THREADS = 2, COMPUTE_BUCKETS = 251 }; /* for each kind of job */

struct compute_bucket {
    struct job *first;
    struct job *last; /* valid unless [first] is NULL */
};

struct compute_queue {
    struct compute_bucket buckets[COMPUTE_BUCKETS]; /* clients may collide */
    size_t cursor;                                  /* the bucket served last */
    size_t waiting;                                 /* jobs in all buckets */
    int threads;                                    /* in use */
};

struct compute {
    uv_loop_t *loop;
    void (*done)(void *ctx, struct job *job); /* takes ownership of the finished job */
    void *ctx;
    struct compute_queue targets;
    struct compute_queue patterns;
    size_t running; /* jobs that run or wait */
    bool is_stopped;
};

void compute_init(struct compute *compute,
                  uv_loop_t *loop,
                  void (*done)(void *ctx, struct job *job),
                  void *ctx);
/* Takes ownership of the job and queues it. done() is called in a later loop iteration. */
void compute_start(struct compute *compute, struct job *job);
/* For shutdown: jobs that have not started are freed without a call of done(). */
void compute_stop(struct compute *compute);

/* Runs the job in the calling thread. Simulations and tests use this, too. */
void compute_run(struct job *job);

#endif
