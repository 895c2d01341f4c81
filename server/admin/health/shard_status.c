#include "server/admin/health/shard_status.h"

#include "server/admin/health/check.h"
#include "server/core/state/group/group_policy.h"
#include "server/core/state/topic/lineage.h"
#include "server/core/view/shard_view.h"

enum shard_status shard_status_of(const struct health *health,
                                  const struct group_slot *slot,
                                  const struct topic *topic,
                                  int32_t partition,
                                  const struct member *owner)
{
    const struct group *group = slot->committed;
    if (owner == NULL && lineage_is_withheld(group, topic, partition)) {
        return SHARD_STATUS_INACTIVE;
    }

    bool is_server_assigned = owner != NULL && owner->consumer != NULL;
    if (is_server_assigned &&
        assigned_ranges_find(consumer_revoking(owner), topic->id, partition) != NULL) {
        return SHARD_STATUS_MOVING;
    }

    /* A pause or a back-off explains why there is no owner, so these come first. */
    if (group_policy_pause(group, topic->id, partition) != NULL) {
        return SHARD_STATUS_PAUSED;
    }
    if (shard_view_strikes(slot, topic->id, partition).is_backing_off) {
        return SHARD_STATUS_BACKING_OFF;
    }
    if (shard_view_failure(slot, topic->id, partition).is_failing) {
        return SHARD_STATUS_FAILING;
    }

    bool is_away = is_server_assigned && owner->consumer->is_away;
    if (owner == NULL || is_away) {
        return SHARD_STATUS_UNOWNED;
    }

    /* A stall is either inferred by check_progress.c, or reported by the worker. */
    const struct shard_track *track = check_track_of(health, group->id, topic->id, partition);
    bool is_inferred = track != NULL && track->is_stalled;
    if (is_inferred || shard_view_stall(slot, topic->id, partition).is_stalled) {
        return SHARD_STATUS_STALLED;
    }
    return SHARD_STATUS_RUNNING;
}

const char *shard_status_name(enum shard_status status)
{
    static const char *const names[SHARD_STATUSES] = {
        "inactive", "running", "moving", "paused", "unowned", "stalled", "backing_off", "failing"};
    return names[status];
}
