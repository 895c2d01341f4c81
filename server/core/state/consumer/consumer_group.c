#include "server/core/state/consumer/consumer_group.h"

#include "rpc/kafka/errors.h"
#include "server/core/containers/ids.h"
#include "server/core/state/consumer/consumer_owners.h"
#include "server/core/state/group/group.h"
#include "server/core/state/state.h"
#include "server/core/state/topic/topic.h"

struct assigned_lists consumer_lists(const struct member *member)
{
    const struct current_assignment *current = member->consumer->current;
    if (current == NULL) {
        return (struct assigned_lists){0};
    }
    return (struct assigned_lists){
        {{current->ranges, current->owned_count},
         {current->ranges + current->owned_count, current->revoking_count}}};
}

int32_t consumer_count_ranges(const struct member *member)
{
    const struct current_assignment *current = member->consumer->current;
    return current == NULL ? 0 : current->owned_count + current->revoking_count;
}

struct assigned_ranges consumer_owned(const struct member *member)
{
    return consumer_lists(member).of[ASSIGNED_OWNED];
}

struct assigned_ranges consumer_revoking(const struct member *member)
{
    return consumer_lists(member).of[ASSIGNED_REVOKING];
}

struct range_set consumer_held(const struct member *member, struct arena *arena)
{
    struct range_set owned = range_set_of_assigned(arena, consumer_owned(member));
    struct range_set revoking = range_set_of_assigned(arena, consumer_revoking(member));
    return range_set_or(arena, &owned, &revoking);
}

struct ranges consumer_target_of(const struct member *member)
{
    const struct consumer_target *target = member->consumer->target;
    if (target == NULL) {
        return (struct ranges){0};
    }
    return (struct ranges){target->ranges, target->count};
}

struct ranges consumer_former_of(const struct member *member)
{
    const struct consumer_target *target = member->consumer->target;
    if (target == NULL) {
        return (struct ranges){0};
    }
    return (struct ranges){target->ranges + target->count, target->former_count};
}

int64_t consumer_partitions_of(const struct member *member)
{
    const struct consumer_target *target = member->consumer->target;
    const struct current_assignment *current = member->consumer->current;
    int64_t in_target = target == NULL ? 0 : target->partitions;
    int64_t held = current == NULL ? 0 : current->partitions;
    return in_target + held;
}

bool consumer_is_fenced(const struct member *member)
{
    return member->consumer != NULL && member->consumer->state == CONSUMER_FENCED;
}

static bool owns_target(const struct member *member)
{
    struct assigned_ranges owned = consumer_owned(member);
    struct ranges target = consumer_target_of(member);
    bool has_as_many =
        assigned_ranges_partitions(owned) == ranges_partitions(target.at, target.count);
    return has_as_many && assigned_ranges_cover(owned, target);
}

bool consumer_is_reconciled(const struct group *group, const struct member *member)
{
    const struct consumer_member *consumer = member->consumer;
    if (consumer->state != CONSUMER_STABLE || consumer->is_away) {
        return false;
    }
    if (consumer->worker != NULL) {
        int32_t target_epoch = consumer->target == NULL ? 1 : consumer->target->epoch;
        return consumer->epoch >= target_epoch;
    }
    if (consumer->epoch >= group->consumer->assignment_epoch) {
        return true;
    }
    /* At epoch 0, the client has no generation yet that it could keep. */
    bool may_keep_epoch =
        consumer->is_classic && consumer->epoch > 0 && group->consumer->keeps_classic_epochs;
    return may_keep_epoch && owns_target(member);
}

bool consumer_is_worker(const struct member *member)
{
    return member->consumer != NULL && member->consumer->worker != NULL;
}

bool consumer_is_leaving_worker(const struct member *member)
{
    return consumer_is_worker(member) && member->consumer->subscription->topics_count == 0;
}

const struct consumer_worker *consumer_worker_of(const struct member *member)
{
    static const struct consumer_worker none;
    return member->consumer->worker == NULL ? &none : member->consumer->worker;
}

bool consumer_subscribes_by_name(const struct member *member, struct span name)
{
    const struct consumer_member *consumer = member->consumer;
    int32_t low = 0;
    int32_t high = consumer->subscription->topics_count;
    while (low < high) {
        int32_t middle = low + (high - low) / 2;
        int order = span_compare(consumer->subscription->topics[middle], name);
        if (order == 0) {
            return true;
        }
        if (order < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return false;
}

bool consumer_subscribes(const struct group *group,
                         const struct member *member,
                         const struct topic *topic)
{
    const struct consumer_member *consumer = member->consumer;
    if (consumer_subscribes_by_name(member, topic->name)) {
        return true;
    }
    if (span_is_null(consumer->subscription->regex)) {
        return false;
    }
    const struct consumer_pattern *pattern = consumer_pattern(group, consumer->subscription->regex);
    return pattern != NULL && ids_find(pattern->topics, pattern->topics_count, topic->id) >= 0;
}

const struct member *consumer_owner(const struct group *group, uint64_t topic, int32_t partition)
{
    uint64_t id = consumer_owners_find(group->consumer->owners, topic, partition);
    if (id == 0) {
        return NULL;
    }
    return group_member_by_id(group, id);
}

const struct assigned_range *consumer_assigned_range(const struct group *group,
                                                     uint64_t topic,
                                                     int32_t partition)
{
    const struct member *member = consumer_owner(group, topic, partition);
    if (member == NULL) {
        return NULL;
    }
    return consumer_held_range(member, topic, partition);
}

const struct assigned_range *consumer_held_range(const struct member *member,
                                                 uint64_t topic,
                                                 int32_t partition)
{
    struct assigned_ranges owned = consumer_owned(member);
    struct assigned_ranges revoking = consumer_revoking(member);
    const struct assigned_range *range = assigned_ranges_find(owned, topic, partition);
    if (range != NULL) {
        return range;
    }
    return assigned_ranges_find(revoking, topic, partition);
}

struct range_set consumer_subscribed(const struct state *state,
                                     const struct group *group,
                                     const struct member *member,
                                     struct ranges ranges,
                                     struct arena *arena)
{
    struct range_set set = range_set_new(arena, ranges.count);
    size_t cursor = 0;
    int32_t end = 0; /* of the current topic's partitions; 0 if none of them is wanted */
    for (int32_t i = 0; i < ranges.count; i++) {
        struct range range = ranges.at[i];
        if (i == 0 || ranges.at[i - 1].topic != range.topic) {
            const struct topic *topic = state_topic_in_order(state, range.topic, &cursor);
            bool is_subscribed = topic != NULL && consumer_subscribes(group, member, topic);
            end = is_subscribed ? topic->partitions_count : 0;
        }
        if (ranges_end_of(range) > end) {
            range.count = end - range.first; /* if nothing is left, the range is ignored */
        }
        range_set_push(&set, arena, range);
    }
    return set;
}

enum consumer_phase consumer_phase(const struct group *group)
{
    const struct consumer_group *consumer = group->consumer;
    if (group->members_count == 0) {
        return CONSUMER_EMPTY;
    }
    if (group->generation > consumer->assignment_epoch) {
        return CONSUMER_ASSIGNING;
    }
    return consumer->reconciled_count < group->members_count ? CONSUMER_RECONCILING
                                                             : CONSUMER_RECONCILED;
}

bool consumer_may_commit(const struct group *group,
                         const struct member *member,
                         int64_t epoch,
                         uint64_t topic,
                         int32_t partition)
{
    uint64_t owner = consumer_owners_find(group->consumer->owners, topic, partition);
    if (epoch == member->consumer->epoch) {
        return owner == 0 || owner == member->id;
    }
    if (epoch > member->consumer->epoch || owner != member->id) {
        return false;
    }

    /* The member's epoch may have risen while the commit was in flight. That is harmless if no
     * other member has had the partition since. */
    const struct assigned_range *range = consumer_assigned_range(group, topic, partition);
    return range != NULL && range->epoch <= epoch;
}
