#include "tests/simulation/core/owner_record.h"

#include "rpc/base/ensure.h"
#include "server/core/state/group/owner_history.h"

static bool concerns(const struct owner_change *change, uint64_t topic, int32_t partition)
{
    return ranges_find(change->shards.at, change->shards.count, topic, partition) != nullptr;
}

static uint64_t current_epoch(const struct group *group, uint64_t topic, int32_t partition)
{
    if (group->consumer == nullptr) {
        return 0;
    }
    const struct assigned_range *range = consumer_assigned_range(group, topic, partition);
    return range == nullptr ? 0 : range->owner_epoch;
}

static void check_shard(const struct group *group, uint64_t topic, int32_t partition)
{
    const struct owner_change *later = nullptr;
    int32_t owners = 0;
    for (int32_t at = owner_history_count(group) - 1; at >= 0; at--) {
        const struct owner_change *change = owner_history_at(group, at);
        if (owners == OWNER_HISTORY_OWNERS || !concerns(change, topic, partition)) {
            continue;
        }
        if (later == nullptr) {
            ensure(change->owner_epoch == current_epoch(group, topic, partition));
        } else {
            ensure((change->owner_epoch == 0) != (later->owner_epoch == 0));
        }
        owners += change->owner_epoch != 0;
        later = change;
    }
}

void owner_record_check(const struct state *state)
{
    constexpr int32_t SAMPLES = 16; /* the newest changes of each group */
    uint64_t cursor = 0;
    const struct group_slot *slot;
    while ((slot = state_next_group(state, &cursor)) != nullptr) {
        const struct group *group = slot->committed;
        int32_t count = owner_history_count(group);
        for (int32_t at = count - 1; at >= 0 && at >= count - SAMPLES; at--) {
            struct range first = owner_history_at(group, at)->shards.at[0];
            if (state_topic_by_id(state, first.topic) != nullptr) {
                check_shard(group, first.topic, first.first);
            }
        }
    }
}
