#include "server/core/consumer/reconcile.h"

#include "server/core/limits.h"

static bool has_given_up(const struct reconcile_input *input, const struct run_set *runs)
{
    return runs->count == 0 || (input->is_reported && run_set_is_apart(runs, &input->reported));
}

static bool has_revoked(const struct reconcile_input *input)
{
    struct runs reported = {input->reported.runs, input->reported.count};
    return input->is_let_go || input->revoking.count == 0 ||
           (input->is_reported && held_runs_are_apart(input->revoking, reported));
}

static struct run_set portion_of(const struct run_set *set)
{
    int32_t count = set->count < LIMIT_STEP_RUNS ? set->count : LIMIT_STEP_RUNS;
    return (struct run_set){set->runs, count, count};
}

static struct run_set take_free(const struct reconcile_input *input, struct arena *arena)
{
    int32_t most = LIMIT_STEP_RUNS - input->difference.surplus.count;
    struct run_set wanted = portion_of(&input->difference.lacking);
    struct run_set taken = run_set_new(arena, wanted.count);
    for (int32_t i = 0; i < wanted.count; i++) {
        const struct run *run = &wanted.runs[i];
        for (int32_t at = run->first, last = at + run->count, end; at < last && taken.count < most;
             at = end) {
            end = last;
            if (input->is_free(input->ctx, run->topic, at, &end)) {
                run_set_push(&taken, arena, (struct run){run->topic, at, end - at});
            }
        }
    }
    return taken;
}

static int64_t size_of(const struct run_set *set)
{
    return runs_partitions(set->runs, set->count);
}

/* ---- What the member has revoked so far ---- */

static struct reconcile_outcome free_portion(int32_t epoch,
                                             struct held_runs ending,
                                             struct arena *arena)
{
    return (struct reconcile_outcome){
        .is_changed = true,
        .state = CONSUMER_UNREVOKED,
        .epoch = epoch,
        .ended = run_set_of_first(arena, ending, LIMIT_STEP_RUNS),
        .is_interim = true,
    };
}

/* The member does not revoke [ending] any more, nor what it gains. */
static void end_revoking(const struct reconcile_input *input,
                         struct held_runs ending,
                         struct reconcile_outcome *outcome,
                         struct arena *arena)
{
    if (input->revoking.count == 0) {
        return;
    }
    outcome->ended = run_set_of_held(arena, ending);
    if (ending.count < input->revoking.count) {
        struct held_lists revoking = {.of[1] = input->revoking};
        struct run_set met =
            run_set_of_held(arena, run_set_meet(arena, &outcome->gained, revoking).of[1]);
        struct run_set taken_back = run_set_and(arena, &met, &outcome->gained);
        outcome->ended = run_set_or(arena, &outcome->ended, &taken_back);
    }
    if (size_of(&outcome->ended) < held_runs_partitions(input->revoking)) {
        outcome->state = CONSUMER_UNREVOKED;
    }
}

/* ---- The steps ---- */

/* The client still has what the member revokes. Topics that it does not subscribe to any more are
 * revoked, too. A tangled member must not revoke more, so it frees them if the client has given
 * them up. It cannot leave them for later: a classic client refuses a share with such a topic. */
static struct reconcile_outcome wait_for_client(const struct reconcile_input *input)
{
    struct run_set none = {0};
    struct run_set lost = portion_of(&input->forgotten);
    if (input->is_tangled && (input->unacknowledged.count > 0 || !has_given_up(input, &lost))) {
        lost = none;
    }
    return (struct reconcile_outcome){
        .is_changed = lost.count > 0,
        .state = CONSUMER_UNREVOKED,
        .epoch = input->epoch,
        .lost = lost,
        .asked = input->is_tangled ? none : lost,
    };
}

/* The client has some of the surplus, or may be about to take over much of it. It has nothing of
 * what the member has revoked so far. It may be about to take over some of that, too, which stays
 * revoked until the member goes to its next epoch. */
static struct reconcile_outcome revoke(const struct reconcile_input *input,
                                       struct held_runs ending,
                                       struct arena *arena)
{
    bool waits = input->is_tangled && input->unacknowledged.count > 0 &&
                 ending.count < input->revoking.count;
    struct run_set lost = waits ? (struct run_set){0} : portion_of(&input->difference.surplus);
    return (struct reconcile_outcome){
        .is_changed = !waits || ending.count > 0,
        .state = CONSUMER_UNREVOKED,
        .epoch = input->epoch,
        .lost = lost,
        .asked = lost,
        .ended = run_set_of_held(arena, ending),
        .is_next_portion = input->revoking.count >= LIMIT_STEP_PAGES,
    };
}

/* The member goes to the epoch of the target, with what is free of it. */
static struct reconcile_outcome advance(const struct reconcile_input *input, struct arena *arena)
{
    struct run_set gained = take_free(input, arena);
    bool lacks_some =
        input->difference.lacks_more || size_of(&gained) < size_of(&input->difference.lacking);
    return (struct reconcile_outcome){
        .state = lacks_some ? CONSUMER_UNRELEASED : CONSUMER_STABLE,
        .epoch = input->target_epoch,
        .gained = gained,
        .lost = input->difference.surplus,
    };
}

static struct reconcile_outcome begin(const struct reconcile_input *input, struct arena *arena)
{
    struct reconcile_outcome outcome = advance(input, arena);
    end_revoking(input, (struct held_runs){0}, &outcome, arena);
    outcome.is_changed = true;
    return outcome;
}

struct reconcile_outcome reconcile(const struct reconcile_input *input, struct arena *arena)
{
    const struct run_set *surplus = &input->difference.surplus;
    if (input->epoch == 0) {
        return begin(input, arena);
    }
    if (!has_revoked(input)) {
        return wait_for_client(input);
    }
    struct held_runs ending = input->is_let_go ? input->revoking : input->certain;
    bool has_doubts = input->unacknowledged.count > 0 || ending.count < input->revoking.count;
    bool asks = input->difference.has_more || (has_doubts && surplus->count > LIMIT_STEP_RUNS) ||
                !has_given_up(input, surplus);
    /* Only by a next epoch can the client show that it has heard of what is in doubt. */
    bool keeps_doubtful = input->target_epoch != input->epoch;
    ending = asks || keeps_doubtful ? ending : input->revoking;
    if (ending.count > LIMIT_LOST_RUNS) {
        return free_portion(input->epoch, ending, arena);
    }
    if (asks) {
        return revoke(input, ending, arena);
    }
    struct reconcile_outcome outcome = advance(input, arena);
    if (keeps_doubtful && input->unacknowledged.count > 0) {
        outcome.asked = run_set_and(arena, surplus, &input->unacknowledged);
        outcome.state = outcome.asked.count > 0 ? CONSUMER_UNREVOKED : outcome.state;
    }
    end_revoking(input, ending, &outcome, arena);
    outcome.has_doubts = outcome.state == CONSUMER_UNREVOKED;
    outcome.is_changed = outcome.epoch != input->epoch || outcome.state != input->state ||
                         outcome.gained.count > 0 || outcome.lost.count > 0 ||
                         input->revoking.count > 0;
    return outcome;
}

struct reconcile_outcome reconcile_stop(int32_t epoch,
                                        struct held_runs revoking,
                                        struct arena *arena)
{
    if (revoking.count > LIMIT_LOST_RUNS) {
        return free_portion(epoch, revoking, arena);
    }
    return (struct reconcile_outcome){.is_changed = true,
                                      .state = CONSUMER_STABLE,
                                      .epoch = epoch,
                                      .ended = run_set_of_held(arena, revoking)};
}
