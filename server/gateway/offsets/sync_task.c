#include "server/gateway/offsets/sync_task.h"

#include <stdarg.h>
#include <stdio.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "rpc/kafka/grant.h"
#include "server/core/group/admin/linearizable_read.h"
#include "server/gateway/offsets/offset_sync_state.h"
#include "server/system/clock.h"

/* The coordinator handles a task's requests on the task's stack. */
enum { STACK_BYTES = 256 << 10, STEPS_PER_ITERATION = 8, ARENA_KEPT = 4096, STALL_POLL_MS = 100 };

int64_t sync_tasks_now_ms(const struct offset_sync *sync)
{
    return driver_now_ms(&sync->server->driver);
}

void sync_tasks_schedule(struct offset_sync *sync, struct deadline *deadline, int64_t ms)
{
    int64_t at_ms = sync_tasks_now_ms(sync) + ms;
    deadline_set(&sync->tasks.deadlines, deadline, at_ms);
    if (!sync->tasks.is_running) { /* an already due timer would starve the event loop */
        alarm_schedule(&sync->tasks.alarm, at_ms);
    }
}

static void on_alarm(void *ctx)
{
    struct offset_sync *sync = ctx;
    struct sync_tasks *tasks = &sync->tasks;
    int64_t now_ms = sync_tasks_now_ms(sync);
    tasks->is_running = true;
    deadlines_run(&tasks->deadlines, sync, now_ms, STEPS_PER_ITERATION);
    tasks->is_running = false;
    int64_t next_ms = deadlines_next(&tasks->deadlines);
    /* Even if more tasks are due, the event loop gets its turn first. */
    alarm_schedule(&tasks->alarm, max(next_ms, now_ms + 1));
}

void sync_tasks_init(struct offset_sync *sync)
{
    LIST_INIT(&sync->tasks.all);
    stack_pool_init(&sync->tasks.stacks, STACK_BYTES);
    deadlines_init(&sync->tasks.deadlines);
    alarm_init(&sync->tasks.alarm, sync->server->driver.loop, on_alarm, sync);
}

void sync_tasks_cancel(struct offset_sync *sync)
{
    for (struct sync_task *task = LIST_FIRST(&sync->tasks.all); task != NULL;
         task = LIST_NEXT(task, link)) {
        task->is_cancelled = true;
        sync_tasks_schedule(sync, &task->wake, 0);
    }
}

/* Runs the task until its next wait, and frees it if it has ended. */
static void step(void *ctx, struct deadline *deadline)
{
    struct offset_sync *sync = ctx;
    struct sync_task *task = container_of(deadline, struct sync_task, wake);
    if (coroutine_resume(&task->coroutine)) {
        return;
    }
    deadline_clear(&sync->tasks.deadlines, &task->wake);
    LIST_REMOVE(task, link);
    if (task->slot_count != NULL) {
        --*task->slot_count;
    }
    if (task->group_sync != NULL) {
        group_sync_release(sync, task->group_sync);
    }
    principal_release(task->req.principal);
    arena_close(&task->arena);
    arena_close(&task->call_arena);
    stack_pool_release(&sync->tasks.stacks, task->stack);
    free(task);
}

void sync_tasks_close(struct offset_sync *sync)
{
    sync_tasks_cancel(sync);
    for (struct sync_task *task; (task = LIST_FIRST(&sync->tasks.all)) != NULL;) {
        /* A cancelled task waits only for a coordinator request that is in flight. There is none by
         * now, so one step ends it. */
        step(sync, &task->wake);
        ensure(LIST_FIRST(&sync->tasks.all) != task);
    }
    stack_pool_close(&sync->tasks.stacks);
    deadlines_close(&sync->tasks.deadlines);
}

static void begin(void *arg)
{
    struct sync_task *task = arg;
    task->run(task);
}

struct sync_task *sync_task_new(struct offset_sync *sync,
                                struct group_sync *group_sync,
                                void (*run)(struct sync_task *task))
{
    struct sync_task *task = memory_new(sizeof *task);
    *task = (struct sync_task){.sync = sync, .group_sync = group_sync, .run = run};
    task->req.client_id = SPAN_LITERAL("gateway");
    task->req.client_host = SPAN_EMPTY;
    task->stack = stack_pool_acquire(&sync->tasks.stacks);
    arena_init(&task->arena, SIZE_MAX);
    arena_init(&task->call_arena, SIZE_MAX);
    coroutine_init(&task->coroutine, begin, task, task->stack.base, STACK_BYTES);
    deadline_init(&task->wake, step);
    LIST_INSERT_HEAD(&sync->tasks.all, task, link);
    sync_tasks_schedule(sync, &task->wake, 0);
    return task;
}

const char *sync_task_format(struct sync_task *task, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    size_t size = (size_t)vsnprintf(NULL, 0, format, arguments) + 1;
    va_end(arguments);
    char *text = arena_alloc_raw(&task->arena, size);
    va_start(arguments, format);
    vsnprintf(text, size, format, arguments);
    va_end(arguments);
    return text;
}

const char *sync_task_with_grant(struct sync_task *task, const char *sentences)
{
    if (task->grant.len == 0) {
        return sentences;
    }
    return sync_task_format(task, "%s %s Run: %.*s", sentences, GRANT_ADVICE, (int)task->grant.len,
                            (const char *)task->grant.data);
}

void sync_task_add_caveat(struct sync_task *task, const char *text)
{
    struct span before = task->caveat;
    if (before.len > 0) {
        text = sync_task_format(task, "%.*s %s", (int)before.len, (const char *)before.data, text);
    }
    task->caveat = arena_copy(&task->arena, span_from_cstr(text));
}

/* ---- Waits ---- */

bool sync_task_sleep(struct sync_task *task, int64_t ms)
{
    if (!task->is_cancelled) {
        sync_tasks_schedule(task->sync, &task->wake, ms);
        coroutine_pause(&task->coroutine);
    }
    return !task->is_cancelled;
}

bool sync_task_yield(struct sync_task *task)
{
    return sync_task_sleep(task, 1);
}

bool sync_task_yield_every(struct sync_task *task, int64_t scanned, int64_t period)
{
    if (scanned % period != 0) {
        return true;
    }
    return sync_task_yield(task);
}

static void resume(struct sync_task *task, const void *response)
{
    task->response = response;
    task->is_waiting = false;
    sync_tasks_schedule(task->sync, &task->wake, 0);
}

static void on_responded(struct request *req, const void *response)
{
    resume(container_of(req, struct sync_task, req), response);
}

/* The coordinator holds the request until it responds, so even a cancelled task must wait. */
static const void *call(struct sync_task *task, int16_t key, const void *request)
{
    if (task->is_cancelled) {
        return NULL;
    }
    arena_reset(&task->call_arena, ARENA_KEPT);
    task->req.api_key = key;
    task->req.api_version = 9; /* required for commits by offset_sync_requests.h */
    task->req.body = request;
    task->req.arena = &task->call_arena;
    task->req.responded = on_responded;
    task->called_ms = clock_monotonic_us() / 1000;
    task->is_waiting = true;
    driver_request(&task->sync->server->driver, &task->req);
    while (task->is_waiting) {
        coroutine_pause(&task->coroutine);
    }
    return task->response;
}

struct offset_sync_response sync_task_call(struct sync_task *task, int16_t key, const void *request)
{
    const struct offset_sync_response *response = call(task, key, request);
    if (response == NULL) {
        return (struct offset_sync_response){.error_code = KAFKA_NOT_COORDINATOR};
    }
    return *response;
}

bool sync_task_is_fresh(const struct sync_task *task)
{
    return clock_monotonic_us() / 1000 - task->called_ms <= OFFSET_SYNC_FRESH_MS;
}

/* Retries once, so that one disk stall does not fail a write.
 *
 * The result excludes the last entry, which may be only partly applied. Its remaining commits get
 * the same index, and would otherwise count as mirrored without having been read. */
int64_t sync_task_read_barrier(struct sync_task *task)
{
    const struct read_response *response = call(task, REQUEST_READ_BY_ENTRY, NULL);
    if (!sync_task_is_fresh(task)) {
        response = call(task, REQUEST_READ_BY_ENTRY, NULL);
    }
    if (response == NULL || response->error_code != KAFKA_NONE) {
        return -1;
    }
    return (int64_t)state_totals(offset_sync_state(task->sync))->index - 1;
}

bool sync_task_confirm_leadership(struct sync_task *task)
{
    return sync_task_read_barrier(task) >= 0;
}

static void on_kafka_response(void *ctx, struct kafka_request *req)
{
    resume(ctx, req->response);
}

void sync_task_mark_stalled(struct sync_task *task)
{
    if (task->slot_count != NULL && task->sync->stalled < OFFSET_SYNC_STALLED) {
        --*task->slot_count;
        task->slot_count = &task->sync->stalled;
        ++*task->slot_count;
    }
}

/* Waits for Kafka's response. A task that has a slot wakes up regularly, and gives it up if the
 * broker has stalled. */
static const void *await(struct sync_task *task, const struct kafka_request *req)
{
    while (task->is_waiting && !task->is_cancelled) {
        bool has_slot = task->slot_count != NULL && task->slot_count != &task->sync->stalled;
        if (has_slot) {
            sync_tasks_schedule(task->sync, &task->wake, STALL_POLL_MS);
        }
        coroutine_pause(&task->coroutine);
        if (has_slot && task->is_waiting && kafka_request_is_stalled(req)) {
            sync_task_mark_stalled(task);
        }
    }
    return task->is_cancelled ? NULL : task->response;
}

const void *sync_task_send(struct sync_task *task, struct kafka_request *req)
{
    ensure(task->group_sync != NULL);
    task->denied = NULL;
    task->grant = SPAN_EMPTY;
    task->is_waiting = true;
    if (!task->is_cancelled) {
        req->backoff_budget_ms = OFFSET_SYNC_BACKOFF_MS;
        kafka_request_send_coordinator(req, task->group_sync->name, on_kafka_response, task);
    }
    return await(task, req);
}

const void *sync_task_send_to_broker(struct sync_task *task,
                                     struct kafka_request *req,
                                     int32_t broker_id)
{
    task->is_waiting = true;
    if (!task->is_cancelled) {
        kafka_request_send(req, broker_id, on_kafka_response, task);
    }
    return await(task, req);
}
