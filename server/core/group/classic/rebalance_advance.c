/* Advances the state machine of a classic group, at the end of each input that has changed it. */
#include "rpc/kafka/errors.h"
#include "server/core/group/classic/rebalance.h"
#include "server/core/group/runtime/pending_write.h"
#include "server/core/group/runtime/rebalance_cause.h"

/* Yielding must neither delay a scheduled removal nor reorder the queue. A request that has queued
 * again is behind the [remaining] ones, although it arrived before them. */
static bool may_yield(const struct group_runtime *runtime, size_t remaining)
{
    if (runtime->pending_writes > 0 || runtime->removals != NULL) {
        return false;
    }
    return runtime->waiting.count == remaining;
}

/* At least one request is resumed in any case, so that the queue makes progress. */
static bool is_budget_spent(const struct coordinator *c, size_t resumed)
{
    if (resumed == 0) {
        return false;
    }
    return resumed >= LIMIT_READY_REQUESTS || !ready_has_budget(c);
}

/* Dispatches the wait queue in order. If a request starts a write, the later ones queue again. */
static void resume_waiting(struct coordinator *c, struct group_runtime *runtime)
{
    size_t count = runtime->waiting.count;
    for (size_t resumed = 0; resumed < count; resumed++) {
        if (may_yield(runtime, count - resumed) && is_budget_spent(c, resumed)) {
            pending_write_yield(c, runtime);
            return;
        }
        struct request *req = request_list_pop(&runtime->waiting);
        request_dispatch(c, req);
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
    /* A client that has been issued an id is about to join (KIP-394). */
    bool expects_more = runtime->pending > 0 || runtime->pending_proposed > 0;
    bool has_joins = runtime->members_joined + runtime->candidates > 0;
    if (expects_more || !has_joins) {
        return false;
    }
    int32_t excused = deadline_is_set(&runtime->grace) ? 0 : runtime->members_unconfirmed;
    return runtime->members_joined + excused == runtime->slot->committed->members_count;
}

/* Starts a rebalance if the state requires one. Completes it when all have joined or on timeout. */
static void advance_stage(struct coordinator *c, struct group_runtime *runtime)
{
    const struct group *group = runtime->slot->committed;
    bool needs_rebalance = group->is_changed && group->members_count > 0;
    /* Removals start their rebalance here, from the committed flag, so a failover right after one
     * cannot lose it: R1 (state implies action). The cause given here counts only if this leader
     * knows of no other. */
    if (runtime->stage == REBALANCE_IDLE && needs_rebalance) {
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
    if (runtime->pending_writes > 0) {
        return;
    }
    if (c->is_stopping) {
        runtime_redirect(c, runtime);
        return;
    }
    if (deadline_is_set(&runtime->retry)) {
        return; /* the log has just rejected a write of this group */
    }

    if (runtime->removals != NULL) {
        removal_propose(c, runtime);
    } else {
        advance_stage(c, runtime);
    }
}
