#include "server/core/group/consumer/member/consumer_heartbeat.h"

#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/core/group/consumer/batch.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/consumer/member/consumer_advance.h"
#include "server/core/group/consumer/member/consumer_join.h"
#include "server/core/group/consumer/member/consumer_member.h"
#include "server/core/group/consumer/member/consumer_report.h"
#include "server/core/group/consumer/member/consumer_response.h"
#include "server/core/group/consumer/member/consumer_session.h"
#include "server/core/group/consumer/member/fencing.h"
#include "server/core/group/consumer/wait.h"
#include "server/core/group/runtime/pending_write.h"
#include "server/core/group/runtime/rebalance_limiter.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/request/response.h"

/* ---- Member epoch validation ---- */

/* The partitions that the request lists, other than those that the member owns. */
static struct ranges reported_surplus(struct coordinator *c,
                                      const struct member *member,
                                      struct request *req)
{
    struct range_set reported = consumer_report_of(c, req);
    struct range_set owned = range_set_of_assigned(&c->effects.arena, consumer_owned(member));
    struct range_set surplus = range_set_minus(&c->effects.arena, &reported, &owned);
    return (struct ranges){surplus.ranges, surplus.count};
}

/* The previous epoch is also valid if the client reports only partitions that the member owns or is
 * revoking: it has missed the last response, R13 (lost responses). */
static bool has_valid_epoch(struct coordinator *c, const struct member *member, struct request *req)
{
    const struct consumer_group_heartbeat_request *request = req->body;
    const struct consumer_member *consumer = member->consumer;
    if (consumer->is_away || request->member_epoch > consumer->epoch) {
        return false;
    }
    if (request->member_epoch == consumer->epoch) {
        return true;
    }
    if (request->member_epoch != consumer->previous_epoch || request->topic_partitions_count < 0) {
        return false;
    }
    return assigned_ranges_cover(consumer_revoking(member), reported_surplus(c, member, req));
}

static void reject_epoch(struct coordinator *c, const struct member *member, struct request *req)
{
    const struct consumer_group_heartbeat_request *request = req->body;
    const char *relation = request->member_epoch > member->consumer->epoch ? "greater" : "smaller";
    if (member->consumer->is_away) {
        consumer_respond_error(c, req, KAFKA_FENCED_MEMBER_EPOCH,
                               SPAN_LITERAL("The member has left; it must rejoin."));
        return;
    }
    consumer_respond_error(
        c, req, KAFKA_FENCED_MEMBER_EPOCH,
        response_text(req,
                      "The member's epoch (%d) is %s than the coordinator's (%d). It must release "
                      "all its partitions and rejoin.",
                      request->member_epoch, relation, member->consumer->epoch));
}

/* ---- Leaving ---- */

static void leave(struct coordinator *c,
                  struct group_runtime *runtime,
                  struct member_session *session,
                  struct request *req)
{
    if (!batch_may_bump_epoch(runtime)) {
        wait_for_epoch(c, runtime, req);
        return;
    }
    consumer_session_log_left(c, session, /*comes_back=*/false);
    session_schedule_removal(c, session, CAUSE_LEAVE);
    wait_for_removal(c, runtime, req);
}

/* A static member leaves with epoch -2. It keeps its partitions, except those being revoked. Its
 * successor can then resume them without a rebalance (KIP-848). Those being revoked are free at
 * once, since the client has stopped. */
static void leave_temporarily(struct coordinator *c,
                              struct group_runtime *runtime,
                              struct member_session *session,
                              const struct member *member,
                              struct request *req)
{
    if (!batch_is_open(runtime) || batch_has_session(runtime, session)) {
        pending_write_wait(c, runtime, req);
        return;
    }
    struct reconcile_outcome outcome = {
        .state = CONSUMER_STABLE,
        .epoch = member->consumer->epoch,
        .owned = range_set_of_assigned(&c->effects.arena, consumer_owned(member)),
    };
    consumer_session_extend_revoke(c, session, member);
    if (consumer_advance_propose(c, runtime, req, session, member, &outcome, /*is_away=*/true)) {
        consumer_session_log_left(c, session, /*comes_back=*/true);
        req->done |= STEP_LEFT;
    }
}

static void handle_leave(struct coordinator *c,
                         struct group_runtime *runtime,
                         struct member_session *session,
                         const struct member *member,
                         struct request *req)
{
    const struct consumer_group_heartbeat_request *request = req->body;
    if (req->sequence < session->consumer->progress.joined) {
        consumer_respond_left(c, req); /* the client has rejoined since */
        return;
    }

    /* A member without an epoch cannot be marked as away. */
    if (request->member_epoch == LEAVE_MEMBER_EPOCH || member->consumer->epoch == 0) {
        leave(c, runtime, session, req);
    } else {
        leave_temporarily(c, runtime, session, member, req);
    }
}

/* ---- Regular heartbeats ---- */

static void update_member(struct coordinator *c,
                          struct group_runtime *runtime,
                          struct member_session *session,
                          struct request *req,
                          struct record_consumer_member *record,
                          bool bumps_epoch)
{
    if (bumps_epoch) {
        if (rebalance_limiter_delays(c, runtime, session_member(session), req)) {
            return;
        }
    }

    bool may_add = bumps_epoch ? batch_may_bump_epoch(runtime) : batch_is_open(runtime);
    if (!may_add) {
        wait_for_epoch(c, runtime, req);
        return;
    }
    if (batch_has_session(runtime, session)) {
        pending_write_wait(c, runtime, req);
        return;
    }

    record->epoch = bumps_epoch ? batch_next_epoch(runtime) : batch_epoch(runtime);
    record->cause = CAUSE_CHANGE;
    if (!batch_add(c, runtime, req, session, RECORD_CONSUMER_MEMBER, record)) {
        return;
    }

    req->done |= STEP_CHANGED;
    if (bumps_epoch) {
        session_forget_principal(session); /* its regex may have changed */
        runtime->consumer->batch.cause = CAUSE_CHANGE;
        rebalance_limiter_count_change(c, runtime, session_member(session));
    }
}

/* Compares the request's subscription and other fields with the stored member. Returns false if the
 * request was rejected, or is delayed until its changes are stored. */
static bool check_unchanged(struct coordinator *c,
                            struct group_runtime *runtime,
                            struct member_session *session,
                            const struct member *member,
                            struct request *req)
{
    struct record_consumer_member record =
        consumer_member_record(c, req, runtime->slot->committed, member);
    if (consumer_member_waits_for_pattern(c, runtime, req, &record)) {
        return false;
    }

    enum consumer_member_change change =
        consumer_member_compare(c->state, req, runtime->slot->committed, member, &record);
    if (change == MEMBER_SAME) {
        return true;
    }

    bool has_new_subscription = change == MEMBER_SUBSCRIBES;
    if (has_new_subscription) {
        if (consumer_member_is_too_large(c, runtime, req, member, &record)) {
            return false;
        }
    }
    update_member(c, runtime, session, req, &record, has_new_subscription);
    return false;
}

/* Whether the client has sent a newer heartbeat. A client has one in flight at a time, so it has
 * abandoned this one and would never learn of an epoch bump caused by it. The newer heartbeat also
 * has the current subscription. */
static bool is_superseded(const struct member_session *session,
                          const struct member *member,
                          const struct request *req)
{
    if (req->sequence >= session->consumer->progress.last_request) {
        return false;
    }
    return (req->done & STEP_ADVANCED) == 0 && member->consumer->epoch != 0;
}

/* If the request's connection is still open, the later heartbeat may be the abandoned one, delayed
 * by the network. The client has then waited for this response, and needs a full session from now.
 * A later deadline stays, since it belongs to a heartbeat that still waits for the log. */
static void respond_superseded(struct coordinator *c,
                               struct member_session *session,
                               const struct member *member,
                               struct request *req)
{
    if (!req->gone) {
        consumer_session_renew(c, session, member);
    }
    consumer_response(c, req, session->runtime->slot->committed, member, /*has_assignment=*/true);
}

/* KIP-848 has no way to ask for the client's partitions, but after an error a client sends all
 * fields. After COORDINATOR_LOAD_IN_PROGRESS, librdkafka would only repeat its request. */
static void ask_for_report(struct coordinator *c,
                           struct member_session *session,
                           const struct member *member,
                           struct request *req)
{
    consumer_session_touch(c, session, member);
    consumer_respond_error(c, req, KAFKA_COORDINATOR_NOT_AVAILABLE, SPAN_NULL);
}

/* Runs again after each of the request's records is applied; req->done has the completed steps. The
 * epoch is validated only before the first, since the request's own record may raise it. */
static void handle_regular(struct coordinator *c,
                           struct group_runtime *runtime,
                           struct member_session *session,
                           const struct member *member,
                           struct request *req)
{
    const struct consumer_group_heartbeat_request *request = req->body;
    bool is_undecided = (req->done & (STEP_ADVANCED | STEP_CHANGED)) == 0;
    /* The client may have left while the request was delayed; reconciling would undo that. */
    bool must_validate = is_undecided || member->consumer->is_away;
    if (must_validate && !has_valid_epoch(c, member, req)) {
        reject_epoch(c, member, req);
        return;
    }

    /* Partitions that a client has never reported count as released once it names the new epoch
     * (reconcile.h). If it reports some of them now, it has received them, and must revoke them. */
    bool names_previous_epoch = is_undecided && request->member_epoch != member->consumer->epoch;
    if (names_previous_epoch && reported_surplus(c, member, req).count > 0) {
        session->consumer->uncertain_epoch = 0;
    }
    if (is_superseded(session, member, req)) {
        respond_superseded(c, session, member, req);
        return;
    }
    /* A request that has waited runs again, and must not count as another silent heartbeat. */
    bool is_first_run = is_undecided && req->sequence > session->consumer->progress.last_request;
    /* The client sends no other heartbeat while this one waits for the log. */
    if (is_undecided) {
        consumer_session_extend(c, session, member);
        session->consumer->progress.last_request = req->sequence;
    }

    if ((req->done & STEP_CHANGED) == 0) {
        if (!check_unchanged(c, runtime, session, member, req)) {
            return;
        }
    }

    /* A request with the previous epoch was written before the client saw its latest assignment.
     * Reconciling would take the partitions missing from its report as released, while a delayed
     * response may still assign them. */
    bool is_lost_response =
        (req->done & STEP_ADVANCED) == 0 && request->member_epoch != member->consumer->epoch;
    const struct group *group = runtime->slot->committed;
    if (is_lost_response) {
        consumer_session_touch(c, session, member);
        /* Repeat the last response (R13). */
        consumer_response(c, req, group, member, /*has_assignment=*/true);
    } else if (is_first_run && consumer_report_is_overdue(session->consumer, group, member, req)) {
        ask_for_report(c, session, member, req);
    } else {
        consumer_advance(c, runtime, session, member, req);
    }
}

static void handle_member(struct coordinator *c, struct group_slot *slot, struct request *req)
{
    const struct consumer_group_heartbeat_request *request = req->body;
    struct group_runtime *runtime = slot->runtime;
    const struct member *member;
    int16_t error = consumer_session_identify(c, slot, request->instance_id, request->member_id,
                                              /*is_classic=*/false, &member);
    if (error != KAFKA_NONE) {
        consumer_respond_error(c, req, error, SPAN_NULL);
        return;
    }

    struct member_session *session = session_of(runtime, member);
    consumer_runtime_charge(c, member);
    if (session->removal != CAUSE_NONE) {
        pending_write_wait(c, runtime, req); /* R6 (removal in flight) */
    } else if (request->member_epoch < 0) {
        handle_leave(c, runtime, session, member, req);
    } else {
        handle_regular(c, runtime, session, member, req);
    }
}

void consumer_heartbeat(struct coordinator *c, struct group_slot *slot, struct request *req)
{
    const struct consumer_group_heartbeat_request *request = req->body;
    consumer_runtime_check_topics(c, runtime_of(c, slot));
    /* Only a join or a leave shows that a fenced client has given up its partitions. Its regular
     * heartbeats get UNKNOWN_MEMBER_ID from handle_member(). */
    const struct member *named = NULL;
    if (request->member_epoch <= JOIN_MEMBER_EPOCH) {
        named = group_find_member(slot->committed, consumer_member_id(req));
    }
    if (named != NULL && consumer_is_worker(named)) {
        consumer_respond_error(c, req, KAFKA_INVALID_REQUEST,
                               SPAN_LITERAL("A worker has this member id."));
    } else if (named != NULL && consumer_is_fenced(named)) {
        fencing_on_heartbeat(c, session_of(slot->runtime, named), req);
    } else if (request->member_epoch != JOIN_MEMBER_EPOCH) {
        handle_member(c, slot, req);
    } else {
        if (named == NULL) {
            named = group_member_by_instance(slot->committed, request->instance_id);
        }
        consumer_runtime_charge(c, named);
        consumer_join(c, slot, req);
    }
}

const struct member *consumer_heartbeat_resubscriber(struct coordinator *c,
                                                     struct group_slot *slot,
                                                     struct request *req)
{
    const struct consumer_group_heartbeat_request *request = req->body;
    if (request->member_epoch <= JOIN_MEMBER_EPOCH || slot->committed->consumer == NULL) {
        return NULL;
    }
    /* Without the instance id, since a mismatch would be logged here and again by the handler. */
    const struct member *member;
    int16_t error = consumer_session_identify(c, slot, SPAN_NULL, request->member_id,
                                              /*is_classic=*/false, &member);
    if (error != KAFKA_NONE || !session_matches_instance(member, request->instance_id)) {
        return NULL;
    }
    if (!has_valid_epoch(c, member, req)) {
        return NULL;
    }
    return consumer_member_keeps_subscription(req, member) ? NULL : member;
}
