/* Adds a worker to its group, and drains or unsubscribes it before it leaves. */
#include "rpc/kafka/errors.h"
#include "server/core/group/consumer/member/consumer_join.h"
#include "server/core/group/consumer/member/consumer_member.h"
#include "server/core/group/consumer/wait.h"
#include "server/core/group/migration/migration.h"
#include "server/core/group/runtime/member_principal.h"
#include "server/core/group/runtime/pending_write.h"
#include "server/core/group/runtime/rebalance_limiter.h"
#include "server/core/group/worker/departed.h"
#include "server/core/group/worker/worker_heartbeat.h"
#include "server/core/state/consumer/owner_epoch.h"
#include "server/core/state/group/group_policy.h"
#include "server/core/state/restore_fence.h"

static struct span null_if_empty(struct span text)
{
    return span_is_empty(text) ? SPAN_NULL : text;
}

static struct record_consumer_member record_of(const struct worker_heartbeat *hb)
{
    const struct worker_heartbeat_request *request = hb->request;
    struct span user = principal_is_user(hb->req->principal) ? hb->req->principal->name : SPAN_NULL;
    return (struct record_consumer_member){
        .group = hb->runtime->slot->committed->id,
        .cause = CAUSE_JOIN,
        .member_id = request->member_id,
        .instance_id = hb->long_poll.requester.instance_id,
        .rack_id = null_if_empty(request->rack),
        .labels = null_if_empty(request->labels),
        .client_id = hb->req->client_id,
        .client_host = hb->req->client_host,
        .session_timeout_ms = request->session_timeout_ms,
        .rebalance_timeout_ms = request->release_timeout_ms,
        .topics = request->topics,
        .topics_count = request->topics_count,
        .is_worker = true,
        .capacity = request->capacity,
        .address = null_if_empty(request->address),
        .process = null_if_empty(request->process),
        .user = user,
        .starts_latest = request->starts_latest,
        .prepare_ms = request->prepare_timeout_ms,
        .origin = group_origin_of_cluster(hb->c->state, request->former_cluster),
    };
}

/* The name's holder may still be running, so it is fenced and keeps its shards until it stops. */
static void fence_holder(const struct worker_heartbeat *hb,
                         struct member_session *session,
                         const struct member *holder)
{
    struct coordinator *c = hb->c;
    struct effects *effects = &c->effects;
    if (rebalance_limiter_delays(c, hb->runtime, NULL, hb->req)) {
        return;
    }

    c->counters.members_fenced++;
    effects_log(
        effects, EFFECT_WARN,
        "worker_replaced group=%s name=%s member=%s host=%s from=%s from_host=%s advice=\"if both "
        "should run, give each a unique name\"",
        effect_text(effects, hb->request->group_id), effect_text(effects, holder->instance_id),
        effect_text(effects, hb->request->member_id), effect_host(effects, hb->req->client_host),
        effect_text(effects, holder->member_id), effect_host(effects, holder->client_host));
    session_schedule_removal(c, session, CAUSE_JOIN);
    pending_write_wait(c, hb->runtime, hb->req);
}

static void reject_name(const struct worker_heartbeat *hb)
{
    worker_respond_error(hb,
                         response_format_error(hb->req, KAFKA_UNRELEASED_INSTANCE_ID,
                                               "A Kafka consumer of the group has this name as its "
                                               "instance id. Stop it, or choose another name."));
}

/* A holder with the same process may be the worker's former member, restored by a delayed
 * heartbeat. It may also be a replacement container with the same host name and process id. So
 * neither is fenced, and the worker retries: a former member's session will expire. */
static void reject_rejoin(const struct worker_heartbeat *hb, const struct member *holder)
{
    if (!worker_is_same_process(hb, holder)) {
        worker_respond_replaced(hb);
        return;
    }
    worker_respond_error(
        hb, response_format_error(hb->req, KAFKA_UNRELEASED_INSTANCE_ID,
                                  "A member with the same host and process id has this name. Retry "
                                  "until its session has expired."));
}

/* The worker continues the member that has left its shards reserved for this name. */
static void take_reservation(const struct worker_heartbeat *hb,
                             struct member_session *session,
                             const struct member *holder,
                             struct record_consumer_member *record)
{
    if (consumer_member_is_too_large(hb->c, hb->runtime, hb->req, holder, record)) {
        return;
    }
    record->member = holder->id;
    record->is_rejoin = true;
    if (batch_add_join(hb->c, hb->runtime, hb->req, session, record, /*bumps_epoch=*/true)) {
        hb->c->counters.static_replacements++;
        hb->req->done |= STEP_JOINED;
    }
}

/* Handles a join with a name that [holder] has. Delays or rejects the request. */
static void take_name(const struct worker_heartbeat *hb,
                      const struct member *holder,
                      struct record_consumer_member *record)
{
    struct coordinator *c = hb->c;
    struct request *req = hb->req;
    struct member_session *session = session_of(hb->runtime, holder);
    if (session->removal != CAUSE_NONE || batch_has_session(hb->runtime, session)) {
        pending_write_wait(c, hb->runtime, req);
    } else if (!consumer_is_worker(holder) && !holder->consumer->is_away) {
        reject_name(hb);
    } else if (member_principal_is_other(req->principal, hb->runtime->slot, holder)) {
        worker_respond_error(hb,
                             response_format_error(req, KAFKA_UNRELEASED_INSTANCE_ID,
                                                   "A member of another user has or reserves this "
                                                   "name. Remove it, or choose another name."));
    } else if (holder->consumer->is_away) {
        take_reservation(hb, session, holder, record);
    } else if (hb->request->rejoin) {
        /* A restart may take the name from a running holder, but an automatic rejoin may not.
         * Otherwise two workers with one name would keep replacing each other. */
        reject_rejoin(hb, holder);
    } else {
        fence_holder(hb, session, holder);
    }
}

static void warn_of_missing_topic(const struct worker_heartbeat *hb)
{
    const struct worker_heartbeat_request *request = hb->request;
    struct effects *effects = &hb->c->effects;
    for (int32_t i = 0; i < request->topics_count; i++) {
        if (state_topic(hb->c->state, request->topics[i]) == NULL) {
            effects_log(effects, EFFECT_WARN, "worker_topic_missing group=%s member=%s topic=%s",
                        effect_text(effects, request->group_id),
                        effect_text(effects, request->member_id),
                        effect_text(effects, request->topics[i]));
            return;
        }
    }
}

/* Only a worker's first heartbeat joins. Any other comes from a member that was removed, whose
 * worker must first stop its work, or is a delayed duplicate: R25 (unordered heartbeats). */
static bool may_join(const struct worker_heartbeat *hb)
{
    const struct worker_heartbeat_request *request = hb->request;
    bool is_first = request->version == 0 && !request->leaving;
    bool had_member = hb->renewed != 0 || (hb->req->done & STEP_JOINED) != 0;
    if (!is_first || had_member) {
        return false;
    }
    return !departed_has(hb->c, request->group_id, request->member_id);
}

/* Whether a worker that rejoins is known to have been a member of this cluster. */
static bool was_here(const struct worker_heartbeat *hb)
{
    return hb->request->had_offsets_here || departed_has_process(hb->c, hb->request);
}

/* Only a new leader can be that of a new cluster, so no other needs to remember the process. */
static void remember_process(const struct worker_heartbeat *hb)
{
    const struct worker_heartbeat_request *request = hb->request;
    bool is_leader_new = hb->c->now_ms - hb->c->serving_ms < request->session_timeout_ms;
    if (is_leader_new && request->process.len > 0) {
        departed_add_process(hb->c, request);
    }
}

/* The base of the owner epochs is the time at which the cluster began. */
static bool is_cluster_younger(const struct worker_heartbeat *hb, int64_t age_ms)
{
    const struct state_totals *totals = state_totals(hb->c->state);
    /* A restored cluster has the base of its backup until its first batch. */
    if (fence_batches(totals->index) == 0) {
        return true;
    }
    uint64_t now = owner_epoch_base(hb->request->wall_ms, 0);
    uint64_t earlier = owner_epoch_base(hb->request->wall_ms - age_ms, 0);
    /* A beginning in the future shows a wrong clock, for which the worker must not wait. */
    return earlier < totals->epoch_base && totals->epoch_base <= now;
}

/* A cluster that has replaced a lost one knows nothing of the leases that may still run there. They
 * end within a session, and a worker that rejoins may have been waiting for one of their shards:
 * R24 (worker leases). */
static struct request_error check_cluster_age(const struct worker_heartbeat *hb)
{
    const struct worker_heartbeat_request *request = hb->request;
    if (!request->rejoin || was_here(hb) || !is_cluster_younger(hb, request->session_timeout_ms)) {
        return REQUEST_ERROR_NONE;
    }
    return response_format_error(
        hb->req, KAFKA_INCONSISTENT_CLUSTER_ID,
        "This cluster is new, so leases of its predecessor may still run. The worker is admitted "
        "when the cluster is one session timeout old.");
}

/* The worker retries after this error, so it goes on once its own cluster has the address again:
 * R36 (origin). [slot] may be NULL. */
static struct request_error check_origin(const struct worker_heartbeat *hb,
                                         const struct group_slot *slot)
{
    struct span former = hb->request->former_cluster;
    if (slot == NULL || span_is_empty(former)) {
        return REQUEST_ERROR_NONE;
    }
    if (group_origin_admits(hb->c->state, slot->committed, former, hb->request->wall_ms)) {
        return REQUEST_ERROR_NONE;
    }
    /* With a long session, check_cluster_age() may have kept the worker out while the group would
     * have admitted it. It gets as long again to join. */
    bool is_cluster_new = is_cluster_younger(hb, 2 * (int64_t)hb->request->session_timeout_ms);
    if (is_cluster_new && group_origin_is_replaced(hb->c->state, slot->committed)) {
        return REQUEST_ERROR_NONE;
    }
    return response_format_error(
        hb->req, KAFKA_INCONSISTENT_CLUSTER_ID,
        "This is another cluster than %.*s, on which the worker had offsets, and the group's "
        "offsets did not come from there. Check the address. If the move is intended, restart the "
        "worker.",
        RESPONSE_SPAN(former));
}

/* [holder] has the worker's name, or is NULL. */
static void admit(const struct worker_heartbeat *hb, const struct member *holder)
{
    struct record_consumer_member record = record_of(hb);
    if (holder != NULL) {
        take_name(hb, holder, &record);
    } else {
        consumer_join_as_new(hb->c, hb->runtime, hb->req, &record);
    }
    if ((hb->req->done & STEP_JOINED) != 0) {
        remember_process(hb);
        warn_of_missing_topic(hb);
    }
}

void worker_join(struct worker_heartbeat *hb, struct group_slot *slot)
{
    if (!may_join(hb)) {
        worker_offsets_note_late(hb, slot);
        worker_respond_unknown_member(hb,
                                      "Unknown member: it has left, or its session has expired.");
        return;
    }

    struct request_error failure = worker_check_join(hb);
    if (failure.error == KAFKA_NONE) {
        failure = check_origin(hb, slot);
    }
    /* A worker that had offsets elsewhere is checked below, since it may have to pause the group
     * before a new worker starts it over: R35 (lost offsets). */
    if (failure.error == KAFKA_NONE && span_is_empty(hb->request->former_cluster)) {
        failure = check_cluster_age(hb);
    }
    if (failure.error != KAFKA_NONE) {
        worker_respond_error(hb, failure);
        return;
    }

    struct span name = hb->long_poll.requester.instance_id;
    const struct member *holder = NULL;
    if (slot != NULL) {
        holder = group_member_by_instance(slot->committed, name);
    }
    if (holder != NULL && slot->committed->consumer == NULL) {
        reject_name(hb); /* a needless upgrade would cost the classic group a rebalance */
        return;
    }
    if (slot == NULL || slot->committed->consumer == NULL) {
        /* The handler runs again once the group is created or upgraded. */
        upgrade_for(hb->c, slot, hb->req);
        return;
    }

    hb->runtime = runtime_of(hb->c, slot);
    if (worker_lost_offsets_delays(hb)) {
        return;
    }
    failure = check_cluster_age(hb);
    if (failure.error != KAFKA_NONE) {
        worker_respond_error(hb, failure);
        return;
    }
    admit(hb, holder);
}

/* Batches a record that bumps the group epoch. False: the request was delayed or rejected. */
static bool propose_change(const struct worker_heartbeat *hb,
                           enum record_type type,
                           const void *record,
                           enum rebalance_cause cause)
{
    if (!batch_may_bump_epoch(hb->runtime)) {
        wait_for_epoch(hb->c, hb->runtime, hb->req);
    } else if (batch_has_session(hb->runtime, hb->session)) {
        pending_write_wait(hb->c, hb->runtime, hb->req);
    } else if (batch_add(hb->c, hb->runtime, hb->req, hb->session, type, record)) {
        hb->runtime->consumer->batch.cause = cause;
        return true;
    }
    return false;
}

/* The worker stays a member while it finishes its work. Without topics, all its shards are revoked,
 * and each moves as soon as it is released. */
void worker_join_unsubscribe(struct worker_heartbeat *hb)
{
    const struct member *member = hb->member;
    /* The application wants to stop, and nothing but a release timeout ends work that hangs. */
    int32_t timeout_ms = member->rebalance_timeout_ms;
    if (timeout_ms == MEMBER_NO_TIMEOUT) {
        timeout_ms = LIMIT_LEAVING_MS;
    }

    struct record_consumer_member record = {
        .group = hb->group->id,
        .member = member->id,
        .epoch = batch_next_epoch(hb->runtime),
        .cause = CAUSE_LEAVE,
        .member_id = member->member_id,
        .instance_id = member->instance_id,
        .rack_id = member->consumer->subscription->rack_id,
        .labels = member->consumer->subscription->labels,
        .client_id = member->client_id,
        .client_host = member->client_host,
        .session_timeout_ms = member->session_timeout_ms,
        .rebalance_timeout_ms = timeout_ms,
    };
    propose_change(hb, RECORD_CONSUMER_MEMBER, &record, CAUSE_LEAVE);
}

void worker_join_drain(struct worker_heartbeat *hb)
{
    struct policy_rule rule = {
        .kind = POLICY_DRAIN,
        .subject = hb->member->id,
        .partition = -1,
        .value = hb->request->wall_ms +
                 group_policy_setting(hb->group, GROUP_SETTING_REBALANCE_DELAY_MS, 0),
    };
    struct record_group_policy record = {
        .group = hb->group->id,
        .epoch = batch_next_epoch(hb->runtime),
        .rules = &rule,
        .rules_count = 1,
    };
    hb->has_proposed_drain = propose_change(hb, RECORD_GROUP_POLICY, &record, CAUSE_DRAIN);
}
