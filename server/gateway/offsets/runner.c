#include "server/gateway/offsets/runner.h"

#include <stdlib.h>

#include "rpc/ensure.h"
#include "rpc/errors.h"
#include "server/core/groups/read.h"
#include "server/core/store/editions.h"
#include "server/gateway/offsets/errands.h"
#include "server/system/clock.h"

/* A runner gives the coordinator inputs, whose effects are carried out on its stack. */
enum { STACK_BYTES = 256 << 10, STEPS_PER_TURN = 8, ARENA_KEPT = 4096, STALL_POLL_MS = 100 };

int64_t runners_now_ms(const struct mover *mover)
{
    return driver_now_ms(&mover->server->driver);
}

void runners_set(struct mover *mover, struct deadline *deadline, int64_t ms)
{
    int64_t at_ms = runners_now_ms(mover) + ms;
    deadline_set(&mover->runners.deadlines, deadline, at_ms);
    if (!mover->runners.is_ringing) { /* A timer that is due at once would keep the turn. */
        alarm_ask(&mover->runners.alarm, at_ms);
    }
}

static void ring(void *ctx)
{
    struct mover *mover = ctx;
    struct runners *runners = &mover->runners;
    int64_t now_ms = runners_now_ms(mover);
    runners->is_ringing = true;
    deadlines_run(&runners->deadlines, mover, now_ms, STEPS_PER_TURN);
    runners->is_ringing = false;
    int64_t next_ms = deadlines_next(&runners->deadlines);
    alarm_ask(&runners->alarm, next_ms > now_ms ? next_ms : now_ms + 1);
}

void runners_init(struct mover *mover)
{
    LIST_INIT(&mover->runners.all);
    deadlines_init(&mover->runners.deadlines);
    alarm_init(&mover->runners.alarm, mover->server->driver.loop, ring, mover);
}

void runners_void(struct mover *mover)
{
    for (struct runner *r = LIST_FIRST(&mover->runners.all); r != NULL; r = LIST_NEXT(r, link)) {
        r->is_void = true;
        runners_set(mover, &r->wake, 0);
    }
}

static void step(void *ctx, struct deadline *deadline)
{
    struct mover *mover = ctx;
    struct runner *r = container_of(deadline, struct runner, wake);
    if (coroutine_resume(&r->coroutine)) {
        return;
    }
    deadline_clear(&mover->runners.deadlines, &r->wake);
    LIST_REMOVE(r, link);
    if (r->place != NULL) {
        --*r->place;
    }
    if (r->ward != NULL) {
        ward_release(mover, r->ward);
    }
    principal_release(r->call.principal);
    arena_close(&r->arena);
    arena_close(&r->call_arena);
    free(r->stack);
    free(r);
}

void runners_close(struct mover *mover)
{
    runners_void(mover);
    for (struct runner *r; (r = LIST_FIRST(&mover->runners.all)) != NULL;) {
        step(mover, &r->wake);
        ensure(LIST_FIRST(&mover->runners.all) != r);
    }
    deadlines_close(&mover->runners.deadlines);
}

static void begin(void *arg)
{
    struct runner *r = arg;
    r->run(r);
}

struct runner *runner_new(struct mover *mover, struct ward *ward, void (*run)(struct runner *r))
{
    struct runner *r = memory_new(sizeof *r);
    *r = (struct runner){.mover = mover, .ward = ward, .run = run};
    r->call.client_id = SPAN_LITERAL("gateway");
    r->call.client_host = SPAN_EMPTY;
    r->stack = memory_resize(NULL, STACK_BYTES);
    arena_init(&r->arena, SIZE_MAX);
    arena_init(&r->call_arena, SIZE_MAX);
    coroutine_init(&r->coroutine, begin, r, r->stack, STACK_BYTES);
    deadline_init(&r->wake, step);
    LIST_INSERT_HEAD(&mover->runners.all, r, link);
    runners_set(mover, &r->wake, 0);
    return r;
}

/* ---- Waits ---- */

bool runner_rest(struct runner *r, int64_t ms)
{
    if (!r->is_void) {
        runners_set(r->mover, &r->wake, ms);
        coroutine_pause(&r->coroutine);
    }
    return !r->is_void;
}

static void go_on(struct runner *r, const void *response)
{
    r->response = response;
    r->is_waiting = false;
    runners_set(r->mover, &r->wake, 0);
}

static void answered(struct call *call, const void *response)
{
    go_on(container_of(call, struct runner, call), response);
}

/* The coordinator has the call until it answers, so even a void runner waits for that. */
static const void *call(struct runner *r, int16_t key, const void *request)
{
    if (r->is_void) {
        return NULL;
    }
    arena_reset(&r->call_arena, ARENA_KEPT);
    r->call.api_key = key;
    r->call.api_version = 9; /* as move_calls.h wants it for commits */
    r->call.request = request;
    r->call.arena = &r->call_arena;
    r->call.answered = answered;
    r->called_ms = clock_monotonic_us() / 1000;
    r->is_waiting = true;
    driver_request(&r->mover->server->driver, &r->call);
    while (r->is_waiting) {
        coroutine_pause(&r->coroutine);
    }
    return r->response;
}

struct move_response runner_call(struct runner *r, int16_t key, const void *request)
{
    const struct move_response *response = call(r, key, request);
    return response != NULL ? *response
                            : (struct move_response){.error_code = KAFKA_NOT_COORDINATOR};
}

bool runner_is_fresh(const struct runner *r)
{
    return clock_monotonic_us() / 1000 - r->called_ms <= MOVER_FRESH_MS;
}

/* One stall of the disk must not fail a write. The last entry may be applied only in part. */
int64_t runner_confirm(struct runner *r)
{
    const struct read_response *response = call(r, CALL_READ, NULL);
    if (!runner_is_fresh(r)) {
        response = call(r, CALL_READ, NULL);
    }
    return response == NULL || response->error_code != KAFKA_NONE
               ? -1
               : (int64_t)state_totals(errands_state(r->mover))->index - 1;
}

static void asked(void *ctx, struct ask *ask)
{
    go_on(ctx, ask->response);
}

static void straggle(struct runner *r)
{
    if (r->mover->stragglers < MOVER_STRAGGLERS) {
        --*r->place;
        r->place = &r->mover->stragglers;
        ++*r->place;
    }
}

static const void *await(struct runner *r, const struct ask *ask)
{
    while (r->is_waiting && !r->is_void) {
        bool has_place = r->place != NULL && r->place != &r->mover->stragglers;
        if (has_place) {
            runners_set(r->mover, &r->wake, STALL_POLL_MS);
        }
        coroutine_pause(&r->coroutine);
        if (has_place && r->is_waiting && ask_is_stalled(ask)) {
            straggle(r);
        }
    }
    return r->is_void ? NULL : r->response;
}

const void *runner_ask(struct runner *r, struct ask *ask)
{
    r->is_waiting = true;
    if (!r->is_void) {
        ask->pauses_ms = MOVER_PAUSES_MS;
        ask_coordinator(ask, r->ward->name, asked, r);
    }
    return await(r, ask);
}

const void *runner_ask_broker(struct runner *r, struct ask *ask, int32_t broker_id)
{
    r->is_waiting = true;
    if (!r->is_void) {
        ask_broker(ask, broker_id, asked, r);
    }
    return await(r, ask);
}
