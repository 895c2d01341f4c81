/* Looks for a cause of `stalled` other than the present owner: the assignment, or the shard.
 *
 * A Kafka consumer reports no failures. One that crashes on a bad record is only seen to be
 * replaced by another, which stays at the same offset. As in check_failing.c, the advice is to skip
 * a record only once other shards have advanced, which rules out a service that all of them use. */

#include "rpc/base/minmax.h"
#include "server/admin/health/check.h"
#include "server/admin/health/subscribers.h"

static bool has_usual_advice(const struct finding *finding)
{
    return finding->count > 0 && finding->remedy == REMEDY_STALLED;
}

/* Whether any shard of the group has advanced within the period. */
static bool has_group_advanced(const struct check *check, int64_t period_ms)
{
    const struct group_track *track = check->track;
    return track->advanced_ms > 0 && track->checked_ms - track->advanced_ms <= period_ms;
}

/* ---- The assignment ---- */

/* Some assignors, such as that of kafkajs, take the leader's subscription for that of all members.
 * A member ignores the partitions of a topic that it has not asked for. */
static void check_subscription(struct check *check, struct finding *finding)
{
    const struct group *group = check->slot->committed;
    const struct member *owner = group_member_by_id(group, finding->members[0]);
    const struct topic *topic = state_topic_by_id(check->state, finding->shards[0].topic);
    if (group->consumer != NULL || owner == NULL || topic == NULL) {
        return;
    }

    if (!group_member_subscribes(group, owner, topic)) {
        finding_append_detail(finding, "its owner does not subscribe to its topic");
        finding->remedy = REMEDY_SUBSCRIPTION_IGNORED;
    } else if (check_has_mixed_classic_members(check)) {
        finding_append_detail(finding, "the members subscribe to different topics");
    }
}

/* A consumer with more work than it can do may serve some partitions for long, while the others
 * wait. A single one that waits is more likely to have a bad record. May yield. */
static void check_overload(struct check *check, struct finding *finding)
{
    const struct member_health *owner =
        member_health_find(&check->result.members, finding->members[0]);
    bool has_all_shards = owner != NULL && owner->shards_count == check->shards_count;
    if (!has_all_shards || finding->count == 1 || !has_group_advanced(check, check->threshold_ms)) {
        return;
    }
    if (!check_lagging_assigns_by_topic(check->slot->committed)) {
        return;
    }

    struct subscribers idle = subscribers_of(check, finding->shards[0], owner->id);
    if (idle.count > 0) {
        finding_append_detail(finding, "one member has all %d shards, and advances in others",
                              owner->shards_count);
        finding->remedy = REMEDY_ASSIGNED_BY_TOPIC;
    }
}

void check_stalled_assignment(struct check *check)
{
    struct finding *finding = &check->findings[FINDING_STALLED];
    if (has_usual_advice(finding)) {
        check_subscription(check, finding);
    }
    if (has_usual_advice(finding)) {
        check_overload(check, finding);
    }
}

/* ---- The shard ---- */

void check_stalled_track(struct check *check, const struct sample *sample)
{
    struct shard_track *track = sample->track;
    /* Owners that have stayed at a lag with a harmless explanation say nothing about the shard. */
    bool is_excused = track->excused_ms == check->track->now_ms;
    if (!track->is_waiting || is_excused) {
        track->has_first_owner = false;
        track->later_owners_ms = 0;
        return;
    }
    if (sample->owner == NULL || !shard_status_is_running(track->status)) {
        return;
    }

    uint32_t owner = (uint32_t)sample->owner->id;
    if (!track->has_first_owner) {
        track->has_first_owner = true;
        track->first_owner = owner;
    } else if (owner != track->first_owner) {
        int64_t total_ms = track->later_owners_ms + check->interval_ms;
        track->later_owners_ms = (int32_t)min(total_ms, (int64_t)INT32_MAX);
    }

    /* The successor of an owner that hung needs time for its first commit. */
    bool has_outlasted_owner = track->later_owners_ms >= check->threshold_ms;
    if (has_outlasted_owner && check_names(track->named_by, FINDING_STALLED)) {
        check->outlasting_stalls_count++;
    }
}

/* Whether the finding's only shard may be moved past the record at its position. */
static bool may_skip_record(const struct check *check,
                            struct range shard,
                            const struct shard_track *track)
{
    /* Clients that assign the work themselves cannot be made to release the shard. And with mixed
     * subscriptions, an earlier owner may not have read it at all. */
    const struct group *group = check->slot->committed;
    bool can_seek = group->consumer != NULL || !group_has_custom_assignor(group);
    if (!can_seek || check_has_mixed_classic_members(check)) {
        return false;
    }
    if (!track->was_committed || !has_group_advanced(check, track->later_owners_ms)) {
        return false;
    }
    return check_failing_can_skip(check, shard, track->position);
}

void check_stalled_shard(struct check *check)
{
    struct finding *finding = &check->findings[FINDING_STALLED];
    if (!has_usual_advice(finding) || check->outlasting_stalls_count < finding->count) {
        return;
    }
    finding->members_count = 0;
    finding->remedy = REMEDY_STALLED_SHARD;
    finding_append_detail(finding, "it has outlasted a change of owner");

    struct range shard = finding->shards[0];
    const struct shard_track *track =
        check_track_of(check->health, check->id, shard.topic, shard.first);
    if (finding->count == 1 && track != NULL && may_skip_record(check, shard, track)) {
        finding->remedy = REMEDY_SKIP_STALLED_RECORD;
        finding->seek_offset = track->position + 1;
    }
}
