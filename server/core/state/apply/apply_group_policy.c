/* Record group_policy: changes the settings, pauses, pins or drains of a group. */
#include "rpc/kafka/errors.h"
#include "server/core/state/apply/apply_consumer.h"
#include "server/core/state/apply/rebalance_tracker.h"
#include "server/core/state/group/lost_offsets.h"
#include "server/core/state/records/feature_level.h"

static int16_t check(const struct state *state,
                     const struct group *group,
                     struct policy_rules changes)
{
    if (changes.count <= 0 || !group_policy_are_valid(changes)) {
        return KAFKA_INVALID_REQUEST;
    }
    for (int32_t i = 0; i < changes.count; i++) {
        if (!changes.at[i].is_removed && !group_policy_is_live(state, group, &changes.at[i])) {
            return KAFKA_RESOURCE_NOT_FOUND;
        }
    }
    /* An import may have entered the log since the leader decided: R5 (conditional decisions). */
    if (changes.at->is_for_loss && !lost_offsets_need_pause(state, group)) {
        return KAFKA_DUPLICATE_RESOURCE;
    }
    return KAFKA_NONE;
}

/* Enters [change] into the group's history as the cause of a rebalance. */
static void track(struct state *state,
                  struct group *group,
                  const struct policy_rule *change,
                  bool is_for_seek)
{
    int8_t cause = (int8_t)group_policy_cause(change);
    if (is_for_seek && state->totals.feature_level >= FEATURE_LEVEL_PLACEMENT) {
        cause = CAUSE_SEEK;
    }
    const struct member *drained = NULL;
    if (change->kind == POLICY_DRAIN) {
        drained = group_member_by_id(group, change->subject);
    }
    if (drained == NULL) {
        rebalance_tracker_cause(state, group, cause, NULL);
        return;
    }
    struct member_state trigger = member_state_of(drained);
    rebalance_tracker_cause(state, group, cause, &trigger);
}

/* While shards are paused or backing off, a new drain retains its member until the next target.
 * They may need the member when they resume, so it must not be reported as drained before placement
 * has decided that. */
static bool is_retained(const struct group *group, const struct policy_rule *change)
{
    if (change->kind != POLICY_DRAIN) {
        return false;
    }
    const struct policy_rule *old =
        group_policy_find(group, POLICY_DRAIN, change->subject, POLICY_NO_PARTITION);
    if (old != NULL) {
        return old->is_retained;
    }
    bool has_pauses = group_policy_rules(group, POLICY_PAUSE).count > 0;
    return has_pauses || group->consumer->pending_cause == CAUSE_BACKOFF;
}

/* Whether this is a consumer group whose epoch can rise to the record's. If not, sets the error. */
static bool can_rebalance(struct apply *apply, const struct record_group_policy *record)
{
    const struct group_slot *slot = apply_find_consumer(apply, record->group);
    if (slot == NULL) {
        return false;
    }
    return apply_consumer_can_raise(apply, slot->committed, record->epoch, EPOCH_MUST_RISE);
}

/* Replaces the policy by [merged]. The record's [first] change tells what the record is for. */
static void store(struct state *state,
                  struct group *group,
                  struct policy_rules merged,
                  const struct policy_rule *first)
{
    group_policy_set(&state->cow, group, merged);
    group_policy_prune(state, group); /* a resume may end the seek rules of an empty group */

    /* Nobody commits to a paused shard, so its offset could otherwise expire at the resume. */
    bool is_resume = first->kind == POLICY_PAUSE && first->is_removed;
    if (is_resume) {
        group_edit_ext(group)->retained_since_ms = state->totals.stamp_ms;
    }
    /* A group is paused only once for this reason: R35 (lost offsets). */
    if (first->is_for_loss) {
        group_edit_ext(group)->was_paused_for_loss = true;
    }
}

static void change_policy(struct apply *apply,
                          const struct record_group_policy *record,
                          bool is_for_seek)
{
    struct policy_rules changes = {record->rules, record->rules_count};
    struct state *state = apply->state;
    struct group_slot *slot = apply_find_group(apply, record->group, KAFKA_GROUP_ID_NOT_FOUND);
    if (slot == NULL) {
        return;
    }

    bool rebalances = group_policy_rebalances(slot->committed, changes);
    if (rebalances) {
        if (!can_rebalance(apply, record)) {
            return;
        }
    }
    apply->result.error = check(state, slot->committed, changes);
    if (apply->result.error != KAFKA_NONE) {
        return;
    }

    /* A rule's epoch tells later whether the target assignment reflects it. This also completes
     * [changes], which borrows the record's rules. */
    for (int32_t i = 0; i < record->rules_count; i++) {
        record->rules[i].epoch = record->epoch;
        record->rules[i].is_retained = is_retained(slot->committed, &record->rules[i]);
    }
    struct policy_rules merged = group_policy_merge(state, slot->committed, changes, &state->arena);
    if (!group_policy_fits(merged)) {
        apply->result.error = KAFKA_POLICY_VIOLATION;
        return;
    }

    struct group *group = state_edit_group(state, slot);
    store(state, group, merged, changes.at);

    /* Keeps the group's version, since a new one would discard a running subscription scan. */
    if (!rebalances) {
        state_account_group(state, group, group->members_count);
        return;
    }
    track(state, group, changes.at, is_for_seek);
    apply_consumer_raise(apply, group, record->epoch);
    rebalance_tracker_progress(state, group);
    state_update_group(state, group, group->members_count);
}

void apply_group_policy(struct apply *apply, const void *body)
{
    change_policy(apply, body, /*is_for_seek=*/false);
}

void apply_seek_pauses(struct apply *apply, const struct record_group_policy *record)
{
    change_policy(apply, record, /*is_for_seek=*/true);
}
