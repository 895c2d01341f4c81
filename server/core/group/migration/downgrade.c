#include "rpc/kafka/api.h"
#include "rpc/kafka/errors.h"
#include "server/core/group/consumer/batch.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/migration/migration.h"
#include "server/core/group/migration/topic_needs.h"
#include "server/core/group/runtime/pending_write.h"
#include "server/core/group/runtime/protocol_vote.h"
#include "server/core/group/runtime/rebalance_cause.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/group/runtime/session_view.h"
#include "server/core/request/read_barrier.h"
#include "server/core/state/group/group_policy.h"
#include "server/core/state/group/group_seek.h"

static bool has_work_outstanding(const struct group_runtime *runtime)
{
    if (runtime->removals != NULL || runtime->waiting.count > 0) {
        return true;
    }
    return runtime->consumer->target_job != 0 || !consumer_runtime_is_idle(runtime);
}

/* Whether the member owns partitions of a topic that has changed since [topics_version]. */
static bool owns_changed_topic(const struct state *state,
                               const struct member *member,
                               uint64_t topics_version)
{
    struct assigned_ranges owned = consumer_owned(member);
    for (int32_t i = 0; i < owned.count; i++) {
        const struct topic *topic = state_topic_by_id(state, owned.at[i].topic);
        if (topic_shards_version(topic) > topics_version) {
            return true;
        }
    }
    return false;
}

/* After a downgrade, one client assigns the partitions in its cached metadata, which may be minutes
 * old. It would take the newer ones from their owners, and a cooperative Java consumer even ends.
 * Nothing shows when the clients have caught up, so the server goes on assigning. It also does for
 * the topics of topic_needs.h. */
static bool needs_server_assignment(struct coordinator *c, const struct group *group)
{
    bool is_needed = false;
    for (int32_t i = 0; i < group->members_count; i++) {
        const struct member *member = group->members[i];
        if (group_member_prefers_custom_assignor(member)) {
            return false; /* the server cannot stand in for it */
        }
        consumer_runtime_charge(c, member);
        const struct consumer_subscription *subscription = member->consumer->subscription;
        if (owns_changed_topic(c->state, member, group->consumer->classic_topics_version)) {
            is_needed = true;
        } else if (!is_needed) {
            is_needed = topics_need_server(c->state, group, subscription->topics,
                                           subscription->topics_count);
        }
    }
    return is_needed;
}

/* All members must be reconciled and nothing may be in flight, so that the classic group starts
 * with the generation and assignments that its members already know. */
static bool is_due(const struct coordinator *c, const struct group_runtime *runtime)
{
    const struct group *group = runtime->slot->committed;
    const struct consumer_group *consumer = group->consumer;
    bool is_allowed = (c->limits.consumer_migration & MIGRATION_DOWNGRADE) != 0;
    bool is_all_classic =
        group->members_count > 0 && consumer->classic_count == group->members_count;
    if (!is_allowed || !is_all_classic) {
        return false;
    }

    bool is_reconciled = consumer->reconciled_count == group->members_count &&
                         consumer->assignment_epoch == group->generation;
    if (!is_reconciled || has_work_outstanding(runtime)) {
        return false;
    }

    /* A classic group has limits of its own, and cannot enforce a policy. */
    bool fits = group->members_count <= c->limits.group_size_max &&
                (int64_t)group->bytes <= c->limits.group_metadata_bytes_max;
    return fits && !group_policy_affects_assignment(c->state, group);
}

/* A reconciled member may have kept an older epoch. A classic group would reject its heartbeats and
 * commits, as those of a past generation. */
static bool has_one_epoch(const struct group *group)
{
    for (int32_t i = 0; i < group->members_count; i++) {
        if (group->members[i]->consumer->epoch != group->generation) {
            return false;
        }
    }
    return true;
}

bool downgrade_awaits_member(const struct group_runtime *runtime, const struct member *member)
{
    return member->consumer->epoch < runtime->consumer->downgrade_epoch;
}

static void downgraded(struct coordinator *c,
                       struct group_runtime *runtime,
                       const struct write_result *outcome)
{
    (void)outcome;
    const struct group *group = runtime->slot->committed;
    if (group->consumer != NULL) {
        pending_write_retry(c, runtime); /* a member has changed since that was proposed */
        return;
    }
    effects_log(&c->effects, EFFECT_INFO, "group_downgraded group=%s generation=%d members=%d",
                effect_text(&c->effects, group->name), group->generation, group->members_count);
    consumer_runtime_orphan(c, runtime);
    consumer_runtime_free(c, runtime);

    /* The last member of the consumer protocol has left. */
    rebalance_cause_set(runtime, CAUSE_LEAVE, SPAN_EMPTY, SPAN_EMPTY);
    runtime->common_is_known = false;
    runtime->vote_is_known = false;
    struct member_session *session;
    TAILQ_FOREACH (session, &runtime->sessions, link) {
        deadline_clear(&c->deadlines, &session->consumer->revoke_due);
        session->has_synced = true;
        session->consumer->batch = 0; /* batch numbers restart after an upgrade */
    }
}

void downgrade_group(struct coordinator *c, struct group_runtime *runtime)
{
    const struct group *group = runtime->slot->committed;
    int32_t count;
    if (!is_due(c, runtime)) {
        return;
    }
    if (needs_server_assignment(c, group)) {
        return;
    }
    if (!has_one_epoch(group)) {
        runtime->consumer->downgrade_epoch = group->generation;
        return;
    }

    struct session_view *views = session_views(c, runtime, &count);
    struct span name = protocol_vote(views, count);
    if (span_is_null(name)) {
        return; /* unreachable: each join was checked for a common protocol */
    }

    struct buf records = BUF_EMPTY;
    /* The group has no group leader yet to watch its topics, so it is marked for a rebalance. */
    struct record_group_downgraded record = {
        .group = group->id,
        .generation = group->generation,
        .protocol_name = name,
        .is_changed = true,
    };
    record_append(&records, RECORD_GROUP_DOWNGRADED, &record);
    pending_write_propose(c, runtime, &records, downgraded, NULL);
}

/* ---- Without members ---- */

static void ended(struct coordinator *c,
                  struct group_runtime *runtime,
                  const struct write_result *outcome)
{
    if (runtime->slot->committed->consumer == NULL) {
        consumer_runtime_orphan(c, runtime);
        consumer_runtime_free(c, runtime);
    }
    if (outcome->req != NULL) {
        request_dispatch(c, outcome->req);
    }
}

void downgrade_empty(struct coordinator *c, struct group_slot *slot, struct request *req)
{
    const struct group *group = slot->committed;
    struct group_runtime *runtime = runtime_of(c, slot);
    bool has_writes = runtime->pending_writes > 0 || runtime->consumer->batch.records.len > 0;
    /* Only a consumer group can end a seek. Without members it does so at once. */
    if (has_writes || group_seek_is_waiting(group)) {
        pending_write_wait(c, runtime, req);
        return;
    }

    const struct join_group_request *request = req->body;
    if (request->member_id.len > 0 && group_pending(group, request->member_id) == NULL) {
        request_reject(c, req, KAFKA_UNKNOWN_MEMBER_ID);
        return;
    }

    struct buf records = BUF_EMPTY;
    struct record_group_downgraded record = {
        .group = group->id,
        .generation = group->generation,
        .protocol_name = SPAN_NULL,
    };
    record_append(&records, RECORD_GROUP_DOWNGRADED, &record);
    struct proposal *proposal = pending_write_propose(c, runtime, &records, ended, NULL);
    proposal->req = req;
}
