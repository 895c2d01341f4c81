/* Handles a classic Heartbeat for a consumer group. */
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/consumer/member/consumer_session.h"
#include "server/core/group/consumer/subscription/topic_growth.h"
#include "server/core/group/migration/migration.h"
#include "server/core/group/runtime/pending_write.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/request/read_barrier.h"
#include "server/core/request/response.h"
#include "server/core/state/consumer/consumer_owners.h"
#include "server/core/state/group_routes.h"

/* Whether no other member holds any partition of the target. */
static bool is_released(const struct group *group, const struct member *member)
{
    struct ranges target = consumer_target_of(member);
    struct consumer_owners_cursor place = {0};
    for (int32_t i = 0; i < target.count; i++) {
        const struct range *range = &target.at[i];
        for (int32_t at = range->first; at < range->first + range->count;) {
            struct consumer_owners_interval owner =
                consumer_owners_from(group->consumer->owners, range->topic, at, &place);
            if (owner.member != 0 && owner.member != member->id) {
                return false;
            }
            at = owner.end;
        }
    }
    return true;
}

/* Whether a rejoin would gain nothing yet, because all that the member lacks is too new for its
 * client (topic_growth.h). */
static bool awaits_only_metadata(struct coordinator *c,
                                 const struct member_session *session,
                                 const struct member *member)
{
    struct arena *arena = &c->effects.arena;
    struct range_set owned = range_set_of_assigned(arena, consumer_owned(member));
    struct range_set target = consumer_subscribed(c->state, session->runtime->slot->committed,
                                                  member, consumer_target_of(member), arena);
    struct range_set lacking = range_set_minus(arena, &target, &owned);
    for (int32_t i = 0; i < lacking.count; i++) {
        int32_t first_new =
            topic_growth_first_new(c->topic_growth, session->consumer->progress.library,
                                   lacking.ranges[i].topic, c->now_ms);
        if (lacking.ranges[i].first < first_new) {
            return false;
        }
    }
    return lacking.count > 0;
}

/* Whether the client must rejoin for the assignment epoch. */
static bool needs_new_epoch(const struct member_session *session, const struct member *member)
{
    const struct group *group = session->runtime->slot->committed;
    if (member->consumer->epoch == group->consumer->assignment_epoch) {
        return false;
    }
    /* The target may have changed back since the client was told to rejoin. If it has missed that
     * response, only another one keeps the running timeout from removing it. */
    bool is_awaited = deadline_is_set(&session->consumer->revoke_due) ||
                      downgrade_awaits_member(session->runtime, member);
    return is_awaited || !consumer_is_reconciled(group, member);
}

/* A classic client learns of an assignment only by rejoining, for which an eager one stops all
 * work. So a member that waits for partitions rejoins for them only when all of them are free. */
static bool must_rejoin(struct coordinator *c,
                        const struct member_session *session,
                        const struct member *member)
{
    enum consumer_state state = member->consumer->state;
    if (state == CONSUMER_UNREVOKED || needs_new_epoch(session, member)) {
        return true;
    }
    if (state != CONSUMER_UNRELEASED || !is_released(session->runtime->slot->committed, member)) {
        return false;
    }
    return !awaits_only_metadata(c, session, member);
}

void mixed_heartbeat(struct coordinator *c, struct group_slot *slot, struct request *req)
{
    const struct heartbeat_request *request = req->body;
    const struct group *group = slot->committed;
    const struct member *member;
    struct group_runtime *runtime = runtime_of(c, slot);
    int16_t error = consumer_session_identify(c, slot, request->group_instance_id,
                                              request->member_id, /*is_classic=*/true, &member);
    if (error != KAFKA_NONE) {
        request_reject(c, req, error);
        return;
    }

    consumer_runtime_check_topics(c, runtime);
    struct member_session *session = session_of(runtime, member);
    if (session->removal != CAUSE_NONE) {
        pending_write_wait(c, runtime, req); /* R6 (removal in flight) */
        return;
    }
    if (request->generation_id != member->consumer->epoch) {
        request_reject(c, req, KAFKA_ILLEGAL_GENERATION);
        return;
    }

    consumer_session_renew(c, session, member);
    session_time_heartbeat(session, c->now_ms);
    session->consumer->progress.named_epoch = member->consumer->epoch;
    session->consumer->progress.heartbeat_epoch = member->consumer->epoch;
    consumer_runtime_charge(c, member);
    c->counters.heartbeats++;

    if (must_rejoin(c, session, member) || session->consumer->progress.has_ignored_subscription) {
        /* Heartbeats alone must not let a stuck client keep partitions that it has to revoke. */
        mixed_join_start_timeout(c, session, member);
        request_reject(c, req, KAFKA_REBALANCE_IN_PROGRESS);
    } else if (group_routes_is_leaving(c->state, group->name)) {
        /* R32 (moves): the member gives up its partitions by rejoining. */
        request_reject(c, req, KAFKA_REBALANCE_IN_PROGRESS);
    } else {
        respond_ok(c, req);
    }
}
