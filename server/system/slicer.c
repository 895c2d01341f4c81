#include "server/system/slicer.h"

#include <stdlib.h>

#include "rpc/ensure.h"
#include "server/core/store/hash.h"
#include "server/system/coroutine.h"

enum lane { LANE_NEW, LANE_SHORT, LANE_LONG };

/* Chores recurse only as deep as the tables of messages are nested. A log line takes the most. */
enum { STACK_BYTES = 96 << 10 };

struct chore {
    struct pace pace; /* must be the first field: pause_chore() */
    TAILQ_ENTRY(chore) link;
    enum lane lane;
    struct slicer_party *party; /* NULL: it counts for none */
    bool is_queued;             /* it waits in its party, and is in no lane */
    bool is_beside;             /* it counts among the long ones of its party */
    bool is_cancelled;
    int64_t used_us;
    const struct chore_kind *kind;
    void *data;
    void *stack; /* NULL: the chore has not begun */
    struct coroutine coroutine;
};

/* ---- One chore ---- */

static void pause_chore(struct pace *pace)
{
    coroutine_pause(&((struct chore *)(void *)pace)->coroutine);
}

static void work(void *arg)
{
    struct chore *chore = arg;
    chore->kind->work(chore->data, &chore->pace);
}

/* Returns whether there is more to do. */
static bool run_slice(struct slicer *slicer, struct chore *chore)
{
    if (chore->stack == NULL) {
        chore->stack = slicer->spare_stack != NULL ? slicer->spare_stack : malloc(STACK_BYTES);
        ensure(chore->stack != NULL);
        slicer->spare_stack = NULL;
        coroutine_init(&chore->coroutine, work, chore, chore->stack, STACK_BYTES);
    }
    chore->pace.pause_at = chore->pace.steps + SLICER_SLICE_STEPS;
    return coroutine_resume(&chore->coroutine);
}

static void move(struct slicer *slicer, struct chore *chore, enum lane lane)
{
    TAILQ_REMOVE(&slicer->lanes[chore->lane], chore, link);
    slicer->short_count += (lane == LANE_SHORT) - (chore->lane == LANE_SHORT);
    chore->lane = lane;
    TAILQ_INSERT_TAIL(&slicer->lanes[lane], chore, link);
}

static void dequeue(struct slicer *slicer, struct chore *chore)
{
    TAILQ_REMOVE(&chore->party->queued, chore, link);
    TAILQ_INSERT_TAIL(&slicer->lanes[LANE_NEW], chore, link);
    chore->is_queued = false;
}

/* The next one of its party takes its place. */
static void pass_place(struct slicer *slicer, struct slicer_party *party)
{
    if (TAILQ_EMPTY(&party->queued)) {
        party->count--;
    } else {
        dequeue(slicer, TAILQ_FIRST(&party->queued));
    }
}

/* A chore that has become long makes room for the short ones of its party, while few have. */
static void step_aside(struct slicer *slicer, struct chore *chore)
{
    if (chore->party != NULL && chore->party->long_count < SLICER_PARTY_CHORES) {
        chore->party->long_count++;
        chore->is_beside = true;
        pass_place(slicer, chore->party);
    }
}

static void end(struct slicer *slicer, struct chore *chore)
{
    if (chore->is_beside) {
        chore->party->long_count--;
    } else if (chore->party != NULL) {
        pass_place(slicer, chore->party);
    }
    TAILQ_REMOVE(&slicer->lanes[chore->lane], chore, link);
    slicer->count--;
    slicer->short_count -= chore->lane == LANE_SHORT;
    if (slicer->spare_stack == NULL) {
        slicer->spare_stack = chore->stack;
    } else {
        free(chore->stack);
    }
    chore->kind->done(chore->data, chore->coroutine.is_over);
    free(chore);
}

/* Returns whether the chore still exists. */
static bool advance(struct slicer *slicer, struct chore *chore)
{
    if (chore->is_cancelled || !run_slice(slicer, chore)) {
        end(slicer, chore);
        return false;
    }
    slicer->pauses++;
    enum lane lane = chore->pace.steps < SLICER_NEW_STEPS  ? LANE_NEW
                     : chore->pace.steps < PACE_LONG_STEPS ? LANE_SHORT
                                                           : LANE_LONG;
    if (lane == LANE_LONG && !chore->is_beside) {
        step_aside(slicer, chore);
    }
    if (lane != chore->lane) {
        move(slicer, chore, lane);
        chore->kind->waits(chore->data);
    }
    return true;
}

/* ---- All chores ---- */

/* There must be one. */
static struct chore *next_chore(struct slicer *slicer)
{
    do {
        slicer->lane = (slicer->lane + 1) % SLICER_LANES;
    } while (TAILQ_EMPTY(&slicer->lanes[slicer->lane]) ||
             (slicer->lane == LANE_NEW && slicer->short_count >= SLICER_SHORT_CHORES));
    return TAILQ_FIRST(&slicer->lanes[slicer->lane]);
}

void slicer_init(struct slicer *slicer, uv_loop_t *loop, int64_t (*monotonic_us)(void))
{
    *slicer = (struct slicer){.monotonic_us = monotonic_us};
    for (int i = 0; i < SLICER_LANES; i++) {
        TAILQ_INIT(&slicer->lanes[i]);
    }
    for (int i = 0; i < SLICER_PARTIES; i++) {
        TAILQ_INIT(&slicer->parties[i].queued);
    }
    ensure(uv_idle_init(loop, &slicer->idle) == 0);
}

void slicer_close(struct slicer *slicer)
{
    while (slicer->count > 0) {
        end(slicer, next_chore(slicer));
    }
    free(slicer->spare_stack);
    uv_close((uv_handle_t *)&slicer->idle, NULL);
}

static void stay_awake(uv_idle_t *idle)
{
    (void)idle;
}

struct chore *slicer_add(struct slicer *slicer, const struct chore_kind *kind, void *data)
{
    struct chore *chore = malloc(sizeof *chore);
    ensure(chore != NULL);
    *chore = (struct chore){.pace = {.pause = pause_chore}, .kind = kind, .data = data};
    TAILQ_INSERT_TAIL(&slicer->lanes[LANE_NEW], chore, link);
    if (slicer->count++ == 0) {
        ensure(uv_idle_start(&slicer->idle, stay_awake) == 0);
    }
    return chore;
}

struct chore *slicer_add_for(struct slicer *slicer,
                             const uint8_t address[NETWORK_BYTES],
                             const struct chore_kind *kind,
                             void *data)
{
    uint8_t network[NETWORK_BYTES];
    network_from_address(memcpy(network, address, sizeof network));
    uint64_t hash = hash_of_span(span_of(network, sizeof network));
    struct chore *chore = slicer_add(slicer, kind, data);
    chore->party = &slicer->parties[hash % SLICER_PARTIES];
    if (chore->party->count < SLICER_PARTY_CHORES) {
        chore->party->count++;
    } else {
        TAILQ_REMOVE(&slicer->lanes[LANE_NEW], chore, link);
        TAILQ_INSERT_TAIL(&chore->party->queued, chore, link);
        chore->is_queued = true;
    }
    return chore;
}

void slicer_cancel(struct slicer *slicer, struct chore *chore)
{
    if (chore->is_queued) {
        dequeue(slicer, chore);
        chore->party = NULL; /* it has had no place there */
    }
    chore->is_cancelled = true;
    move(slicer, chore, LANE_NEW); /* so that its memory is soon free */
}

int64_t slicer_used_us(const struct slicer *slicer)
{
    return slicer->monotonic_us() - slicer->began_us;
}

void slicer_turn(struct slicer *slicer)
{
    if (slicer->count == 0) {
        /* This is one turn after the last chore, so the log has seen what that has proposed. */
        uv_idle_stop(&slicer->idle);
        return;
    }
    int64_t now_us = slicer->monotonic_us();
    int64_t end_us = now_us + SLICER_TURN_US;
    while (slicer->count > 0 && now_us < end_us) {
        struct chore *chore = next_chore(slicer);
        slicer->began_us = now_us - chore->used_us;
        bool goes_on = advance(slicer, chore);
        now_us = slicer->count > 0 ? slicer->monotonic_us() : now_us;
        if (goes_on) {
            chore->used_us = now_us - slicer->began_us;
        }
    }
}
