/* Applies a new target assignment: R14 (computed results). */
#include <string.h>

#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/state/apply/apply_consumer.h"
#include "server/core/state/apply/rebalance_tracker.h"
#include "server/core/state/records/feature_level.h"

struct targets {
    const struct record_member_target *at;
    int32_t count;
    struct range **ranges, **former; /* per target, in the arena */
};

/* Decodes the targets. Sets the error and returns false for an unknown member or invalid ranges. */
static bool read_targets(struct apply *apply, const struct group *group, struct targets *targets)
{
    struct arena *arena = &apply->state->arena;
    targets->ranges = arena_alloc(arena, (size_t)targets->count * sizeof(struct range *));
    targets->former = arena_alloc(arena, (size_t)targets->count * sizeof(struct range *));
    for (int32_t i = 0; i < targets->count; i++) {
        const struct record_member_target *target = &targets->at[i];
        /* A static member can be replaced without a new group epoch, so the epoch alone does not
         * show that the target is current. */
        if (group_member_by_id(group, target->member) == NULL) {
            apply->result.error = KAFKA_REBALANCE_IN_PROGRESS;
            return false;
        }
        targets->ranges[i] = apply_consumer_ranges(apply, target->ranges, target->ranges_count);
        targets->former[i] = apply_consumer_ranges(apply, target->former, target->former_count);
        if (targets->ranges[i] == NULL || targets->former[i] == NULL) {
            return false;
        }
    }
    return true;
}

static void set_targets(struct apply *apply,
                        struct group *group,
                        int32_t epoch,
                        const struct targets *targets)
{
    struct cow *cow = &apply->state->cow;
    for (int32_t i = 0; i < targets->count; i++) {
        const struct record_member_target *target = &targets->at[i];
        const struct member *member = group_member_by_id(group, target->member);
        consumer_set_target(cow, group, member, epoch,
                            (struct ranges){targets->ranges[i], target->ranges_count},
                            (struct ranges){targets->former[i], target->former_count});
    }
}

/* Stores in each drain whether the target still needs its member: group_policy_retains(). */
static void set_retained(struct state *state, struct group *group, const struct targets *targets)
{
    struct policy_rules old = group_policy_all(group);
    size_t size = (size_t)old.count * sizeof *old.at;
    struct policy_rule *rules = NULL;
    for (int32_t i = 0; i < targets->count; i++) {
        const struct record_member_target *target = &targets->at[i];
        const struct policy_rule *drain =
            group_policy_find(group, POLICY_DRAIN, target->member, POLICY_NO_PARTITION);
        if (drain == NULL || drain->is_retained == target->is_retained) {
            continue;
        }
        if (rules == NULL) {
            /* A policy is immutable, so the first change makes a copy. */
            rules = arena_alloc_raw(&state->arena, size);
            memcpy(rules, old.at, size);
        }
        rules[drain - old.at].is_retained = target->is_retained;
    }
    if (rules != NULL) {
        group_policy_set(&state->cow, group, (struct policy_rules){rules, old.count});
    }
}

/* Whether to install a target of [epoch]. A stale epoch is an error; a duplicate is not. An epoch
 * keeps its first target (guarantee 2), since members that have reached the epoch would not
 * reconcile again. */
static bool can_install(struct apply *apply, const struct group *group, int32_t epoch)
{
    bool is_current = epoch == group->generation;
    if (!is_current) {
        apply->result.error = KAFKA_REBALANCE_IN_PROGRESS;
        return false;
    }
    return epoch > group->consumer->assignment_epoch;
}

static void install(struct apply *apply,
                    struct group *group,
                    const struct record_consumer_target *record)
{
    /* All targets are checked before any is stored, since a failed record changes nothing. */
    struct targets targets = {.at = record->targets, .count = record->targets_count};
    if (!read_targets(apply, group, &targets)) {
        return;
    }

    struct state *state = apply->state;
    struct consumer_group *consumer = group->consumer;
    set_targets(apply, group, record->epoch, &targets);
    set_retained(state, group, &targets);
    /* The new assignment epoch counts the reconciled members again, which depends on this. */
    consumer->keeps_classic_epochs =
        state->totals.feature_level >= FEATURE_LEVEL_PLACEMENT && consumer->classic_count > 0;
    consumer_set_assignment_epoch(group, record->epoch);
    consumer->pending_cause = record->pending_cause;
    rebalance_tracker_progress(state, group);

    group_set_text(&state->cow, &consumer->assignor, record->assignor);
    consumer->topics_version = max(consumer->topics_version, record->topics_version);
}

void apply_consumer_target(struct apply *apply, const void *body)
{
    const struct record_consumer_target *record = body;
    struct state *state = apply->state;
    struct group_slot *slot = apply_find_consumer(apply, record->group);
    if (slot == NULL) {
        return;
    }
    struct group *group = state_edit_group(state, slot);
    if (can_install(apply, group, record->epoch)) {
        install(apply, group, record);
    }
    state_account_group(state, group, group->members_count);
}

void apply_consumer_rebalance(struct apply *apply, const void *body)
{
    const struct record_consumer_rebalance *record = body;
    struct group_slot *slot = apply_find_consumer(apply, record->group);
    if (slot == NULL) {
        return;
    }
    if (!apply_consumer_can_raise(apply, slot->committed, record->epoch, EPOCH_MAY_STAY)) {
        return;
    }

    struct group *group = state_edit_group(apply->state, slot);
    const struct member *member = group_member_by_id(group, record->member);
    if (member == NULL) {
        rebalance_tracker_cause(apply->state, group, record->cause, NULL);
    } else {
        struct member_state trigger = member_state_of(member);
        rebalance_tracker_cause(apply->state, group, record->cause, &trigger);
    }
    apply_consumer_set_epoch(apply, group, record->epoch);
    state_account_group(apply->state, group, group->members_count);
}
