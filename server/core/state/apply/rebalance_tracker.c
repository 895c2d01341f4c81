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
    if (!group_has_consumer_protocol(group)) {
        return NULL;
    }
    struct rebalance_assignment *entries =
        arena_alloc_raw(&edit->arena, ((size_t)group->members_count + 1) * sizeof *entries);
    size_t bytes = 0;
    for (int32_t i = 0; i < group->members_count; i++) {
        entries[i].member = rebalance_edit_name(edit, group->members[i]);
        entries[i].assignment = member_assignment(group->members[i]);
        bytes += entries[i].member.len + entries[i].assignment.len;
        if (bytes > REBALANCE_HISTORY_ASSIGNMENTS_BYTES) {
            return NULL;
        }
    }
    return entries;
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

/* Finds or adds the change of the single partition in [range]. */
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

enum side { OLD_OWNER, NEW_OWNER };

/* Returns false if the assignment cannot be parsed. Skips unknown partitions. */
static bool add_assignment(struct rebalance_edit *edit,
                           struct changes *changes,
                           const struct rebalance_assignment *entry,
                           enum side side)
{
    struct consumer_protocol_assignment assignment;
    if (!consumer_protocol_read_assignment(entry->assignment, &edit->arena, &assignment)) {
        return false;
    }
    for (int32_t i = 0; i < assignment.assigned_partitions_count; i++) {
        const struct consumer_protocol_topic_partition *listed = &assignment.assigned_partitions[i];
        const struct topic *topic = state_topic(edit->state, listed->topic);
        for (int32_t k = 0; topic != NULL && k < listed->partitions_count; k++) {
            struct range range = {topic->id, listed->partitions[k], 1};
            if (range.first < 0 || range.first >= topic->partitions_count) {
                continue;
            }
            struct change *change = change_of(changes, &edit->arena, range);
            if (side == NEW_OWNER) {
                change->to = entry->member;
            } else {
                change->from = entry->member;
            }
        }
    }
    return true;
}

/* Finds the old and the new owner of each partition. Returns false if any is unknown. */
static bool collect_changes(struct rebalance_edit *edit, struct changes *changes)
{
    const struct rebalance *rebalance = &edit->rebalance;
    const struct rebalance_assignment *after = list_assignments(edit);
    if (rebalance->is_opaque || after == NULL) {
        return false;
    }
    for (int32_t i = 0; i < edit->group->members_count; i++) {
        if (!add_assignment(edit, changes, &after[i], NEW_OWNER)) {
            return false;
        }
    }
    for (int32_t i = 0; i < rebalance->before_count; i++) {
        if (!add_assignment(edit, changes, &rebalance->before[i], OLD_OWNER)) {
            return false;
        }
    }
    return true;
}

static void list_moves(struct rebalance_edit *edit, const struct changes *changes)
{
    for (const struct change *change = changes->first; change != NULL; change = change->next) {
        if (span_equal(change->from, change->to)) {
            continue;
        }
        if (!span_is_null(change->to)) {
            edit->rebalance.moved++;
        }
        rebalance_edit_move(edit, change->range, change->from, change->to);
    }
}

/* Counts and lists the moves from the saved assignments to the current ones. */
static void assignment_diff_finish(struct rebalance_edit *edit)
{
    struct changes changes = {.last = &changes.first};
    bool is_known = collect_changes(edit, &changes);
    if (is_known) {
        list_moves(edit, &changes);
    }
    edit->rebalance.is_opaque = !is_known;
    table_close(&changes.table);
}

/* Opens [edit], which the caller must save. Returns true if that started a new rebalance. */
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
    /* The target that follows a warm-up belongs to the rebalance that began the warm-up. */
    bool is_next_step = cause == CAUSE_WARMUP && progress == PROGRESS_PLANNED;
    bool is_part_of_running = progress == PROGRESS_BEGUN || is_next_step;
    if (!is_part_of_running || rebalance_edit_is_policy(cause)) {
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

/* The member that caused a generation may have joined or left. If it is in neither generation, only
 * its id is known. */
static struct member_state find_trigger(const struct group *group,
                                        const struct group *next,
                                        struct span member_id)
{
    const struct member *member = group_find_member(next, member_id);
    if (member == NULL) {
        member = group_find_member(group, member_id);
    }
    if (member == NULL) {
        return (struct member_state){.member_id = member_id, .session_timeout_ms = -1};
    }
    return member_state_of(member);
}

void rebalance_tracker_generation(struct state *state,
                                  struct group *group,
                                  const struct group *next,
                                  const struct record_generation *record)
{
    if (group->members_count + next->members_count == 0) {
        return;
    }

    struct member_state trigger = find_trigger(group, next, record->cause_member);
    bool has_trigger = trigger.member_id.len > 0;
    struct rebalance_edit edit;
    bool is_new = begin(&edit, state, group, record->cause, has_trigger ? &trigger : NULL);
    if (is_new) {
        edit.rebalance.reason = record->reason;
        /* The leader began this rebalance without a record, so its start is dated back. */
        if (state->totals.stamp_ms > 0 && record->took_ms <= (uint64_t)state->totals.stamp_ms) {
            edit.rebalance.began_ms -= (int64_t)record->took_ms;
        }
    }

    const struct member *awaited = group_member_by_id(group, record->awaited_member);
    if (awaited != NULL) {
        rebalance_edit_set_awaited(&edit, awaited, (struct range){0});
    }
    rebalance_edit_save(&edit);
}

/* ---- Partition moves in a consumer group ---- */

static struct range_set held(struct arena *arena, struct assigned_lists lists)
{
    struct range_set owned = range_set_of_assigned(arena, lists.of[ASSIGNED_OWNED]);
    struct range_set revoking = range_set_of_assigned(arena, lists.of[ASSIGNED_REVOKING]);
    if (revoking.count == 0) {
        return owned;
    }
    if (owned.count == 0) {
        return revoking;
    }
    return range_set_or(arena, &owned, &revoking);
}

static void track_step(struct rebalance_edit *edit,
                       const struct member *member,
                       const struct consumer_step *step)
{
    struct arena *arena = &edit->state->arena;
    struct span name = rebalance_edit_name(edit, member);

    /* A range that is only split, or gets a new owner epoch, is both removed and added. Its
     * partitions have not moved. */
    struct range_set has = held(arena, step->added);
    struct range_set had = held(arena, step->removed);
    struct range_set lost = range_set_minus(arena, &had, &has);
    struct range_set gained = has;
    if (had.count > 0) {
        gained = range_set_minus(arena, &has, &had);
    }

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

/* Compares the partitions, and ignores their epochs. */
static bool equal(struct assigned_ranges a, const struct assigned_range *b, int32_t count)
{
    if (a.count != count) {
        return false;
    }
    for (int32_t i = 0; i < count; i++) {
        bool has_same_start = a.at[i].topic == b[i].topic && a.at[i].first == b[i].first;
        if (!has_same_start || a.at[i].count != b[i].count) {
            return false;
        }
    }
    return true;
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
    if (keeps_all) {
        return;
    }
    struct rebalance_edit *edit = rebalance_edit_cached(state, group);
    if (edit != NULL) {
        track_step(edit, member, step);
    }
}

/* If a removed member still had shards to release, the running rebalance has waited for it. */
static void track_unreleased(struct state *state, struct group *group, const struct member *member)
{
    bool is_awaited = group->consumer != NULL && consumer_revoking(member).count > 0;
    if (!is_awaited) {
        return;
    }
    struct rebalance_edit *edit = rebalance_edit_cached(state, group);
    if (edit != NULL) {
        rebalance_edit_set_awaited(edit, member,
                                   assigned_range_plain(consumer_revoking(member).at));
    }
}

/* Whether the member's removal only completes one that has begun a rebalance already. */
static bool was_announced(const struct member *member, int8_t cause)
{
    if (member->consumer != NULL && member->consumer->fence_cause == CAUSE_OPERATOR) {
        return cause == CAUSE_LEAVE || cause == CAUSE_SESSION;
    }
    return cause == CAUSE_LEAVE && consumer_is_leaving_worker(member);
}

/* Returns the first of [members] whose removal starts a rebalance, or NULL. */
static const struct member *find_first_removed(const struct group *group,
                                               int8_t cause,
                                               const uint64_t *members,
                                               int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        const struct member *member = group_member_by_id(group, members[i]);
        if (member != NULL && !was_announced(member, cause)) {
            return member;
        }
    }
    return NULL;
}

/* A static Kafka consumer that is away has left by its own request, and the session that expires
 * is only its reservation. A worker that is away may have crashed. */
static bool has_left_before(const struct member *member)
{
    return member->consumer != NULL && member->consumer->is_away && !consumer_is_worker(member);
}

/* Returns the first of [members], whose sessions have expired, that had not left before; or NULL.
 */
static const struct member *find_first_silent(const struct group *group,
                                              const uint64_t *members,
                                              int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        const struct member *member = group_member_by_id(group, members[i]);
        if (member != NULL && !has_left_before(member) && !was_announced(member, CAUSE_SESSION)) {
            return member;
        }
    }
    return NULL;
}

/* Records that [members] of a consumer group release all their partitions. */
static void track_releases(struct rebalance_edit *edit, const uint64_t *members, int32_t count)
{
    for (int32_t i = 0; i < count && !edit->rebalance.has_more; i++) {
        const struct member *member = group_member_by_id(edit->group, members[i]);
        if (member != NULL) {
            struct consumer_step release = {.removed = consumer_lists(member)};
            track_step(edit, member, &release);
        }
    }
}

void rebalance_tracker_removal(struct state *state,
                               struct group *group,
                               int8_t cause,
                               const uint64_t *members,
                               int32_t count)
{
    const struct member *first = find_first_removed(group, cause, members, count);
    if (cause == CAUSE_SESSION) {
        const struct member *silent = find_first_silent(group, members, count);
        if (silent != NULL) {
            first = silent;
        } else {
            cause = CAUSE_LEAVE;
        }
    }

    struct rebalance_edit edit;
    if (first != NULL) {
        struct member_state trigger = member_state_of(first);
        track_unreleased(state, group, first);
        begin(&edit, state, group, cause, &trigger);
    } else if (!rebalance_edit_resume(&edit, state, group)) {
        return;
    }

    /* A classic group's moves are found at the end, by comparing assignments. */
    if (group->consumer != NULL) {
        track_releases(&edit, members, count);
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

static enum rebalance_progress consumer_progress(const struct group *group)
{
    switch (consumer_phase(group)) {
        case CONSUMER_ASSIGNING:
            return PROGRESS_BEGUN;
        case CONSUMER_RECONCILING:
            return PROGRESS_PLANNED;
        case CONSUMER_RECONCILED:
            /* Shards that are being warmed up have yet to move. */
            return group->consumer->pending_cause == CAUSE_WARMUP ? PROGRESS_PLANNED
                                                                  : PROGRESS_DONE;
        default:
            return PROGRESS_DONE;
    }
}

static enum rebalance_progress progress_of(const struct group *group)
{
    if (group->consumer != NULL) {
        return consumer_progress(group);
    }
    switch (group_phase(group)) {
        case GROUP_PREPARING:
            return PROGRESS_BEGUN;
        case GROUP_COMPLETING:
            return PROGRESS_PLANNED;
        default:
            return PROGRESS_DONE;
    }
}

void rebalance_tracker_progress(struct state *state, struct group *group)
{
    struct rebalance_edit edit;
    enum rebalance_progress progress = progress_of(group);
    if (progress <= rebalance_history_progress(group)) {
        return;
    }
    if (!rebalance_edit_resume(&edit, state, group)) {
        return;
    }

    bool is_classic = group->consumer == NULL;
    if (edit.rebalance.is_classic != is_classic) {
        progress = PROGRESS_OVERTAKEN; /* by an upgrade or a downgrade of the group */
    } else if (progress == PROGRESS_DONE && edit.rebalance.is_classic) {
        assignment_diff_finish(&edit);
    }
    rebalance_edit_advance(&edit, progress);
    rebalance_edit_save(&edit);
}
