/* Finds running shards that have lacked a ready standby for long, in a group that wants standbys.
 * One in the owner's rack does not count if another rack has a worker that only lacks the room.
 *
 * A healthy group lacks some after a start, a deploy, a takeover or a failover. So a shard's timer
 * runs only while the members stay the same, and a standby that has yet to load is excused while
 * others are becoming ready. */

#include "rpc/base/minmax.h"
#include "server/admin/health/check.h"
#include "server/admin/health/subscribers.h"
#include "server/core/state/group/group_policy.h"
#include "server/core/view/member_view.h"

/* The members have been the same for five thresholds before this begins. */
constexpr int64_t UNPROTECTED_THRESHOLDS = 5;
constexpr int32_t SHARDS_PER_STEP = 16;

static enum standby_stage stage_of(const struct standby_copy *copy)
{
    if (copy == nullptr || !standby_copy_stands_by(copy)) {
        return STANDBY_NONE;
    }
    if (!copy->is_ready) {
        return STANDBY_LOADING;
    }
    return copy->is_beside_owner ? STANDBY_BESIDE_OWNER : STANDBY_READY;
}

/* Marks the shards for which the member is the standby. Returns how many of them are ready. */
static int32_t mark_shards(struct check *check, struct standby_copies copies)
{
    int32_t ready_count = 0;
    for (int32_t i = 0; i < copies.count; i++) {
        const struct standby_copy *copy = &copies.at[i];
        struct topic_track *topic = sorted_array_find(&check->track->topics, copy->topic);
        if (topic == nullptr || copy->partition >= topic->count) {
            continue;
        }
        struct shard_track *shard = &topic->shards[copy->partition];
        enum standby_stage stage = stage_of(copy);
        if (stage > shard->standby) {
            shard->standby = (uint8_t)stage;
        }
        ready_count += stage > STANDBY_LOADING;
    }
    return ready_count;
}

/* Returns the number of ready copies. May yield. */
static int32_t mark_standbys(struct check *check)
{
    int32_t ready_count = 0;
    for (int32_t i = 0; i < check->result.members.count; i++) {
        uint64_t id = check->result.members.at[i].id;
        const struct member *member = group_member_by_id(check->slot->committed, id);
        if (member != nullptr) {
            struct standby_view view = member_view_standby(check->slot, member);
            ready_count += mark_shards(check, view.copies);
            check_step(check, (size_t)view.copies.count * YIELD_STEP_BYTES);
        }
    }
    return ready_count;
}

/* [is_progressing]: more copies are ready than at the previous check. */
static void time_shards(struct check *check, struct topic_track *topic, bool is_progressing)
{
    int32_t period_ms = (int32_t)(UNPROTECTED_THRESHOLDS * check->threshold_ms);
    for (int32_t partition = 0; partition < topic->count; partition++) {
        struct shard_track *shard = &topic->shards[partition];
        bool is_exposed = shard_status_is_running(shard->status) && shard->standby != STANDBY_READY;
        bool is_queued = shard->standby == STANDBY_LOADING && is_progressing &&
                         shard->unprotected_ms < period_ms;
        bool is_timed = check->is_settled && check->track->had_standbys;
        if (is_timed && is_exposed && !is_queued) {
            int32_t unprotected_ms = shard->unprotected_ms + (int32_t)check->interval_ms;
            shard->unprotected_ms = min(unprotected_ms, period_ms);
        } else {
            shard->unprotected_ms = 0;
        }
        if (shard->unprotected_ms == period_ms) {
            check_name_shard(check, FINDING_NO_STANDBY, topic->id, partition);
            check->findings[FINDING_NO_STANDBY].count++;
        }
        shard->standby = STANDBY_NONE; /* the next check finds it anew */
        if (partition % SHARDS_PER_STEP == 0) {
            check_step(check, 0);
        }
    }
}

static bool could_stand_by(const struct check *check,
                           const struct member *member,
                           struct range shard)
{
    const struct group *group = check->slot->committed;
    if (member == consumer_owner(group, shard.topic, shard.first)) {
        return false;
    }
    bool is_active = member_view_role(check->slot, member) == MEMBER_VIEW_ACTIVE;
    return is_active && check_is_present(member) && subscribers_include(check, member, shard);
}

/* Finds out why the finding's first shard has no ready standby. May yield. */
static void choose_remedy(struct check *check, struct finding *finding)
{
    struct range shard = finding->shards[0];
    bool has_candidate = false;
    bool is_beside_owner = false;
    for (int32_t i = 0; i < check->result.members.count; i++) {
        uint64_t id = check->result.members.at[i].id;
        const struct member *member = group_member_by_id(check->slot->committed, id);
        if (member == nullptr) {
            continue;
        }
        struct standby_view view = member_view_standby(check->slot, member);
        enum standby_stage stage =
            stage_of(standby_copies_find(view.copies, shard.topic, shard.first));
        is_beside_owner |= stage == STANDBY_BESIDE_OWNER;
        if (stage == STANDBY_LOADING) {
            check_name_member(check, FINDING_NO_STANDBY, id);
            finding_set_detail(finding, "the standby has not loaded its copy");
            finding->remedy = REMEDY_STANDBY_NOT_READY;
            return;
        }
        if (view.is_capable && could_stand_by(check, member, shard)) {
            has_candidate = true;
        }
        check_step(check, member_bytes(member));
    }

    if (is_beside_owner) {
        finding_set_detail(finding,
                           "the other racks have no room for a copy, so the loss of the owner's "
                           "rack would be cold");
        finding->remedy = REMEDY_RACK_COLD;
    } else if (has_candidate) {
        finding_set_detail(finding, "the other workers have no room for more standbys");
        finding->remedy = REMEDY_STANDBYS_FULL;
    } else {
        finding_set_detail(finding, "no other member can prepare it");
    }
}

void check_standbys(struct check *check)
{
    const struct group *group = check->slot->committed;
    struct group_track *track = check->track;
    /* A classic group with this setting gets `policy_ignored`. */
    if (group->consumer == nullptr || group_policy_setting(group, GROUP_SETTING_STANDBYS, 0) == 0) {
        track->had_standbys = false;
        return;
    }

    int32_t ready_count = mark_standbys(check);
    uint64_t at = 0;
    struct topic_track *topic;
    while ((topic = sorted_array_next(&track->topics, &at)) != nullptr) {
        time_shards(check, topic, ready_count > track->ready_count);
    }
    track->ready_count = ready_count;
    track->had_standbys = true;

    struct finding *finding = &check->findings[FINDING_NO_STANDBY];
    if (finding->count > 0) {
        choose_remedy(check, finding);
    }
}
