#include "server/core/group/consumer/failures/ejection.h"

#include "server/core/group/consumer/consumer_runtime.h"

static bool *flags_new(const struct group *group, struct arena *arena)
{
    return arena_alloc(arena, (size_t)group->members_count * sizeof(bool));
}

/* NULL unless the shard is failing. */
static const struct member *failing_owner(const struct group_slot *slot,
                                          const struct shard_failure *shard)
{
    const struct failure_report *report = &shard->report;
    if (failures_of(slot, report->topic, report->partition) == nullptr) {
        return nullptr;
    }
    return consumer_owner(slot->committed, report->topic, report->partition);
}

static void mark_former_owners(const struct group_runtime *runtime, bool *flags)
{
    const struct group *group = runtime->slot->committed;
    uint64_t at = 0;
    for (const struct shard_failure *shard;
         (shard = sorted_array_next(&runtime->consumer->failures.shards, &at)) != nullptr;) {
        const struct member *owner = failing_owner(runtime->slot, shard);
        if (owner != nullptr && owner->id != shard->former_owners[0]) {
            continue; /* it fails on its new owner too, so the shard may be at fault */
        }
        for (int32_t i = 0; i < FAILURES_FORMER_OWNERS; i++) {
            const struct member *member = group_member_by_id(group, shard->former_owners[i]);
            if (member != nullptr) {
                flags[group_position(group, member)] = true;
            }
        }
    }
}

static bool is_over_half(const struct group *group, const bool *flags)
{
    int32_t count = 0;
    for (int32_t i = 0; i < group->members_count; i++) {
        count += flags[i];
    }
    return 2 * count > group->members_count;
}

bool *ejection_find(const struct group_runtime *runtime, struct arena *arena)
{
    const struct group *group = runtime->slot->committed;
    bool *is_ejected = flags_new(group, arena);
    mark_former_owners(runtime, is_ejected);
    if (is_over_half(group, is_ejected)) {
        return flags_new(group, arena);
    }
    return is_ejected;
}

bool *ejection_find_for_move(const struct group_runtime *runtime, struct arena *arena)
{
    const struct group *group = runtime->slot->committed;
    bool *has_failed = flags_new(group, arena);
    mark_former_owners(runtime, has_failed);
    uint64_t at = 0;
    for (const struct shard_failure *shard;
         (shard = sorted_array_next(&runtime->consumer->failures.shards, &at)) != nullptr;) {
        const struct member *owner = failing_owner(runtime->slot, shard);
        if (owner != nullptr) {
            has_failed[group_position(group, owner)] = true;
        }
    }
    if (is_over_half(group, has_failed)) {
        return flags_new(group, arena);
    }
    return ejection_find(runtime, arena);
}
