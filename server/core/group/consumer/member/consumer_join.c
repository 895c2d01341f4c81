#include "server/core/group/consumer/member/consumer_join.h"

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/core/group/consumer/batch.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/consumer/member/consumer_advance.h"
#include "server/core/group/consumer/member/consumer_member.h"
#include "server/core/group/consumer/member/consumer_response.h"
#include "server/core/group/consumer/member/consumer_session.h"
#include "server/core/group/consumer/member/requester.h"
#include "server/core/group/consumer/wait.h"
#include "server/core/group/runtime/join_request.h"
#include "server/core/group/runtime/pending_write.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/request/authorize.h"
#include "server/core/request/response.h"
#include "server/core/request/state_quota.h"

/* ---- The group ---- */

static void created(struct coordinator *c,
                    struct proposal *proposal,
                    const struct apply_result *apply_results,
                    int count)
{
    const struct group_slot *slot = state_group_by_id(c->state, apply_results[0].group);
    ensure(count == 2);
    if (slot != NULL && apply_results[0].id != 0) { /* else an earlier request created it */
        c->counters.groups_created++;
        effects_log(&c->effects, EFFECT_INFO, "group_created group=%s",
                    effect_text(&c->effects, slot->committed->name));
        if (proposal->req != NULL) {
            proposal->req->done |= STEP_CREATED;
        }
    }
    if (proposal->req != NULL) {
        request_dispatch(c, proposal->req);
    }
}

static bool check_quota(struct coordinator *c, struct request *req)
{
    if (state_totals(c->state)->groups < (uint64_t)c->limits.groups_max) {
        return true;
    }

    struct requester requester = requester_of(req);
    join_request_log_rejected(c, &c->counters.limit_groups, "coordinator.max.groups",
                              requester.group_id, req);
    consumer_respond_error(c, req, KAFKA_POLICY_VIOLATION,
                           SPAN_LITERAL("The cluster has reached coordinator.max.groups."));
    return false;
}

void consumer_join_create(struct coordinator *c, struct request *req)
{
    struct requester requester = requester_of(req);
    struct record_group_created created_record = {.name = requester.group_id,
                                                  .creator = state_quota_account(c, req)};
    struct record_group_upgraded begun_record = {.epoch = 1};
    struct buf records = BUF_EMPTY;
    if (!check_quota(c, req)) {
        return;
    }

    struct request_error failure =
        state_quota_reserve(c, req, STATE_QUOTA_NEW, requester.group_id, 0);
    if (failure.error != KAFKA_NONE) {
        consumer_respond_error(c, req, failure.error, failure.text);
        return;
    }

    record_append(&records, RECORD_GROUP_CREATED, &created_record);
    record_append(&records, RECORD_GROUP_UPGRADED, &begun_record);
    proposal_submit(c, req, &records, created);
}

/* ---- The member ---- */

/* Unlike in a classic group, a live holder keeps its instance id until it leaves with epoch -2
 * (KIP-848). A classic holder never announces that, so it can always be replaced. */
static bool is_replaceable(const struct member *holder)
{
    return holder->consumer->is_away || holder->consumer->is_classic;
}

/* Sets [*old] to the rejoining member, the static member being replaced, or NULL. Returns false if
 * it has rejected the request. */
static bool find_old(struct coordinator *c,
                     struct group_slot *slot,
                     struct request *req,
                     const struct member **old)
{
    const struct consumer_group_heartbeat_request *request = req->body;
    struct span member_id = consumer_member_id(req);
    *old = group_find_member(slot->committed, member_id);
    if (span_is_null(request->instance_id)) {
        return true;
    }

    const struct member *holder = group_member_by_instance(slot->committed, request->instance_id);
    if (holder == NULL && *old != NULL) {
        consumer_respond_error(c, req, KAFKA_INVALID_REQUEST,
                               SPAN_LITERAL("The instance id does not match the member's."));
        return false;
    }
    if (authorize_is_other_user(req, holder)) {
        consumer_respond_error(
            c, req, KAFKA_UNRELEASED_INSTANCE_ID,
            SPAN_LITERAL(
                "A worker of another user has or reserves this name. Choose another instance id."));
        return false;
    }

    bool is_held_by_other = holder != NULL && holder != *old;
    if (is_held_by_other && !is_replaceable(holder)) {
        session_check_instance(c, slot, request->instance_id, member_id); /* for the log */
        consumer_respond_error(
            c, req, KAFKA_UNRELEASED_INSTANCE_ID,
            response_text(req,
                          "Static member %.*s is still alive. Either close it, or wait until its "
                          "session has expired.",
                          RESPONSE_SPAN(request->instance_id)));
        return false;
    }
    *old = holder;
    return true;
}

/* Returns false if the group is full, and the request is rejected. */
static bool check_group_size(struct coordinator *c,
                             const struct group_runtime *runtime,
                             struct request *req)
{
    const struct group *group = runtime->slot->committed;
    if (group->members_count + runtime->consumer->batch.joins < c->limits.consumer_group_size_max) {
        return true;
    }

    join_request_log_rejected(c, &c->counters.limit_group_size, "group.consumer.max.size",
                              group->name, req);
    consumer_respond_error(c, req, KAFKA_GROUP_MAX_SIZE_REACHED,
                           response_text(req, "The group has reached its maximum of %d member%s.",
                                         c->limits.consumer_group_size_max,
                                         response_plural(c->limits.consumer_group_size_max)));
    return false;
}

void consumer_join_as_new(struct coordinator *c,
                          struct group_runtime *runtime,
                          struct request *req,
                          struct record_consumer_member *record)
{
    if (!check_group_size(c, runtime, req)) {
        return;
    }
    if (consumer_member_is_too_large(c, runtime, req, NULL, record)) {
        return;
    }
    record->cause = CAUSE_JOIN;
    if (batch_add_join(c, runtime, req, NULL, record, /*bumps_epoch=*/true)) {
        req->done |= STEP_JOINED;
    }
}

/* True for a member whose first join timed out before it was assigned anything. */
static bool is_unassigned(const struct member *member)
{
    return member->consumer->epoch == 0 && consumer_count_ranges(member) == 0;
}

/* Starts a new incarnation of the member. Its epoch must exceed the old one, to fence the old
 * incarnation's commits. A member that left with epoch -2 has no commits in flight and needs no
 * bump. */
static void rejoin(struct coordinator *c,
                   struct group_runtime *runtime,
                   struct request *req,
                   const struct member *old,
                   struct record_consumer_member *record)
{
    struct member_session *session = session_of(runtime, old);
    bool is_replacement = !span_equal(old->member_id, record->member_id);
    enum consumer_member_change change =
        consumer_member_compare(c->state, req, runtime->slot->committed, old, record);
    bool bumps_epoch = change == MEMBER_SUBSCRIBES || !old->consumer->is_away;
    if (consumer_member_is_too_large(c, runtime, req, old, record)) {
        return;
    }

    record->is_rejoin = true;
    record->cause = CAUSE_JOIN;
    if (batch_add_join(c, runtime, req, session, record, bumps_epoch)) {
        if (is_replacement) {
            c->counters.static_replacements++;
        }
        req->done |= STEP_JOINED;
    }
}

/* Whether the client disconnected before any response and has sent no newer join. Its member would
 * hold partitions for a session timeout without consuming them. */
static bool is_abandoned(const struct member_session *session, const struct request *req)
{
    bool is_latest_join = req->sequence >= session->consumer->progress.joined;
    if (!req->gone || !is_latest_join) {
        return false;
    }
    return session->consumer->awaits_first_response;
}

static void abandon(struct coordinator *c, struct member_session *session, struct request *req)
{
    consumer_session_log_left(c, session, /*comes_back=*/false);
    session_schedule_removal(c, session, CAUSE_LEAVE);
    response_send_error(c, req, KAFKA_COORDINATOR_NOT_AVAILABLE);
}

/* The join is committed: waits for a target, then reconciles the member. */
static void continue_join(struct coordinator *c, struct group_runtime *runtime, struct request *req)
{
    const struct group *group = runtime->slot->committed;
    const struct member *member = group_find_member(group, consumer_member_id(req));
    if (member == NULL) {
        /* It was removed meanwhile. */
        consumer_respond_error(c, req, KAFKA_UNKNOWN_MEMBER_ID, SPAN_NULL);
        return;
    }

    struct member_session *session = session_of(runtime, member);
    if (session->removal != CAUSE_NONE) {
        pending_write_wait(c, runtime, req); /* R6 (removal in flight) */
    } else if (group->consumer->assignment_epoch < req->join.epoch &&
               (req->done & STEP_AWAITED) == 0) {
        wait_for_target(c, runtime, req);
    } else if (is_abandoned(session, req)) {
        abandon(c, session, req);
    } else if (member->consumer->epoch != 0 && (req->done & STEP_ADVANCED) == 0) {
        /* Another join of this client got a response. Repeat that response, which may be lost,
         * R13 (lost responses). */
        consumer_session_touch(c, session, member);
        consumer_response(c, req, group, member, /*has_assignment=*/true);
    } else {
        consumer_advance(c, runtime, session, member, req);
    }
}

/* Whether the join asks for exactly the member that exists. */
static bool is_repetition(const struct coordinator *c,
                          struct request *req,
                          const struct group *group,
                          const struct member *old,
                          struct record_consumer_member *record)
{
    if (!span_equal(old->member_id, record->member_id)) {
        return false;
    }
    return consumer_member_compare(c->state, req, group, old, record) == MEMBER_SAME;
}

/* Handles a join with the member id or the instance id of [old]. It may come from a client that
 * starts again, which needs a new incarnation. It may also be a retry or a delayed duplicate, which
 * should not disturb the member that an earlier join created (R13). Requests can overtake each
 * other while they wait, so req->sequence gives their order of arrival. */
static void join_known(struct coordinator *c,
                       struct group_runtime *runtime,
                       struct request *req,
                       const struct member *old,
                       struct record_consumer_member *record)
{
    const struct group *group = runtime->slot->committed;
    struct member_session *session = session_of(runtime, old);
    struct client_progress *progress = &session->consumer->progress;
    if (span_equal(old->member_id, record->member_id)) {
        consumer_session_extend(c, session, old);
        progress->joined = max(progress->joined, req->sequence);
    }
    if (session->removal != CAUSE_NONE) {
        pending_write_wait(c, runtime, req); /* R6 (removal in flight) */
        return;
    }

    bool predates_incarnation = old->consumer->epoch != 0 && req->sequence < progress->created;
    if (predates_incarnation && is_repetition(c, req, group, old, record)) {
        /* A newer join has created the current incarnation. Another one would fence the client. */
        consumer_session_touch(c, session, old);
        consumer_response(c, req, group, old, /*has_assignment=*/true);
    } else if (is_unassigned(old) && is_repetition(c, req, group, old, record)) {
        /* A retry of a join that was committed but got no response. There is nothing to fence, and
         * a bump for each retry would make the target that it waits for stale again. */
        req->done |= STEP_JOINED;
        req->join.epoch = group->generation;
        continue_join(c, runtime, req);
    } else {
        rejoin(c, runtime, req, old, record);
    }
}

/* Runs again when the join's record is applied, and when its wait for a target ends. */
void consumer_join(struct coordinator *c, struct group_slot *slot, struct request *req)
{
    struct group_runtime *runtime = slot->runtime;
    const struct member *old;
    if ((req->done & STEP_JOINED) != 0) {
        continue_join(c, runtime, req);
        return;
    }
    if (!find_old(c, slot, req, &old)) {
        return;
    }

    struct record_consumer_member record = consumer_member_record(c, req, slot->committed, old);
    if (consumer_member_waits_for_pattern(c, runtime, req, &record)) {
        return;
    }
    if (old != NULL) {
        join_known(c, runtime, req, old, &record);
    } else if (req->gone) {
        /* The client has disconnected, so the member would only hold partitions until it
         * expires. */
        consumer_respond_error(c, req, KAFKA_COORDINATOR_NOT_AVAILABLE, SPAN_NULL);
    } else {
        consumer_join_as_new(c, runtime, req, &record);
    }
}
