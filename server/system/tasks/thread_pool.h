/* A thread pool for work that must not delay an event loop, such as TLS
 * handshakes. It is separate from libuv's pool, which does the log's disk I/O.
 *
 * The threads start with the first job. Call the pool's functions only from the event loop
 * thread.
 *
 * There are four queues, in the priority order of enum thread_pool_kind. Each leaves every fourth
 * job to the lower ones. New jobs use adaptive LIFO: once the oldest has waited THREAD_POOL_OLD_MS,
 * the newest runs first, because under overload FIFO would serve only clients that have timed
 * out. */
#ifndef SERVER_SYSTEM_TASKS_THREAD_POOL_H
#define SERVER_SYSTEM_TASKS_THREAD_POOL_H

#include <pthread.h>
#include <stdint.h>
#include <sys/queue.h>
#include <uv.h>

#include "server/system/tasks/wakeup.h"

enum { THREADS_MAX = 4, THREAD_POOL_OLD_MS = 250 };

/* The priority of the threads, compared with that of their loop. */
enum thread_pool_priority {
    /* For work that unauthenticated clients can trigger. On a busy machine it takes three times as
     * long, which its timeouts must allow for. */
    THREAD_POOL_BELOW_LOOP,
    THREAD_POOL_AS_LOOP
};

enum thread_pool_kind {
    THREAD_POOL_CONTINUATION,
    THREAD_POOL_FRESH,
    THREAD_POOL_HEAVY_CONTINUATION,
    THREAD_POOL_HEAVY_FRESH,
    THREAD_POOL_KINDS
};

TAILQ_HEAD(thread_pool_queue, thread_pool_job);

/* Embedded in the caller's struct. The caller sets the first four fields. */
struct thread_pool_job {
    void (*run)(struct thread_pool_job *job);  /* in a thread */
    void (*done)(struct thread_pool_job *job); /* then on the loop; it may free or submit the job */
    bool is_continuation;                      /* a later step of work already started */
    bool is_heavy_source;                      /* its source network submits many jobs */

    TAILQ_ENTRY(thread_pool_job) link;
    struct thread_pool_queue *waits_in; /* NULL: a thread has taken it */
    int64_t submitted_ms;
};

struct thread_pool {
    uv_loop_t *loop;
    enum thread_pool_priority priority;
    int wanted, started;
    pthread_t ids[THREADS_MAX];
    struct wakeup wakeup; /* signalled when jobs finish */

    pthread_mutex_t lock; /* of all below */
    pthread_cond_t has_work;
    struct thread_pool_queue waiting[THREAD_POOL_KINDS], finished;
    unsigned taken[THREAD_POOL_KINDS];
    bool is_closing;
};

/* [count] is at most THREADS_MAX. 0 means the number of CPUs minus one. */
void thread_pool_init(struct thread_pool *pool,
                      uv_loop_t *loop,
                      int count,
                      enum thread_pool_priority priority);
/* Waits for the jobs that are left, and calls their done(). The loop must run once more. */
void thread_pool_close(struct thread_pool *pool);

void thread_pool_submit(struct thread_pool *pool, struct thread_pool_job *job);
/* Cancels a queued job. Returns false if it has started; done() is then still called. */
bool thread_pool_cancel(struct thread_pool *pool, struct thread_pool_job *job);

/* Starts a named thread with all signals blocked. */
pthread_t thread_spawn(void *(*run)(void *ctx), void *ctx, const char *name);
/* Requests short scheduler slices for the calling thread and its children. Since Linux 6.12 this
 * lowers wakeup latency, and needs no privilege. Has no effect on older kernels, or if the operator
 * has set a policy or a slice. */
void thread_boost(void);
/* Lowers the calling thread's priority, and undoes thread_boost() for it. */
void thread_deprioritize(void);

#endif
