#include "server/core/live/throttle.h"

#include <stdlib.h>

#include "rpc/ensure.h"
#include "rpc/errors.h"
#include "server/core/call/reply.h"
#include "server/core/live/gate.h"
#include "server/core/store/editions.h"

/* What takes one step. */
enum { SUBSCRIPTION_BYTES = 32, COPIED_BYTES = 256, PARTITIONS = 8 };
/* member_bytes() counts so many bytes for a worker's part, which no step reads. */
enum { UNREAD_BYTES = 48 };
/* A worker's step and its answer have only a portion of its shards, which takes at most so many
 * steps. Its other runs are only passed. */
enum { PORTION_STEPS = 4 * LIMIT_BEAT_SHARDS, PASSED_RUNS = 64 };
/* The creator of a group chooses its ring (facts/usage.h). Creators may share one by chance. */
enum { RINGS = 251 };

/* A group has this from when a call of it waits, until its turn finds none. So a client that tries
 * again does not lose its place. The lanes of one creator's groups form a ring. */
struct throttle_lane {
    struct throttle_lane *next;
    struct throttle_lane *previous;
    struct throttle_lane **ring;
    struct live_group *live;
    struct call_list waiting;
    struct deadline expiry; /* of the first call */
};

struct throttle {
    struct throttle_lane *rings[RINGS]; /* the lane of each whose turn comes next, or NULL */
    size_t turn;                        /* the ring that was served last */
    size_t lanes;                       /* in all rings */
    struct deadline rest;               /* while it is set, no further call is admitted */
    int64_t rest_began_ms;
    const struct call *served; /* it is being decided, and has come from a lane; or NULL */
    uint64_t charged;          /* the sequence of the call that has last added to the rest */
    int64_t charged_ms;        /* when it did */
    int64_t applied_ms; /* when records of a costly call were applied last, and in which group */
    uint64_t applied_in;
};

/* ---- Lanes ---- */

/* NULL: no call of the group waits. */
static struct call *take(struct coordinator *c, struct live_group *live)
{
    struct throttle_lane *lane = live->lane;
    struct call *call = call_list_pop(&lane->waiting);
    if (call != NULL) {
        call->deadline_ms = INT64_MAX;
    }
    if (lane->waiting.first != NULL) {
        deadline_set(&c->deadlines, &lane->expiry, lane->waiting.first->deadline_ms);
    } else {
        deadline_clear(&c->deadlines, &lane->expiry);
    }
    return call;
}

static void remove_lane(struct coordinator *c, struct live_group *live)
{
    struct throttle_lane *lane = live->lane;
    if (*lane->ring == lane) {
        *lane->ring = lane->next == lane ? NULL : lane->next;
    }
    c->throttle->lanes--;
    lane->previous->next = lane->next;
    lane->next->previous = lane->previous;
    free(lane);
    live->lane = NULL;
    live_mark(c, live); /* the group may be idle now */
}

static void expire(void *ctx, struct deadline *deadline)
{
    reply_timed_out(ctx, take(ctx, container_of(deadline, struct throttle_lane, expiry)->live));
}

/* The new lane's turn comes last in its ring. */
static void add_lane(struct throttle *throttle, struct live_group *live)
{
    struct throttle_lane *lane = memory_new(sizeof *lane);
    lane->live = live;
    live->lane = lane;
    call_list_init(&lane->waiting);
    deadline_init(&lane->expiry, expire);
    lane->ring = &throttle->rings[live->slot->facts->creator % RINGS];
    throttle->lanes++;
    if (*lane->ring == NULL) {
        *lane->ring = lane->previous = lane;
    }
    lane->next = *lane->ring;
    lane->previous = lane->next->previous;
    lane->previous->next = lane;
    lane->next->previous = lane;
}

static void park(struct coordinator *c, struct live_group *live, struct call *call)
{
    c->counters.calls_throttled++;
    call->deadline_ms = c->now_ms + LIMIT_PROPOSAL_TIMEOUT_MS;
    if (live->lane == NULL) {
        add_lane(c->throttle, live);
    }
    if (live->lane->waiting.count == 0) {
        deadline_set(&c->deadlines, &live->lane->expiry, call->deadline_ms);
    }
    call_list_push(&live->lane->waiting, call);
}

/* ---- Turns ---- */

/* Decides the lane's next call. Returns whether the lane keeps its turn: throttle_drops(). */
static bool serve(struct coordinator *c, struct throttle_lane *lane)
{
    struct throttle *throttle = c->throttle;
    struct call *call = take(c, lane->live);
    call->is_admitted = true;
    throttle->served = call;
    call_decide(c, call);
    bool was_dropped = throttle->served == NULL;
    throttle->served = NULL;
    return was_dropped && lane->waiting.count > 0;
}

static void rest_is_over(void *ctx, struct deadline *deadline)
{
    struct coordinator *c = ctx;
    struct throttle *throttle = c->throttle;
    if (throttle->lanes == 0) {
        return;
    }
    do {
        throttle->turn = (throttle->turn + 1) % RINGS;
    } while (throttle->rings[throttle->turn] == NULL);
    struct throttle_lane *lane = throttle->rings[throttle->turn];
    *lane->ring = lane->next;
    throttle->rest_began_ms = c->now_ms;
    deadline_set(&c->deadlines, deadline, c->now_ms); /* the call adds its cost to this */
    if (lane->waiting.count == 0) {
        remove_lane(c, lane->live);
        return;
    }
    for (int32_t left = LIMIT_SLICE_DUE; left > 0 && serve(c, lane); left--) {
    }
}

bool throttle_drops(struct coordinator *c, struct call *call)
{
    if (c->throttle->served != call) {
        return false;
    }
    c->throttle->served = NULL;
    reply_error(c, call, KAFKA_COORDINATOR_NOT_AVAILABLE);
    return true;
}

/* One decision may ask several times, and pays once. The rest has a limit, because calls that never
 * wait add to it, too. */
static void charge(struct coordinator *c, const struct call *call, int64_t steps)
{
    struct throttle *throttle = c->throttle;
    if (throttle->charged != call->sequence || throttle->charged_ms != c->now_ms) {
        int64_t over_ms = deadline_at_ms(&c->deadlines, &throttle->rest);
        bool is_resting = deadline_is_set(&throttle->rest) && over_ms > c->now_ms;
        int64_t from_ms = is_resting ? over_ms : c->now_ms;
        throttle->rest_began_ms =
            deadline_is_set(&throttle->rest) ? throttle->rest_began_ms : c->now_ms;
        int64_t end_ms = from_ms + steps / LIMIT_STEPS_PER_MS;
        int64_t latest_ms = throttle->rest_began_ms + LIMIT_REST_MS;
        deadline_set(&c->deadlines, &throttle->rest, end_ms < latest_ms ? end_ms : latest_ms);
        throttle->charged = call->sequence;
        throttle->charged_ms = c->now_ms;
    }
}

bool throttle_holds(struct coordinator *c,
                    struct live_group *live,
                    struct call *call,
                    int64_t steps)
{
    if (steps <= LIMIT_CHEAP_STEPS) {
        return false;
    }
    if (call->is_admitted || call->done != 0 || !deadline_is_set(&c->throttle->rest)) {
        call->is_admitted = true;
        charge(c, call, steps);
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

bool throttle_is_busy(const struct coordinator *c,
                      const struct live_group *live,
                      const struct call *call)
{
    const struct throttle *throttle = c->throttle;
    return (throttle->applied_ms == c->now_ms && throttle->applied_in == live->slot->facts->id) ||
           (call->is_admitted && throttle->charged_ms == c->now_ms &&
            throttle->charged != call->sequence);
}

void throttle_note_applied(struct coordinator *c,
                           const struct live_group *live,
                           const struct call *call)
{
    if (call->is_admitted) {
        c->throttle->applied_ms = c->now_ms;
        c->throttle->applied_in = live->slot->facts->id;
    }
}

void throttle_release(struct coordinator *c, struct live_group *live)
{
    if (live->lane != NULL) {
        for (struct call *call; (call = take(c, live)) != NULL;) {
            gate_wait(c, live, call);
        }
        remove_lane(c, live);
    }
}

void throttle_init(struct coordinator *c)
{
    c->throttle = memory_new(sizeof *c->throttle);
    c->throttle->charged_ms = -1;
    deadline_init(&c->throttle->rest, rest_is_over);
}

void throttle_close(struct coordinator *c)
{
    ensure(c->throttle->lanes == 0);
    deadline_clear(&c->deadlines, &c->throttle->rest);
    free(c->throttle);
}

/* ---- Estimates ---- */

int64_t throttle_steps_of_member(const struct group *group, const struct member *member)
{
    if (member == NULL) {
        return 0;
    }
    int64_t runs = consumer_target_of(group, member).count + consumer_count_runs(member);
    int64_t partitions = consumer_partitions_of(group, member);
    size_t bytes = member_bytes(member) - UNREAD_BYTES;
    int64_t share = partitions / PARTITIONS + runs;
    int64_t most = consumer_is_worker(member) ? PORTION_STEPS + runs / PASSED_RUNS : share;
    return (int64_t)bytes / SUBSCRIPTION_BYTES + (share < most ? share : most);
}

int64_t throttle_steps_of_generation(const struct group *group, const struct member *member)
{
    bool gets_list = member != NULL && member->id == group_annex(group)->leader;
    return gets_list ? group->members_count + (int64_t)group->bytes / COPIED_BYTES : 0;
}
