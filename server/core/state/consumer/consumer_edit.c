/* Modifies, copies and drops consumer groups and their members. */
#include "server/core/state/consumer/consumer_edit.h"

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "server/core/containers/ids.h"
#include "server/core/limits.h"
#include "server/core/state/consumer/consumer_owners.h"
#include "server/core/state/consumer/owners_change.h"
#include "server/core/state/group/owner_history.h"
#include "server/core/state/state_size.h"

/* ---- Accounting ---- */

/* Adds the member to the group's sums and counts, or subtracts it ([sign] -1). */
static void account(struct group *group, const struct member *member, int32_t sign)
{
    struct consumer_group *consumer = group->consumer;
    uint64_t times = (uint64_t)(int64_t)sign;
    uint64_t target = consumer_member_target_hash(group, member, member->consumer->target);
    int64_t size = state_size_of_target(member->consumer->target);
    consumer->sizes.held += sign * state_size_of_current(member->consumer->current);
    consumer->sizes.target += sign * size;
    consumer->steps_hash += times * consumer_step_hash(group, member);
    consumer->targets_hash += times * target;
    if (consumer_is_reconciled(group, member)) {
        consumer->reconciled_count += sign;
    }
    if (member->consumer->is_classic) {
        consumer->classic_count += sign;
    }
    if (consumer_is_worker(member)) {
        consumer->workers_count += sign;
    }
}

/* ---- Current assignments ---- */

/* Returns an assignment with room for [lists], to be filled in and hashed. NULL: they are empty. */
static struct current_assignment *allocate_current(const struct cow *cow,
                                                   struct assigned_lists lists,
                                                   int32_t owned_count)
{
    int32_t count = assigned_lists_count(lists);
    if (count == 0) {
        return NULL;
    }
    struct current_assignment *current =
        memory_alloc(sizeof *current + (size_t)count * sizeof *current->ranges);
    *current = (struct current_assignment){
        .owned_count = owned_count,
        .revoking_count = count - owned_count,
        .cow_epoch = cow->current,
        .partitions = (int32_t)assigned_lists_partitions(lists),
    };
    return current;
}

/* Copies the lists. NULL: they are empty. */
static const struct current_assignment *new_current(const struct cow *cow,
                                                    struct assigned_lists lists)
{
    struct assigned_ranges owned = lists.of[ASSIGNED_OWNED];
    struct assigned_ranges revoking = lists.of[ASSIGNED_REVOKING];
    struct current_assignment *current = allocate_current(cow, lists, owned.count);
    if (current == NULL) {
        return NULL;
    }
    for (int32_t i = 0; i < owned.count; i++) {
        current->ranges[i] = owned.at[i];
    }
    for (int32_t i = 0; i < revoking.count; i++) {
        current->ranges[owned.count + i] = revoking.at[i];
    }
    current->hash = consumer_current_hash(current);
    return current;
}

/* The same, but the partitions of both lists become revoking. */
static const struct current_assignment *new_revoking(const struct cow *cow,
                                                     struct assigned_lists lists)
{
    struct current_assignment *current = allocate_current(cow, lists, 0);
    if (current == NULL) {
        return NULL;
    }
    assigned_ranges_merge(lists.of[ASSIGNED_OWNED], lists.of[ASSIGNED_REVOKING], current->ranges);
    current->hash = consumer_current_hash(current);
    return current;
}

static void drop_current(struct cow *cow, const struct current_assignment *current)
{
    if (current != NULL) {
        cow_drop(cow, (void *)(uintptr_t)current, current->cow_epoch);
    }
}

/* Updates the index of owners. [from] and [to] are member.id, or 0 for no owner. */
static void move_owners(struct group *group,
                        struct assigned_lists lists,
                        uint64_t from,
                        uint64_t to)
{
    if (from == to) {
        return;
    }
    for (int list = 0; list < ASSIGNED_LISTS; list++) {
        for (int32_t i = 0; i < lists.of[list].count; i++) {
            consumer_owners_move(group->consumer->owners, &lists.of[list].at[i], from, to);
        }
    }
}

/* Whether either list has the same partitions as one range with the same owner epoch. For ascending
 * lookups: it advances [lists]. */
static bool seek_same(struct assigned_lists *lists, const struct assigned_range *range)
{
    for (int list = 0; list < ASSIGNED_LISTS; list++) {
        const struct assigned_range *other =
            assigned_ranges_seek(&lists->of[list], range->topic, range->first);
        if (other == NULL) {
            continue;
        }
        bool has_same_partitions = other->first == range->first && other->count == range->count;
        if (has_same_partitions && other->owner_epoch == range->owner_epoch) {
            return true;
        }
    }
    return false;
}

/* The ranges that do not occur identically in [others]. */
static struct assigned_ranges difference(struct assigned_ranges ranges,
                                         struct assigned_lists others,
                                         struct arena *arena)
{
    if (ranges.count == 0 || assigned_lists_count(others) == 0) {
        return ranges;
    }
    struct assigned_range *rest = arena_alloc_raw(arena, (size_t)ranges.count * sizeof *rest);
    int32_t count = 0;
    for (; ranges.count > 0; assigned_ranges_next(&ranges)) {
        const struct assigned_range *range = ranges.at;
        if (!seek_same(&others, range)) {
            rest[count++] = *range;
        }
    }
    return (struct assigned_ranges){.at = rest, .count = count};
}

static struct assigned_lists lists_of(const struct consumer_step *step)
{
    return (struct assigned_lists){{{.at = step->owned, .count = step->owned_count},
                                    {.at = step->revoking, .count = step->revoking_count}}};
}

void consumer_step_compare(struct consumer_step *step,
                           const struct member *member,
                           struct arena *arena)
{
    struct assigned_lists had = consumer_lists(member);
    struct assigned_lists has = lists_of(step);
    for (int i = 0; i < ASSIGNED_LISTS; i++) {
        step->removed.of[i] = difference(had.of[i], has, arena);
        step->added.of[i] = difference(has.of[i], had, arena);
    }
}

static void drop_target(struct cow *cow, const struct consumer_target *target)
{
    if (target != NULL) {
        cow_drop(cow, (void *)(uintptr_t)target, target->cow_epoch);
    }
}

/* Drops the member's current and target assignments. */
static void drop_parts(struct cow *cow, const struct member *member)
{
    drop_current(cow, member->consumer->current);
    drop_target(cow, member->consumer->target);
}

/* ---- Members ---- */

/* Returns a writable member: [member] itself, or its replacement if it is frozen. */
static struct member *edit_member(struct cow *cow, struct group *group, const struct member *member)
{
    if (!cow_is_frozen(cow, member->cow_epoch)) {
        return (struct member *)(uintptr_t)member;
    }
    struct member *copy = member_clone(cow, member);
    group_replace_member(cow, group, member, copy);
    return copy;
}

/* Counts the member as a user of its regex, and of its combination of a regex and names. */
static void retain_subscription(struct cow *cow, struct group *group, const struct member *member)
{
    const struct consumer_subscription *subscription = member->consumer->subscription;
    consumer_retain_pattern(cow, group, subscription->regex);
    mixed_subscriptions_retain(&group->consumer->mixed_subscriptions, subscription);
}

static void release_subscription(struct cow *cow, struct group *group, const struct member *member)
{
    const struct consumer_subscription *subscription = member->consumer->subscription;
    consumer_release_pattern(cow, group, subscription->regex);
    mixed_subscriptions_release(&group->consumer->mixed_subscriptions, subscription);
}

void consumer_add_member(struct cow *cow, struct group *group, struct member *member)
{
    group_add_member(group, member);
    retain_subscription(cow, group, member);
    ensure(member->consumer->current == NULL);
    account(group, member, 1);
}

static void keep_step(struct consumer_member *next, const struct consumer_member *old)
{
    next->current = old->current;
    next->epoch = old->epoch;
    next->previous_epoch = old->previous_epoch;
    next->state = old->state;
    next->is_away = old->is_away;
    next->worker = old->worker;
}

void consumer_replace_member(struct cow *cow,
                             struct group *group,
                             const struct member *old,
                             const struct member_state *fields,
                             bool is_rejoin)
{
    const struct current_assignment *held = old->consumer->current;
    bool is_same = span_equal(fields->member_id, old->member_id);
    bool keeps_ids = is_same && span_equal(fields->instance_id, old->instance_id);
    if (is_rejoin || !keeps_ids) {
        /* To an observer, all its partitions change their owner. */
        owners_change_record(group, consumer_lists(old), (struct assigned_lists){0});
    }
    account(group, old, -1);

    struct consumer_member next = *fields->consumer;
    next.target = old->consumer->target;
    if (!is_rejoin) {
        keep_step(&next, old->consumer);
    } else if (is_same) {
        /* The join may be a delayed duplicate from a client that still uses the partitions, so they
         * must not become free yet: R13 (lost responses). */
        next.current = new_revoking(cow, consumer_lists(old));
    }
    uint64_t next_owner = next.current == NULL ? 0 : fields->id;
    move_owners(group, consumer_lists(old), old->id, next_owner);

    struct member_state whole = *fields;
    whole.consumer = &next;
    whole.place = old->place;
    struct member *member = member_new(cow, group, &whole);

    /* In the other order, an unchanged regex could lose its last user, and with it its matches. */
    retain_subscription(cow, group, member);
    release_subscription(cow, group, old);

    group_replace_member(cow, group, old, member);
    account(group, member, 1);
    if (is_rejoin) {
        drop_current(cow, held); /* without a rejoin, the new member has taken it over */
    }
}

void consumer_fence_member(struct state *state,
                           struct group *group,
                           const struct member *old,
                           bool is_replaced,
                           int8_t cause)
{
    struct member_state fields = member_state_of(old);
    fields.instance_id = SPAN_NULL;
    fields.protocols_count = 0;
    struct consumer_worker worker = *consumer_worker_of(old);
    if (is_replaced) {
        worker.is_replaced = true;
    }
    static const struct consumer_subscription nothing;
    struct consumer_member consumer = {.subscription = &nothing,
                                       .worker = consumer_is_worker(old) ? &worker : NULL,
                                       .state = CONSUMER_FENCED};
    if (owner_history_is_recording(state, group) && owner_cause_is_known(cause)) {
        consumer.fence_cause = cause;
        consumer.former_name =
            consumer_is_fenced(old) ? old->consumer->former_name : old->instance_id;
    }
    fields.consumer = &consumer;

    /* A rejoin under the same member id resets the epoch, and makes all partitions revoking. */
    const bool is_rejoin = true;
    consumer_replace_member(&state->cow, group, old, &fields, is_rejoin);
}

int32_t consumer_remove_members(struct cow *cow,
                                struct group *group,
                                const uint64_t *ids,
                                int32_t count)
{
    if (count == 0) {
        return 0;
    }

    /* Sorting removes duplicates, which would be subtracted and dropped twice. */
    uint64_t *sorted = memory_copy(ids, (size_t)count * sizeof *sorted);
    count = ids_sort(sorted, count);
    for (int32_t i = 0; i < count; i++) {
        const struct member *member = group_member_by_id(group, sorted[i]);
        if (member == NULL) {
            continue;
        }
        owners_change_record(group, consumer_lists(member), (struct assigned_lists){0});
        account(group, member, -1);
        move_owners(group, consumer_lists(member), member->id, 0);
        release_subscription(cow, group, member);
        drop_parts(cow, member);
    }

    int32_t removed = group_remove_members(cow, group, sorted, count);
    free(sorted);
    return removed;
}

void consumer_step_member(struct cow *cow,
                          struct group *group,
                          const struct member *member,
                          const struct consumer_step *step)
{
    struct member *edited = edit_member(cow, group, member);
    const struct current_assignment *old = edited->consumer->current;
    account(group, edited, -1);

    edited->consumer->epoch = step->epoch;
    edited->consumer->previous_epoch = step->previous_epoch;
    edited->consumer->state = step->state;
    edited->consumer->is_away = step->is_away;
    struct consumer_worker *worker = edited->consumer->worker;
    if (worker != NULL) {
        if (worker->first_version == 0) {
            worker->first_version = step->version;
        }
        worker->version = step->version;
        worker->back_ms = step->back_ms;
    }
    edited->consumer->current = new_current(cow, lists_of(step));

    /* Removals come first, since an added range may overlap a removed one. */
    owners_change_record(group, step->removed, step->added);
    move_owners(group, step->removed, edited->id, 0);
    move_owners(group, step->added, 0, edited->id);

    account(group, edited, 1);
    drop_current(cow, old); /* last, since the step's lists may borrow from it */
}

/* ---- Targets ---- */

void consumer_set_target(struct cow *cow,
                         struct group *group,
                         const struct member *member,
                         int32_t epoch,
                         struct ranges ranges,
                         struct ranges former)
{
    int32_t count = ranges.count + former.count;
    struct consumer_target *target =
        memory_alloc(sizeof *target + (size_t)count * sizeof *ranges.at);
    *target = (struct consumer_target){
        .epoch = epoch,
        .count = ranges.count,
        .cow_epoch = cow->current,
        .partitions = (uint32_t)ranges_partitions(ranges.at, ranges.count),
        .former_count = former.count,
    };
    for (int32_t i = 0; i < ranges.count; i++) {
        target->ranges[i] = ranges.at[i];
    }
    for (int32_t i = 0; i < former.count; i++) {
        target->ranges[ranges.count + i] = former.at[i];
    }
    target->hash = consumer_target_hash(target);

    struct member *edited = edit_member(cow, group, member);
    account(group, edited, -1);
    drop_target(cow, edited->consumer->target);
    edited->consumer->target = target;
    account(group, edited, 1);
}

void consumer_set_assignment_epoch(struct group *group, int32_t epoch)
{
    struct consumer_group *consumer = group->consumer;
    consumer->assignment_epoch = epoch;
    consumer->reconciled_count = 0;
    for (int32_t i = 0; i < group->members_count; i++) {
        if (consumer_is_reconciled(group, group->members[i])) {
            consumer->reconciled_count++;
        }
    }
}

/* ---- The group ---- */

void consumer_begin(struct cow *cow, struct group *group, int32_t epoch)
{
    ensure(group->consumer == NULL && group->members_count == 0);
    struct consumer_group *consumer = memory_new(sizeof *consumer);
    consumer->assignment_epoch = epoch;
    consumer->assignor = blob_span(blob_new(cow, SPAN_EMPTY));
    consumer->owners = consumer_owners_new();
    group->consumer = consumer;
    group->generation = epoch;
}

struct consumer_group *consumer_copy(const struct consumer_group *consumer)
{
    struct consumer_group *copy = memory_copy(consumer, sizeof *consumer);
    copy->patterns =
        memory_copy_array(consumer->patterns, consumer->patterns_count, sizeof *consumer->patterns);
    return copy;
}

void consumer_drop_version(struct cow *cow, struct consumer_group *consumer, uint32_t cow_epoch)
{
    cow_drop(cow, consumer->patterns, cow_epoch);
    cow_drop(cow, consumer, cow_epoch);
}

void consumer_drop(struct cow *cow, const struct group *group)
{
    /* Freeing the assignments of a large group at once would stall the event loop. */
    cow->is_deferring = group->members_count > LIMIT_SCAN_BATCH;
    for (int32_t i = 0; i < group->members_count; i++) {
        drop_parts(cow, group->members[i]);
    }
    cow->is_deferring = false;

    const struct consumer_group *consumer = group->consumer;
    consumer_drop_patterns(cow, consumer);
    blob_drop(cow, blob_of(consumer->assignor));
    consumer_owners_free(consumer->owners);
    mixed_subscriptions_close(&group->consumer->mixed_subscriptions);
}
