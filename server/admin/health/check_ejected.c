/* Finds ejected workers: shards have failed on them, and run on others. */

#include "rpc/base/minmax.h"
#include "server/admin/health/check.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/consumer/failures/failures.h"

/* Whether work has recently failed on more than half of the members. */
static bool is_outage(struct check *check, const struct sorted_array *shards)
{
    const struct group *group = check->slot->committed;
    bool *has_failed = arena_alloc(&check->health->arena, (size_t)group->members_count);
    int32_t count = 0;
    uint64_t at = 0;
    for (const struct shard_failure *shard; (shard = sorted_array_next(shards, &at)) != NULL;) {
        const struct failure_report *report = &shard->report;
        bool is_failing = failures_of(check->slot, report->topic, report->partition) != NULL;
        for (int32_t i = is_failing ? -1 : 0; i < FAILURES_FORMER_OWNERS; i++) {
            const struct member *member =
                i < 0 ? consumer_owner(group, report->topic, report->partition)
                      : group_member_by_id(group, shard->former_owners[i]);
            if (member != NULL && !has_failed[group_position(group, member)]) {
                has_failed[group_position(group, member)] = true;
                count++;
            }
        }
    }
    return 2 * count > group->members_count;
}

/* Whether the shard's new owner has had time to fail, and has not. A recovery erases the error. */
static bool is_cured_by_move(const struct check *check, const struct shard_failure *shard)
{
    const struct failure_report *report = &shard->report;
    const struct assigned_range *range =
        consumer_assigned_range(check->slot->committed, report->topic, report->partition);
    return range != NULL && range->owner_epoch != report->owner_epoch && report->error.len > 0 &&
           shard->failed_ms > check->track->outage_ms &&
           check->track->checked_ms - shard->reported_ms >=
               max(check->brief_ms / 4, 2 * shard->interval_ms);
}

void check_ejected(struct check *check)
{
    const struct group *group = check->slot->committed;
    const struct group_runtime *runtime = check->slot->runtime;
    if (group->consumer == NULL || runtime == NULL || runtime->consumer == NULL) {
        return;
    }
    const struct sorted_array *shards = &runtime->consumer->failures.shards;
    if (shards->count > 0 && is_outage(check, shards)) {
        check->track->outage_ms = check->track->checked_ms;
    }
    struct finding *finding = &check->findings[FINDING_EJECTED];
    uint64_t at = 0;
    for (const struct shard_failure *shard; (shard = sorted_array_next(shards, &at)) != NULL;) {
        const struct failure_report *report = &shard->report;
        const struct member *member = group_member_by_id(group, shard->former_owners[0]);
        if (member == NULL || member->consumer->is_away || !is_cured_by_move(check, shard) ||
            member == consumer_owner(group, report->topic, report->partition)) {
            continue;
        }
        /* A shard that has failed on several workers does not count against one that has work. */
        if (shard->former_owners[1] == 0 || consumer_target_of(member).count == 0) {
            finding_add_shard(finding, report->topic, report->partition);
            finding_add_member(finding, member->id);
            finding_set_detail(finding->count++ == 0 ? finding : NULL, "%.*s",
                               (int)report->error.len, (const char *)report->error.data);
        }
    }
    check_step(check, shards->count * sizeof(struct shard_failure));
}
