#include "server/admin/health/shard_status.h"

#include "server/admin/health/check.h"
#include "server/core/group/consumer/failures/failures.h"
#include "server/core/group/consumer/failures/strikes.h"
#include "server/core/state/group/group_policy.h"
#include "server/core/state/topic/lineage.h"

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
    if (owner != NULL && owner->consumer != NULL &&
        assigned_ranges_find(consumer_revoking(owner), topic->id, partition) != NULL) {
        return SHARD_STATUS_MOVING;
    }
    if (group_policy_pause(group, topic->id, partition) != NULL) {
        return SHARD_STATUS_PAUSED;
    }
    if (strikes_of(slot, topic->id, partition).is_backing_off) {
        return SHARD_STATUS_BACKING_OFF;
    }
    if (failures_of(slot, topic->id, partition) != NULL) {
        return SHARD_STATUS_FAILING;
    }
    if (owner == NULL || (owner->consumer != NULL && owner->consumer->is_away)) {
        return SHARD_STATUS_UNOWNED;
    }
    const struct shard_track *track = check_track_of(health, group->id, topic->id, partition);
    bool is_stalled = (track != NULL && track->is_stalled) ||
                      failures_stall_of(slot, topic->id, partition) != NULL;
    return is_stalled ? SHARD_STATUS_STALLED : SHARD_STATUS_RUNNING;
}

const char *shard_status_name(enum shard_status status)
{
    static const char *const names[SHARD_STATUSES] = {
        "inactive", "running", "moving", "paused", "unowned", "stalled", "backing_off", "failing"};
    return names[status];
}
