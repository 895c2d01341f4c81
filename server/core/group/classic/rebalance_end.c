/* Completes the join phase of a rebalance by committing the next generation.
 *
 * Dynamic members that have not rejoined are removed. Static members stay until their sessions
 * expire. JoinGroup responses are sent after apply, so a generation number identifies the same
 * members on every node. */
#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/group/classic/join.h"
#include "server/core/group/classic/rebalance.h"
#include "server/core/group/runtime/join_request.h"
#include "server/core/group/runtime/pending_write.h"
#include "server/core/group/runtime/protocol_vote.h"
#include "server/core/group/runtime/protocols.h"
#include "server/core/group/runtime/rebalance_cause.h"
#include "server/core/group/runtime/rebalance_limiter.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/group/runtime/session_view.h"

/* ---- The members, the leader and the protocol of the next generation ---- */

/* The first client of the highest rank leads the generation. An absent static member gets no
 * response, so it cannot assign. A rate-limited one is likely to rejoin instead of assigning.
 * Otherwise the leader stays, as in Kafka. */
enum leader_rank { RANK_ABSENT, RANK_RATE_LIMITED, RANK_JOINED, RANK_LAST_LEADER };

/* Whether a client stays: it has joined, or it is a static member (KIP-345), which may be away. */
static bool next_generation_includes(const struct session_view *view)
{
    return view->request != NULL || !span_is_null(view->instance_id);
}

static enum leader_rank rank_of(const struct coordinator *c,
                                const struct group_runtime *runtime,
                                const struct session_view *view)
{
    if (view->request == NULL) {
        return RANK_ABSENT;
    }
    if (rebalance_limiter_was_limited(c, runtime, view->member)) {
        return RANK_RATE_LIMITED;
    }
    bool has_led =
        view->member != NULL && view->member->id == group_ext(runtime->slot->committed)->leader;
    return has_led ? RANK_LAST_LEADER : RANK_JOINED;
}

static bool is_unchanged_member(const struct session_view *view)
{
    if (view->request == NULL) {
        return true; /* an absent static member */
    }
    return view->member != NULL && join_request_keeps_member(view->session->join, view->member);
}

static struct record_member record_of(const struct session_view *view)
{
    /* An unchanged member is named by id, so that its metadata is not replicated with every
     * generation. */
    if (is_unchanged_member(view)) {
        return (struct record_member){.id = view->member->id, .is_kept = true};
    }
    uint64_t id = view->member == NULL ? 0 : view->member->id;
    struct record_member record =
        join_request_record(view->session->join, session_id(view->session), id);
    record.instance_id = view->instance_id; /* a member's own, also where the request has none */
    return record;
}

/* Sets members, leader and protocol_name of [record]. They are valid during this input. At least
 * one client must have joined. */
static void next_generation_build(struct coordinator *c,
                                  const struct group_runtime *runtime,
                                  struct record_generation *record)
{
    int32_t count;
    int32_t kept = 0;
    enum leader_rank best = RANK_ABSENT;
    struct session_view *views = session_views(c, runtime, &count);
    record->members = arena_alloc_raw(&c->effects.arena, (size_t)count * sizeof *record->members);
    for (int32_t i = 0; i < count; i++) {
        if (!next_generation_includes(&views[i])) {
            continue;
        }
        enum leader_rank rank = rank_of(c, runtime, &views[i]);
        if (rank > best) {
            best = rank;
            record->leader = session_id(views[i].session);
        }
        record->members[kept] = record_of(&views[i]);
        views[kept++] = views[i]; /* only those that stay have a vote */
    }
    record->members_count = kept;
    record->protocol_name = protocol_vote(views, kept);
    ensure(!span_is_null(record->protocol_name)); /* see protocols_accept() */
}

/* ---- After apply ---- */

/* The client has disconnected before it learned its id: R3 (unlearned member ids). */
static bool is_id_lost(const struct member_session *session, const struct request *join)
{
    if (session->kind != SESSION_MEMBER) {
        return false;
    }
    return join->gone && join_request_is_without_id(join);
}

/* Responds to the session's JoinGroup with [result], after setting its member id. */
static void complete_join(struct coordinator *c,
                          struct member_session *session,
                          struct join_result *result)
{
    struct request *join = session_take_join(session);
    if (join == NULL) {
        return; /* an absent static member, or the request has timed out */
    }
    result->member_id = session_id(session);
    join_response(c, join, result);
    if (is_id_lost(session, join)) {
        session_schedule_removal(c, session, CAUSE_LEAVE);
    }
}

/* [views] covers all members; [leader] is the index of the group leader. */
static void complete_joins(struct coordinator *c,
                           struct group_runtime *runtime,
                           struct session_view *views,
                           int32_t count,
                           int32_t leader,
                           struct join_result result)
{
    result.protocol_type = protocols_type(runtime);
    result.leader = session_id(views[leader].session);

    /* The leader's response goes first, since its member list borrows from the other JoinGroups. */
    result.members = views;
    result.members_count = count;
    complete_join(c, views[leader].session, &result);

    result.members = NULL;
    for (int32_t i = 0; i < count; i++) {
        if (i != leader) {
            complete_join(c, views[i].session, &result);
        }
    }
}

/* Frees the sessions of clients that are not in the new generation. */
static void remove_absent(struct coordinator *c, struct group_runtime *runtime)
{
    const struct group *group = runtime->slot->committed;
    if ((int32_t)runtime->by_id.count - runtime->pending == group->members_count) {
        return; /* every session belongs to a member */
    }
    for (struct member_session *session = TAILQ_FIRST(&runtime->sessions), *next; session != NULL;
         session = next) {
        next = TAILQ_NEXT(session, link);
        if (session->kind == SESSION_PENDING ||
            group_find_member(group, session_id(session)) != NULL) {
            continue;
        }
        effects_log(&c->effects, EFFECT_INFO, "join_expired group=%s generation=%d member=%s",
                    effect_text(&c->effects, group->name), group->generation,
                    effect_text(&c->effects, session_id(session)));
        c->counters.joins_expired++;
        if (session->kind == SESSION_CANDIDATE) {
            session_reject(c, session, KAFKA_UNKNOWN_MEMBER_ID, CAUSE_REJOIN);
        } else {
            session_fail_requests(c, session, KAFKA_UNKNOWN_MEMBER_ID);
            session_free(c, session);
        }
    }
}

/* Updates the session of a member of the new generation. */
static struct member_session *promote_session(struct coordinator *c,
                                              struct group_runtime *runtime,
                                              const struct member *member)
{
    struct member_session *session = session_of(runtime, member);
    ensure(session != NULL);
    /* An absent static member's session is not renewed. Otherwise repeated rebalances would keep a
     * dead instance in the group. */
    if (session->kind == SESSION_CANDIDATE || session->join != NULL) {
        session_become_member(c, session, member);
    }
    session->has_synced = false;
    return session;
}

static void start_generation(struct coordinator *c, struct group_runtime *runtime)
{
    const struct group *group = runtime->slot->committed;
    int32_t count = group->members_count;
    int32_t leader = 0;
    struct session_view *views = arena_alloc_raw(&c->effects.arena, (size_t)count * sizeof *views);
    for (int32_t i = 0; i < count; i++) {
        const struct member *member = group->members[i];
        struct member_session *session = promote_session(c, runtime, member);
        views[i] = session_view(session, member);
        if (member->id == group_ext(group)->leader) {
            leader = i;
        }
    }
    complete_joins(c, runtime, views, count, leader,
                   (struct join_result){.generation = group->generation,
                                        .protocol_name = group_protocol_name(group)});
}

static void log_begun(struct coordinator *c, const struct group_runtime *runtime)
{
    const struct group *group = runtime->slot->committed;
    const struct member *leader = group_member_by_id(group, group_ext(group)->leader);
    effects_log(&c->effects, EFFECT_INFO,
                "generation_begun group=%s generation=%d members=%d protocol=%s leader=%s cause=%s "
                "member=%s client_id=%s took_ms=%lld",
                effect_text(&c->effects, group->name), group->generation, group->members_count,
                effect_text(&c->effects, group_protocol_name(group)),
                effect_text(&c->effects, leader == NULL ? SPAN_EMPTY : leader->member_id),
                rebalance_cause_name(runtime->cause),
                effect_text(&c->effects, buf_span(&runtime->cause_member)),
                effect_text(&c->effects, buf_span(&runtime->cause_client)),
                (long long)(c->now_ms - runtime->started_ms));
}

static void generation_done(struct coordinator *c,
                            struct group_runtime *runtime,
                            const struct write_result *outcome)
{
    const struct group *group = runtime->slot->committed;
    /* No other membership write was in flight, so the record cannot be stale (guarantee 2). */
    ensure(outcome->error == KAFKA_NONE);
    c->counters.generations++;
    durations_add(&c->counters.join_phases, (c->now_ms - runtime->started_ms) * 1000);

    remove_absent(c, runtime);
    runtime->vote_is_known = false;
    table_close(&runtime->by_instance); /* all candidates become members */
    runtime->stage = REBALANCE_IDLE;
    if (group->members_count == 0) {
        rebalance_cause_log_empty(c, runtime);
        return;
    }

    /* The cause is cleared before the responses, which may schedule a removal with a new one. */
    log_begun(c, runtime);
    rebalance_cause_clear(runtime);
    start_generation(c, runtime);
    rebalance_arm_sync(c, runtime);
}

/* Fails all JoinGroups. If the log has rejected the generation, the join phase restarts. */
static void generation_failed(struct coordinator *c,
                              struct group_runtime *runtime,
                              const struct write_result *outcome)
{
    if (!outcome->is_rejected) {
        /* The generation may still be applied, so the candidates keep the sessions that
         * promote_session() will need. */
        struct member_session *session;
        TAILQ_FOREACH (session, &runtime->sessions, link) {
            session_fail_requests(c, session, outcome->error);
        }
        return;
    }
    rebalance_fail_joins(c, runtime, outcome->error);
    if (runtime->stage == REBALANCE_GENERATING) {
        rebalance_restart(c, runtime);
        pending_write_retry(c, runtime);
    }
}

/* ---- The proposal ---- */

static void propose(struct coordinator *c, struct group_runtime *runtime, bool has_members)
{
    runtime->stage = REBALANCE_GENERATING;
    runtime->is_overdue = false;
    deadline_clear(&c->deadlines, &runtime->join_due);

    struct record_generation record = {
        .group = runtime->slot->committed->id,
        .generation = runtime_next_generation(runtime),
        .protocol_type = protocols_type(runtime),
        .cause = (int8_t)runtime->cause,
        .reason = rebalance_cause_reason(runtime),
        .awaited_member = rebalance_cause_awaited(runtime),
    };
    rebalance_cause_fill_record(c, runtime, &record);
    if (has_members) {
        next_generation_build(c, runtime, &record);
    }
    struct buf records = BUF_EMPTY;
    record_append(&records, RECORD_GENERATION, &record);
    pending_write_propose(c, runtime, &records, generation_done, generation_failed);
}

/* No client has joined. If there are static members, removes the dynamic ones, waits for another
 * rebalance timeout and returns true. Static members stay until their sessions expire (KIP-345),
 * but a generation of absent members would have no leader to assign. */
static bool wait_for_static(struct coordinator *c, struct group_runtime *runtime)
{
    const struct group *group = runtime->slot->committed;
    bool has_static = false;
    int32_t longest_ms = 0;
    for (int32_t i = 0; i < group->members_count; i++) {
        const struct member *member = group->members[i];
        if (!span_is_null(member->instance_id)) {
            int32_t timeout_ms = member->rebalance_timeout_ms;
            longest_ms = max(longest_ms, timeout_ms);
            has_static = true;
        }
    }
    if (!has_static) {
        return false;
    }

    struct member_session *session;
    TAILQ_FOREACH (session, &runtime->sessions, link) {
        const struct member *member = session_member(session);
        if (member != NULL && span_is_null(member->instance_id)) {
            c->counters.joins_expired++;
            session_schedule_removal(c, session, CAUSE_REJOIN);
        }
    }
    runtime->is_overdue = false;
    rebalance_expect_joins(c, runtime, longest_ms);
    return true;
}

/* Rejects the newest candidates if the generation would exceed group.max.size. Absent static
 * members stay in the group, but join_check.c has not counted them. */
static void reject_excess(struct coordinator *c, struct group_runtime *runtime)
{
    if (runtime->slot->committed->members_count + runtime->candidates <= c->limits.group_size_max) {
        return;
    }
    int32_t count;
    struct session_view *views = session_views(c, runtime, &count);
    int64_t kept = 0;
    for (int32_t i = 0; i < count; i++) {
        if (next_generation_includes(&views[i])) {
            kept++;
        }
    }

    for (int32_t i = count - 1; i >= 0 && kept > c->limits.group_size_max; i--) {
        if (views[i].member != NULL) {
            return; /* candidates come last */
        }
        kept--;

        join_request_log_rejected(c, &c->counters.limit_group_size, "group.max.size",
                                  runtime->slot->committed->name, views[i].session->join);
        struct request *join = session_take_join(views[i].session);
        join_respond_error(c, join, KAFKA_GROUP_MAX_SIZE_REACHED, SPAN_EMPTY);
        session_reject(c, views[i].session, KAFKA_GROUP_MAX_SIZE_REACHED, CAUSE_SIZE);
    }
}

void rebalance_end(struct coordinator *c, struct group_runtime *runtime)
{
    deadline_clear(&c->deadlines, &runtime->late_due);
    reject_excess(c, runtime);
    bool has_joins = runtime->members_joined + runtime->candidates_joined > 0;
    if (!has_joins) {
        if (wait_for_static(c, runtime)) {
            return;
        }
    }
    propose(c, runtime, has_joins);
}
