/* Role transitions of a node; coordinator.h has the diagram. */
#include "server/core/leadership.h"
#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/cluster/nodes.h"
#include "server/core/coordinator.h"
#include "server/core/gateway/import_waits.h"
#include "server/core/gateway/leaving_group.h"
#include "server/core/group/consumer/subscription/topic_names.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/group_loading.h"
#include "server/core/offsets/expiry.h"
#include "server/core/request/read_barrier.h"
#include "server/core/request/response.h"
#include "server/core/state/kafka_cluster.h"
#include "server/core/state/records/record.h"
#include "server/core/topics/reclaim.h"
#include "server/core/topics/retirement.h"
#include "server/core/topics/unlisted_expiry.h"

/* ---- Outages: R29 (mirror) ---- */

/* A node cannot rule out an outage after its start, or after LIMIT_OUTAGE_MS without a leader.
 * [contact_term] is UINT64_MAX then, and becomes the term of the next leader that it follows. Any
 * proposal from that term on shows that a leader has ruled the outage out, or has recorded it. */
static bool follows_outage(const struct coordinator *c)
{
    return kafka_cluster_of(c->state) != NULL && state_totals(c->state)->term < c->contact_term;
}

void coordinator_no_contact(struct coordinator *c, int64_t ms)
{
    if (ms >= LIMIT_OUTAGE_MS) {
        c->contact_term = UINT64_MAX;
    }
}

static void set_leader(struct coordinator *c, uint64_t node_id)
{
    if (c->leader_id == 0) {
        coordinator_no_contact(c, c->now_ms - c->leaderless_ms);
    } else if (node_id == 0) {
        c->leaderless_ms = c->now_ms;
    }
    c->leader_id = node_id;
}

/* ---- LEADING ---- */

static void log_loading(struct coordinator *c)
{
    const struct state_totals *totals = state_totals(c->state);
    effects_log(&c->effects, EFFECT_INFO, "loading_groups term=%llu groups=%llu members=%llu",
                (unsigned long long)c->term, (unsigned long long)totals->groups,
                (unsigned long long)totals->members);
}

/* Starts or resumes serving: shifts the group timers by the length of a pause, and handles the
 * first delayed requests. */
static void serve(struct coordinator *c)
{
    c->role = ROLE_LEADING;
    c->serving_ms = c->now_ms;
    c->serving_leader_time_ms = state_totals(c->state)->leader_time_ms;
    c->contact_term = 0;
    if (c->frozen_ms >= 0) {
        deadlines_shift(&c->deadlines, c->now_ms - c->frozen_ms);
        c->frozen_ms = -1;
    }

    /* After a pause within the term, these scans are running already. */
    if (!c->has_begun) {
        c->has_begun = true;
        c->first_id = state_next_id(c->state);
        c->counters.leader_terms++;
        log_loading(c);
        group_loading_start(c);
        expiry_start(c);
        retirement_start(c);
        unlisted_expiry_start(c);
        reclaim_start(c);
    }

    nodes_propose(c);
    ready_decide_first(c, &c->loading);
}

static bool is_elected_and_loading(const struct coordinator *c)
{
    return c->role == ROLE_LOADING && c->is_elected;
}

static void serve_if_ready(struct coordinator *c)
{
    if (is_elected_and_loading(c) && !c->barrier_needed) {
        serve(c);
    }
}

/* ---- The barrier: an entry that must be applied before the node serves ----
 *
 * It confirms that this node is still the leader: R9 (frozen leader). In a new cluster it also sets
 * the first feature level, so that no request sees a cluster without one. After an outage it
 * records that. */

static void barrier_applied(struct coordinator *c,
                            struct proposal *proposal,
                            const struct apply_result *apply_results,
                            int count)
{
    (void)apply_results;
    (void)count;
    /* Each pause proposes a new barrier. One from before the latest pause proves nothing. */
    if (proposal->number == c->barrier) {
        c->barrier = 0;
        c->barrier_needed = false;
        serve_if_ready(c);
    }
}

static void barrier_failed(struct coordinator *c,
                           struct proposal *proposal,
                           int16_t error,
                           bool is_rejected)
{
    (void)error;
    /* A barrier that has only timed out may still be applied, so it is not repeated. */
    if (is_rejected && proposal->number == c->barrier) {
        c->barrier = 0;
        c->barrier_at_ms = c->now_ms + LIMIT_RETRY_MS;
    }
}

static void propose_barrier(struct coordinator *c)
{
    struct buf records = BUF_EMPTY;
    struct record_feature_level first = {nodes_first_level(c)};
    if (first.level >= 0) {
        record_append(&records, RECORD_FEATURE_LEVEL, &first);
    }
    if (follows_outage(c)) {
        record_append(&records, RECORD_OUTAGE_ENDED, &(struct record_outage_ended){c->node_id});
    }
    struct proposal *proposal = proposal_submit(c, NULL, &records, barrier_applied);
    proposal->failed = barrier_failed;
    c->barrier = proposal->number;
}

static bool wants_barrier(const struct coordinator *c)
{
    bool is_missing = c->barrier_needed && c->barrier == 0;
    return is_elected_and_loading(c) && is_missing;
}

void leadership_tick(struct coordinator *c)
{
    if (wants_barrier(c) && c->barrier_at_ms <= c->now_ms) {
        propose_barrier(c);
    }
}

int64_t leadership_next_deadline(const struct coordinator *c)
{
    return wants_barrier(c) ? c->barrier_at_ms : INT64_MAX;
}

/* ---- Inputs ---- */

void coordinator_winning(struct coordinator *c, uint64_t term, int64_t now_ms)
{
    c->now_ms = now_ms;
    if (c->role != ROLE_FOLLOWING) {
        coordinator_deposed(c, now_ms);
    }
    c->role = ROLE_LOADING;
    c->term = term;
    set_leader(c, c->node_id);
    c->next_number = 1;
    c->applied = 0;
    c->applied_entry = 0;
    c->is_elected = false;
    c->has_begun = false;
    c->barrier_needed = false;
    c->barrier = 0;
    c->frozen_ms = -1;
}

void coordinator_elected(struct coordinator *c, uint64_t term, int64_t now_ms)
{
    if (c->role == ROLE_FOLLOWING || c->term != term) {
        coordinator_winning(c, term, now_ms);
    }
    c->now_ms = now_ms;
    c->is_elected = true;

    /* The barrier's entry records a new cluster's feature level, and the end of an outage. The flag
     * is set already if the process was paused after the election, since another node may be the
     * leader by now. */
    if (nodes_first_level(c) >= 0 || follows_outage(c)) {
        c->barrier_needed = true;
    }
    if (c->barrier_needed) {
        propose_barrier(c);
    }
    serve_if_ready(c);
    runtime_process_dirty(c);
}

void coordinator_suspended(struct coordinator *c, int64_t now_ms)
{
    int64_t last_ms = c->now_ms;
    c->now_ms = now_ms;
    if (c->role == ROLE_FOLLOWING) {
        return;
    }

    c->counters.suspensions++;
    /* The group timers stop as of the last input before the pause. */
    if (c->frozen_ms < 0) {
        c->frozen_ms = last_ms;
    }
    c->role = ROLE_LOADING;
    c->barrier_needed = true;
    if (c->is_elected) {
        propose_barrier(c);
    }
}

void coordinator_deposed(struct coordinator *c, int64_t now_ms)
{
    c->now_ms = now_ms;
    if (c->role == ROLE_FOLLOWING) {
        return;
    }

    /* The role changes first, so that every request that is released below gets redirected. */
    c->role = ROLE_FOLLOWING;
    if (c->leader_id == c->node_id) {
        set_leader(c, 0);
    }

    c->group_loading_pending = false;
    expiry_stop(c);
    import_waits_fail_all(c);
    leaving_group_stop(c);
    retirement_stop(c);
    unlisted_expiry_stop(c);
    reclaim_stop(c);
    costly_writes_stop(c);

    ready_cancel_undecided(c);
    ready_redirect_all(c, &c->loading);
    response_send_propagated(c, INT64_MAX); /* these have succeeded, and keep their responses */
    proposals_drop(c);
    runtime_drop_all(c);
    rejected_commits_clear(&c->rejected_commits);
    topic_names_close_all(c);
}

void coordinator_flush(struct coordinator *c)
{
    ensure(c->role == ROLE_FOLLOWING);
    response_send_propagated(c, INT64_MAX);
    while (c->ready.requests.count > 0) {
        ready_renew_budget(c);
        ready_run(c);
    }
}

void coordinator_leader(struct coordinator *c, uint64_t node_id, uint64_t term, int64_t now_ms)
{
    c->now_ms = now_ms;
    set_leader(c, node_id);
    if (node_id != 0 && node_id != c->node_id) {
        c->contact_term = min(c->contact_term, term);
    }
}

void coordinator_node(struct coordinator *c,
                      uint64_t node_id,
                      struct span registration,
                      int64_t now_ms)
{
    c->now_ms = now_ms;
    nodes_register(c, node_id, registration);
}

void coordinator_stopping(struct coordinator *c, int64_t now_ms)
{
    c->now_ms = now_ms;
    /* Proposals in flight still complete, so none should linger in the log's queue. */
    read_barrier_end_linger(c);
    c->is_stopping = true;

    import_waits_fail_all(c);
    leaving_group_stop(c);
    reclaim_stop(c);
    costly_writes_stop(c);
    ready_cancel_undecided(c);
    ready_redirect_all(c, &c->loading);
    struct group_runtime *runtime;
    LIST_FOREACH (runtime, &c->runtime.all, link) {
        runtime_redirect(c, runtime);
    }
    runtime_process_dirty(c);
}
