#include "server/core/state/apply/rebalance_tracker.h"

#include "server/core/containers/key_hash.h"
#include "server/core/state/apply/rebalance_edit.h"
#include "server/core/state/consumer/consumer_protocol.h"
#include "server/core/state/ranges/range_set.h"

/* Finds the partitions that moved in a classic rebalance by comparing the client-written
 * assignments before and after it. If they do not use the consumer protocol, or exceed
 * REBALANCE_HISTORY_ASSIGNMENTS_BYTES, the rebalance is marked opaque. */

/* A partition with its old and new owner. */
struct change {
    struct range range;
    struct span from, to;
    struct change *next;
};

struct changes {
    struct table table;
    struct change *first; /* in insertion order */
    struct change **last;
};

/* Returns the members' assignments, or NULL if they cannot be compared. */
static struct rebalance_assignment *list_assignments(struct rebalance_edit *edit)
{
    const struct group *group = edit->group;
    if (!span_equal(group_protocol_type(group), SPAN_LITERAL("consumer"))) {
        return NULL;
    }
    struct rebalance_assignment *entries =
        arena_alloc_raw(&edit->arena, ((size_t)group->members_count + 1) * sizeof *entries);
    size_t bytes = 0;
    for (int32_t i = 0; i < group->members_count && bytes <= REBALANCE_HISTORY_ASSIGNMENTS_BYTES;
         i++) {
        entries[i].member = rebalance_edit_name(edit, group->members[i]);
        entries[i].assignment = member_assignment(group->members[i]);
        bytes += entries[i].member.len + entries[i].assignment.len;
    }
    return bytes <= REBALANCE_HISTORY_ASSIGNMENTS_BYTES ? entries : NULL;
}

/* Saves the current assignments in [edit], before the next generation drops them. */
static void assignment_diff_begin(struct rebalance_edit *edit)
{
    struct rebalance *rebalance = &edit->rebalance;
    rebalance->before = list_assignments(edit);
    rebalance->is_opaque = rebalance->before == NULL;
    rebalance->before_count = rebalance->is_opaque ? 0 : edit->group->members_count;
}

static bool is_same_partition(const void *item, const void *key)
{
    const struct range *a = &((const struct change *)item)->range;
    const struct range *b = key;
    return a->topic == b->topic && a->first == b->first;
}

static struct change *change_of(struct changes *changes, struct arena *arena, struct range range)
{
    uint64_t hash = key_hash_pair(range.topic, (uint64_t)range.first);
    struct change *change = table_find(&changes->table, hash, is_same_partition, &range);
    if (change == NULL) {
        change = arena_alloc(arena, sizeof *change);
        change->range = range;
        table_put(&changes->table, hash, change);
        *changes->last = change;
        changes->last = &change->next;
    }
    return change;
}

/* Returns false if the assignment cannot be parsed. Skips unknown partitions. */
static bool add_assignment(struct rebalance_edit *edit,
                           struct changes *changes,
                           const struct rebalance_assignment *entry,
                           bool is_new)
{
    struct consumer_protocol_assignment assignment;
    if (!consumer_protocol_read_assignment(entry->assignment, &edit->arena, &assignment)) {
        return false;
    }
    for (int32_t i = 0; i < assignment.assigned_partitions_count; i++) {
        const struct consumer_protocol_topic_partition *of = &assignment.assigned_partitions[i];
        const struct topic *topic = state_topic(edit->state, of->topic);
        for (int32_t k = 0; topic != NULL && k < of->partitions_count; k++) {
            struct range range = {topic->id, of->partitions[k], 1};
            if (range.first >= 0 && range.first < topic->partitions_count) {
                struct change *change = change_of(changes, &edit->arena, range);
                *(is_new ? &change->to : &change->from) = entry->member;
            }
        }
    }
    return true;
}

/* Counts and lists the moves from the saved assignments to the current ones. */
static void assignment_diff_finish(struct rebalance_edit *edit)
{
    struct rebalance *rebalance = &edit->rebalance;
    struct changes changes = {.last = &changes.first};
    const struct rebalance_assignment *entries = list_assignments(edit);
    bool is_known = !rebalance->is_opaque && entries != NULL;
    for (int32_t i = 0; is_known && i < edit->group->members_count; i++) {
        is_known = add_assignment(edit, &changes, &entries[i], true);
    }
    for (int32_t i = 0; is_known && i < rebalance->before_count; i++) {
        is_known = add_assignment(edit, &changes, &rebalance->before[i], false);
    }
    for (const struct change *change = changes.first; is_known && change != NULL;
         change = change->next) {
        if (!span_equal(change->from, change->to)) {
            if (!span_is_null(change->to)) {
                rebalance->moved++;
            }
            rebalance_edit_move(edit, change->range, change->from, change->to);
        }
    }
    rebalance->is_opaque = !is_known;
    table_close(&changes.table);
}

/* Returns true if a new rebalance was started. */
static bool begin(struct rebalance_edit *edit,
                  struct state *state,
                  struct group *group,
                  int8_t cause,
                  const struct member_state *member)
{
    if (!rebalance_edit_begin(edit, state, group, cause)) {
        return false;
    }
    if (member != NULL) {
        rebalance_edit_set_trigger(edit, member);
    }
    if (group->has_assignment) {
        assignment_diff_begin(edit);
    }
    return true;
}

void rebalance_tracker_cause(struct state *state,
                             struct group *group,
                             int8_t cause,
                             const struct member_state *member)
{
    struct rebalance_edit edit;
    enum rebalance_progress progress = rebalance_history_progress(group);
    bool is_next_step = cause == CAUSE_WARMUP && progress == PROGRESS_PLANNED;
    if ((progress != PROGRESS_BEGUN && !is_next_step) || rebalance_edit_is_policy(cause)) {
        begin(&edit, state, group, cause, member);
        rebalance_edit_save(&edit);
    }
}

void rebalance_tracker_member(struct state *state,
                              struct group *group,
                              int8_t cause,
                              const struct member_state *member,
                              struct span reason)
{
    struct rebalance_edit edit;
    if (rebalance_history_progress(group) != PROGRESS_BEGUN) {
        begin(&edit, state, group, cause, member);
        edit.rebalance.reason = reason;
        rebalance_edit_save(&edit);
    }
}

void rebalance_tracker_generation(struct state *state,
                                  struct group *group,
                                  const struct group *next,
                                  const struct record_generation *record)
{
    if (group->members_count + next->members_count == 0) {
        return;
    }
    struct member_state trigger = {.member_id = record->cause_member, .session_timeout_ms = -1};
    const struct member *member = group_find_member(next, trigger.member_id);
    member = member != NULL ? member : group_find_member(group, trigger.member_id);
    trigger = member == NULL ? trigger : member_state_of(member);
    struct rebalance_edit edit;
    if (begin(&edit, state, group, record->cause, trigger.member_id.len == 0 ? NULL : &trigger)) {
        edit.rebalance.reason = record->reason;
        if (state->totals.stamp_ms > 0 && record->took_ms <= (uint64_t)state->totals.stamp_ms) {
            edit.rebalance.began_ms -= (int64_t)record->took_ms;
        }
    }
    const struct member *awaited = group_member_by_id(group, record->awaited);
    if (awaited != NULL) {
        rebalance_edit_set_awaited(&edit, awaited, (struct range){0});
    }
    rebalance_edit_save(&edit);
}

/* ---- Partition moves in a consumer group ---- */

static struct range_set held(struct arena *arena, struct assigned_lists lists)
{
    struct range_set one = range_set_of_assigned(arena, lists.of[ASSIGNED_OWNED]);
    struct range_set other = range_set_of_assigned(arena, lists.of[ASSIGNED_REVOKING]);
    return other.count == 0 ? one : one.count == 0 ? other : range_set_or(arena, &one, &other);
}

static void track_step(struct rebalance_edit *edit,
                       const struct member *member,
                       const struct consumer_step *step)
{
    struct arena *arena = &edit->state->arena;
    struct span name = rebalance_edit_name(edit, member);
    struct range_set has = held(arena, step->added);
    struct range_set had = held(arena, step->removed);
    struct range_set lost = range_set_minus(arena, &had, &has);
    struct range_set gained = had.count == 0 ? has : range_set_minus(arena, &has, &had);
    for (int32_t i = 0; i < lost.count && !edit->rebalance.has_more; i++) {
        rebalance_edit_move(edit, lost.ranges[i], name, SPAN_NULL);
    }
    if (lost.count > 0) {
        edit->rebalance.released_ms = edit->state->totals.stamp_ms;
    }
    if (lost.count > 0 && consumer_revoking(member).count > 0) {
        rebalance_edit_set_awaited(edit, member,
                                   assigned_range_plain(consumer_revoking(member).at));
    }
    if (gained.count > 0) {
        rebalance_edit_assign(edit, gained, name);
        edit->rebalance.given_ms = edit->state->totals.stamp_ms;
    }
}

static bool equal(struct assigned_ranges a, const struct assigned_range *b, int32_t count)
{
    bool is_equal = a.count == count;
    for (int32_t i = 0; is_equal && i < count; i++, assigned_ranges_next(&a)) {
        is_equal =
            a.at->topic == b[i].topic && a.at->first == b[i].first && a.at->count == b[i].count;
    }
    return is_equal;
}

/* Most steps in a large group only raise the member epoch, and leave the history unchanged. */
void rebalance_tracker_step(struct state *state,
                            struct group *group,
                            const struct member *member,
                            const struct consumer_step *step)
{
    struct assigned_lists had = consumer_lists(member);
    bool keeps_all = equal(had.of[ASSIGNED_OWNED], step->owned, step->owned_count) &&
                     equal(had.of[ASSIGNED_REVOKING], step->revoking, step->revoking_count);
    struct rebalance_edit *edit = keeps_all ? NULL : rebalance_edit_cached(state, group);
    if (edit != NULL) {
        track_step(edit, member, step);
    }
}

static bool is_leaving_worker(const struct member *member)
{
    return consumer_is_worker(member) && member->consumer->subscription->topics_count == 0;
}

/* If a removed member still had shards to release, the running rebalance has waited for it. */
static void track_unreleased(struct state *state, struct group *group, const struct member *member)
{
    bool is_awaited = group->consumer != NULL && consumer_revoking(member).count > 0;
    struct rebalance_edit *edit = is_awaited ? rebalance_edit_cached(state, group) : NULL;
    if (edit != NULL) {
        rebalance_edit_set_awaited(edit, member,
                                   assigned_range_plain(consumer_revoking(member).at));
    }
}

void rebalance_tracker_removal(struct state *state,
                               struct group *group,
                               int8_t cause,
                               const uint64_t *members,
                               int32_t count)
{
    const struct member *first = NULL;
    for (int32_t i = 0; first == NULL && i < count; i++) {
        const struct member *member = group_member_by_id(group, members[i]);
        first = member != NULL && cause == CAUSE_LEAVE && is_leaving_worker(member) ? NULL : member;
    }
    struct rebalance_edit edit;
    if (first != NULL) {
        struct member_state trigger = member_state_of(first);
        track_unreleased(state, group, first);
        begin(&edit, state, group, cause, &trigger);
    } else if (!rebalance_edit_resume(&edit, state, group)) {
        return;
    }
    for (int32_t i = 0; group->consumer != NULL && !edit.rebalance.has_more && i < count; i++) {
        const struct member *member = group_member_by_id(group, members[i]);
        if (member != NULL) {
            track_step(&edit, member, &(struct consumer_step){.removed = consumer_lists(member)});
        }
    }
    rebalance_edit_save(&edit);
}

void rebalance_tracker_removed(struct state *state, struct group *group)
{
    struct rebalance_edit edit;
    if (rebalance_history_count(group) > 0 && rebalance_history_progress(group) != PROGRESS_BEGUN) {
        rebalance_edit_open(&edit, state, group);
        rebalance_edit_save(&edit); /* counts the members */
    }
    rebalance_tracker_progress(state, group);
}

/* ---- Completion ---- */

static enum rebalance_progress progress_of(const struct group *group)
{
    if (group->consumer != NULL) {
        enum consumer_phase phase = consumer_phase(group);
        if (phase == CONSUMER_RECONCILED && group->consumer->pending_cause == CAUSE_WARMUP) {
            return PROGRESS_PLANNED;
        }
        return phase == CONSUMER_ASSIGNING     ? PROGRESS_BEGUN
               : phase == CONSUMER_RECONCILING ? PROGRESS_PLANNED
                                               : PROGRESS_DONE;
    }
    enum group_phase phase = group_phase(group);
    return phase == GROUP_PREPARING    ? PROGRESS_BEGUN
           : phase == GROUP_COMPLETING ? PROGRESS_PLANNED
                                       : PROGRESS_DONE;
}

void rebalance_tracker_progress(struct state *state, struct group *group)
{
    struct rebalance_edit edit;
    enum rebalance_progress progress = progress_of(group);
    if (progress <= rebalance_history_progress(group) ||
        !rebalance_edit_resume(&edit, state, group)) {
        return;
    }
    if (edit.rebalance.is_classic != (group->consumer == NULL)) {
        progress = PROGRESS_OVERTAKEN;
    } else if (progress == PROGRESS_DONE && edit.rebalance.is_classic) {
        assignment_diff_finish(&edit);
    }
    rebalance_edit_advance(&edit, progress);
    rebalance_edit_save(&edit);
}
