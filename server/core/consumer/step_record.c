#include "server/core/consumer/step_record.h"

#include "server/core/consumer/batch.h"
#include "server/core/consumer/consumer_live.h"
#include "server/core/records/feature_level.h"

/* A step counts as one more call of its batch for so many runs, however short its record is. So a
 * batch is closed when it has about as many as one step may gain. */
enum { CALL_RUNS = 20 };

/* What is left of [had] without [less], and [more]. */
static struct run_set changed(struct held_runs had,
                              const struct run_set *less,
                              const struct run_set *more,
                              struct arena *arena)
{
    struct run_set set = run_set_of_held(arena, had);
    set = less->count == 0 ? set : run_set_minus(arena, &set, less);
    return more->count == 0 ? set : run_set_or(arena, &set, more);
}

bool step_record_add(struct coordinator *c,
                     struct live_group *live,
                     struct call *call,
                     struct seat *seat,
                     const struct member *member,
                     const struct reconcile_outcome *outcome,
                     bool is_away)
{
    const struct consumer_member *consumer = member->consumer;
    struct arena *arena = &c->effects.arena;
    struct held_lists had = consumer_lists(member);
    int32_t count = held_lists_count(had);
    bool is_partial = count > LIMIT_CHEAP_STEPS &&
                      outcome->ended.count + outcome->lost.count <= count / 2 &&
                      state_totals(c->state)->feature_level >= FEATURE_LEVEL_SLICES;
    struct run_set replaced = {0};
    if (is_partial) {
        replaced = run_set_or(arena, &outcome->lost, &outcome->ended);
        had = run_set_meet(arena, &replaced, had);
    }
    struct run_set owned = changed(had.of[0], &outcome->lost, &outcome->gained, arena);
    struct run_set revoking = changed(had.of[1], &outcome->ended, &outcome->asked, arena);
    struct record_consumer_step record = {
        .group = live->slot->facts->id,
        .member = member->id,
        .epoch = outcome->epoch,
        .previous_epoch =
            outcome->epoch == consumer->epoch ? consumer->previous_epoch : consumer->epoch,
        .state = (int8_t)outcome->state,
        .is_away = is_away,
        .holding = is_partial ? consumer->holding->hash : 0,
        .replaced = runs_write(arena, replaced.runs, replaced.count),
        .replaced_count = replaced.count,
        .owned = runs_write(arena, owned.runs, owned.count),
        .owned_count = owned.count,
        .revoking = runs_write(arena, revoking.runs, revoking.count),
        .revoking_count = revoking.count,
    };
    struct record_consumer_current whole = record_current_of(&record);
    if (is_partial ? !batch_add(c, live, call, seat, RECORD_CONSUMER_STEP, &record)
                   : !batch_add(c, live, call, seat, RECORD_CONSUMER_CURRENT, &whole)) {
        return false;
    }
    live->consumer->batch.calls += (count + outcome->gained.count) / CALL_RUNS;
    if (outcome->is_interim) {
        call->attempts = 0; /* its time still runs out */
    }
    return true;
}
