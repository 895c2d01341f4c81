/* Finds ejected workers: shards have failed on them, and run on others. Times in this file are on
 * the loop's clock, like those of the workers' reports. */

#include "rpc/base/minmax.h"
#include "server/admin/health/check.h"
#include "server/core/view/shard_view.h"

/* A set of the group's members. */
struct member_set {
    bool *contains; /* by position in the group */
    int32_t count;
};

/* [member] may be NULL. */
static void add_member(struct member_set *set,
                       const struct group *group,
                       const struct member *member)
{
    if (member == NULL || set->contains[group_position(group, member)]) {
        return;
    }
    set->contains[group_position(group, member)] = true;
    set->count++;
}

/* Whether work has recently failed on more than half of the members. No single one is at fault
 * then. */
static bool is_outage(struct check *check)
{
    const struct group *group = check->slot->committed;
    struct member_set failed = {
        .contains = arena_alloc(&check->health->arena, (size_t)group->members_count),
    };

    uint64_t cursor = 0;
    struct failure_history_view shard;
    while (shard_view_next_history(check->slot, &cursor, &shard)) {
        if (shard_view_failure(check->slot, shard.topic, shard.partition).is_failing) {
            add_member(&failed, group, consumer_owner(group, shard.topic, shard.partition));
        }
        for (int32_t i = 0; i < SHARD_VIEW_FORMER_OWNERS; i++) {
            add_member(&failed, group, group_member_by_id(group, shard.former_owners[i]));
        }
    }
    return 2 * failed.count > group->members_count;
}

/* Whether the shard has a new owner that has had time to fail, and has not. */
static bool is_cured_by_move(const struct check *check, const struct failure_history_view *shard)
{
    const struct assigned_range *range =
        consumer_assigned_range(check->slot->committed, shard->topic, shard->partition);
    bool has_moved = range != NULL && range->owner_epoch != shard->owner_epoch;
    if (!has_moved) {
        return false;
    }

    /* The move was not the cure if the shard had recovered before it, or an outage has ended. */
    bool had_recovered = shard->error.len == 0;
    bool failed_in_outage = shard->failed_ms <= check->track->outage_ms;
    if (had_recovered || failed_in_outage) {
        return false;
    }

    int64_t quiet_ms = check->track->checked_ms - shard->reported_ms;
    return quiet_ms >= max(check->brief_ms / 4, 2 * shard->interval_ms);
}

/* The present member that is to blame for the shard's failures, or NULL. */
static const struct member *find_ejected(const struct check *check,
                                         const struct failure_history_view *shard)
{
    const struct group *group = check->slot->committed;
    const struct member *member = group_member_by_id(group, shard->former_owners[0]);
    if (member == NULL || member->consumer->is_away) {
        return NULL;
    }
    if (!is_cured_by_move(check, shard)) {
        return NULL;
    }
    if (member == consumer_owner(group, shard->topic, shard->partition)) {
        return NULL; /* the shard has returned to it, and works */
    }

    /* A shard that has failed on several workers does not count against one that has work. */
    bool has_failed_elsewhere = shard->former_owners[1] != 0;
    if (has_failed_elsewhere && consumer_target_of(member).count > 0) {
        return NULL;
    }
    return member;
}

void check_ejected(struct check *check)
{
    if (check->slot->committed->consumer == NULL || check->slot->runtime == NULL) {
        return;
    }
    size_t history_bytes = shard_view_history_bytes(check->slot);
    if (history_bytes > 0 && is_outage(check)) {
        check->track->outage_ms = check->track->checked_ms;
    }

    struct finding *finding = &check->findings[FINDING_EJECTED];
    uint64_t cursor = 0;
    struct failure_history_view shard;
    while (shard_view_next_history(check->slot, &cursor, &shard)) {
        const struct member *member = find_ejected(check, &shard);
        if (member == NULL) {
            continue;
        }
        check_name_shard(check, FINDING_EJECTED, shard.topic, shard.partition);
        check_name_member(check, FINDING_EJECTED, member->id);
        if (finding->count == 0) {
            finding_set_text(finding, shard.error);
        }
        finding->count++;
    }
    check_step(check, history_bytes);
}
