/* Handles a classic JoinGroup for a consumer group that has members or a policy.
 *
 * It follows the steps of a ConsumerGroupHeartbeat (group/consumer/consumer_runtime.h). There is no
 * join barrier, because the coordinator acts as the group leader. */
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/core/group/classic/join.h"
#include "server/core/group/consumer/batch.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/consumer/member/consumer_advance.h"
#include "server/core/group/consumer/member/consumer_member.h"
#include "server/core/group/consumer/member/consumer_report.h"
#include "server/core/group/consumer/member/consumer_session.h"
#include "server/core/group/consumer/member/reconcile.h"
#include "server/core/group/consumer/wait.h"
#include "server/core/group/migration/classic_joiner.h"
#include "server/core/group/migration/migration.h"
#include "server/core/group/runtime/join_request.h"
#include "server/core/group/runtime/pending_write.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/group/runtime/session.h"
#include "server/core/request/read_barrier.h"
#include "server/core/state/group/group_policy.h"
#include "server/core/state/kafka_cluster.h"

/* The first subscription version that has the generation. */
enum { GENERATION_SINCE = 2 };

/* Whether the subscription names a generation before [epoch]. */
static bool predates(const struct classic_joiner *joiner, int32_t epoch)
{
    int32_t generation = joiner->subscription.generation_id;
    bool has_generation = joiner->version >= GENERATION_SINCE && generation >= 0;
    return has_generation && generation < epoch;
}

/* ---- Assignment ---- */

static void respond(struct coordinator *c,
                    struct member_session *session,
                    const struct member *member,
                    struct request *req)
{
    const struct join_group_request *request = req->body;
    /* With no leader named, every client acts as a follower and computes no assignment. */
    struct join_result result = {
        .generation = member->consumer->epoch,
        .protocol_type = SPAN_LITERAL("consumer"),
        .protocol_name = request->protocols[0].name,
        .leader = SPAN_EMPTY,
        .member_id = member->member_id,
    };
    /* A late duplicate must not shorten the session, since the current join may still wait. */
    bool is_current_join = req->sequence == session->consumer->progress.last_request;
    if (is_current_join) {
        consumer_session_touch(c, session, member);
    } else {
        consumer_session_renew(c, session, member);
    }
    mixed_join_stop_timeout(c, session);
    mixed_join_start_timeout(c, session, member); /* for its SyncGroup */
    join_response(c, req, &result);
}

/* R31 (seeks): whether the member would get a partition back before its client has seen it go.
 *
 * kafka-python forgets a position only when it installs an assignment without that partition. It
 * joins again without doing so if a response is lost, or arrives between two polls. It sends a
 * Heartbeat only once it has installed the assignment. */
static bool may_miss_seek(struct coordinator *c,
                          const struct member_session *session,
                          const struct member *member,
                          const struct reconcile_outcome *outcome)
{
    const struct group *group = session->runtime->slot->committed;
    bool is_new = member->consumer->epoch == 0;
    bool has_installed = session->consumer->progress.heartbeat_epoch == member->consumer->epoch;
    if (is_new || has_installed) {
        return false;
    }

    struct arena *arena = &c->effects.arena;
    struct range_set owned = range_set_of_assigned(arena, consumer_owned(member));
    /* A client rejects an assignment with a topic that it has left, and would never heartbeat. */
    struct range_set subscribed = consumer_subscribed(
        c->state, group, member, (struct ranges){owned.ranges, owned.count}, arena);
    if (!range_set_is_subset(&owned, &subscribed)) {
        return false;
    }

    struct range_set gained = range_set_minus(arena, &outcome->owned, &owned);
    for (int32_t i = 0; i < gained.count; i++) {
        if (group_policy_has_seek(group, gained.ranges[i].topic)) {
            return true;
        }
    }
    return false;
}

/* Reconciles the member, then responds. */
static void advance(struct coordinator *c,
                    struct group_runtime *runtime,
                    const struct member *member,
                    struct request *req,
                    const struct classic_joiner *joiner)
{
    const struct group *group = runtime->slot->committed;
    struct member_session *session = session_of(runtime, member);
    session->consumer->progress.library = req->library;
    /* The handler runs again when its record is applied, and must not take a second step then.
     * An applied step leaves the epoch above 0. At 0, the record had no effect or a later join has
     * reset the member, which still needs its first step. */
    bool has_advanced = (req->done & STEP_ADVANCED) != 0 && member->consumer->epoch != 0;
    /* A member that has changed its subscription may have to revoke the topics that it dropped,
     * even before there is a new target. */
    bool is_settled = consumer_is_reconciled(group, member) && (req->done & STEP_CHANGED) == 0 &&
                      !downgrade_awaits_member(runtime, member);
    if (has_advanced || is_settled) {
        respond(c, session, member, req);
        return;
    }

    /* A request that may be a delayed duplicate must release nothing. After an upgrade or a
     * failover, the client's last epoch is unknown at first, and may be the member's. */
    int32_t named_epoch = session->consumer->progress.named_epoch;
    bool may_be_late = predates(joiner, named_epoch != 0 ? named_epoch : member->consumer->epoch);
    /* Any other JoinGroup counts as a report. An eager client has given up everything before it
     * joins, and a cooperative one lists what it still owns (KIP-429). */
    struct consumer_report report = {
        .is_given = !may_be_late,
        .partitions = classic_joiner_report(joiner, c),
        .library = req->library,
    };
    struct reconcile_outcome outcome = consumer_advance_compute(c, group, NULL, member, &report);
    if (!outcome.is_changed) {
        respond(c, session, member, req);
        return;
    }
    /* The client gets its present assignment again, and its Heartbeat then tells it to rejoin. */
    if (may_miss_seek(c, session, member, &outcome)) {
        respond(c, session, member, req);
        return;
    }

    /* The outcome is based on applied state, so the member must have no other record under way. */
    if (!batch_is_open(runtime) || batch_has_session(runtime, session)) {
        pending_write_wait(c, runtime, req);
        return;
    }
    if (consumer_advance_propose(c, runtime, req, session, member, &outcome, /*is_away=*/false)) {
        req->done |= STEP_JOINED | STEP_ADVANCED;
    }
}

/* ---- Membership ---- */

/* Whether the client has sent a newer JoinGroup, which makes these owned partitions stale. If not,
 * this one is recorded as the newest. */
static bool is_superseded(struct member_session *session, const struct request *req)
{
    if (req->sequence < session->consumer->progress.last_request) {
        return true;
    }
    session->consumer->progress.last_request = req->sequence;
    return false;
}

/* Continues after the request's record was applied. */
static void continue_join(struct coordinator *c,
                          struct group_runtime *runtime,
                          struct request *req,
                          const struct classic_joiner *joiner)
{
    const struct join_group_request *request = req->body;
    const struct group *group = runtime->slot->committed;
    const struct member *member;
    int16_t error = consumer_session_identify(c, runtime->slot, request->group_instance_id,
                                              joiner->member_id, /*is_classic=*/true, &member);
    bool is_waiting =
        group->consumer->assignment_epoch < req->join.epoch && (req->done & STEP_AWAITED) == 0;
    if (error != KAFKA_NONE) {
        request_reject(c, req, error); /* the member was removed or replaced meanwhile */
    } else if (is_superseded(session_of(runtime, member), req)) {
        request_reject(c, req, MIGRATION_REJOIN_ERROR);
    } else if (is_waiting) {
        wait_for_target(c, runtime, req);
    } else {
        advance(c, runtime, member, req, joiner);
    }
}

/* Whether the request predates an epoch that the client has acknowledged. It is then a delayed
 * duplicate with stale owned partitions. */
static bool is_late(const struct member_session *session, const struct classic_joiner *joiner)
{
    return predates(joiner, session->consumer->progress.named_epoch);
}

static void rejoin(struct coordinator *c,
                   struct group_runtime *runtime,
                   struct member_session *session,
                   struct request *req,
                   struct classic_joiner *joiner)
{
    const struct member *member = joiner->old;
    struct record_consumer_member record =
        classic_joiner_record(joiner, runtime->slot->committed, req);
    enum consumer_member_change change =
        classic_joiner_compare(joiner, c->state, runtime->slot->committed, req, &record);
    if (is_late(session, joiner)) {
        /* librdkafka's join also looks late after a lost SyncGroup response. It would not send a
         * new subscription again by itself. */
        if (change == MEMBER_SUBSCRIBES) {
            session->consumer->progress.has_ignored_subscription = true;
        }
        respond(c, session, member, req);
        return;
    }
    if (is_superseded(session, req)) {
        request_reject(c, req, MIGRATION_REJOIN_ERROR);
        return;
    }
    consumer_session_extend(c, session, member); /* the wait may exceed the session timeout */
    mixed_join_stop_timeout(c, session);
    session->consumer->progress.has_ignored_subscription = false;

    if (change == MEMBER_SAME) {
        advance(c, runtime, member, req, joiner);
        return;
    }
    record.cause = CAUSE_CHANGE;
    if (batch_add_join(c, runtime, req, session, &record, change == MEMBER_SUBSCRIBES)) {
        req->done |= STEP_JOINED | STEP_CHANGED;
    }
}

/* If the replaced member uses the consumer protocol, its client may still be running, so the group
 * epoch is bumped to fence its commits. */
static bool needs_fencing(const struct member *old)
{
    return !old->consumer->is_classic && !old->consumer->is_away;
}

/* Adds a new member, or replaces a static one (KIP-345). */
static void join(struct coordinator *c,
                 struct group_runtime *runtime,
                 struct request *req,
                 struct classic_joiner *joiner)
{
    const struct member *old = joiner->old;
    const struct group *group = runtime->slot->committed;
    struct record_consumer_member record = classic_joiner_record(joiner, group, req);
    struct member_session *session = NULL;
    bool bumps_epoch = true;
    if (old != NULL) {
        session = session_of(runtime, old);
        enum consumer_member_change change =
            classic_joiner_compare(joiner, c->state, group, req, &record);
        bumps_epoch = change == MEMBER_SUBSCRIBES || needs_fencing(old);
    }

    record.is_rejoin = old != NULL;
    record.cause = CAUSE_JOIN;
    if (batch_add_join(c, runtime, req, session, &record, bumps_epoch)) {
        if (old != NULL) {
            c->counters.static_replacements++;
        }
        req->done |= STEP_JOINED;
    }
}

/* A classic client with a rack expects rack-aware assignment (KIP-881) of Kafka's partitions. */
static void warn_of_rack(struct coordinator *c, struct group_runtime *runtime, struct span rack)
{
    if (rack.len == 0 || runtime->consumer->has_warned_of_racks) {
        return;
    }
    if (kafka_cluster_of(c->state) != NULL) {
        runtime->consumer->has_warned_of_racks = true;
        effects_log(
            &c->effects, EFFECT_WARN,
            "assignment_ignores_racks group=%s advice=\"the group is server-assigned; traffic "
            "between zones may grow unless each zone has a replica of each partition\"",
            effect_text(&c->effects, runtime->slot->committed->name));
    }
}

/* Decides a valid request that has no applied record yet. */
static void begin_join(struct coordinator *c,
                       struct group_runtime *runtime,
                       struct request *req,
                       struct classic_joiner *joiner)
{
    if (join_request_needs_id(req)) {
        /* Unlike in a classic group, the id is not stored. No rebalance waits for it, and a join
         * with an unknown id adds a member, so it also survives a failover. */
        join_respond_error(c, req, KAFKA_MEMBER_ID_REQUIRED, joiner->member_id);
        return;
    }

    struct member_session *session = NULL;
    if (joiner->old != NULL) {
        session = session_of(runtime, joiner->old);
    }
    if (session != NULL && session->removal != CAUSE_NONE) {
        pending_write_wait(c, runtime, req); /* R6 (removal in flight) */
    } else if (session != NULL && span_equal(joiner->old->member_id, joiner->member_id)) {
        rejoin(c, runtime, session, req, joiner);
    } else {
        join(c, runtime, req, joiner);
    }
}

void mixed_join(struct coordinator *c, struct group_slot *slot, struct request *req)
{
    struct group_runtime *runtime = runtime_of(c, slot);
    struct classic_joiner joiner;
    classic_joiner_init(&joiner, req);
    /* A group may have stayed server-assigned after its last KIP-848 member left (downgrade.c). Its
     * members must still be able to rejoin, and to be replaced. */
    const struct group *group = slot->committed;
    bool has_only_classic_members =
        group->members_count > 0 && group->consumer->classic_count == group->members_count;
    if (c->limits.consumer_migration == MIGRATION_DISABLED && !has_only_classic_members) {
        join_request_log_invalid(c, req,
                                 "The server assigns this group's partitions, and "
                                 "group.consumer.migration.policy does not allow classic members.",
                                 "");
        request_reject(c, req, KAFKA_INCONSISTENT_GROUP_PROTOCOL);
        return;
    }
    consumer_runtime_check_topics(c, runtime);

    /* The handler runs again when its record is applied. The member is admitted by then. */
    bool has_joined = (req->done & STEP_JOINED) != 0;
    if (!has_joined) {
        if (!classic_joiner_find_old(&joiner, c, slot, req)) {
            return;
        }
        if (!classic_joiner_may_join(&joiner, c, runtime, req)) {
            return;
        }
    }
    if (!classic_joiner_read_subscription(&joiner, c, req)) {
        return;
    }
    warn_of_rack(c, runtime, joiner.subscription.rack_id);

    if (has_joined) {
        continue_join(c, runtime, req, &joiner);
    } else {
        begin_join(c, runtime, req, &joiner);
    }
}

void mixed_join_start_timeout(struct coordinator *c,
                              struct member_session *session,
                              const struct member *member)
{
    if (!deadline_is_set(&session->consumer->revoke_due)) {
        consumer_session_set_revoke_deadline(c, session, c->now_ms + member->rebalance_timeout_ms);
    }
}

void mixed_join_stop_timeout(struct coordinator *c, struct member_session *session)
{
    deadline_clear(&c->deadlines, &session->consumer->revoke_due);
}
