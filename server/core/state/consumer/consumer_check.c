/* Verifies the invariants of a consumer group, and recomputes and compares its derived data. */
#include "rpc/base/ensure.h"
#include "server/core/state/consumer/consumer_edit.h"
#include "server/core/state/consumer/consumer_owners.h"
#include "server/core/state/state_size.h"

/* The derived data of struct consumer_group, as recomputed from the members. */
struct found {
    struct consumer_sizes sizes;
    uint64_t steps_hash;
    uint64_t targets_hash;
    int32_t reconciled;
    int32_t classic;
    int32_t workers;
    int32_t users; /* of patterns */
};

static void check_subscription(const struct group *group, const struct member *member)
{
    const struct consumer_member *consumer = member->consumer;
    for (int32_t i = 1; i < consumer->subscription->topics_count; i++) {
        ensure(span_compare(consumer->subscription->topics[i - 1],
                            consumer->subscription->topics[i]) < 0);
    }
    ensure(span_is_null(consumer->subscription->regex) || consumer->subscription->regex.len > 0);
    ensure(span_is_null(consumer->subscription->regex) ||
           consumer_pattern(group, consumer->subscription->regex) != NULL);
    ensure(consumer->is_classic || member->protocols->count == 0);
    ensure(span_is_null(member_assignment(member)));
}

/* The index has one owner per partition, so this fails if two members hold one (guarantee 3). */
static void check_held(const struct group *group,
                       const struct member *member,
                       struct assigned_ranges ranges)
{
    const struct consumer_group *consumer = group->consumer;
    ensure(assigned_ranges_are_ordered(ranges));
    for (; ranges.count > 0; assigned_ranges_next(&ranges)) {
        const struct assigned_range *range = ranges.at;
        ensure(range->epoch > 0 && range->epoch <= consumer->assignment_epoch);
        ensure(range->owner_epoch > 0);
        for (int32_t p = range->first; p < range->first + range->count; p++) {
            ensure(consumer_owners_find(consumer->owners, range->topic, p) == member->id);
            ensure(consumer_assigned_range(group, range->topic, p) == range);
        }
    }
}

static void check_step(const struct group *group, const struct member *member)
{
    const struct consumer_member *consumer = member->consumer;
    ensure(consumer->epoch >= 0 && consumer->epoch <= group->consumer->assignment_epoch);
    ensure(consumer->previous_epoch >= 0);
    ensure(consumer->state < CONSUMER_STATES);
    check_held(group, member, consumer_owned(member));
    check_held(group, member, consumer_revoking(member));
    const struct current_assignment *current = consumer->current;
    if (current != NULL) {
        ensure(consumer_count_ranges(member) > 0);
        ensure(current->partitions == assigned_lists_partitions(consumer_lists(member)));
        ensure(current->hash == consumer_current_hash(current));
    }
}

static void check_target(const struct consumer_target *target)
{
    if (target == NULL) {
        return;
    }
    ensure(ranges_are_ordered(target->ranges, target->count));
    ensure(target->hash == consumer_target_hash(target));
    ensure(target->epoch > 0);
}

static void check_member(const struct group *group,
                         const struct member *member,
                         struct found *found)
{
    const struct consumer_member *consumer = member->consumer;
    ensure(consumer != NULL);
    check_subscription(group, member);
    check_step(group, member);
    check_target(consumer->target);
    const struct consumer_target *target = consumer->target;
    uint64_t part = consumer_member_target_hash(group, member, target);
    ensure(target == NULL || target->epoch <= group->consumer->assignment_epoch);

    found->steps_hash += consumer_step_hash(group, member);
    found->targets_hash += part;
    found->sizes.held += state_size_of_current(consumer->current);
    found->sizes.target += state_size_of_target(target);
    if (consumer_is_reconciled(group, member)) {
        found->reconciled++;
    }
    if (consumer->is_classic) {
        found->classic++;
    }
    if (consumer_is_worker(member)) {
        found->workers++;
    }
    if (!span_is_null(consumer->subscription->regex)) {
        found->users++;
    }
}

static void check_patterns(const struct group *group, int32_t users)
{
    const struct consumer_group *consumer = group->consumer;
    uint64_t parts = 0;
    for (int32_t i = 0; i < consumer->patterns_count; i++) {
        const struct consumer_pattern *pattern = &consumer->patterns[i];
        ensure(pattern->users > 0);
        ensure(consumer_pattern(group, pattern->regex) == pattern);
        ensure(pattern->is_resolved || pattern->topics_count == 0);
        for (int32_t t = 1; t < pattern->topics_count; t++) {
            ensure(pattern->topics[t - 1] < pattern->topics[t]);
        }
        users -= pattern->users;
        parts += consumer_pattern_hash(group, pattern);
    }
    ensure(users == 0);
    ensure(parts == consumer->patterns_hash);
}

void consumer_check(const struct group *group)
{
    const struct consumer_group *consumer = group->consumer;
    struct found found = {0};
    ensure(consumer->assignment_epoch >= 1 && consumer->assignment_epoch <= group->generation);
    ensure(!group->has_assignment && !group->is_changed && group_ext(group)->leader == 0);
    ensure(group->pending_count == 0 && span_is_null(group_protocol_name(group)));
    ensure(group_has_consumer_protocol(group));

    int64_t held = 0;
    for (int32_t i = 0; i < group->members_count; i++) {
        const struct member *member = group->members[i];
        check_member(group, member, &found);
        ensure(!mixed_subscriptions_is_new(&consumer->mixed_subscriptions,
                                           member->consumer->subscription));
        held += assigned_lists_partitions(consumer_lists(member));
    }

    ensure(held == consumer_owners_count(consumer->owners));
    ensure(found.steps_hash == consumer->steps_hash);
    ensure(found.targets_hash == consumer->targets_hash);
    ensure(memcmp(&found.sizes, &consumer->sizes, sizeof found.sizes) == 0);
    ensure(found.reconciled == consumer->reconciled_count);
    ensure(found.classic == consumer->classic_count);
    ensure(found.workers == consumer->workers_count);
    check_patterns(group, found.users);
}
