#include "server/core/state/apply/owner_tracker.h"

#include "rpc/base/minmax.h"
#include "server/core/containers/ids.h"
#include "server/core/state/apply/rebalance_edit.h"
#include "server/core/state/group/member_label.h"
#include "server/core/state/group/owner_history.h"

/* The change that is being recorded. */
struct tracker {
    struct state *state;
    struct group *group;
    const struct member *member;
};

/* Why shards change their owner. */
struct why {
    int8_t cause;
    const struct rebalance *rebalance; /* whose member has caused it; NULL: none */
};

/* ---- Names ---- */

/* [name] is the instance id, or else the process. */
static struct span choose_name(struct span name, struct span label, struct span member_id)
{
    if (name.len == 0) {
        name = label.len > 0 ? label : member_id;
    }
    return span_of(name.data, min(name.len, OWNER_HISTORY_NAME_BYTES));
}

static struct span name_of(const struct member *member, struct member_label *room)
{
    struct span name = rebalance_history_recorded_name(member);
    if (!span_equal(name, member->member_id)) {
        return choose_name(name, SPAN_EMPTY, member->member_id);
    }
    return choose_name(SPAN_EMPTY, member_label(member, room), member->member_id);
}

static struct span trigger_of(const struct rebalance *rebalance, struct member_label *room)
{
    if (rebalance == nullptr || rebalance->member_id.len == 0) {
        return SPAN_NULL;
    }
    struct span name = rebalance->instance_id.len > 0 ? rebalance->instance_id : rebalance->process;
    struct span label =
        member_label_of(rebalance->client_id, rebalance->client_host, rebalance->member_id, room);
    return choose_name(name, label, rebalance->member_id);
}

/* [owner_epoch] is 0 for a release. */
static void record(const struct tracker *tracker,
                   struct range_set shards,
                   uint64_t owner_epoch,
                   struct why why)
{
    if (shards.count == 0) {
        return;
    }
    struct state *state = tracker->state;
    struct member_label member_room;
    struct member_label trigger_room;
    struct owner_change change = {
        .id = state->next_id++,
        .stamp_ms = state->totals.stamp_ms,
        .owner_epoch = owner_epoch,
        .cause = owner_cause_is_known(why.cause) ? why.cause : (int8_t)CAUSE_NONE,
        .member = name_of(tracker->member, &member_room),
        .trigger = trigger_of(why.rebalance, &trigger_room),
        .shards = {shards.ranges, shards.count},
    };
    owner_history_add(state, tracker->group, &change);
    if (state->events.owner_recorded != nullptr) {
        state->events.owner_recorded(state->events_ctx, tracker->group, &change);
    }
}

/* ---- Causes ---- */

static struct why why_rebalancing(const struct tracker *tracker)
{
    const struct rebalance_edit *running = rebalance_edit_cached(tracker->state, tracker->group);
    if (running == nullptr) {
        return (struct why){.cause = CAUSE_NONE};
    }
    return (struct why){.cause = running->rebalance.cause, .rebalance = &running->rebalance};
}

static struct why why_gained(const struct tracker *tracker)
{
    /* A member that returns under its name gets its shards back without a rebalance. */
    const struct consumer_member *consumer = tracker->member->consumer;
    bool has_returned = consumer->epoch == 0 || consumer->is_away;
    struct why why = why_rebalancing(tracker);
    if (why.cause == CAUSE_NONE && has_returned) {
        why.cause = CAUSE_JOIN;
    }
    return why;
}

/* A later change may have overtaken the rebalance that revoked the shards, so what is known of the
 * member comes first. */
static struct why why_released(const struct tracker *tracker, const struct consumer_step *step)
{
    const struct member *member = tracker->member;
    if (member->consumer->fence_cause != CAUSE_NONE) {
        return (struct why){.cause = member->consumer->fence_cause};
    }
    if (step->is_away && consumer_is_worker(member)) {
        return (struct why){.cause = OWNER_CAUSE_RESTART};
    }
    if (group_policy_drain(tracker->group, member) != nullptr) {
        return (struct why){.cause = CAUSE_DRAIN};
    }
    if (consumer_is_leaving_worker(member)) {
        return (struct why){.cause = CAUSE_LEAVE};
    }
    return why_rebalancing(tracker);
}

/* Paused shards are released for that reason, and the others for [why]. */
static void record_release(const struct tracker *tracker, struct range_set shards, struct why why)
{
    if (group_policy_rules(tracker->group, POLICY_PAUSE).count == 0) {
        record(tracker, shards, 0, why);
        return;
    }

    struct arena *arena = &tracker->state->arena;
    struct range_set paused = {};
    struct range_set sought = {};
    struct range_set others = {};
    for (int32_t i = 0; i < shards.count; i++) {
        struct range range = shards.ranges[i];
        for (int32_t p = range.first; p < ranges_end_of(range); p++) {
            const struct policy_rule *pause = group_policy_pause(tracker->group, range.topic, p);
            struct range_set *set = &others;
            if (pause != nullptr) {
                set = pause->is_for_seek ? &sought : &paused;
            }
            range_set_push(set, arena, (struct range){range.topic, p, 1});
        }
    }
    record(tracker, paused, 0, (struct why){.cause = CAUSE_PAUSE});
    record(tracker, sought, 0, (struct why){.cause = CAUSE_SEEK});
    record(tracker, others, 0, why);
}

/* ---- Changes ---- */

static uint64_t highest_epoch(struct assigned_lists lists)
{
    uint64_t highest = 0;
    for (int list = 0; list < ASSIGNED_LISTS; list++) {
        for (int32_t i = 0; i < lists.of[list].count; i++) {
            highest = max(highest, lists.of[list].at[i].owner_epoch);
        }
    }
    return highest;
}

/* The partitions whose owner epoch is in (above, up_to]. */
static struct range_set with_epochs(struct arena *arena,
                                    struct assigned_lists lists,
                                    uint64_t above,
                                    uint64_t up_to)
{
    struct range_set sets[ASSIGNED_LISTS] = {};
    for (int list = 0; list < ASSIGNED_LISTS; list++) {
        for (int32_t i = 0; i < lists.of[list].count; i++) {
            const struct assigned_range *range = &lists.of[list].at[i];
            if (range->owner_epoch > above && range->owner_epoch <= up_to) {
                range_set_push(&sets[list], arena, assigned_range_plain(range));
            }
        }
    }
    if (sets[ASSIGNED_REVOKING].count == 0) {
        return sets[ASSIGNED_OWNED];
    }
    return range_set_or(arena, &sets[ASSIGNED_OWNED], &sets[ASSIGNED_REVOKING]);
}

void owner_tracker_step(struct state *state,
                        struct group *group,
                        const struct member *member,
                        const struct consumer_step *step)
{
    bool has_changes = assigned_lists_count(step->removed) + assigned_lists_count(step->added) > 0;
    if (!has_changes || !owner_history_is_recording(state, group)) {
        return;
    }

    /* A range that is only split or revoked is both removed and added, with its old owner epoch.
     * The shards that a step grants share one epoch, which is higher: R15 (owner epochs). */
    struct arena *arena = &state->arena;
    uint64_t old_epoch = highest_epoch(step->removed);
    uint64_t new_epoch = highest_epoch(step->added);
    struct range_set had = with_epochs(arena, step->removed, 0, old_epoch);
    struct range_set kept = with_epochs(arena, step->added, 0, old_epoch);
    struct range_set lost = range_set_minus(arena, &had, &kept);
    struct range_set gained = with_epochs(arena, step->added, old_epoch, new_epoch);

    struct tracker tracker = {state, group, member};
    if (lost.count > 0) {
        record_release(&tracker, lost, why_released(&tracker, step));
    }
    if (gained.count > 0) {
        record(&tracker, gained, new_epoch, why_gained(&tracker));
    }
}

void owner_tracker_release_all(struct state *state,
                               struct group *group,
                               const struct member *member,
                               int8_t cause)
{
    if (owner_history_is_recording(state, group)) {
        struct tracker tracker = {state, group, member};
        record(&tracker, consumer_held(member, &state->arena), 0, (struct why){.cause = cause});
    }
}

static int8_t cause_of_removal(const struct member *member, int8_t cause)
{
    /* A fenced member's leave or expiry only completes its removal. */
    bool is_expected = cause == CAUSE_LEAVE || cause == CAUSE_SESSION;
    if (is_expected && member->consumer->fence_cause != CAUSE_NONE) {
        return member->consumer->fence_cause;
    }
    /* A static Kafka consumer has left before, and only its reservation expires. */
    if (cause == CAUSE_SESSION && member->consumer->is_away) {
        return CAUSE_LEAVE;
    }
    return cause;
}

void owner_tracker_removal(struct state *state,
                           struct group *group,
                           int8_t cause,
                           const uint64_t *members,
                           int32_t count)
{
    if (count == 0 || !owner_history_is_recording(state, group)) {
        return;
    }
    /* A record may name a member twice. */
    uint64_t *ids = arena_alloc_raw(&state->arena, (size_t)count * sizeof *ids);
    memcpy(ids, members, (size_t)count * sizeof *ids);
    count = ids_sort(ids, count);

    for (int32_t i = 0; i < count; i++) {
        const struct member *member = group_member_by_id(group, ids[i]);
        if (member != nullptr) {
            owner_tracker_release_all(state, group, member, cause_of_removal(member, cause));
        }
    }
}

void owner_tracker_upgraded(struct state *state, struct group *group)
{
    if (!owner_history_is_recording(state, group)) {
        return;
    }
    for (int32_t i = 0; i < group->members_count; i++) {
        const struct member *member = group->members[i];
        struct tracker tracker = {state, group, member};
        record(&tracker, consumer_held(member, &state->arena),
               highest_epoch(consumer_lists(member)),
               (struct why){.cause = OWNER_CAUSE_CONVERSION});
    }
}
