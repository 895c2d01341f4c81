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
    for (struct assigned_ranges *list = lists->of; list < lists->of + 2; list++) {
        assigned_ranges_seek(list, topic, partition);
        if (list->count > 0 && list->at->topic == topic &&
            (next == NULL || list->at->first < next->first)) {
            next = list->at;
        }
    }
    return next;
}

/* Marks as changed the partitions of [ranges] that [others] lacks or has with another owner
 * epoch. */
static void mark_missing(struct group *group,
                         struct assigned_ranges ranges,
                         struct assigned_lists others)
{
    size_t marked = 0;
    for (; ranges.count > 0 && marked < CONSUMER_OWNERS_CHANGES_MAX;
         assigned_ranges_next(&ranges)) {
        const struct assigned_range *range = ranges.at;
        for (int32_t at = range->first, end = at + range->count; at < end;) {
            const struct assigned_range *other = seek(&others, range->topic, at);
            bool is_there = other != NULL && other->first <= at;
            int32_t upto = other == NULL ? end : other->first + (is_there ? other->count : 0);
            upto = min(upto, end);
            if (!is_there || other->owner_epoch != range->owner_epoch) {
                consumer_owners_mark_changed(group->consumer->owners,
                                             (struct range){range->topic, at, upto - at});
                marked++;
            }
            at = upto;
        }
    }
}

void owners_change_record(struct group *group,
                          struct assigned_lists old,
                          struct assigned_lists next)
{
    for (int i = 0; i < 2; i++) {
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
    count = count < CONSUMER_OWNERS_CHANGES_MAX ? count : 0;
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
