/* Handles a leave request, with which a worker or its watchdog confirms that all work has stopped.
 * The handler runs again until the member is removed or marked as away. */
#include "rpc/kafka/errors.h"
#include "server/core/group/consumer/batch.h"
#include "server/core/group/consumer/member/consumer_session.h"
#include "server/core/group/runtime/pending_write.h"
#include "server/core/group/runtime/rebalance_cause.h"
#include "server/core/group/worker/departed.h"
#include "server/core/group/worker/worker_requests.h"
#include "server/core/handlers.h"
#include "server/core/request/authorize.h"
#include "server/core/request/read_barrier.h"
#include "server/core/request/response.h"

void *worker_leave_error(struct request *req, int16_t error)
{
    struct worker_leave_response *response = response_new(req, worker_leave_response_schema());
    response->error_code = error;
    return response;
}

static void report_leave(struct coordinator *c,
                         const struct member_session *session,
                         const struct worker_leave_request *request,
                         bool comes_back)
{
    consumer_session_log_left(c, session, comes_back);
    if (request->cause == CAUSE_NONE) {
        return;
    }

    const struct member *member = session_member(session);
    struct effects *effects = &c->effects;
    if (request->cause == CAUSE_CRASH) {
        c->counters.workers_crashed++;
    }
    if (request->cause == CAUSE_WATCHDOG) {
        c->counters.workers_killed++;
    }

    effects_log(effects, EFFECT_WARN, "worker_died group=%s member=%s process=%s cause=%s",
                effect_text(effects, request->group_id), effect_text(effects, member->member_id),
                effect_text(effects, member->consumer->worker->process),
                rebalance_cause_name((enum rebalance_cause)request->cause));
}

/* The member releases its shards but keeps its target, for a successor with the same name. */
static void leave_temporarily(struct coordinator *c,
                              struct member_session *session,
                              const struct member *member,
                              struct request *req)
{
    const struct worker_leave_request *request = req->body;
    if (!batch_is_open(session->runtime) || batch_has_session(session->runtime, session)) {
        pending_write_wait(c, session->runtime, req);
        return;
    }

    struct record_worker_heartbeat record = {
        .group = session->runtime->slot->committed->id,
        .member = member->id,
        .is_step = true,
        .back_ms = request->restart_timeout_ms,
    };
    if (batch_add(c, session->runtime, req, session, RECORD_WORKER_HEARTBEAT, &record)) {
        report_leave(c, session, request, /*comes_back=*/true);
        consumer_session_ended(c, session, (enum rebalance_cause)request->cause);
    }
}

static void leave(struct coordinator *c,
                  struct member_session *session,
                  const struct member *member,
                  struct request *req)
{
    const struct worker_leave_request *request = req->body;
    /* A successor finds the reservation by name. A worker that has unsubscribed has no
     * target left. */
    bool can_reserve =
        !span_is_null(member->instance_id) && member->consumer->subscription->topics_count > 0;
    if (request->restart_timeout_ms > 0 && can_reserve) {
        leave_temporarily(c, session, member, req);
        return;
    }
    if (request->is_expiry) {
        session_expire(c, session);
    } else {
        report_leave(c, session, request, /*comes_back=*/false);
        enum rebalance_cause cause = (enum rebalance_cause)request->cause;
        session_schedule_removal(c, session, cause == CAUSE_NONE ? CAUSE_LEAVE : cause);
    }
    pending_write_wait(c, session->runtime, req);
}

/* Whether the request has nothing left to change. [member] may be NULL. */
static bool has_left(const struct coordinator *c,
                     const struct worker_leave_request *request,
                     const struct member *member)
{
    if (member == NULL || !consumer_is_worker(member)) {
        return true;
    }
    if (departed_by_restore(c, member)) {
        return true;
    }
    /* A leave without restart_timeout_ms also ends a reservation. */
    return member->consumer->is_away && request->restart_timeout_ms > 0;
}

void worker_leave_handle(struct coordinator *c, struct request *req)
{
    const struct worker_leave_request *request = req->body;
    if (request->restart_timeout_ms < 0 ||
        request->restart_timeout_ms > c->limits.session_timeout_max_ms) {
        struct worker_leave_response *response = worker_leave_error(req, KAFKA_INVALID_REQUEST);
        response->error_message = response_text(
            req, "restart_timeout_ms must be from 0 to %d (group.max.session.timeout.ms).",
            c->limits.session_timeout_max_ms);
        response_send(c, req, response);
        return;
    }

    struct group_slot *slot = state_group(c->state, request->group_id);
    const struct member *member = NULL;
    if (slot != NULL) {
        member = group_find_member(slot->committed, request->member_id);
    }
    /* An expiry stands in for the session timeout, and only rosterd --throwaway accepts one. */
    if (!request->is_expiry) {
        if (authorize_rejects_other_user(c, req, member)) {
            return;
        }
    }

    /* Even for an unknown member, since the leave may have overtaken the first heartbeat. */
    departed_add(c, request->group_id, request->member_id);
    if (has_left(c, request, member)) {
        /* A deposed leader may not know a member that still exists, and must not confirm its
         * removal. */
        if (!read_barrier_delays(c, req)) {
            respond_ok(c, req);
        }
        return;
    }
    if (!runtime_waits_for_removal(c, slot, member, req)) {
        leave(c, session_of(slot->runtime, member), member, req);
    }
}
