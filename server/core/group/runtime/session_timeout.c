/* Renewal, expiry and removal of member sessions. */
#include <stdlib.h>

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/group/runtime/join_request.h"
#include "server/core/group/runtime/rebalance_cause.h"
#include "server/core/group/runtime/runtime.h"

/* Retry interval for an expired session that cannot be removed yet. */
enum { RECHECK_MS = 1000 };

static void record_contact(struct coordinator *c, struct member_session *session, int64_t expiry_ms)
{
    if (session->is_unconfirmed) {
        session->is_unconfirmed = false;
        session->runtime->members_unconfirmed--;
    }
    session->contact_ms = c->now_ms;
    deadline_set(&c->deadlines, &session->expiry, expiry_ms);
}

void session_touch(struct coordinator *c,
                   struct member_session *session,
                   int32_t session_timeout_ms)
{
    record_contact(c, session, c->now_ms + session_timeout_ms);
}

void session_renew(struct coordinator *c,
                   struct member_session *session,
                   int32_t session_timeout_ms)
{
    int64_t expiry_ms = c->now_ms + session_timeout_ms;
    if (deadline_is_set(&session->expiry)) {
        expiry_ms = max(expiry_ms, deadline_at_ms(&c->deadlines, &session->expiry));
    }
    record_contact(c, session, expiry_ms);
}

void session_schedule_removal(struct coordinator *c,
                              struct member_session *session,
                              enum rebalance_cause cause)
{
    struct group_runtime *runtime = session->runtime;
    ensure(cause != CAUSE_NONE && session->kind != SESSION_CANDIDATE);
    if (session->removal != CAUSE_NONE) {
        return;
    }

    session->removal = cause;
    session->next_removal = NULL;
    session->removal_link = runtime->removals_last;
    *runtime->removals_last = session;
    runtime->removals_last = &session->next_removal;

    if (session->kind == SESSION_MEMBER && runtime->cause == CAUSE_NONE) {
        const struct member *member = group_member_by_id(runtime->slot->committed, session->member);
        ensure(member != NULL);
        rebalance_cause_set(runtime, cause, session_id(session), member->client_id);
    }
    runtime_mark_dirty(c, runtime);
}

void session_reject(struct coordinator *c,
                    struct member_session *session,
                    int16_t error,
                    enum rebalance_cause cause)
{
    struct group_runtime *runtime = session->runtime;
    ensure(session->kind == SESSION_CANDIDATE);
    session_fail_requests(c, session, error);
    /* An id that is in the state can only be removed by a record, and needs a session whose expiry
     * proposes one. */
    if (!session->was_pending) {
        session_free(c, session);
    } else {
        session->kind = SESSION_PENDING;
        session->was_pending = false;
        runtime->candidates--;
        runtime->pending++;
        const struct pending_member *pending =
            group_pending(runtime->slot->committed, session_id(session));
        if (pending != NULL) {
            session_touch(c, session, pending->session_timeout_ms);
        }
        if (cause != CAUSE_NONE) {
            session_schedule_removal(c, session, cause);
        }
    }
    runtime_mark_dirty(c, runtime);
}

static void log_expiry(struct coordinator *c,
                       const struct member_session *session,
                       const char *event)
{
    const struct member *member = session_member(session);
    struct span client_id = SPAN_EMPTY;
    if (member != NULL) {
        client_id = member->client_id;
    } else if (session->join != NULL) {
        client_id = session->join->client_id;
    }
    effects_log(&c->effects, EFFECT_INFO, "%s group=%s member=%s client_id=%s", event,
                effect_text(&c->effects, session->runtime->slot->committed->name),
                effect_text(&c->effects, session_id(session)), effect_text(&c->effects, client_id));
}

static bool waits_here(const struct request *req)
{
    return req != NULL && !req->gone;
}

static void member_due(struct coordinator *c, struct member_session *session)
{
    const struct member *member = session_member(session);
    ensure(member != NULL);
    if (c->is_stopping) { /* the next leader restarts the session */
        deadline_set(&c->deadlines, &session->expiry, c->now_ms + RECHECK_MS);
        return;
    }
    if (waits_here(session->join) || waits_here(session->sync)) { /* so the client is alive */
        deadline_set(&c->deadlines, &session->expiry, c->now_ms + member->session_timeout_ms);
        return;
    }
    if (session->join != NULL && session->runtime->stage == REBALANCE_GENERATING) {
        /* The generation in flight includes the member. */
        deadline_set(&c->deadlines, &session->expiry, c->now_ms + RECHECK_MS);
        return;
    }

    log_expiry(c, session, "member_expired");
    /* A member that is away has left by itself, and loses only its reservation. */
    bool is_away = member->consumer != NULL && member->consumer->is_away;
    if (!is_away) {
        c->counters.sessions_expired++;
    }
    session_schedule_removal(c, session, CAUSE_SESSION);
}

void session_expire(struct coordinator *c, struct member_session *session)
{
    if (session->removal != CAUSE_NONE) {
        return;
    }
    switch (session->kind) {
        case SESSION_MEMBER:
            member_due(c, session);
            break;
        case SESSION_PENDING:
            log_expiry(c, session, "pending_expired");
            session_schedule_removal(c, session, CAUSE_SESSION);
            break;
        case SESSION_CANDIDATE:
            /* The generation in flight includes the candidate, and needs its session when
             * applied. */
            if (session->runtime->stage == REBALANCE_GENERATING) {
                deadline_set(&c->deadlines, &session->expiry, c->now_ms + RECHECK_MS);
                break;
            }
            log_expiry(c, session, "join_expired");
            c->counters.joins_expired++;
            session_reject(c, session, KAFKA_UNKNOWN_MEMBER_ID, CAUSE_SESSION);
            break;
    }
}

void session_timed_out(void *ctx, struct deadline *deadline)
{
    session_expire(ctx, container_of(deadline, struct member_session, expiry));
}

/* Whether the response to [req] is a candidate's only way to learn its member id. */
static bool awaits_id(const struct member_session *session, const struct request *req)
{
    if (session->kind != SESSION_CANDIDATE || session->join != req) {
        return false;
    }
    return req->api_version < JOIN_REQUEST_MEMBER_ID_REQUIRED_SINCE && !session->was_pending;
}

void session_disconnected(struct coordinator *c,
                          struct member_session *session,
                          const struct request *req)
{
    const struct member *member = session_member(session);
    const struct join_group_request *join = session->join == NULL ? NULL : session->join->body;
    /* A client without its id retries as a new member, so this one would be assigned partitions
     * that nobody consumes: R3 (unlearned member ids). If the generation is already in flight,
     * complete_joins() removes the member afterwards. */
    bool is_id_lost = awaits_id(session, req) && session->runtime->stage != REBALANCE_GENERATING;
    if (is_id_lost) {
        session_reject(c, session, KAFKA_UNKNOWN_MEMBER_ID, CAUSE_NONE);
    } else if (member != NULL) {
        session->contact_ms = c->now_ms;
        deadline_set(&c->deadlines, &session->expiry, c->now_ms + member->session_timeout_ms);
    } else if (session->kind == SESSION_CANDIDATE && join != NULL) {
        deadline_set(&c->deadlines, &session->expiry, c->now_ms + join->session_timeout_ms);
    }
}
