#include "server/system/tasks/scheduler.h"

#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "server/core/containers/deadline.h"
#include "server/system/tasks/coroutine.h"

enum { QUEUE_SHORT, QUEUE_LONG };

/* The node's own tasks are queued under this address. */
static const uint8_t own_address[NETWORK_BYTES];

/* Tasks recurse only as deep as message schemas nest. Logging has the largest frame. */
enum { STACK_BYTES = 96 << 10 };

struct scheduler_task {
    struct yield yield; /* must be the first field: pause_task() */
    struct fair_queue_entry entry;
    uint8_t address[NETWORK_BYTES];
    int queue;
    bool is_cancelled;
    int64_t used_us;
    const struct task_kind *kind;
    void *data;
    struct task_stack stack; /* its base is NULL until the task starts */
    struct coroutine coroutine;
};

/* ---- One task ---- */

static void pause_task(struct yield *yield)
{
    struct scheduler_task *task = (void *)yield;
    coroutine_pause(&task->coroutine);
}

static void work(void *arg)
{
    struct scheduler_task *task = arg;
    task->kind->work(task->data, &task->yield);
}

/* Returns whether there is more to do. */
static bool run_slice(struct scheduler *scheduler, struct scheduler_task *task)
{
    if (task->is_cancelled) {
        return false;
    }
    if (task->stack.base == NULL) {
        task->stack = stack_pool_acquire(&scheduler->stacks);
        coroutine_init(&task->coroutine, work, task, task->stack.base, STACK_BYTES);
    }
    task->yield.pause_at = task->yield.steps + SCHEDULER_SLICE_STEPS;
    return coroutine_resume(&task->coroutine);
}

static void enqueue(struct scheduler *scheduler, struct scheduler_task *task, int queue)
{
    task->queue = queue;
    fair_queue_push(&scheduler->queues[queue].waiting, task->address, &task->entry);
}

static void end(struct scheduler *scheduler, struct scheduler_task *task)
{
    scheduler->queues[task->queue].running = NULL;
    scheduler->count--;
    if (task->stack.base != NULL) {
        stack_pool_release(&scheduler->stacks, task->stack);
    }
    task->kind->done(task->data, task->coroutine.is_over);
    free(task);
}

/* Returns whether the task still exists. */
static bool advance(struct scheduler *scheduler, struct scheduler_task *task)
{
    if (!run_slice(scheduler, task)) {
        end(scheduler, task);
        return false;
    }
    scheduler->pauses++;

    /* A task that was cancelled during its slice stays, to end at its next turn. */
    bool has_become_long = task->queue == QUEUE_SHORT && task->yield.steps >= YIELD_LONG_STEPS;
    if (has_become_long && !task->is_cancelled) {
        scheduler->queues[QUEUE_SHORT].running = NULL;
        enqueue(scheduler, task, QUEUE_LONG);
        task->kind->waits(task->data);
    }
    return true;
}

/* ---- All tasks ---- */

static struct scheduler_task *pop_task(struct scheduler_queue *queue)
{
    struct fair_queue_entry *next = fair_queue_pop(&queue->waiting);
    if (next == NULL) {
        return NULL;
    }
    return container_of(next, struct scheduler_task, entry);
}

/* Returns the task that gets the next slice. There must be one. */
static struct scheduler_task *next_task(struct scheduler *scheduler)
{
    struct scheduler_queue *queue;
    do {
        scheduler->last_queue = scheduler->last_queue == QUEUE_SHORT ? QUEUE_LONG : QUEUE_SHORT;
        queue = &scheduler->queues[scheduler->last_queue];
        if (queue->running == NULL) {
            queue->running = pop_task(queue);
        }
    } while (queue->running == NULL);
    return queue->running;
}

void scheduler_init(struct scheduler *scheduler, uv_loop_t *loop, int64_t (*monotonic_us)(void))
{
    *scheduler = (struct scheduler){.monotonic_us = monotonic_us};
    fair_queue_init(&scheduler->queues[QUEUE_SHORT].waiting);
    fair_queue_init(&scheduler->queues[QUEUE_LONG].waiting);
    stack_pool_init(&scheduler->stacks, STACK_BYTES);
    ensure(uv_idle_init(loop, &scheduler->idle) == 0);
}

void scheduler_close(struct scheduler *scheduler)
{
    while (scheduler->count > 0) {
        struct scheduler_task *task = next_task(scheduler);
        end(scheduler, task);
    }
    fair_queue_close(&scheduler->queues[QUEUE_SHORT].waiting);
    fair_queue_close(&scheduler->queues[QUEUE_LONG].waiting);
    stack_pool_close(&scheduler->stacks);
    uv_close((uv_handle_t *)&scheduler->idle, NULL);
}

static void on_idle(uv_idle_t *idle)
{
    (void)idle;
}

struct scheduler_task *scheduler_add(struct scheduler *scheduler,
                                     const struct task_kind *kind,
                                     void *data)
{
    return scheduler_add_for(scheduler, own_address, kind, data);
}

struct scheduler_task *scheduler_add_for(struct scheduler *scheduler,
                                         const uint8_t address[NETWORK_BYTES],
                                         const struct task_kind *kind,
                                         void *data)
{
    struct scheduler_task *task = memory_alloc(sizeof *task);
    *task = (struct scheduler_task){.yield = {.pause = pause_task}, .kind = kind, .data = data};
    memcpy(task->address, address, sizeof task->address);
    enqueue(scheduler, task, QUEUE_SHORT);
    scheduler->count++;
    if (scheduler->count == 1) {
        ensure(uv_idle_start(&scheduler->idle, on_idle) == 0);
    }
    return task;
}

void scheduler_cancel(struct scheduler *scheduler, struct scheduler_task *task)
{
    task->is_cancelled = true;
    if (task->entry.flow != NULL) {
        /* Its memory must not stay allocated behind the other tasks of its client. */
        fair_queue_remove(&scheduler->queues[task->queue].waiting, &task->entry);
        memcpy(task->address, own_address, sizeof task->address);
        enqueue(scheduler, task, QUEUE_SHORT);
    }
}

int64_t scheduler_used_us(const struct scheduler *scheduler)
{
    return scheduler->monotonic_us() - scheduler->began_us;
}

void scheduler_run(struct scheduler *scheduler)
{
    if (scheduler->count == 0) {
        /* Stop one iteration after the last task, so that its proposals have been submitted. */
        uv_idle_stop(&scheduler->idle);
        return;
    }
    int64_t now_us = scheduler->monotonic_us();
    int64_t end_us = now_us + SCHEDULER_BUDGET_US;
    while (scheduler->count > 0 && now_us < end_us) {
        struct scheduler_task *task = next_task(scheduler);
        scheduler->began_us = now_us - task->used_us;
        bool is_pending = advance(scheduler, task);
        if (scheduler->count > 0) {
            now_us = scheduler->monotonic_us();
        }
        if (is_pending) {
            task->used_us = now_us - scheduler->began_us;
        }
    }
}
