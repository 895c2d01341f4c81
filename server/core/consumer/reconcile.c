#include "server/core/consumer/reconcile.h"

#include "server/core/limits.h"

static bool has_given_up(const struct reconcile_input *input, const struct run_set *runs)
{
    return runs->count == 0 || (input->is_reported && run_set_is_apart(runs, &input->reported));
}

static struct run_set take_free(const struct reconcile_input *input,
                                const struct run_set *wanted,
                                struct arena *arena)
{
    int32_t count = wanted->count < LIMIT_STEP_RUNS ? wanted->count : LIMIT_STEP_RUNS;
    struct run_set taken = run_set_new(arena, count);
    for (int32_t i = 0; i < count; i++) {
        const struct run *run = &wanted->runs[i];
        for (int32_t at = run->first, last = at + run->count, end; at < last; at = end) {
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
    return (struct reconcile_outcome){
        .is_changed = input->forgotten.count > 0,
        .state = CONSUMER_UNREVOKED,
        .epoch = input->epoch,
        .owned = run_set_minus(arena, &input->owned, &input->forgotten),
        .revoking = run_set_or(arena, &input->revoking, &input->forgotten),
    };
}

/* The member goes to the epoch of the target, with what is free of it. */
static struct reconcile_outcome advance(const struct reconcile_input *input,
                                        const struct run_set *keep,
                                        struct arena *arena)
{
    bool keeps_some = keep->count > 0; /* a first share may be large, and is not copied */
    struct run_set wanted = keeps_some ? run_set_minus(arena, &input->target, keep) : input->target;
    struct reconcile_outcome outcome = {.epoch = input->target_epoch};
    outcome.gained = take_free(input, &wanted, arena);
    outcome.owned = !keeps_some                 ? outcome.gained
                    : outcome.gained.count == 0 ? *keep
                                                : run_set_or(arena, keep, &outcome.gained);
    outcome.state =
        size_of(&outcome.gained) < size_of(&wanted) ? CONSUMER_UNRELEASED : CONSUMER_STABLE;
    return outcome;
}

static struct reconcile_outcome begin(const struct reconcile_input *input, struct arena *arena)
{
    struct run_set nothing = {0};
    struct reconcile_outcome outcome = advance(input, &nothing, arena);
    outcome.revoking = run_set_minus(arena, &input->revoking, &outcome.gained);
    outcome.state = outcome.revoking.count > 0 ? CONSUMER_UNREVOKED : outcome.state;
    outcome.is_changed = true;
    return outcome;
}

/* The client may be about to take over what the member gives up. This needs a next epoch, by which
 * the client shows that it has heard. */
static void keep_doubtful(const struct reconcile_input *input,
                          const struct run_set *surplus,
                          struct reconcile_outcome *outcome,
                          struct arena *arena)
{
    struct run_set nothing = {0};
    if (outcome->epoch == input->epoch) {
        return;
    }
    struct run_set given_up =
        run_set_or(arena, surplus, input->is_let_go ? &nothing : &input->revoking);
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
    struct run_set keep = run_set_and(arena, &input->owned, &input->target);
    struct run_set surplus = run_set_minus(arena, &input->owned, &keep);
    if (!has_given_up(input, &surplus)) {
        return (struct reconcile_outcome){
            .is_changed = true,
            .state = CONSUMER_UNREVOKED,
            .epoch = input->epoch,
            .owned = keep,
            .revoking = surplus,
        };
    }
    struct reconcile_outcome outcome = advance(input, &keep, arena);
    keep_doubtful(input, &surplus, &outcome, arena);
    outcome.is_changed = outcome.epoch != input->epoch || outcome.state != input->state ||
                         outcome.gained.count > 0 || surplus.count > 0 || input->revoking.count > 0;
    return outcome;
}
