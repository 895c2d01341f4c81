#include "server/core/state/consumer/owners_change.h"

#include "rpc/base/minmax.h"
#include "server/core/state/consumer/consumer_owners.h"
#include "server/core/state/consumer/owner_epoch.h"
#include "server/core/state/state_edit.h"

/* Advances both lists to the partition. Returns the topic's next range, or NULL. */
static const struct assigned_range *seek(struct assigned_lists *lists,
                                         uint64_t topic,
                                         int32_t partition)
{
    const struct assigned_range *next = NULL;
    for (int i = 0; i < ASSIGNED_LISTS; i++) {
        struct assigned_ranges *list = &lists->of[i];
        assigned_ranges_seek(list, topic, partition);
        if (list->count == 0 || list->at->topic != topic) {
            continue;
        }
        if (next == NULL || list->at->first < next->first) {
            next = list->at;
        }
    }
    return next;
}

/* Marks as changed the partitions of [range] that [others] lacks or has with another owner epoch.
 * Advances [others], and returns the number of marked ranges. */
static size_t mark_range(struct group *group,
                         const struct assigned_range *range,
                         struct assigned_lists *others)
{
    size_t marked = 0;
    int32_t at = range->first;
    int32_t end = range->first + range->count;
    while (at < end) {
        /* A part ends where a range of [others] begins or ends. */
        const struct assigned_range *other = seek(others, range->topic, at);
        bool is_in_other = other != NULL && other->first <= at;
        int32_t part_end = end;
        if (is_in_other) {
            part_end = min(other->first + other->count, end);
        } else if (other != NULL) {
            part_end = min(other->first, end);
        }

        if (!is_in_other || other->owner_epoch != range->owner_epoch) {
            struct range part = {range->topic, at, part_end - at};
            consumer_owners_mark_changed(group->consumer->owners, part);
            marked++;
        }
        at = part_end;
    }
    return marked;
}

/* The same for all [ranges], until the list of changes overflows. */
static void mark_missing(struct group *group,
                         struct assigned_ranges ranges,
                         struct assigned_lists others)
{
    size_t marked = 0;
    for (int32_t i = 0; i < ranges.count && marked < CONSUMER_OWNERS_CHANGES_MAX; i++) {
        marked += mark_range(group, &ranges.at[i], &others);
    }
}

void owners_change_record(struct group *group,
                          struct assigned_lists old,
                          struct assigned_lists next)
{
    for (int i = 0; i < ASSIGNED_LISTS; i++) {
        mark_missing(group, old.of[i], next);
        mark_missing(group, next.of[i], old);
    }
}

void owners_change_notify(struct state *state, struct group *group)
{
    if (group->consumer == NULL) {
        return;
    }
    size_t count;
    const struct range *ranges = consumer_owners_changes(group->consumer->owners, &count);
    if (count == 0) {
        return;
    }

    group->consumer->owners_version = owner_epoch_of_batch(&state->totals);
    if (count >= CONSUMER_OWNERS_CHANGES_MAX) {
        count = 0; /* the list is incomplete, so report that any partition may have changed */
    }
    if (state->events.owners_changed != NULL) {
        state->events.owners_changed(state->events_ctx, group, ranges, count);
    }
    if (state->observer.changed != NULL) {
        state->observer.changed(state->observer.ctx, group, ranges, count);
    }
    consumer_owners_clear_changes(group->consumer->owners);
}

void owners_change_notify_all(const struct state *state, const struct group *group)
{
    if (state->observer.changed != NULL) {
        state->observer.changed(state->observer.ctx, group, NULL, 0);
    }
}
