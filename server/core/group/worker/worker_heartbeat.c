/* The handler of worker heartbeats. worker_heartbeat.h lists its stages. */
#include "server/core/group/worker/worker_heartbeat.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/consumer/member/consumer_session.h"
#include "server/core/group/consumer/subscription/deleted_topic.h"
#include "server/core/group/consumer/target/target.h"
#include "server/core/group/runtime/pending_write.h"
#include "server/core/group/worker/departed.h"
#include "server/core/group/worker/shard_id.h"
#include "server/core/handlers.h"
#include "server/core/request/authorize.h"
#include "server/core/request/group_claim.h"
#include "server/core/state/group/group_policy.h"

/* A worker sends its next heartbeat at once, so one that is silent for longer may be dead. */
constexpr int64_t CONTACT_MS = 250;

static void *failure(struct request *req, int16_t error, struct span text)
{
    struct worker_heartbeat_response *response =
        response_new(req, worker_heartbeat_response_schema());
    response->error_code = error;
    response->error_message = text;
    return response;
}

void *worker_heartbeat_error(struct request *req, int16_t error)
{
    return failure(req, error, SPAN_NULL);
}

/* Creates the context in the handler's first run, and finds it again in later ones. */
static struct worker_heartbeat *context_of(struct coordinator *c, struct request *req)
{
    if (req->heartbeat.long_poll != NULL) {
        return container_of(req->heartbeat.long_poll, struct worker_heartbeat, long_poll);
    }
    const struct worker_heartbeat_request *request = req->body;
    struct span name = span_is_empty(request->name) ? SPAN_NULL : request->name;
    struct worker_heartbeat *hb = arena_alloc_raw(req->arena, sizeof *hb);
    *hb = (struct worker_heartbeat){
        .long_poll = {.requester = {request->group_id, request->member_id, name, failure},
                      .req = req},
        .c = c,
        .req = req,
        .request = request,
        .response = worker_heartbeat_error(req, KAFKA_NONE),
        .received_ms = req->arrived_ms,
        .scratch = &c->effects.arena,
    };
    req->heartbeat.long_poll = &hb->long_poll;
    return hb;
}

/* A leaving worker gives up all its shards, also those that its next step has yet to revoke. */
static struct range_set shards_to_release(const struct member *member, struct arena *arena)
{
    if (consumer_is_leaving_worker(member)) {
        return consumer_held(member, arena);
    }
    return range_set_of_assigned(arena, consumer_revoking(member));
}

/* Starts or stops the release timeout, after which the worker is fenced. It covers the shards that
 * were revoked when it started. Once these are free, it restarts for those revoked since. */
static void update_release_timeout(struct coordinator *c,
                                   struct member_session *session,
                                   const struct member *member)
{
    struct worker_session *worker = session->consumer->worker;
    if (member->rebalance_timeout_ms == MEMBER_NO_TIMEOUT) {
        worker->awaited.count = 0; /* so that the timeout starts if the worker leaves */
        return;
    }
    if (worker->awaited_version == member->consumer->worker->version) {
        return;
    }

    struct arena *arena = &c->effects.arena;
    struct range_set asked = shards_to_release(member, arena);
    struct range_set left = range_set_and(arena, &asked, &worker->awaited);
    if (asked.count == 0) {
        deadline_clear(&c->deadlines, &session->consumer->revoke_due);
    } else if (left.count == 0) {
        /* A response lists only so many shards to release, and the worker knows of no others. */
        left = asked;
        left.count = min(left.count, LIMIT_HEARTBEAT_SHARDS);
        consumer_session_set_revoke_deadline(c, session, c->now_ms + member->rebalance_timeout_ms);
    }

    free(worker->awaited.ranges);
    worker->awaited.ranges = memory_copy_array(left.ranges, left.count, sizeof *left.ranges);
    worker->awaited.count = left.count;
    worker->awaited_version = member->consumer->worker->version;
}

/* Reports that only serve the health check must not fail a heartbeat, so the excess is ignored. */
static int32_t limit_reports(const struct worker_heartbeat *hb, int32_t count)
{
    if (count > LIMIT_HEARTBEAT_SHARDS) {
        failures_mark_incomplete(hb->c, &hb->runtime->consumer->failures);
    }
    return min(count, LIMIT_HEARTBEAT_SHARDS);
}

static void report_stalls(const struct worker_heartbeat *hb)
{
    int32_t count = limit_reports(hb, hb->request->stalled_count);
    for (int32_t i = 0; i < count; i++) {
        const struct worker_stall *item = &hb->request->stalled[i];
        struct shard_id id = shard_id_read(hb->c->state, item->shard);
        if (shard_id_held(id, hb->member, item->owner_epoch) != NULL) {
            struct stall_report report = {
                .owner_epoch = (uint64_t)item->owner_epoch,
                .request = hb->req->sequence,
                .since_ms = hb->received_ms - item->silent_ms,
                .location = item->location,
            };
            failures_report_stall(hb->c, hb->runtime, id.topic->id, id.partition, &report);
        }
    }
}

/* A lag has no owner epoch. If the heartbeat's version is older than the grant of the shard, the
 * lag is from an earlier ownership, such as the one before a seek. */
static void report_lags(const struct worker_heartbeat *hb,
                        enum lag_unit unit,
                        const struct worker_lag *items,
                        int32_t items_count)
{
    uint64_t version = (uint64_t)hb->request->version;
    const struct group_slot *slot = hb->runtime->slot;
    int32_t count = limit_reports(hb, items_count);
    for (int32_t i = 0; i < count; i++) {
        const struct worker_lag *item = &items[i];
        struct shard_id id = shard_id_read(hb->c->state, item->shard);
        if (id.topic == NULL) {
            continue;
        }
        const struct assigned_range *range =
            assigned_ranges_find(consumer_owned(hb->member), id.topic->id, id.partition);
        if (range == NULL) {
            continue;
        }

        if (version == 0 || version >= range->owner_epoch) {
            /* A single failure is still reported for a while after the work has resumed. */
            const struct shard_failure *failure = failures_of(slot, id.topic->id, id.partition);
            struct shard_lag lag = {
                .owner_epoch = range->owner_epoch,
                .reported_ms = hb->c->now_ms,
                .value = item->lag,
                .seeks = slot->seeks,
                .is_failing = failure != NULL && failure->report.count > 1,
            };
            loads_set_lag(hb->c, hb->runtime, id.topic, id.partition, unit, lag);
        }
    }
}

static void renew_session(struct worker_heartbeat *hb)
{
    struct consumer_session *consumer = hb->session->consumer;
    if (consumer->worker == NULL) {
        consumer->worker = memory_new(sizeof *consumer->worker);
    }

    /* A fenced worker's session must run out, since that frees its shards if it never stops: R24
     * (worker leases). */
    if (consumer_is_fenced(hb->member)) {
        return;
    }

    consumer->worker->grantable_until_ms = hb->req->gone ? 0 : hb->c->now_ms + CONTACT_MS;
    /* A heartbeat renews the session only once, because the lease counts from its sending. */
    if (hb->renewed == 0) {
        hb->renewed = hb->member->id;
        consumer_session_touch(hb->c, hb->session, hb->member);
    }
    if (hb->req->sequence > consumer->progress.last_request) {
        report_stalls(hb); /* the previous ones end when last_request changes */
        report_lags(hb, LAG_UNIT_OFFSETS, hb->request->lag, hb->request->lag_count);
        report_lags(hb, LAG_UNIT_MS, hb->request->time_lag_ms, hb->request->time_lag_ms_count);
    }

    /* Only the worker's newest heartbeat may long-poll, and it ends the wait of an older one. */
    if (hb->req->sequence < consumer->progress.last_request) {
        hb->req->heartbeat.skips_long_poll = true;
    } else {
        consumer->progress.last_request = hb->req->sequence;
        long_poll_wake(hb->c, hb->session);
    }
    update_release_timeout(hb->c, hb->session, hb->member);
}

static bool has_update(const struct worker_heartbeat *hb)
{
    return hb->member->consumer->worker->version != (uint64_t)hb->request->version;
}

/* Ignores loads of shards that the worker does not own. */
static void report_loads(const struct worker_heartbeat *hb)
{
    for (int32_t i = 0; i < hb->request->load_count; i++) {
        const struct worker_load *item = &hb->request->load[i];
        struct shard_id id = shard_id_read(hb->c->state, item->shard);
        if (id.topic == NULL || item->load < 0) {
            continue;
        }
        if (consumer_owner(hb->group, id.topic->id, id.partition) == hb->member) {
            double load = (double)item->load / 1000; /* the request has thousandths */
            balance_report_load(hb->c, hb->runtime, id.topic, id.partition, load);
        }
    }
}

/* Ignores failures of shards that the worker does not hold under the given owner epoch. */
static void report_failures(const struct worker_heartbeat *hb)
{
    for (int32_t i = 0; i < hb->request->failures_count; i++) {
        const struct worker_failure *item = &hb->request->failures[i];
        struct shard_id id = shard_id_read(hb->c->state, item->shard);
        if (shard_id_held(id, hb->member, item->owner_epoch) != NULL) {
            struct failure_report report = {
                .topic = id.topic->id,
                .partition = id.partition,
                .owner_epoch = (uint64_t)item->owner_epoch,
                .count = item->count,
                .error = item->error,
            };
            failures_report(hb->c, hb->runtime, &report);
        }
    }
}

/* Proposes the heartbeat's changes, or makes it wait for the next batch. Returns false if nothing
 * must be written before the response. The changes are offsets, and a *step*: the
 * shards that the worker releases, is asked to release, or gains. Only a step needs the batch. */
static bool propose_changes(struct worker_heartbeat *hb)
{
    struct record_worker_heartbeat record = {.group = hb->group->id, .member = hb->member->id};
    hb->is_step_deferred = false;
    bool is_stored = hb->is_reported && hb->has_written;
    if (is_stored && has_update(hb)) {
        return false; /* deliver one change before making the next */
    }
    if (!hb->is_reported) {
        worker_offsets_collect(hb, &record);
        report_loads(hb);
        report_failures(hb);
        worker_prepare_report(hb);
        worker_standby_report(hb);
    }

    worker_reconcile(hb, &record);
    bool is_blocked = !batch_is_open(hb->runtime) || batch_has_session(hb->runtime, hb->session);
    /* A response confirms the heartbeat's releases, so those cannot wait, nor can a worker's first
     * step. Other steps can, and then a busy group does not delay the renewal of the lease. */
    bool can_defer = record.released_count == 0 && hb->member->consumer->worker->version != 0;
    bool defers_step = is_blocked && can_defer;
    if (!record.is_step || defers_step) {
        if (record.offsets_count == 0) {
            hb->is_reported = true;
            hb->is_step_deferred = record.is_step;
            return false;
        }
        if (worker_offsets_propose(hb, &record)) {
            return true;
        }
        /* The offsets exceed one log entry. They go into the batch, which can be split. */
    }

    if (is_blocked) {
        pending_write_wait(hb->c, hb->runtime, hb->req);
    } else if (batch_add(hb->c, hb->runtime, hb->req, hb->session, RECORD_WORKER_HEARTBEAT,
                         &record)) {
        hb->c->counters.commits += (uint64_t)record.offsets_count;
        hb->req->attempts = 0; /* this record always takes effect */
        hb->is_reported = true;
        hb->has_written = true;
        worker_successors_grant(hb, &record);
    }
    return true;
}

/* The first response should have shards, so it waits for a target that includes the worker, if that
 * comes soon. If it waited longer, a launcher that awaits each batch of workers would start one
 * batch per target, and each target takes shards from nearly all members. */
static bool awaits_target(const struct worker_heartbeat *hb)
{
    if (hb->group->consumer->assignment_epoch >= hb->req->join.epoch) {
        return false;
    }
    /* After its first step the worker is reconciled, so a target that gives it nothing would not
     * end its wait. */
    if (hb->member->consumer->worker->version != 0) {
        return false;
    }
    if (target_earliest_ms(hb->c, hb->runtime) > hb->c->now_ms + TARGET_SOON_MS) {
        return false;
    }
    return !hb->req->heartbeat.skips_long_poll && hb->c->now_ms < worker_poll_deadline_ms(hb);
}

/* At LIMIT_DRAINS, a later heartbeat starts the drain. */
static bool starts_drain(const struct worker_heartbeat *hb)
{
    if (!hb->request->draining || hb->has_proposed_drain) {
        return false;
    }
    if (consumer_is_fenced(hb->member) || group_policy_drain(hb->group, hb->member) != NULL) {
        return false;
    }
    return group_policy_rules(hb->group, POLICY_DRAIN).count < LIMIT_DRAINS;
}

/* The cause is not stored. But a worker that is killed in its shutdown should learn the likely one,
 * since it may never have set that timeout. */
static const char *explain_fencing(const struct worker_heartbeat *hb)
{
    if (hb->request->leaving) {
        return "The member was fenced, as happens if its work outlasts the release timeout in a "
               "shutdown; see the leader's log for the reason.";
    }
    return "The member was fenced; see the leader's log for the reason.";
}

static void decide(struct worker_heartbeat *hb)
{
    renew_session(hb);
    /* Each of these delays or rejects the request. The handler's next run then gets further. */
    if (hb->request->leaving && !consumer_is_leaving_worker(hb->member)) {
        worker_join_unsubscribe(hb);
        return;
    }
    if (starts_drain(hb)) {
        worker_join_drain(hb);
        return;
    }
    if (awaits_target(hb)) {
        long_poll_begin(hb->c, hb->session, &hb->long_poll, worker_poll_deadline_ms(hb));
        return;
    }

    if (propose_changes(hb)) {
        return;
    }

    if (consumer_is_fenced(hb->member)) {
        /* Only after propose_changes(): a fenced worker still holds its shards, and may store its
         * final offsets and release them. */
        worker_respond_unknown_member(hb, explain_fencing(hb));
    } else {
        worker_poll(hb);
    }
}

/* A worker cannot release shards of a deleted topic, because their ids no longer resolve. So it is
 * fenced, and they are freed when it is removed. */
static void fence_if_topic_deleted(const struct worker_heartbeat *hb)
{
    struct coordinator *c = hb->c;
    if (hb->session->removal != CAUSE_NONE || consumer_is_fenced(hb->member)) {
        return;
    }
    /* The group's result is cached, so a routine heartbeat does not look at the worker's topics. */
    if (deleted_topic_of_group(c->state, hb->runtime) == DELETED_TOPIC_NONE) {
        return;
    }
    if (deleted_topic_of_worker(c->state, hb->member) != DELETED_TOPIC_NONE) {
        effects_log(&c->effects, EFFECT_INFO, "topic_deleted_under_worker group=%s member=%s",
                    effect_text(&c->effects, hb->group->name),
                    effect_text(&c->effects, hb->member->member_id));
        session_schedule_removal(c, hb->session, CAUSE_TOPICS);
    }
}

/* Whether [member], which has the heartbeat's member id, can be its sender. */
static bool is_running_worker(const struct worker_heartbeat *hb, const struct member *member)
{
    if (!consumer_is_worker(member) || member->consumer->is_away) {
        return false;
    }
    if (departed_by_restore(hb->c, member)) {
        return false;
    }
    /* The member may have been removed and added again while the heartbeat waited. A response would
     * then grant a lease on a session that this heartbeat has not renewed. */
    return hb->renewed == 0 || hb->renewed == member->id;
}

void worker_heartbeat_handle(struct coordinator *c, struct request *req)
{
    struct worker_heartbeat *hb = context_of(c, req);
    struct request_error invalid = worker_check_heartbeat(hb);
    if (invalid.error != KAFKA_NONE) {
        worker_respond_error(hb, invalid);
        return;
    }

    struct group_slot *slot = state_group(c->state, hb->request->group_id);
    const struct member *member = NULL;
    if (slot != NULL) {
        member = group_find_member(slot->committed, hb->request->member_id);
    }
    if (worker_check_denies(hb, member)) {
        return;
    }
    if (authorize_rejects_other_user(c, req, member)) {
        return;
    }
    if (member == NULL) {
        bool is_first_heartbeat = hb->request->version == 0; /* no other can join */
        if (slot != NULL && is_first_heartbeat) {
            if (group_claim_delays_join(c, req, slot->committed)) {
                return;
            }
        }
        worker_join(hb, slot);
        return;
    }

    if (!is_running_worker(hb, member)) {
        worker_offsets_note_late(hb, slot);
        worker_respond_unknown_member(hb, "No running worker has this id.");
        return;
    }
    group_claim_by_member(c, req, slot->committed);
    consumer_runtime_charge(c, member);
    hb->group = slot->committed;
    hb->member = member;
    hb->runtime = runtime_of(c, slot);
    hb->session = session_of(hb->runtime, member);
    consumer_runtime_check_topics(c, hb->runtime);
    fence_if_topic_deleted(hb);
    if (!runtime_waits_for_removal(c, slot, member, req)) {
        decide(hb);
    }
}
