/* Grants released shards to their next owners in the entry of the release, so that a handover waits
 * for one write. The grant needs no heartbeat, since the next owner's may be on its way, or wait
 * for its offsets. Apply checks that each shard is free by then. */
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/worker/worker_heartbeat.h"
#include "server/core/state/consumer/consumer_owners.h"

/* A dead worker would keep the shards until its session ends, even if the target changed. */
static bool is_in_contact(const struct coordinator *c, const struct worker_session *worker)
{
    if (worker == nullptr) {
        return false;
    }
    return worker->long_poll != nullptr || c->now_ms < worker->grantable_until_ms;
}

static bool may_take_step(const struct worker_heartbeat *hb,
                          const struct member_session *session,
                          const struct member *member)
{
    bool is_ending =
        session->removal != CAUSE_NONE || consumer_is_fenced(member) || member->consumer->is_away;
    if (is_ending || !is_in_contact(hb->c, session->consumer->worker)) {
        return false;
    }
    /* A member has one record in a batch, and its own releases may be about to need that. */
    bool needs_own_record = consumer_revoking(member).count > 0;
    bool has_first_step = member->consumer->worker->version != 0;
    return has_first_step && !needs_own_record && !batch_has_session(hb->runtime, session);
}

static void grant(const struct worker_heartbeat *hb,
                  const struct member *successor,
                  const struct range_set *released)
{
    struct member_session *session = session_of(hb->runtime, successor);
    if (!may_take_step(hb, session, successor)) {
        return;
    }
    consumer_runtime_charge(hb->c, successor);
    struct record_worker_heartbeat step = worker_reconcile_successor(hb, successor, released);
    /* A revocation is left to the worker's heartbeat, which starts its release timeout. */
    if (step.gained_count > 0 && step.revoked_count == 0) {
        batch_add_step(hb->runtime, hb->req, session, &step);
    }
}

void worker_successors_grant(const struct worker_heartbeat *hb,
                             const struct record_worker_heartbeat *record)
{
    const struct consumer_owners *targets = hb->runtime->consumer->targets;
    if (record->released_count == 0 || targets == nullptr) {
        return;
    }

    struct range_set released = {
        .ranges = ranges_read(hb->scratch, record->released, record->released_count),
        .count = record->released_count,
    };
    struct consumer_owners_cursor cursor = {};
    int32_t tries_left = LIMIT_BATCH_REQUESTS;
    for (int32_t i = 0; i < released.count; i++) {
        struct range range = released.ranges[i];
        for (int32_t at = range.first; at < ranges_end_of(range); tries_left--) {
            /* The other successors get their shards in a later entry. */
            if (tries_left == 0 || !batch_is_open(hb->runtime) || !ready_has_budget(hb->c)) {
                return;
            }
            struct consumer_owners_interval next =
                consumer_owners_from(targets, range.topic, at, &cursor);
            const struct member *successor = group_member_by_id(hb->group, next.member);
            if (successor != nullptr) {
                grant(hb, successor, &released);
            }
            at = next.end;
        }
    }
}
