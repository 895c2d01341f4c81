/* Starts a rebalance. rebalance_advance.c and rebalance_end.c continue it. */
#include "server/core/group/classic/rebalance.h"

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/group/runtime/join_request.h"
#include "server/core/group/runtime/pending_write.h"
#include "server/core/group/runtime/rebalance_cause.h"
#include "server/core/group/runtime/rebalance_limiter.h"
#include "server/core/group/runtime/runtime.h"

/* How often a join phase records its late members: see rebalance_delay_track(). */
static int32_t step_ms(const struct group_runtime *runtime)
{
    int32_t ms = runtime->timeout_ms / 4;
    ms = max(ms, LIMIT_LATE_STEP_MIN_MS);
    return min(ms, LIMIT_LATE_STEP_MAX_MS);
}

/* Lists the missing members that have time left. Apply copies each, so their bytes are limited. */
static struct record_members_late list_late(struct coordinator *c,
                                            const struct group_runtime *runtime)
{
    const struct group *group = runtime->slot->committed;
    struct record_members_late record = {
        .group = group->id,
        .generation = group->generation,
        .members = arena_alloc(&c->effects.arena, (size_t)group->members_count * sizeof(uint64_t)),
        .waited_ms = step_ms(runtime),
    };
    size_t bytes = 0;
    for (const struct member_session *session = TAILQ_FIRST(&runtime->sessions);
         session != NULL && bytes < LIMIT_PROPOSAL_BYTES; session = TAILQ_NEXT(session, link)) {
        if (session->join != NULL) {
            continue;
        }
        const struct member *member = session_member(session);
        if (member != NULL && (int64_t)member->late_ms + record.waited_ms < runtime->timeout_ms) {
            record.members[record.members_count++] = member->id;
            bytes += member_bytes(member);
        }
    }
    return record;
}

/* Pending ids from earlier leaders are awaited for one step only, since each failover restarts
 * their timeout. A client that joins later enters the next generation. */
static bool awaits_new_id(const struct group_runtime *runtime)
{
    const struct member_session *session;
    TAILQ_FOREACH (session, &runtime->sessions, link) {
        if (session->kind == SESSION_PENDING && !session->is_inherited) {
            return true;
        }
    }
    return runtime->pending_proposed > 0;
}

static void rebalance_delay_track(struct coordinator *c, struct group_runtime *runtime);

static void late_due(void *ctx, struct deadline *deadline)
{
    struct coordinator *c = ctx;
    struct group_runtime *runtime = container_of(deadline, struct group_runtime, late_due);
    if (runtime->stage != REBALANCE_JOINING || c->is_stopping) {
        return;
    }
    rebalance_delay_track(c, runtime);
    if (runtime->pending_writes > 0) {
        return; /* JoinGroups may be queued behind the pending write */
    }

    struct record_members_late record = list_late(c, runtime);
    if (record.members_count > 0) {
        struct buf records = BUF_EMPTY;
        record_append(&records, RECORD_MEMBERS_LATE, &record);
        pending_write_propose(c, runtime, &records, NULL, NULL);
    } else if (!awaits_new_id(runtime)) {
        /* Every missing member has used up the timeout, under this leader or earlier ones. */
        runtime->is_overdue = true;
        runtime_mark_dirty(c, runtime);
    }
}

/* Replicates how long a rebalance has waited for each member (member.late_ms).
 *
 * A failover restarts the rebalance timeout. With frequent failovers, a member that never rejoins
 * could block its group forever. So the leader records the late members every few seconds, and the
 * rebalance also completes when all missing members have used up the timeout. Time without a
 * leader, or with the member's JoinGroup delayed, does not count.
 *
 * Starts tracking for the join phase. Sets runtime->is_overdue when the timeout is used up. */
static void rebalance_delay_track(struct coordinator *c, struct group_runtime *runtime)
{
    runtime->late_due.fire = late_due;
    deadline_set(&c->deadlines, &runtime->late_due, c->now_ms + step_ms(runtime));
}

/* Retry interval of sync_due() while a write is pending. */
enum { SYNC_RECHECK_MS = 1000 };

/* The maximum over all clients. A delayed JoinGroup overrides the committed value. */
static int32_t rebalance_timeout_ms(const struct group_runtime *runtime)
{
    const struct group *group = runtime->slot->committed;
    int32_t longest_ms = 0;
    int32_t joins = runtime->members_joined + runtime->candidates_joined;
    for (const struct member_session *session = TAILQ_FIRST(&runtime->sessions); joins > 0;
         session = TAILQ_NEXT(session, link)) {
        if (session->join != NULL) {
            longest_ms = max(longest_ms, join_request_timeout_ms(session->join));
            joins--;
        }
    }

    for (int32_t i = 0; i < group->members_count; i++) {
        const struct member *member = group->members[i];
        if (member->rebalance_timeout_ms > longest_ms) {
            const struct member_session *session = session_of(runtime, member);
            bool has_joined = session != NULL && session->join != NULL;
            if (!has_joined) {
                longest_ms = member->rebalance_timeout_ms;
            }
        }
    }
    return longest_ms;
}

static void fail_syncs(struct coordinator *c, struct group_runtime *runtime, int16_t error)
{
    for (struct member_session *session = TAILQ_FIRST(&runtime->sessions); runtime->syncs > 0;
         session = TAILQ_NEXT(session, link)) {
        session_fail_sync(c, session, error);
    }
}

/* The first rebalance of a group waits until no client has joined for a while, so that members that
 * start together share one generation. */
static void await_quiet(struct coordinator *c, struct group_runtime *runtime)
{
    int64_t left_ms = runtime->delay_end_ms - c->now_ms;
    int32_t quiet_ms = c->limits.initial_rebalance_quiet_ms;
    rebalance_expect_joins(c, runtime, (int32_t)min(left_ms, quiet_ms));
}

void rebalance_fail_joins(struct coordinator *c, struct group_runtime *runtime, int16_t error)
{
    for (struct member_session *session = TAILQ_FIRST(&runtime->sessions), *next; session != NULL;
         session = next) {
        next = TAILQ_NEXT(session, link);
        if (session->kind == SESSION_CANDIDATE) {
            session_reject(c, session, error, CAUSE_NONE);
        } else {
            session_fail_requests(c, session, error);
        }
    }
}

/* The join phase is over, but other writes have kept its generation from being proposed. The
 * clients must retry, R11 (deadlines), and need a new join phase to do so in time. */
static void generation_overdue(void *ctx, struct deadline *deadline)
{
    struct coordinator *c = ctx;
    struct group_runtime *runtime = container_of(deadline, struct group_runtime, join_due);
    rebalance_fail_joins(c, runtime, KAFKA_COORDINATOR_NOT_AVAILABLE);
    rebalance_restart(c, runtime);
}

static void join_due(void *ctx, struct deadline *deadline)
{
    struct coordinator *c = ctx;
    struct group_runtime *runtime = container_of(deadline, struct group_runtime, join_due);
    bool expects_more = runtime->pending + runtime->pending_proposed > 0; /* KIP-394 */
    /* A client that has been issued an id is about to join. Starting without it would cost a second
     * rebalance. */
    bool may_extend = runtime->stage == REBALANCE_DELAYED && c->now_ms < runtime->delay_end_ms;
    if (expects_more && may_extend) {
        await_quiet(c, runtime);
        return;
    }

    /* rebalance_advance() proposes the generation once no write is pending. The same timer now
     * limits that wait. */
    runtime->is_overdue = true;
    runtime_mark_dirty(c, runtime);
    deadline->fire = generation_overdue;
    deadline_set(&c->deadlines, deadline, c->now_ms + LIMIT_PROPOSAL_TIMEOUT_MS);
}

void rebalance_expect_joins(struct coordinator *c,
                            struct group_runtime *runtime,
                            int32_t timeout_ms)
{
    runtime->join_due.fire = join_due;
    deadline_set(&c->deadlines, &runtime->join_due, c->now_ms + timeout_ms);
}

void rebalance_restart(struct coordinator *c, struct group_runtime *runtime)
{
    runtime->is_overdue = false;
    /* With no previous members, there is no way to know when all have joined (KIP-134). */
    if (runtime->slot->committed->members_count == 0) {
        runtime->stage = REBALANCE_DELAYED;
        runtime->delay_end_ms = c->now_ms + c->limits.initial_rebalance_delay_ms;
        await_quiet(c, runtime);
    } else {
        runtime->stage = REBALANCE_JOINING;
        runtime->timeout_ms = rebalance_timeout_ms(runtime);
        rebalance_expect_joins(c, runtime, runtime->timeout_ms);
        rebalance_delay_track(c, runtime);
    }
    runtime_mark_dirty(c, runtime);
}

void rebalance_begin(struct coordinator *c,
                     struct group_runtime *runtime,
                     enum rebalance_cause cause,
                     struct span member_id,
                     struct span client_id)
{
    if (runtime->stage != REBALANCE_IDLE) {
        return;
    }
    rebalance_cause_set(runtime, cause, member_id, client_id);
    runtime->initiator = 0;
    runtime->last_rejoined = 0;
    runtime->is_second_round = false;

    /* The generation is obsolete, so clients that wait for its assignment must rejoin. */
    deadline_clear(&c->deadlines, &runtime->sync_due);
    fail_syncs(c, runtime, KAFKA_REBALANCE_IN_PROGRESS);
    rebalance_limiter_release(c, runtime); /* the rebalance needs their JoinGroups */

    runtime->started_ms = c->now_ms;
    rebalance_restart(c, runtime);
    c->counters.classic_rebalances[runtime->cause]++;
    effects_log(&c->effects, EFFECT_INFO,
                "rebalance_started group=%s generation=%d cause=%s member=%s client_id=%s",
                effect_text(&c->effects, runtime->slot->committed->name),
                runtime->slot->committed->generation, rebalance_cause_name(runtime->cause),
                effect_text(&c->effects, buf_span(&runtime->cause_member)),
                effect_text(&c->effects, buf_span(&runtime->cause_client)));
}

/* Removes the members that have sent no SyncGroup. Clients send heartbeats from a background
 * thread, so the session of a stuck group leader never expires, and the others would wait for its
 * assignment forever. */
static void sync_due(void *ctx, struct deadline *deadline)
{
    struct coordinator *c = ctx;
    struct group_runtime *runtime = container_of(deadline, struct group_runtime, sync_due);
    if (runtime->pending_writes > 0) { /* SyncGroups may be queued behind the pending write */
        deadline_set(&c->deadlines, deadline, c->now_ms + SYNC_RECHECK_MS);
        if (c->now_ms >= runtime->sync_end_ms) {
            fail_syncs(c, runtime, KAFKA_COORDINATOR_NOT_AVAILABLE); /* R11 (deadlines) */
        }
        return;
    }

    struct member_session *session;
    TAILQ_FOREACH (session, &runtime->sessions, link) {
        bool is_missing = session->kind == SESSION_MEMBER && !session->has_synced;
        if (!is_missing || session->removal != CAUSE_NONE) {
            continue;
        }
        effects_log(&c->effects, EFFECT_INFO, "sync_expired group=%s generation=%d member=%s",
                    effect_text(&c->effects, runtime->slot->committed->name),
                    runtime->slot->committed->generation,
                    effect_text(&c->effects, session_id(session)));
        c->counters.syncs_expired++;
        session_schedule_removal(c, session, CAUSE_SYNC);
    }
}

void rebalance_arm_sync(struct coordinator *c, struct group_runtime *runtime)
{
    const struct group *group = runtime->slot->committed;
    int32_t longest_ms = 0;
    for (int32_t i = 0; i < group->members_count; i++) {
        int32_t timeout_ms = group->members[i]->rebalance_timeout_ms;
        longest_ms = max(longest_ms, timeout_ms);
    }
    runtime->sync_end_ms = c->now_ms + longest_ms + LIMIT_PROPOSAL_TIMEOUT_MS;
    runtime->sync_due.fire = sync_due;
    deadline_set(&c->deadlines, &runtime->sync_due, c->now_ms + longest_ms);
}

/* Churn is a rebalance that a member starts on its own account, and is what the rate limiter counts
 * and delays. A JoinGroup during a rebalance is never churn: the group is waiting for it.
 *
 * A cooperative rebalance (KIP-429) takes two rounds. The first only takes partitions from their
 * owners, which then rejoin so that the second can assign them. Delaying that JoinGroup would leave
 * the partitions unowned, and penalize a member for another client's change. It is recognized from
 * the circumstances, without parsing the protocol:
 * - The generation has its assignment. Before that, no member can know of anything to revoke.
 * - The last rebalance was not itself a second round. Otherwise two members that take turns would
 *   never be charged.
 * - This member did not start the last rebalance. If it did, both rounds are its own doing.
 * An unrelated rejoin in these circumstances also passes, so at most every second one is free. */
bool rebalance_is_churn(const struct group_runtime *runtime, const struct member *member)
{
    if (runtime->stage != REBALANCE_IDLE) {
        return false;
    }
    bool follows_first_round =
        runtime->slot->committed->has_assignment && !runtime->is_second_round;
    bool is_second_round = follows_first_round && runtime->initiator != member->id;
    return !is_second_round;
}

void rebalance_join(struct coordinator *c,
                    struct member_session *session,
                    struct request *req,
                    enum rebalance_cause cause)
{
    struct group_runtime *runtime = session->runtime;
    const struct join_group_request *request = req->body;
    bool is_initiator = session->kind == SESSION_MEMBER && runtime->stage == REBALANCE_IDLE;
    /* Decided first, since rebalance_begin() resets what is known about the last rebalance. */
    bool is_churn = is_initiator && rebalance_is_churn(runtime, session_member(session));
    if (is_churn) {
        rebalance_limiter_count_change(c, runtime, session_member(session));
    }

    if (session->kind == SESSION_MEMBER) {
        runtime->last_rejoined = session->member;
        session_delay_join(c, session, req);
        session_touch(c, session, request->session_timeout_ms);
    } else {
        bool is_new = session->join == NULL;
        session_become_candidate(c, session, req);
        /* Only another client extends the initial delay, not a retry. */
        if (is_new && runtime->stage == REBALANCE_DELAYED) {
            await_quiet(c, runtime);
        }
    }

    /* The client's reason is kept only if this request becomes the cause of the rebalance. */
    if (runtime->stage == REBALANCE_IDLE && runtime->cause == CAUSE_NONE) {
        struct span reason = join_request_reason(request);
        buf_append(&runtime->cause_reason, reason.data, reason.len);
    }
    rebalance_begin(c, runtime, cause, session_id(session), req->client_id);
    if (is_initiator) {
        runtime->initiator = session->member;
        runtime->is_second_round = !is_churn;
    }
    runtime_mark_dirty(c, runtime);
}
