#include "server/core/group/runtime/session.h"

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/kafka/errors.h"
#include "server/core/containers/key_hash.h"
#include "server/core/group/runtime/join_request.h"
#include "server/core/group/runtime/member_principal.h"
#include "server/core/group/runtime/protocols.h"
#include "server/core/group/runtime/rebalance_limiter.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/request/response.h"

static struct span instance_of(const struct member_session *session)
{
    const struct join_group_request *request = session->join->body;
    return request->group_instance_id;
}

static bool has_id(const void *session, const void *member_id)
{
    return span_equal(session_id(session), *(const struct span *)member_id);
}

static bool has_instance(const void *session, const void *instance_id)
{
    return span_equal(instance_of(session), *(const struct span *)instance_id);
}

struct member_session *session_find(const struct group_runtime *runtime, struct span member_id)
{
    return table_find(&runtime->by_id, key_hash(member_id), has_id, &member_id);
}

struct member_session *session_of(const struct group_runtime *runtime, const struct member *member)
{
    return session_find(runtime, member->member_id);
}

struct member_session *session_find_candidate(const struct group_runtime *runtime,
                                              struct span instance_id)
{
    return table_find(&runtime->by_instance, key_hash(instance_id), has_instance, &instance_id);
}

const struct member *session_member(const struct member_session *session)
{
    if (session->kind != SESSION_MEMBER) {
        return NULL;
    }
    return group_member_by_id(session->runtime->slot->committed, session->member);
}

void session_add_consumer(struct member_session *session)
{
    if (session->consumer == NULL) {
        session->consumer = memory_new(sizeof *session->consumer);
        session->consumer->session = session;
        deadline_init(&session->consumer->revoke_due, NULL);
    }
}

void session_forget_principal(struct member_session *session)
{
    if (session->consumer->is_sample) {
        session->runtime->sample_changes++;
    }
    session->consumer->is_sample = false;
    principal_release(session->consumer->principal);
    session->consumer->principal = NULL;
}

struct member_session *session_add(struct group_runtime *runtime,
                                   struct span member_id,
                                   enum session_kind kind)
{
    struct member_session *session = memory_new(sizeof *session + member_id.len);
    deadline_init(&session->expiry, session_timed_out);
    if (runtime->slot->committed->consumer != NULL) {
        session_add_consumer(session);
    }
    session->runtime = runtime;
    session->kind = kind;
    session->member_id_len = (uint32_t)member_id.len;
    memcpy(session->member_id, member_id.data, member_id.len);

    table_put(&runtime->by_id, key_hash(session_id(session)), session);
    TAILQ_INSERT_TAIL(&runtime->sessions, session, link);
    if (kind == SESSION_PENDING) {
        runtime->pending++;
    }
    if (kind == SESSION_CANDIDATE) {
        runtime->candidates++;
    }
    return session;
}

void session_cancel_removal(struct member_session *session)
{
    if (session->removal == CAUSE_NONE) {
        return;
    }
    *session->removal_link = session->next_removal;
    if (session->next_removal != NULL) {
        session->next_removal->removal_link = session->removal_link;
    } else {
        session->runtime->removals_last = session->removal_link;
    }
    session->removal = CAUSE_NONE;
    session->has_lost_lease = false;
}

static void free_worker(struct worker_session *worker)
{
    ensure(worker->long_poll == NULL);
    if (worker->standby != NULL) {
        free(worker->standby->copies.at);
        free(worker->standby);
    }
    free(worker->awaited.ranges);
    free(worker->ready.ranges);
    free(worker);
}

static void release(struct coordinator *c, struct member_session *session)
{
    ensure(session->join == NULL && session->sync == NULL);
    deadline_clear(&c->deadlines, &session->expiry);
    if (session->consumer != NULL) {
        deadline_clear(&c->deadlines, &session->consumer->revoke_due);
        if (session->consumer->worker != NULL) {
            free_worker(session->consumer->worker);
        }
        principal_release(session->consumer->principal);
        free(session->consumer);
    }
    principal_release(session->principal);
    free(session);
}

void session_free(struct coordinator *c, struct member_session *session)
{
    struct group_runtime *runtime = session->runtime;
    rebalance_limiter_count_leave(c, session);
    session_cancel_removal(session);
    if (session->consumer != NULL) {
        session_forget_principal(session);
    }

    table_remove(&runtime->by_id, key_hash(session_id(session)), session);
    TAILQ_REMOVE(&session->runtime->sessions, session, link);
    if (session->kind == SESSION_PENDING) {
        runtime->pending--;
    }
    if (session->kind == SESSION_CANDIDATE) {
        runtime->candidates--;
    }
    if (session->is_unconfirmed) {
        runtime->members_unconfirmed--;
    }
    /* The client may have been the only one that lacked some protocol. */
    runtime->common_is_known = false;
    release(c, session);
}

void session_become_candidate(struct coordinator *c,
                              struct member_session *session,
                              struct request *join)
{
    struct group_runtime *runtime = session->runtime;
    if (session->kind == SESSION_PENDING) {
        session->was_pending = true;
        session->kind = SESSION_CANDIDATE;
        runtime->pending--;
        runtime->candidates++;
        TAILQ_REMOVE(&session->runtime->sessions, session, link); /* keeps the list in join order */
        TAILQ_INSERT_TAIL(&runtime->sessions, session, link);
    }
    ensure(session->kind == SESSION_CANDIDATE);
    rebalance_limiter_record_join(c, session, join->client_host);
    member_principal_set(c, session, join->principal);
    session_delay_join(c, session, join);
    deadline_set(&c->deadlines, &session->expiry, c->now_ms + LIMIT_NEW_MEMBER_JOIN_MS);
}

/* Called for those members of a new generation that took part in its join phase, before their
 * JoinGroups complete. The runtime counts sessions and delayed JoinGroups by kind, and decides
 * from these counts when everybody has joined, so they must follow the change of kind. */
void session_become_member(struct coordinator *c,
                           struct member_session *session,
                           const struct member *member)
{
    struct group_runtime *runtime = session->runtime;
    if (session->kind == SESSION_CANDIDATE) {
        /* The JoinGroup is gone if the proposal timed out and was committed after all: R11
         * (deadlines). Otherwise it now counts as a member's, which is how session_take_join() will
         * subtract it. */
        if (session->join != NULL) {
            runtime->members_joined++;
            runtime->candidates_joined--;
        }
        runtime->candidates--;
    }
    session->kind = SESSION_MEMBER;
    /* Apply has removed the pending id from the state. */
    session->was_pending = false;
    session->member = member->id;
    /* A candidate's timer limited its wait for a generation. The session timeout starts only now,
     * since a client sends no heartbeats while it waits for the JoinGroup response. */
    session_touch(c, session, member->session_timeout_ms);
}

/* ---- Delayed requests ---- */

static void candidate_joined(struct group_runtime *runtime,
                             const struct join_group_request *request,
                             struct member_session *session)
{
    if (!span_is_null(request->group_instance_id)) {
        table_put(&runtime->by_instance, key_hash(request->group_instance_id), session);
    }
    runtime->candidates_joined++;
    /* The first candidate sets the protocol type that later ones must have. */
    if (runtime->candidates_joined == 1) {
        runtime->candidates_type.len = 0;
        buf_append(&runtime->candidates_type, request->protocol_type.data,
                   request->protocol_type.len);
    }
}

void session_delay_join(struct coordinator *c, struct member_session *session, struct request *req)
{
    struct group_runtime *runtime = session->runtime;
    const struct join_group_request *request = req->body;
    struct request *old = session_take_join(session);
    /* The client has retried. The old request still needs a response, or it would block the later
     * ones on its connection: R12 (order on a connection). */
    if (old != NULL) {
        response_send_error(c, old, KAFKA_REBALANCE_IN_PROGRESS);
    }

    const struct member *member = session_member(session);
    ensure(req->link == NULL && req->session == NULL);
    req->session = session;
    session->join = req;
    session->heartbeat_ms = 0; /* the wait for a rebalance is no heartbeat interval */

    /* A member's new protocols replace its committed ones, so only the difference counts. */
    session->bytes = join_request_bytes(request);
    if (member != NULL) {
        session->bytes -= join_request_member_bytes(member);
    }
    runtime->bytes += session->bytes;

    if (session->kind == SESSION_MEMBER) {
        runtime->members_joined++;
    }
    if (session->kind == SESSION_CANDIDATE) {
        candidate_joined(runtime, request, session);
    }
    protocols_changed(runtime, member, req, old != NULL);
}

struct request *session_take_join(struct member_session *session)
{
    struct group_runtime *runtime = session->runtime;
    struct request *req = session->join;
    if (req == NULL) {
        return NULL;
    }
    if (session->kind == SESSION_CANDIDATE && !span_is_null(instance_of(session))) {
        table_remove(&runtime->by_instance, key_hash(instance_of(session)), session);
    }
    if (session->kind == SESSION_MEMBER) {
        runtime->members_joined--;
    }
    if (session->kind == SESSION_CANDIDATE) {
        runtime->candidates_joined--;
    }

    runtime->bytes -= session->bytes;
    runtime->common_is_known = false;
    session->bytes = 0;
    session->join = NULL;
    req->session = NULL;
    return req;
}

void session_delay_sync(struct coordinator *c, struct member_session *session, struct request *req)
{
    struct request *old = session_take_sync(session);
    if (old != NULL) {
        response_send_error(c, old, KAFKA_REBALANCE_IN_PROGRESS);
    }
    ensure(req->link == NULL && req->session == NULL);
    req->session = session;
    session->sync = req;
    session->runtime->syncs++;
    session->has_synced = true;
}

struct request *session_take_sync(struct member_session *session)
{
    struct request *req = session->sync;
    session->sync = NULL;
    if (req != NULL) {
        req->session = NULL;
        session->runtime->syncs--;
    }
    return req;
}

/* A client with a delayed request counts as alive until the response. */
static void touch_member(struct coordinator *c, struct member_session *session)
{
    const struct member *member = session_member(session);
    if (member != NULL) {
        session_touch(c, session, member->session_timeout_ms);
    }
}

void session_fail_sync(struct coordinator *c, struct member_session *session, int16_t error)
{
    struct request *sync = session_take_sync(session);
    if (sync != NULL) {
        touch_member(c, session);
        ready_error(c, sync, error);
    }
}

void session_fail_requests(struct coordinator *c, struct member_session *session, int16_t error)
{
    struct request *join = session_take_join(session);
    if (join != NULL) {
        touch_member(c, session);
        ready_error(c, join, error);
    }
    session_fail_sync(c, session, error);
}
