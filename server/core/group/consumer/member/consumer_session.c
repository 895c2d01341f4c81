#include "server/core/group/consumer/member/consumer_session.h"

#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/core/group/consumer/batch.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/consumer/member/consumer_response.h"
#include "server/core/group/consumer/member/fencing.h"
#include "server/core/group/consumer/member/long_poll.h"
#include "server/core/group/runtime/pending_leaves.h"
#include "server/core/group/runtime/rebalance_cause.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/state/group/group_policy.h"

int16_t consumer_session_identify(struct coordinator *c,
                                  struct group_slot *slot,
                                  struct span instance_id,
                                  struct span member_id,
                                  bool is_classic,
                                  const struct member **member)
{
    *member = group_find_member(slot->committed, member_id);
    if (!span_is_null(instance_id)) {
        int16_t error = session_check_instance(c, slot, instance_id, member_id);
        if (error != KAFKA_NONE) {
            return error;
        }
    }
    if (*member == NULL) {
        return KAFKA_UNKNOWN_MEMBER_ID;
    }

    const struct consumer_member *consumer = (*member)->consumer;
    bool has_same_protocol = consumer->is_classic == is_classic && consumer->worker == NULL;
    if (!has_same_protocol || consumer->state == CONSUMER_FENCED) {
        return KAFKA_UNKNOWN_MEMBER_ID;
    }
    return KAFKA_NONE;
}

/* The minimum time between the end of a lease and the end of its session. It grows with the
 * election timeout, which reflects the pauses that the operator expects. */
static int32_t min_margin_ms(const struct coordinator *c)
{
    return 2 * c->limits.election_timeout_ms + 100;
}

/* The lease is shorter than the session, so that work ends before the shards are reassigned even if
 * the worker's clock is slow or it stops late: R24 (worker leases). */
int32_t consumer_session_lease_ms(const struct coordinator *c, const struct member *member)
{
    int32_t session = member->session_timeout_ms;
    int32_t margin = min_margin_ms(c);
    margin = max(margin, session / 10);
    return session - min(margin, session / 2);
}

/* A lease counts from the sending of one heartbeat, and the response to the next renews it. If each
 * waits a quarter of the lease, half of it remains at the renewal. */
int32_t consumer_session_hold_ms(const struct coordinator *c, const struct member *member)
{
    return min(consumer_session_lease_ms(c, member) / 4, LIMIT_HOLD_MS);
}

/* A session timeout that is too short for the full safety margin is extended. */
static int32_t worker_session_ms(const struct coordinator *c, const struct member *member)
{
    if (member->consumer->is_away) {
        return member->consumer->worker->back_ms;
    }
    int32_t min = consumer_session_lease_ms(c, member) + min_margin_ms(c);
    return max(min, member->session_timeout_ms);
}

int32_t consumer_session_timeout_ms(const struct coordinator *c,
                                    const struct member_session *session,
                                    const struct member *member)
{
    if (member->consumer->worker != NULL) {
        return worker_session_ms(c, member);
    }
    if (member->consumer->is_classic) {
        return member->session_timeout_ms; /* a classic client chooses its own */
    }
    return group_policy_setting(session->runtime->slot->committed, GROUP_SETTING_SESSION_TIMEOUT_MS,
                                c->limits.consumer_session_timeout_ms);
}

static void record_response(const struct coordinator *c,
                            struct consumer_session *consumer,
                            const struct member *member)
{
    if (consumer->had_shards && consumer->heard_ms >= 0) {
        consumer->worked_ms += c->now_ms - consumer->heard_ms;
    }
    consumer->had_shards = consumer_partitions_of(member) > 0;
    consumer->awaits_first_response = false;
    consumer->heard_ms = c->now_ms;
}

void consumer_session_touch(struct coordinator *c,
                            struct member_session *session,
                            const struct member *member)
{
    record_response(c, session->consumer, member);
    session_touch(c, session, consumer_session_timeout_ms(c, session, member));
}

void consumer_session_renew(struct coordinator *c,
                            struct member_session *session,
                            const struct member *member)
{
    record_response(c, session->consumer, member);
    session_renew(c, session, consumer_session_timeout_ms(c, session, member));
}

void consumer_session_extend(struct coordinator *c,
                             struct member_session *session,
                             const struct member *member)
{
    session->contact_ms = c->now_ms;
    deadline_set(&c->deadlines, &session->expiry,
                 c->now_ms + consumer_session_timeout_ms(c, session, member) +
                     2 * LIMIT_PROPOSAL_TIMEOUT_MS);
}

/* The client did not revoke its partitions within the rebalance timeout, so it is removed. */
static void revoke_due(void *ctx, struct deadline *deadline)
{
    struct coordinator *c = ctx;
    struct member_session *session =
        container_of(deadline, struct consumer_session, revoke_due)->session;
    const struct group *group = session->runtime->slot->committed;
    const struct member *member = group_member_by_id(group, session->member);
    if (member == NULL || session->removal != CAUSE_NONE) {
        return;
    }
    if (c->is_stopping) {
        return; /* the next leader restarts the timeout */
    }

    effects_log(&c->effects, EFFECT_INFO,
                "revocation_expired group=%s member=%s client_id=%s epoch=%d timeout_ms=%d",
                effect_text(&c->effects, group->name),
                effect_text(&c->effects, session_id(session)),
                effect_text(&c->effects, member->client_id), member->consumer->epoch,
                member->rebalance_timeout_ms);
    c->counters.revocations_expired++;
    session_schedule_removal(c, session, CAUSE_REJOIN);
}

void consumer_session_set_revoke_deadline(struct coordinator *c,
                                          struct member_session *session,
                                          int64_t at_ms)
{
    session->consumer->is_revoke_extended = false;
    session->consumer->revoke_due.fire = revoke_due;
    deadline_set(&c->deadlines, &session->consumer->revoke_due, at_ms);
}

void consumer_session_extend_revoke(struct coordinator *c,
                                    struct member_session *session,
                                    const struct member *member)
{
    if (member->consumer->state == CONSUMER_UNREVOKED) {
        consumer_session_set_revoke_deadline(
            c, session, c->now_ms + member->rebalance_timeout_ms + LIMIT_PROPOSAL_TIMEOUT_MS);
    }
}

void consumer_session_arm_revoke(struct coordinator *c,
                                 struct member_session *session,
                                 const struct member *member)
{
    if (member->consumer->is_classic || consumer_is_worker(member)) {
        return; /* their timeout starts when the client is notified */
    }
    if (member->consumer->state != CONSUMER_UNREVOKED || member->consumer->is_away) {
        deadline_clear(&c->deadlines, &session->consumer->revoke_due);
    } else if (!deadline_is_set(&session->consumer->revoke_due)) {
        /* A running timeout is not restarted, or further changes would let a client hold a
         * partition indefinitely. */
        consumer_session_set_revoke_deadline(c, session, c->now_ms + member->rebalance_timeout_ms);
    }
}

void consumer_session_arm(struct coordinator *c,
                          struct member_session *session,
                          const struct member *member)
{
    consumer_session_touch(c, session, member);
    session->consumer->began_ms = c->now_ms;
    session->consumer->fenced_ms = c->now_ms;
    session->consumer->heard_ms = -1;
    session->consumer->worked_ms = 0;
    session->consumer->is_inherited = false;
    if (consumer_is_fenced(member) &&
        member->session_timeout_ms > consumer_session_timeout_ms(c, session, member)) {
        session_touch(c, session, member->session_timeout_ms); /* a classic client chose its own */
    }
    consumer_session_arm_revoke(c, session, member);
}

/* ---- Removal ---- */

void consumer_session_log_left(struct coordinator *c,
                               const struct member_session *session,
                               bool comes_back)
{
    effects_log(
        &c->effects, EFFECT_INFO, "member_left group=%s member=%s client_id=%s comes_back=%s",
        effect_text(&c->effects, session->runtime->slot->committed->name),
        effect_text(&c->effects, session_id(session)),
        effect_text(&c->effects, session_member(session)->client_id), comes_back ? "yes" : "no");
}

/* Whether the lack of a leader may have cost the member its lease. A heartbeat shortly after an
 * outage does not exclude that, since its response may have been too late. */
static bool is_excused(const struct coordinator *c,
                       const struct member_session *session,
                       enum rebalance_cause cause)
{
    const struct consumer_session *consumer = session->consumer;
    bool saw_outage = consumer->is_inherited || consumer->began_ms < c->serving_ms;
    int64_t grace_ms = 0;
    if (saw_outage && cause != CAUSE_CRASH) {
        grace_ms = consumer_session_timeout_ms(c, session, session_member(session));
    }
    return consumer->heard_ms < c->serving_ms + grace_ms;
}

static bool is_crash(enum rebalance_cause cause)
{
    return cause == CAUSE_SESSION || cause == CAUSE_CRASH || cause == CAUSE_WATCHDOG;
}

/* The end of such a member says nothing about its shards. */
static bool is_stopping(const struct member *member)
{
    if (member->consumer->is_away || consumer_is_fenced(member)) {
        return true;
    }
    return consumer_is_leaving_worker(member);
}

void consumer_session_ended(struct coordinator *c,
                            struct member_session *session,
                            enum rebalance_cause cause)
{
    const struct member *member = session_member(session);
    if (!is_crash(cause) || is_stopping(member)) {
        return;
    }
    if (!is_excused(c, session, cause)) {
        strikes_add_crash(c, session->runtime, member);
        session->consumer->heard_ms = -1; /* a retry of the record gives no further strike */
    }
}

/* Appends one record per cause for the flagged sessions before [end]: with [is_fencing] for those
 * that must be fenced (fencing.h), and otherwise for those that can be removed. */
static void append_removed(struct coordinator *c,
                           struct group_runtime *runtime,
                           const struct member_session *end,
                           bool is_fencing)
{
    struct record_consumer_removed record = {.group = runtime->slot->committed->id,
                                             .epoch = batch_next_epoch(runtime)};
    record.members = arena_alloc(&c->effects.arena, LIMIT_REMOVED_MEMBERS * sizeof *record.members);
    for (record.cause = 0; record.cause < CAUSES; record.cause++) {
        record.members_count = 0;
        for (const struct member_session *session = runtime->removals; session != end;
             session = session->next_removal) {
            if ((int8_t)session->removal == record.cause &&
                fencing_is_needed(session) == is_fencing) {
                record.members[record.members_count++] = session->member;
            }
        }
        if (record.members_count == 0) {
            continue;
        }

        if (is_fencing) {
            struct record_consumer_fenced fenced = {
                .group = record.group,
                .members = record.members,
                .members_count = record.members_count,
                .epoch = record.epoch,
                .cause = record.cause,
                /* A join removes a member only by taking its name. */
                .is_replaced = record.cause == CAUSE_JOIN,
            };
            record_append(&runtime->consumer->batch.records, RECORD_CONSUMER_FENCED, &fenced);
        } else {
            record_append(&runtime->consumer->batch.records, RECORD_CONSUMER_REMOVED, &record);
        }
    }
}

enum { MEMBER_RANGES = 8 }; /* freeing this many ranges costs as much as removing a member */

void consumer_session_remove(struct coordinator *c, struct group_runtime *runtime)
{
    struct consumer_runtime *cg = runtime->consumer;
    struct member_session *session = runtime->removals;
    /* One batch takes only the first sessions, so that applying it does not stall the
     * event loop. */
    for (int32_t cost = 0; session != NULL && cost < LIMIT_REMOVED_MEMBERS; cost++) {
        const struct member *member = session_member(session);
        if (member != NULL) {
            cost += consumer_count_ranges(member) / MEMBER_RANGES;
            consumer_session_ended(c, session, session->removal);
        }
        session = session->next_removal;
    }

    cg->batch.cause = runtime->removals->removal;
    append_removed(c, runtime, session, /*is_fencing=*/true);
    append_removed(c, runtime, session, /*is_fencing=*/false);
    if (session == NULL) { /* else LeaveGroups wait for the rest, too */
        pending_leaves_mark_proposed(c, &runtime->leaves);
    }
}

static void respond_to_leaves(struct coordinator *c, struct group_runtime *runtime)
{
    struct request_list *leaving = &runtime->consumer->for_removal;
    for (size_t n = leaving->count; n > 0; n--) {
        struct request *req = request_list_pop(leaving);
        const struct consumer_group_heartbeat_request *request = req->body;
        if (group_find_member(runtime->slot->committed, request->member_id) == NULL) {
            consumer_respond_left(c, req);
        } else {
            request_list_push(leaving, req);
        }
    }
}

void consumer_session_removed(struct coordinator *c, struct group_runtime *runtime)
{
    const struct group *group = runtime->slot->committed;
    struct member_session *next = runtime->removals;
    /* The records cover only the first sessions. */
    for (int32_t i = 0; i < LIMIT_REMOVED_MEMBERS && next != NULL; i++) {
        struct member_session *session = next;
        next = session->next_removal;
        const struct member *member = group_member_by_id(group, session->member);
        if (member == NULL) {
            long_poll_wake(c, session);
            session_free(c, session);
        } else if (consumer_is_fenced(member) && !fencing_has_stopped(session->removal)) {
            fencing_begin(c, session);
            long_poll_wake(c, session);
        }
    }

    respond_to_leaves(c, runtime);
    pending_leaves_complete_proposed(c, &runtime->leaves, KAFKA_NONE);
    if (group->members_count == 0 && runtime->cause != CAUSE_NONE) {
        rebalance_cause_log_empty(c, runtime);
    }
    if (runtime->removals == NULL) {
        rebalance_cause_clear(runtime);
    }
}
