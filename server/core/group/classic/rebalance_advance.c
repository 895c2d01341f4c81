/* Advances the state machine of a classic group, at the end of each input that has changed it. */
#include "rpc/kafka/errors.h"
#include "server/core/group/classic/rebalance.h"
#include "server/core/group/runtime/pending_write.h"
#include "server/core/group/runtime/rebalance_cause.h"

/* Dispatches the wait queue in order. If a request starts a write, the later ones queue again.
 * Yields after LIMIT_READY_REQUESTS requests or when the budget is spent, unless that would reorder
 * a requeued request or delay a scheduled removal. */
static void resume_waiting(struct coordinator *c, struct group_runtime *runtime)
{
    size_t count = runtime->waiting.count;
    for (size_t n = count; n > 0; n--) {
        bool may_pause = runtime->pending_writes == 0 && runtime->removals == NULL &&
                         runtime->waiting.count == n;
        if (may_pause && n < count && (count - n >= LIMIT_READY_REQUESTS || !ready_has_budget(c))) {
            pending_write_yield(c, runtime);
            return;
        }
        request_dispatch(c, request_list_pop(&runtime->waiting));
    }
}

/* No member or candidate is left. */
static void cancel_rebalance(struct coordinator *c, struct group_runtime *runtime)
{
    runtime->stage = REBALANCE_IDLE;
    runtime->is_overdue = false;
    deadline_clear(&c->deadlines, &runtime->join_due);
    rebalance_cause_clear(runtime);
}

/* A member that joined without an id and has been silent since the failover may never have learned
 * its id: R3 (unlearned member ids). A live client sends a heartbeat every few seconds, so such
 * members are awaited only during the grace period. */
static bool have_all_joined(const struct group_runtime *runtime)
{
    int32_t excused = deadline_is_set(&runtime->grace) ? 0 : runtime->members_unconfirmed;
    return runtime->members_joined + excused == runtime->slot->committed->members_count &&
           runtime->members_joined + runtime->candidates > 0 && runtime->pending == 0 &&
           runtime->pending_proposed == 0;
}

/* Starts a rebalance if the state requires one. Completes it when all have joined or on timeout. */
static void advance_stage(struct coordinator *c, struct group_runtime *runtime)
{
    const struct group *group = runtime->slot->committed;
    bool is_changed = group->is_changed;
    /* Removals start their rebalance here, from the committed flag, so a failover right after one
     * cannot lose it: R1 (state implies action). The cause given here counts only if this leader
     * knows of no other. */
    if (runtime->stage == REBALANCE_IDLE && group->members_count > 0 && is_changed) {
        rebalance_begin(c, runtime, CAUSE_FAILOVER, SPAN_EMPTY, SPAN_EMPTY);
    }
    bool is_complete = runtime->is_overdue;
    switch (runtime->stage) {
        case REBALANCE_IDLE:
        case REBALANCE_GENERATING:
            return;
        case REBALANCE_DELAYED:
            is_complete = is_complete || c->now_ms >= runtime->delay_end_ms;
            break;
        case REBALANCE_JOINING:
            is_complete = is_complete || have_all_joined(runtime);
            break;
    }
    if (runtime->candidates == 0 && group->members_count == 0) {
        cancel_rebalance(c, runtime);
    } else if (is_complete) {
        rebalance_end(c, runtime);
    }
}

void rebalance_advance(struct coordinator *c, struct group_runtime *runtime)
{
    /* Each step may start a write, after which the next must wait. Queued requests go first, so
     * that a JoinGroup that arrived in time is not taken for missing. Removals precede the
     * generation, which would otherwise wait for departed members, or include them. */
    if (runtime->pending_writes == 0) {
        resume_waiting(c, runtime);
    }
    if (runtime->pending_writes == 0 && c->is_stopping) {
        runtime_redirect(c, runtime);
    } else if (runtime->pending_writes == 0 && !deadline_is_set(&runtime->retry)) {
        if (runtime->removals != NULL) {
            removal_propose(c, runtime);
        } else {
            advance_stage(c, runtime);
        }
    }
}
