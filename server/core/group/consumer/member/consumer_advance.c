#include "server/core/group/consumer/member/consumer_advance.h"

#include "rpc/base/minmax.h"
#include "rpc/kafka/schema.h"
#include "server/core/group/consumer/batch.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/consumer/member/consumer_heartbeat.h"
#include "server/core/group/consumer/member/consumer_report.h"
#include "server/core/group/consumer/member/consumer_response.h"
#include "server/core/group/consumer/member/consumer_session.h"
#include "server/core/group/consumer/member/reconcile.h"
#include "server/core/group/consumer/subscription/deleted_topic.h"
#include "server/core/group/consumer/subscription/topic_growth.h"
#include "server/core/group/runtime/pending_write.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/state/consumer/consumer_owners.h"
#include "server/core/state/group/group_requirements.h"
#include "server/core/state/topic/lineage.h"

/* ---- Reconciliation ---- */

/* Context of is_free(), which is called for partitions in ascending order. */
struct search {
    const struct coordinator *c;
    enum client_library library;
    const struct group *group;
    const struct member *member;
    uint64_t deleted_topic;
    /* The member must first release what it revokes, or it could accumulate partitions without
     * limit by rejoining with other topics. */
    bool is_full;
    size_t place; /* state_topic_in_order() */
    struct consumer_owners_cursor owners_place;
    uint64_t lacking_topic; /* the topic of [lacking]; 0: none yet */
    uint64_t lacking;       /* group_requirements_lacking() */
};

/* The target may be from before a change of the shard's requirements, or of the member's rack. */
static bool qualifies(struct search *search, const struct topic *topic, int32_t partition)
{
    if (search->lacking_topic != topic->id) {
        search->lacking_topic = topic->id;
        search->lacking = group_requirements_lacking(search->group, search->member, topic);
    }
    return group_requirements_allow(topic, partition, search->lacking);
}

static bool is_free(void *ctx, uint64_t id, int32_t partition, int32_t *end)
{
    struct search *search = ctx;
    if (search->is_full) {
        return false;
    }

    const struct coordinator *c = search->c;
    int32_t first_new = topic_growth_first_new(c->topic_growth, search->library, id, c->now_ms);
    if (partition >= first_new) {
        return false;
    }
    *end = min(*end, first_new);

    struct consumer_owners_interval owner =
        consumer_owners_from(search->group->consumer->owners, id, partition, &search->owners_place);
    *end = min(*end, owner.end);
    bool is_owned = owner.member != 0;
    if (is_owned && owner.member != search->member->id) {
        return false;
    }

    /* An unowned partition of a newer topic may be a recreation of one on which a worker still has
     * a lease; see deleted_topic.h. */
    if (!is_owned && id > search->deleted_topic) {
        return false;
    }

    struct topic_summary summary = state_topic_summary(c->state, id, &search->place);
    if (!summary.exists) {
        return false;
    }
    if (summary.is_plain && !group_has_finished_shards(search->group)) {
        return true;
    }

    /* Since the target was computed, a shard may have been deleted or finished, or its parent
     * reopened. */
    const struct topic *topic = state_topic_in_order(c->state, id, &search->place);
    if (topic->requirements != NULL) {
        *end = partition + 1;
        if (!qualifies(search, topic, partition)) {
            return false;
        }
    }
    int32_t withheld = lineage_first_withheld(search->group, topic, partition, *end);
    bool is_assignable = withheld > partition;
    *end = is_assignable ? withheld : partition + 1;
    return is_assignable;
}

/* Whether all revoking partitions belonged to the member's previous incarnation. The new one joined
 * without partitions, and has now acknowledged its first epoch. */
static bool is_revoked(const struct member *member, struct assigned_ranges revoking, int32_t epoch)
{
    bool has_acked_first_epoch =
        member->consumer->previous_epoch == 0 && epoch == member->consumer->epoch;
    return has_acked_first_epoch && assigned_ranges_epoch(revoking) < epoch;
}

/* Whether the client has acknowledged the epoch that revoked its unacknowledged partitions. */
static bool has_acked_epoch(struct member_session *session,
                            const struct member *member,
                            const struct reconcile_input *input)
{
    if (session->consumer->uncertain_epoch != member->consumer->epoch) {
        return false;
    }
    if (input->is_reported && !range_set_is_disjoint(&input->revoking, &input->reported)) {
        session->consumer->uncertain_epoch = 0; /* it did receive them, and must revoke them */
        return false;
    }
    return true;
}

struct reconcile_outcome consumer_advance_compute(struct coordinator *c,
                                                  const struct group *group,
                                                  struct member_session *session,
                                                  const struct member *member,
                                                  const struct consumer_report *report)
{
    struct arena *arena = &c->effects.arena;
    struct assigned_ranges revoking = consumer_revoking(member);
    struct search search = {
        .c = c,
        .library = report->library,
        .group = group,
        .member = member,
        .deleted_topic =
            deleted_topic_of_group(c->state, state_group_by_id(c->state, group->id)->runtime),
        .is_full = assigned_ranges_partitions(revoking) > c->limits.member_partitions_max,
    };
    struct reconcile_input input = {
        .epoch = member->consumer->epoch,
        .state = member->consumer->state,
        .owned = range_set_of_assigned(arena, consumer_owned(member)),
        .revoking = range_set_of_assigned(arena, revoking),
        .target_epoch = group->consumer->assignment_epoch,
        .target = consumer_subscribed(c->state, group, member, consumer_target_of(member), arena),
        .is_reported = report->is_given,
        .reported = report->partitions,
        .is_revoked = is_revoked(member, revoking, report->epoch),
        .is_free = is_free,
        .ctx = &search,
    };
    if (revoking.count > 0) { /* otherwise the target suffices */
        struct ranges owned = {input.owned.ranges, input.owned.count};
        struct range_set subscribed = consumer_subscribed(c->state, group, member, owned, arena);
        input.unsubscribed = range_set_minus(arena, &input.owned, &subscribed);
    }

    if (session != NULL) {
        input.unacknowledged =
            consumer_report_unacknowledged(c->state, &session->consumer->progress, member, arena);
        if (!input.is_revoked) {
            input.is_revoked = has_acked_epoch(session, member, &input);
        }
    }
    return reconcile(&input, arena);
}

bool consumer_advance_propose(struct coordinator *c,
                              struct group_runtime *runtime,
                              struct request *req,
                              struct member_session *session,
                              const struct member *member,
                              const struct reconcile_outcome *outcome,
                              bool is_away)
{
    const struct consumer_member *consumer = member->consumer;
    struct arena *arena = &c->effects.arena;
    /* A step within an epoch keeps the previous epoch, by which a client that has missed the last
     * bump is recognized: R13 (lost responses). */
    struct record_consumer_current record = {
        .group = runtime->slot->committed->id,
        .member = member->id,
        .epoch = outcome->epoch,
        .previous_epoch =
            outcome->epoch == consumer->epoch ? consumer->previous_epoch : consumer->epoch,
        .state = (int8_t)outcome->state,
        .is_away = is_away,
        .owned = ranges_write(arena, outcome->owned.ranges, outcome->owned.count),
        .owned_count = outcome->owned.count,
        .revoking = ranges_write(arena, outcome->revoking.ranges, outcome->revoking.count),
        .revoking_count = outcome->revoking.count,
    };
    return batch_add(c, runtime, req, session, RECORD_CONSUMER_CURRENT, &record);
}

/* ---- Response ---- */

/* A client sends every field after a failed request, when it may have missed a response. */
static bool is_full_request(const struct consumer_group_heartbeat_request *request)
{
    if (request->rebalance_timeout_ms == -1 || request->topic_partitions_count < 0) {
        return false;
    }
    return request->subscribed_topic_names_count >= 0 ||
           !span_is_null(request->subscribed_topic_regex);
}

/* Whether the response includes the assignment. Call it once, since it counts the heartbeat. */
static bool includes_assignment(struct coordinator *c,
                                struct client_progress *progress,
                                const struct member *member,
                                struct request *req)
{
    const struct consumer_group_heartbeat_request *request = req->body;
    if (request->member_epoch == JOIN_MEMBER_EPOCH || is_full_request(request)) {
        return true;
    }
    if ((req->done & STEP_ASSIGNED) != 0) {
        return true;
    }
    /* It is repeated throughout a revocation, since librdkafka can otherwise miss it. */
    if (member->consumer->state == CONSUMER_UNREVOKED) {
        return true;
    }
    /* A deleted topic counts as released even if the client lists it. So there is no revocation
     * that would repeat a lost response without that topic. */
    if (consumer_report_has_deleted_topic(c->state, request)) {
        return true;
    }
    /* Not every client sends a full request after a timeout: R13 (lost responses). */
    return consumer_report_needs_resend(c, progress, member);
}

/* Restarts the session timeout, since the client could not heartbeat while it waited. */
static void send_response(struct coordinator *c,
                          struct member_session *session,
                          const struct member *member,
                          struct request *req)
{
    consumer_session_touch(c, session, member);
    bool has_assignment = includes_assignment(c, &session->consumer->progress, member, req);
    consumer_response(c, req, session->runtime->slot->committed, member, has_assignment);
}

static bool owns_deleted_topic(const struct state *state, const struct member *member)
{
    struct assigned_ranges owned = consumer_owned(member);
    size_t place = 0;
    for (int32_t i = 0; i < owned.count; i++) {
        if (!state_topic_summary(state, owned.at[i].topic, &place).exists) {
            return true;
        }
    }
    return false;
}

/* Whether the request cannot change the member's assignment. */
static bool is_settled(const struct coordinator *c,
                       const struct group *group,
                       const struct member *member,
                       const struct request *req)
{
    const struct consumer_group_heartbeat_request *request = req->body;
    /* A changed subscription may require a revocation even before there is a new target. */
    if (!consumer_is_reconciled(group, member) || (req->done & STEP_CHANGED) != 0) {
        return false;
    }
    /* Responses leave out a deleted topic at once, so a client may revoke it before there is a new
     * target. Its list must count now, since it would not send another for that target. */
    bool has_list = request->topic_partitions_count >= 0;
    return !has_list || !owns_deleted_topic(c->state, member);
}

void consumer_advance(struct coordinator *c,
                      struct group_runtime *runtime,
                      struct member_session *session,
                      const struct member *member,
                      struct request *req)
{
    const struct group *group = runtime->slot->committed;
    /* A request takes at most one step. The next one depends on how the client reacts to this
     * response, which its present report cannot show. An applied step leaves the epoch above 0.
     * At 0, the record had no effect or a later join has reset the member, which still needs its
     * first step. */
    bool has_advanced = (req->done & STEP_ADVANCED) != 0 && member->consumer->epoch != 0;
    consumer_report_acknowledge(c, &session->consumer->progress, member, req);
    if (has_advanced || is_settled(c, group, member, req)) {
        send_response(c, session, member, req);
        return;
    }

    const struct consumer_group_heartbeat_request *request = req->body;
    struct consumer_report report = {
        .epoch = request->member_epoch,
        .is_given = request->topic_partitions_count >= 0,
        .library = req->library,
    };
    if (report.is_given) {
        report.partitions = consumer_report_of(c, req);
    }

    struct reconcile_outcome outcome = consumer_advance_compute(c, group, session, member, &report);
    if (!outcome.is_changed) {
        send_response(c, session, member, req);
        return;
    }

    /* The client has done its part, and must not be removed because the log is slow. */
    if (outcome.state != CONSUMER_UNREVOKED || outcome.epoch > member->consumer->epoch) {
        consumer_session_extend_revoke(c, session, member);
    }
    /* The outcome is based on applied state, so the member must have no other record under way. */
    if (!batch_is_open(runtime) || batch_has_session(runtime, session)) {
        pending_write_wait(c, runtime, req);
        return;
    }
    if (consumer_advance_propose(c, runtime, req, session, member, &outcome, /*is_away=*/false)) {
        session->consumer->uncertain_epoch = outcome.awaits_epoch_ack ? outcome.epoch : 0;
        req->done |= STEP_ADVANCED;
        if (outcome.is_reassigned) {
            req->done |= STEP_ASSIGNED;
        }
    }
}
