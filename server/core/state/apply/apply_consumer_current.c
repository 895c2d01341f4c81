/* Record consumer_current: one reconciliation step of a member towards its target assignment. This
 * file enforces guarantee 3: a member gets a partition only if no other member holds it. */

#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/state/apply/apply_consumer.h"
#include "server/core/state/apply/owner_tracker.h"
#include "server/core/state/apply/rebalance_tracker.h"
#include "server/core/state/consumer/consumer_owners.h"
#include "server/core/state/consumer/owner_epoch.h"
#include "server/core/state/topic/lineage.h"

/* The member's new owned or revoking ranges. */
struct range_list {
    struct assigned_range *at;
    int32_t count;
    int32_t cap;
};

/* Context for giving epochs to the partitions of one record. */
struct grant {
    struct apply *apply;
    const struct group *group;
    const struct member *member;
    int32_t epoch;
    uint64_t owner_epoch; /* for newly assigned partitions */
    bool is_revoking;     /* the revoking list is being built */
    bool has_new;         /* a partition has got [owner_epoch] */
    size_t place;         /* cursor for topic lookups */
    struct consumer_owners_cursor owners_place;
    struct assigned_ranges owned; /* cursors into the member's previous assignment */
    struct assigned_ranges revoking;
};

static bool continues(const struct assigned_range *last, const struct assigned_range *range)
{
    bool is_adjacent = last->topic == range->topic && last->first + last->count == range->first;
    bool has_same_epochs = last->epoch == range->epoch && last->owner_epoch == range->owner_epoch;
    return is_adjacent && has_same_epochs;
}

/* Appends a range, merging it with an adjacent one that has the same epochs. */
static inline void push(struct range_list *list, struct assigned_range range)
{
    struct assigned_range *last = list->count == 0 ? NULL : &list->at[list->count - 1];
    if (last != NULL && continues(last, &range)) {
        last->count += range.count;
        return;
    }
    if (list->count == list->cap) {
        list->cap *= 2; /* grant_ranges() allocated at least one */
        list->at = memory_resize(list->at, (size_t)list->cap * sizeof *list->at);
    }
    list->at[list->count++] = range;
}

/* Whether the topic has the partitions [at, end), and none of them is withheld from the group. */
static bool is_assignable(struct grant *grant, uint64_t topic, int32_t at, int32_t end)
{
    const struct state *state = grant->apply->state;
    struct topic_summary summary = state_topic_summary(state, topic, &grant->place);
    if (!summary.exists || end > summary.partitions_count) {
        return false;
    }
    if (summary.is_plain && !group_has_finished_shards(grant->group)) {
        return true;
    }
    const struct topic *found = state_topic_in_order(state, topic, &grant->place);
    return lineage_first_withheld(grant->group, found, at, end) == end;
}

/* For a partition that the member holds, returns the range whose epochs it keeps, or NULL.
 *
 * A partition keeps its epochs while it stays owned or becomes revoking, so the member's final
 * commit is accepted. One that returns from revoking to owned is a new grant: the client may have
 * dropped it, or be a new incarnation. See R15 (owner epochs). */
static const struct assigned_range *find_kept(struct grant *grant, uint64_t topic, int32_t at)
{
    const struct assigned_range *kept = assigned_ranges_seek(&grant->owned, topic, at);
    if (kept == NULL && grant->is_revoking) {
        kept = assigned_ranges_seek(&grant->revoking, topic, at);
    }
    return kept;
}

/* Appends the part of [range] from [at] up to the next change of ownership, and returns its end.
 * Sets the error and returns -1 if another member holds it or it is not assignable. */
static int32_t grant_part(struct grant *grant,
                          const struct range *range,
                          int32_t at,
                          struct range_list *list)
{
    struct consumer_owners_interval owner = consumer_owners_from(
        grant->group->consumer->owners, range->topic, at, &grant->owners_place);
    int32_t end = min(range->first + range->count, owner.end);
    struct range part = {range->topic, at, end - at};

    if (owner.member == grant->member->id) {
        const struct assigned_range *kept = find_kept(grant, range->topic, at);
        if (kept != NULL) {
            push(list, assigned_range_of(part, kept->epoch, kept->owner_epoch));
            return end;
        }
    } else if (owner.member != 0) {
        grant->apply->result.error = KAFKA_REBALANCE_IN_PROGRESS;
        return -1;
    }

    /* Only new grants are checked. A member may still hold partitions of a deleted topic. */
    if (!is_assignable(grant, range->topic, at, end)) {
        grant->apply->result.error = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
        return -1;
    }
    push(list, assigned_range_of(part, grant->epoch, grant->owner_epoch));
    grant->has_new = true;
    return end;
}

static bool grant_range(struct grant *grant, const struct range *range, struct range_list *list)
{
    /* A range that the member owns unchanged needs no lookup of its owner or its topic. */
    const struct assigned_range *old =
        assigned_ranges_seek(&grant->owned, range->topic, range->first);
    bool is_unchanged = old != NULL && old->first == range->first && old->count == range->count;
    if (is_unchanged) {
        push(list, *old);
        return true;
    }

    int32_t at = range->first;
    while (at < ranges_end_of(*range)) {
        at = grant_part(grant, range, at, list);
        if (at < 0) {
            return false;
        }
    }
    return true;
}

/* Fills [list] with [ranges] and their epochs, or sets the error and returns false. The caller
 * frees the list in both cases. */
static bool grant_ranges(struct grant *grant,
                         const struct range *ranges,
                         int32_t count,
                         struct range_list *list)
{
    if (count > 0) {
        list->cap = count;
        list->at = memory_alloc((size_t)count * sizeof *list->at);
    }

    /* The cursors only move forward, so they restart for each list. */
    struct assigned_lists had = consumer_lists(grant->member);
    grant->owned = had.of[ASSIGNED_OWNED];
    grant->revoking = had.of[ASSIGNED_REVOKING];
    for (int32_t i = 0; i < count; i++) {
        if (!grant_range(grant, &ranges[i], list)) {
            return false;
        }
    }
    return true;
}

/* Whether two sorted lists have a partition in common. */
static bool overlap(const struct range *a, int32_t a_count, const struct range *b, int32_t b_count)
{
    int32_t i = 0;
    int32_t k = 0;
    while (i < a_count && k < b_count) {
        if (ranges_ends_before(a[i], b[k].topic, b[k].first)) {
            i++;
        } else if (ranges_ends_before(b[k], a[i].topic, a[i].first)) {
            k++;
        } else {
            return true;
        }
    }
    return false;
}

static bool is_valid(struct apply *apply,
                     const struct group *group,
                     const struct member *member,
                     const struct record_consumer_current *record)
{
    bool is_known_state = record->state >= 0 && record->state < CONSUMER_STATES;
    if (record->previous_epoch < 0 || !is_known_state) {
        apply->result.error = KAFKA_INVALID_REQUEST;
        return false;
    }
    /* Commits are fenced by the member epoch, so it must not fall. It names the target that the
     * member has reached, so it cannot exceed the assignment epoch (KIP-848). */
    int32_t lowest_epoch = max(member->consumer->epoch, 1);
    if (record->epoch < lowest_epoch || record->epoch > group->consumer->assignment_epoch) {
        apply->result.error = KAFKA_ILLEGAL_GENERATION;
        return false;
    }
    return true;
}

static void step(struct grant *grant,
                 struct group_slot *slot,
                 const struct record_consumer_current *record,
                 const struct range_list *owned,
                 const struct range_list *revoking)
{
    struct state *state = grant->apply->state;
    struct group *group = state_edit_group(state, slot);
    struct consumer_step next = {
        .epoch = record->epoch,
        .previous_epoch = record->previous_epoch,
        .state = (enum consumer_state)record->state,
        .is_away = record->is_away,
        .owned = owned->at,
        .owned_count = owned->count,
        .revoking = revoking->at,
        .revoking_count = revoking->count,
    };
    if (grant->has_new) {
        state->totals.owner_epoch = grant->owner_epoch;
    }

    /* The histories read the member's old assignment, so they go before the member changes. */
    consumer_step_compare(&next, grant->member, &state->arena);
    rebalance_tracker_step(state, group, grant->member, &next);
    owner_tracker_step(state, group, grant->member, &next);
    consumer_step_member(&state->cow, group, grant->member, &next);
    rebalance_tracker_progress(state, group);
    state_account_group(state, group, group->members_count);
}

static void apply_lists(struct apply *apply,
                        struct group_slot *slot,
                        const struct member *member,
                        const struct record_consumer_current *record)
{
    const struct group *group = slot->committed;
    struct range *owned = apply_consumer_ranges(apply, record->owned, record->owned_count);
    if (owned == NULL) {
        return;
    }
    struct range *revoking = apply_consumer_ranges(apply, record->revoking, record->revoking_count);
    if (revoking == NULL) {
        return;
    }
    if (overlap(owned, record->owned_count, revoking, record->revoking_count)) {
        apply->result.error = KAFKA_INVALID_REQUEST;
        return;
    }

    struct grant grant = {
        .apply = apply,
        .group = group,
        .member = member,
        .epoch = record->epoch,
        .owner_epoch = owner_epoch_next(&apply->state->totals),
    };
    struct range_list owns = {NULL, 0, 0};
    struct range_list revokes = {NULL, 0, 0};

    /* Both lists are checked before anything is stored, since a failed record changes nothing. */
    bool is_granted = grant_ranges(&grant, owned, record->owned_count, &owns);
    if (is_granted) {
        grant.is_revoking = true;
        is_granted = grant_ranges(&grant, revoking, record->revoking_count, &revokes);
    }
    if (is_granted) {
        step(&grant, slot, record, &owns, &revokes);
    }
    free(owns.at);
    free(revokes.at);
}

void apply_consumer_current(struct apply *apply, const void *body)
{
    const struct record_consumer_current *record = body;
    struct group_slot *slot = apply_find_consumer(apply, record->group);
    if (slot == NULL) {
        return;
    }

    /* A member that joins in this proposal had no id yet when the record was written. */
    uint64_t id = record->member == 0 ? apply->last_member : record->member;
    const struct member *member = group_member_by_id(slot->committed, id);
    if (member == NULL) {
        apply->result.error = KAFKA_UNKNOWN_MEMBER_ID;
        return;
    }
    apply->result.id = id;

    if (is_valid(apply, slot->committed, member, record)) {
        apply_lists(apply, slot, member, record);
    }
}
