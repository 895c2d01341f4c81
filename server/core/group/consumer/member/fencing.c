#include "server/core/group/consumer/member/fencing.h"

#include "rpc/kafka/errors.h"
#include "server/core/group/consumer/member/consumer_response.h"
#include "server/core/group/consumer/member/consumer_session.h"
#include "server/core/group/runtime/pending_write.h"
#include "server/core/group/runtime/rebalance_limiter.h"

bool fencing_has_stopped(enum rebalance_cause removal)
{
    return removal == CAUSE_LEAVE || removal == CAUSE_SESSION || removal == CAUSE_CRASH ||
           removal == CAUSE_WATCHDOG;
}

bool fencing_is_needed(const struct member_session *session)
{
    const struct member *member = session_member(session);
    if (member == NULL || session->has_lost_lease) {
        return false;
    }

    /* A worker relies on its lease until it expires, so only its own word or that expiry frees its
     * shards: R24 (worker leases). A Kafka consumer that misses its revocation timeout is removed
     * at once, as in Kafka. */
    bool has_lease = consumer_is_worker(member) && !fencing_has_stopped(session->removal);
    bool may_work = has_lease || session->removal == CAUSE_OPERATOR;
    if (!may_work || member->consumer->is_away) {
        return false;
    }

    bool has_lost_name = session->removal == CAUSE_JOIN;
    bool has_shards = consumer_owned(member).count + consumer_revoking(member).count > 0;
    return has_lost_name || has_shards;
}

void fencing_begin(struct coordinator *c, struct member_session *session)
{
    if (session->removal == CAUSE_JOIN) {
        rebalance_limiter_count_leave(c, session);
    }
    session_cancel_removal(session);
    session->consumer->fenced_ms = c->now_ms;
    session->consumer->progress.created = c->next_sequence;
    deadline_clear(&c->deadlines, &session->consumer->revoke_due);
    if (!deadline_is_set(&session->expiry)) { /* it expired while removal was pending */
        deadline_set(&c->deadlines, &session->expiry, c->now_ms);
    }

    effects_log(&c->effects, EFFECT_INFO,
                "owner_fenced group=%s member=%s session_left_ms=%lld advice=\"its partitions move "
                "when it has stopped, or its session has expired\"",
                effect_text(&c->effects, session->runtime->slot->committed->name),
                effect_text(&c->effects, session_id(session)),
                (long long)(deadline_at_ms(&c->deadlines, &session->expiry) - c->now_ms));
}

void fencing_on_heartbeat(struct coordinator *c,
                          struct member_session *session,
                          struct request *req)
{
    const struct consumer_group_heartbeat_request *request = req->body;
    /* A join from before the fencing may be a duplicate of one that received partitions. */
    if (request->member_epoch == 0 && req->sequence < session->consumer->progress.created) {
        consumer_respond_error(c, req, KAFKA_UNKNOWN_MEMBER_ID,
                               SPAN_LITERAL("An operator has removed the member."));
        return;
    }
    /* A client gives up all its partitions before it rejoins or leaves (KIP-848), so they can move
     * now, without waiting for the session to expire. */
    if (session->removal == CAUSE_NONE) {
        consumer_session_log_left(c, session, /*comes_back=*/false);
        session_schedule_removal(c, session, CAUSE_LEAVE);
    }
    pending_write_wait(c, session->runtime, req); /* R6 (removal in flight) */
}
