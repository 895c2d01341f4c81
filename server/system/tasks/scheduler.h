/* Runs tasks of unbounded length on the event loop: decoding, reading the state and encoding.
 *
 * A task is a plain function that counts its steps (rpc/base/yield.h). It runs as a coroutine and
 * yields after each slice. Tasks wait in a queue that serves clients round-robin, and run
 * one at a time. After YIELD_LONG_STEPS a task moves to a second such queue, and the two queues
 * alternate slices. So a long task does not block short ones, and only one large response grows at
 * a time. */
#ifndef SERVER_SYSTEM_TASKS_SCHEDULER_H
#define SERVER_SYSTEM_TASKS_SCHEDULER_H

#include <uv.h>

#include "rpc/base/network.h"
#include "rpc/base/yield.h"
#include "server/system/tasks/fair_queue.h"
#include "server/system/tasks/stack_pool.h"

enum {
    SCHEDULER_SLICE_STEPS = 512, /* between two yields */
    SCHEDULER_BUDGET_US = 500    /* after this time a loop iteration begins no further slice */
};

struct task_kind {
    /* Does the work, on a small stack. */
    void (*work)(void *data, struct yield *yield);
    /* The task has moved to the queue of long tasks, and keeps its memory while it waits. */
    void (*waits)(void *data);
    /* The task has ended. [is_complete] is false if it was cancelled. */
    void (*done)(void *data, bool is_complete);
};

struct scheduler_task;

struct scheduler_queue {
    struct fair_queue waiting;
    struct scheduler_task *running; /* NULL: none */
};

struct scheduler {
    struct scheduler_queue queues[2]; /* short tasks, long tasks */
    int last_queue;                   /* the one that got the last slice */
    size_t count;
    struct stack_pool stacks;
    int64_t (*monotonic_us)(void);
    uv_idle_t idle;   /* keeps the loop from blocking while there are tasks */
    int64_t began_us; /* start of the current slice, minus the task's earlier run time */
    uint64_t pauses;  /* total yields */
};

void scheduler_init(struct scheduler *scheduler, uv_loop_t *loop, int64_t (*monotonic_us)(void));
/* Cancels all tasks and calls their done(). */
void scheduler_close(struct scheduler *scheduler);

/* Neither function invokes callbacks. The task is valid until its done() is called. */
struct scheduler_task *scheduler_add(struct scheduler *scheduler,
                                     const struct task_kind *kind,
                                     void *data);
void scheduler_cancel(struct scheduler *scheduler, struct scheduler_task *task);
/* Like scheduler_add(), for the client at [address]. */
struct scheduler_task *scheduler_add_for(struct scheduler *scheduler,
                                         const uint8_t address[NETWORK_BYTES],
                                         const struct task_kind *kind,
                                         void *data);

/* The total run time of a task. Valid only inside its done(). */
int64_t scheduler_used_us(const struct scheduler *scheduler);

/* Runs slices for up to SCHEDULER_BUDGET_US. Call once per loop iteration. */
void scheduler_run(struct scheduler *scheduler);

#endif
