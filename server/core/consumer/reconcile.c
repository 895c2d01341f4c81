#include "server/core/consumer/reconcile.h"

#include "server/core/limits.h"

static bool has_given_up(const struct reconcile_input *input, const struct run_set *runs)
{
    return runs->count == 0 || (input->is_reported && run_set_is_apart(runs, &input->reported));
}

static struct run_set portion_of(const struct run_set *set)
{
    int32_t count = set->count < LIMIT_STEP_RUNS ? set->count : LIMIT_STEP_RUNS;
    return (struct run_set){set->runs, count, count};
}

static struct run_set take_free(const struct reconcile_input *input, struct arena *arena)
{
    int32_t most = LIMIT_STEP_RUNS - input->surplus.count;
    struct run_set wanted = portion_of(&input->lacking);
    struct run_set taken = run_set_new(arena, wanted.count);
    for (int32_t i = 0; i < wanted.count; i++) {
        const struct run *run = &wanted.runs[i];
        for (int32_t at = run->first, last = at + run->count, end; at < last && taken.count < most;
             at = end) {
            end = at + 1;
            bool is_free = input->is_free(input->ctx, run->topic, at, &end);
            end = end < last ? end : last;
            if (is_free) {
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

/* The client still has what the member revokes. Topics that it does not subscribe to any more are
 * revoked, too. */
static struct reconcile_outcome wait_for_client(const struct reconcile_input *input,
                                                struct arena *arena)
{
    struct run_set lost = portion_of(&input->forgotten);
    return (struct reconcile_outcome){
        .is_changed = lost.count > 0,
        .state = CONSUMER_UNREVOKED,
        .epoch = input->epoch,
        .lost = lost,
        .revoking = run_set_or(arena, &input->revoking, &lost),
    };
}

/* The client has some of the surplus, or may be about to take over much of it. It has nothing of
 * what the member has revoked so far. It may be about to take over some of that, too, which stays
 * revoked until keep_doubtful() decides. */
static struct reconcile_outcome revoke(const struct reconcile_input *input, struct arena *arena)
{
    struct run_set nothing = {0};
    struct run_set lost = portion_of(&input->surplus);
    struct run_set doubtful =
        run_set_and(arena, input->is_let_go ? &nothing : &input->revoking, &input->unacknowledged);
    return (struct reconcile_outcome){
        .is_changed = true,
        .state = CONSUMER_UNREVOKED,
        .epoch = input->epoch,
        .lost = lost,
        .revoking = run_set_or(arena, &doubtful, &lost),
        .is_next_portion = input->revoking.count >= LIMIT_STEP_RUNS,
    };
}

/* The member goes to the epoch of the target, with what is free of it. */
static struct reconcile_outcome advance(const struct reconcile_input *input, struct arena *arena)
{
    struct run_set gained = take_free(input, arena);
    return (struct reconcile_outcome){
        .state =
            size_of(&gained) < size_of(&input->lacking) ? CONSUMER_UNRELEASED : CONSUMER_STABLE,
        .epoch = input->target_epoch,
        .gained = gained,
        .lost = input->surplus,
    };
}

static struct reconcile_outcome begin(const struct reconcile_input *input, struct arena *arena)
{
    struct reconcile_outcome outcome = advance(input, arena);
    outcome.revoking = run_set_minus(arena, &input->revoking, &outcome.gained);
    outcome.state = outcome.revoking.count > 0 ? CONSUMER_UNREVOKED : outcome.state;
    outcome.is_changed = true;
    return outcome;
}

/* The client may be about to take over what the member gives up. This needs a next epoch, by which
 * the client shows that it has heard. */
static void keep_doubtful(const struct reconcile_input *input,
                          struct reconcile_outcome *outcome,
                          struct arena *arena)
{
    struct run_set nothing = {0};
    if (outcome->epoch == input->epoch || input->unacknowledged.count == 0) {
        return;
    }
    struct run_set given_up =
        run_set_or(arena, &input->surplus, input->is_let_go ? &nothing : &input->revoking);
    struct run_set doubtful = run_set_and(arena, &given_up, &input->unacknowledged);
    outcome->revoking = run_set_minus(arena, &doubtful, &outcome->gained);
    if (outcome->revoking.count > 0) {
        outcome->state = CONSUMER_UNREVOKED;
        outcome->has_doubts = true;
    }
}

struct reconcile_outcome reconcile(const struct reconcile_input *input, struct arena *arena)
{
    if (input->epoch == 0) {
        return begin(input, arena);
    }
    if (!input->is_let_go && !has_given_up(input, &input->revoking)) {
        return wait_for_client(input, arena);
    }
    bool has_many_doubts =
        input->surplus.count > LIMIT_STEP_RUNS && input->unacknowledged.count > 0;
    bool is_cut = input->surplus.count > LIMIT_LOST_RUNS;
    if (is_cut || has_many_doubts || !has_given_up(input, &input->surplus)) {
        return revoke(input, arena);
    }
    struct reconcile_outcome outcome = advance(input, arena);
    keep_doubtful(input, &outcome, arena);
    outcome.is_changed = outcome.epoch != input->epoch || outcome.state != input->state ||
                         outcome.gained.count > 0 || outcome.lost.count > 0 ||
                         input->revoking.count > 0;
    return outcome;
}
