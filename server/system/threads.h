/* Threads for costly work that strangers can cause, such as handshakes. libuv's pool would not do:
 * the log's files wait in it.
 *
 * The threads begin with the first job, so a node that has none has no thread and no descriptor
 * more. They run at a lower priority than the loop. Only the loop's thread calls these functions.
 *
 * Sequels, which go on with work that was begun before, come first, then new jobs. Behind both come
 * the sequels and then the new jobs of a crowd, which is an address that asks for many. Each kind
 * leaves every fourth place to those behind it. New jobs run in order. If the oldest has waited
 * THREADS_OLD_MS, the newest runs first: clients give up after a while, and to serve in order would
 * serve nobody in time. */
#ifndef SERVER_THREADS_H
#define SERVER_THREADS_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>
#include <uv.h>

#include "server/system/bell.h"

enum { THREADS_MAX = 4, THREADS_OLD_MS = 250 };

enum threads_kind {
    THREADS_SEQUEL,
    THREADS_FRESH,
    THREADS_CROWD_SEQUEL,
    THREADS_CROWD_FRESH,
    THREADS_KINDS
};

TAILQ_HEAD(threads_queue, threads_job);

/* Part of a struct of its owner, who sets the first four fields. */
struct threads_job {
    void (*run)(struct threads_job *job);  /* in a thread */
    void (*done)(struct threads_job *job); /* then on the loop; it may free or submit the job */
    bool is_sequel;                        /* it goes on with work that was begun before */
    bool is_of_crowd;                      /* its client's address asks for many */

    TAILQ_ENTRY(threads_job) link;
    struct threads_queue *waits_in; /* NULL: a thread has taken it */
    int64_t submitted_ms;
};

struct threads {
    uv_loop_t *loop;
    int wanted, started;
    pthread_t ids[THREADS_MAX];
    struct bell bell; /* rings when jobs are finished */

    pthread_mutex_t lock; /* of all below */
    pthread_cond_t has_work;
    struct threads_queue waiting[THREADS_KINDS], finished;
    unsigned taken[THREADS_KINDS];
    bool is_closing;
};

/* [count] is at most THREADS_MAX. 0 stands for one less than this process has processors. */
void threads_init(struct threads *threads, uv_loop_t *loop, int count);
/* Waits for the jobs that are left, and calls their done(). The loop must run once more. */
void threads_close(struct threads *threads);

void threads_submit(struct threads *threads, struct threads_job *job);
/* Takes a submitted job back, unless a thread has begun it. Then this returns false, and done()
 * will be called. */
bool threads_cancel(struct threads *threads, struct threads_job *job);

/* For other threads of the node. Starts one that gets no signals. */
pthread_t threads_spawn(void *(*run)(void *ctx), void *ctx, const char *name);
/* Asks for short time slices, for the calling thread and those that it starts. Since Linux 6.12
 * such a thread takes the processor from others when it wakes. Its share stays the same, so this
 * needs no privilege. On older kernels, and if the operator has chosen a policy or a slice, it
 * changes nothing. */
void threads_step_forward(void);
/* Lowers the calling thread's priority, and undoes threads_step_forward() for it. */
void threads_step_back(void);

#endif
