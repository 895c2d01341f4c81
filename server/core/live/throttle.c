#include "server/core/live/throttle.h"

#include <stdlib.h>

#include "rpc/ensure.h"
#include "rpc/errors.h"
#include "server/core/call/reply.h"
#include "server/core/live/gate.h"
#include "server/core/store/editions.h"

/* What takes one step. */
enum { SUBSCRIPTION_BYTES = 32, COPIED_BYTES = 256, PARTITIONS = 8 };

/* A group has this while calls of it wait. The lanes of all groups form a ring. */
struct throttle_lane {
    struct throttle_lane *next;
    struct throttle_lane *previous;
    struct live_group *live;
    struct call_list waiting;
    struct deadline expiry; /* of the first call */
};

struct throttle {
    struct throttle_lane *lane; /* the one whose turn comes next; NULL: no call waits */
    struct deadline rest;       /* while it is set, no further call is admitted */
    const struct call *called;  /* its turn has come, and it is being decided */
    uint64_t admitted;          /* the sequence of the call that has begun the rest */
    int64_t admitted_ms;
};

/* ---- Lanes ---- */

/* Takes the group's first call, and frees the lane with the last. */
static struct call *take(struct coordinator *c, struct live_group *live)
{
    struct throttle_lane *lane = live->lane;
    struct call *call = call_list_pop(&lane->waiting);
    call->deadline_ms = INT64_MAX;
    if (lane->waiting.first != NULL) {
        deadline_set(&c->deadlines, &lane->expiry, lane->waiting.first->deadline_ms);
        return call;
    }
    if (c->throttle->lane == lane) {
        c->throttle->lane = lane->next == lane ? NULL : lane->next;
    }
    lane->previous->next = lane->next;
    lane->next->previous = lane->previous;
    deadline_clear(&c->deadlines, &lane->expiry);
    free(lane);
    live->lane = NULL;
    live_mark(c, live); /* the group may be idle now */
    return call;
}

static void expire(void *ctx, struct deadline *deadline)
{
    reply_timed_out(ctx, take(ctx, container_of(deadline, struct throttle_lane, expiry)->live));
}

/* The new lane's turn comes last. */
static void add_lane(struct throttle *throttle, struct live_group *live)
{
    struct throttle_lane *lane = memory_new(sizeof *lane);
    lane->live = live;
    live->lane = lane;
    call_list_init(&lane->waiting);
    deadline_init(&lane->expiry, expire);
    if (throttle->lane == NULL) {
        throttle->lane = lane->previous = lane;
    }
    lane->next = throttle->lane;
    lane->previous = throttle->lane->previous;
    lane->previous->next = lane->next->previous = lane;
}

static void park(struct coordinator *c, struct live_group *live, struct call *call)
{
    c->counters.calls_throttled++;
    call->deadline_ms = c->now_ms + LIMIT_PROPOSAL_TIMEOUT_MS;
    if (live->lane == NULL) {
        add_lane(c->throttle, live);
        deadline_set(&c->deadlines, &live->lane->expiry, call->deadline_ms);
    }
    call_list_push(&live->lane->waiting, call);
}

/* ---- Turns ---- */

static void rest_is_over(void *ctx, struct deadline *deadline)
{
    struct coordinator *c = ctx;
    struct throttle *throttle = c->throttle;
    struct throttle_lane *lane = throttle->lane;
    if (lane == NULL) {
        return;
    }
    throttle->lane = lane->next;
    struct call *call = take(c, lane->live);
    deadline_set(&c->deadlines, deadline, c->now_ms); /* in case the call has become cheap */
    throttle->called = call;
    call_decide(c, call);
    throttle->called = NULL;
}

bool throttle_holds(struct coordinator *c,
                    struct live_group *live,
                    struct call *call,
                    int64_t steps)
{
    struct throttle *throttle = c->throttle;
    if (steps <= LIMIT_CHEAP_STEPS ||
        (throttle->admitted == call->sequence && throttle->admitted_ms == c->now_ms)) {
        return false;
    }
    if (throttle->called == call || !deadline_is_set(&throttle->rest)) {
        throttle->admitted = call->sequence;
        throttle->admitted_ms = c->now_ms;
        deadline_set(&c->deadlines, &throttle->rest, c->now_ms + steps / LIMIT_STEPS_PER_MS);
        return false;
    }
    if (c->is_stopping) {
        reply_error(c, call, KAFKA_NOT_COORDINATOR);
    } else if (c->now_ms + LIMIT_PROPOSAL_TIMEOUT_MS > call->arrived_ms + LIMIT_WAITS_MS) {
        reply_timed_out(c, call);
    } else if (live->lane != NULL && live->lane->waiting.count >= LIMIT_WAITING_CALLS) {
        c->counters.limit_waiting_calls++;
        reply_error(c, call, KAFKA_COORDINATOR_NOT_AVAILABLE);
    } else {
        park(c, live, call);
    }
    return true;
}

void throttle_release(struct coordinator *c, struct live_group *live)
{
    while (live->lane != NULL) {
        struct call *call = take(c, live);
        call->done = 0;
        gate_wait(c, live, call);
    }
}

void throttle_init(struct coordinator *c)
{
    c->throttle = memory_new(sizeof *c->throttle);
    c->throttle->admitted_ms = -1;
    deadline_init(&c->throttle->rest, rest_is_over);
}

void throttle_close(struct coordinator *c)
{
    ensure(c->throttle->lane == NULL);
    deadline_clear(&c->deadlines, &c->throttle->rest);
    free(c->throttle);
}

/* ---- Estimates ---- */

int64_t throttle_steps_of_member(const struct group *group, const struct member *member)
{
    if (member == NULL) {
        return 0;
    }
    struct runs target = consumer_target_of(group, member);
    struct held_runs owned = consumer_owned(member);
    int64_t partitions =
        runs_partitions(target.at, target.count) + held_runs_partitions(owned.at, owned.count);
    return (int64_t)member->bytes / SUBSCRIPTION_BYTES + partitions / PARTITIONS + target.count +
           owned.count + consumer_revoking(member).count;
}

int64_t throttle_steps_of_generation(const struct group *group, const struct member *member)
{
    bool gets_list = member != NULL && member->id == group->leader;
    return gets_list ? group->members_count + (int64_t)group->bytes / COPIED_BYTES : 0;
}
