#include "server/core/state/snapshot/consumer_rows.h"

#include "server/core/state/consumer/consumer_edit.h"

struct snapshot_consumer_group consumer_group_row(const struct consumer_group *consumer)
{
    return (struct snapshot_consumer_group){
        .assignment_epoch = consumer->assignment_epoch,
        .assignor = consumer->assignor,
        .topics_version = consumer->topics_version,
        .pending_cause = consumer->pending_cause,
        .owners_version = consumer->owners_version,
        .classic_topics_version = consumer->classic_topics_version,
        .keeps_classic_epochs = consumer->keeps_classic_epochs,
    };
}

struct snapshot_pattern consumer_pattern_row(const struct consumer_pattern *pattern)
{
    return (struct snapshot_pattern){
        .regex = pattern->regex,
        .is_resolved = pattern->is_resolved,
        .topics_version = pattern->topics_version,
        .topics = (uint64_t *)(uintptr_t)pattern->topics,
        .topics_count = pattern->topics_count,
    };
}

static struct snapshot_assigned_range *held_rows(struct assigned_ranges ranges, struct arena *arena)
{
    struct snapshot_assigned_range *rows = arena_alloc(arena, (size_t)ranges.count * sizeof *rows);
    for (int32_t i = 0; i < ranges.count; i++) {
        const struct assigned_range *range = &ranges.at[i];
        rows[i] = (struct snapshot_assigned_range){
            .topic = range->topic,
            .first = (uint64_t)range->first,
            .count = (uint64_t)range->count,
            .epoch = (uint64_t)range->epoch,
            .owner_epoch = range->owner_epoch,
        };
    }
    return rows;
}

struct snapshot_consumer_member consumer_member_row(const struct member *member,
                                                    struct arena *arena)
{
    const struct consumer_member *consumer = member->consumer;
    const struct consumer_worker *worker = consumer_worker_of(member);
    struct ranges target = consumer_target_of(member);
    struct ranges former = consumer_former_of(member);
    struct assigned_ranges owned = consumer_owned(member);
    struct assigned_ranges revoking = consumer_revoking(member);
    return (struct snapshot_consumer_member){
        .is_classic = consumer->is_classic,
        .rack_id = consumer->subscription->rack_id,
        .labels = consumer->subscription->labels,
        .regex = consumer->subscription->regex,
        .server_assignor = consumer->subscription->server_assignor,
        .topics = consumer->subscription->topics,
        .topics_count = consumer->subscription->topics_count,
        .epoch = consumer->epoch,
        .previous_epoch = consumer->previous_epoch,
        .state = (int8_t)consumer->state,
        .is_away = consumer->is_away,
        .owned = held_rows(owned, arena),
        .owned_count = owned.count,
        .revoking = held_rows(revoking, arena),
        .revoking_count = revoking.count,
        .target_epoch = consumer->target == NULL ? 0 : consumer->target->epoch,
        .target = ranges_write(arena, target.at, target.count),
        .target_count = target.count,
        .former = ranges_write(arena, former.at, former.count),
        .former_count = former.count,
        .is_worker = consumer->worker != NULL,
        .capacity = worker->capacity,
        .address = worker->address,
        .user = worker->user,
        .process = worker->process,
        .is_replaced = worker->is_replaced,
        .starts_latest = worker->starts_latest,
        .first_version = worker->first_version,
        .version = worker->version,
        .back_ms = worker->back_ms,
        .prepare_ms = worker->prepare_ms,
        .fence_cause = consumer->fence_cause,
        .former_name = consumer->former_name,
    };
}
