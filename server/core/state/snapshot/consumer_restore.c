/* Restores the rows of consumer groups, rejecting any that would fail consumer_check(). */
#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "server/core/limits.h"
#include "server/core/state/consumer/consumer_edit.h"
#include "server/core/state/consumer/consumer_owners.h"
#include "server/core/state/group/owner_history.h"
#include "server/core/state/snapshot/consumer_rows.h"

bool consumer_restore_group(struct cow *cow,
                            struct group *group,
                            const struct snapshot_consumer_group *row)
{
    bool has_valid_epoch = row->assignment_epoch >= 1 && row->assignment_epoch <= group->generation;
    if (!has_valid_epoch || group->consumer != NULL) {
        return false;
    }

    /* consumer_begin() also sets the group epoch, which may be ahead of the assignment epoch. */
    int32_t generation = group->generation;
    consumer_begin(cow, group, row->assignment_epoch);
    group->generation = generation;

    struct consumer_group *consumer = group->consumer;
    group_set_text(cow, &consumer->assignor, row->assignor);
    consumer->topics_version = row->topics_version;
    consumer->pending_cause = row->pending_cause;
    consumer->owners_version = row->owners_version;
    consumer->classic_topics_version = row->classic_topics_version;
    consumer->keeps_classic_epochs = row->keeps_classic_epochs;
    return true;
}

bool consumer_restore_pattern(struct cow *cow,
                              struct group *group,
                              const struct snapshot_pattern *row)
{
    struct consumer_group *consumer = group->consumer;
    int32_t count = consumer->patterns_count;
    bool is_in_order =
        count == 0 || span_compare(consumer->patterns[count - 1].regex, row->regex) < 0;
    if (!is_in_order || span_is_empty(row->regex)) {
        return false;
    }
    bool has_result = row->topics_count > 0 || row->topics_version != 0;
    if (!row->is_resolved && has_result) {
        return false;
    }
    for (int32_t i = 1; i < row->topics_count; i++) {
        if (row->topics[i - 1] >= row->topics[i]) {
            return false;
        }
    }

    consumer_retain_pattern(cow, group, row->regex);
    consumer->patterns[count].users = 0; /* incremented by the members that follow */
    if (row->is_resolved) {
        consumer_resolve(cow, group, row->regex, row->topics_version, row->topics,
                         row->topics_count);
    }
    return true;
}

static bool subscription_is_valid(const struct group *group,
                                  const struct member *base,
                                  const struct snapshot_consumer_member *row)
{
    for (int32_t i = 1; i < row->topics_count; i++) {
        if (span_compare(row->topics[i - 1], row->topics[i]) >= 0) {
            return false;
        }
    }
    bool has_regex = !span_is_null(row->regex);
    if (has_regex && consumer_pattern(group, row->regex) == NULL) {
        return false;
    }
    return row->is_classic || base->protocols->count == 0;
}

/* Decodes owned or revoking ranges into the state's arena. Returns NULL if they are invalid, or an
 * earlier member holds one of the partitions (guarantee 3). */
static struct assigned_range *read_held(struct state *state,
                                        const struct group *group,
                                        const struct snapshot_assigned_range *rows,
                                        int32_t count)
{
    struct assigned_range *ranges = arena_alloc(&state->arena, (size_t)count * sizeof *ranges);
    uint64_t epoch = (uint64_t)group->consumer->assignment_epoch;
    for (int32_t i = 0; i < count; i++) {
        bool has_valid_epoch = rows[i].epoch >= 1 && rows[i].epoch <= epoch;
        bool has_valid_owner_epoch =
            rows[i].owner_epoch >= 1 && rows[i].owner_epoch <= state->totals.owner_epoch;
        bool has_issued_topic = rows[i].topic < state->next_id; /* it may have been deleted */
        if (!has_valid_epoch || !has_valid_owner_epoch || !has_issued_topic) {
            return NULL;
        }
        ranges[i] = (struct assigned_range){.topic = rows[i].topic,
                                            .first = ranges_bounded(rows[i].first),
                                            .count = ranges_bounded(rows[i].count),
                                            .epoch = (int32_t)rows[i].epoch,
                                            .owner_epoch = rows[i].owner_epoch};
    }

    if (!assigned_ranges_are_ordered((struct assigned_ranges){.at = ranges, .count = count})) {
        return NULL;
    }
    for (int32_t i = 0; i < count; i++) {
        struct range range = assigned_range_plain(&ranges[i]);
        if (!consumer_owners_is_unowned(group->consumer->owners, range)) {
            return NULL;
        }
    }
    return ranges;
}

/* Whether a partition is both owned and revoking. */
static bool overlap(const struct consumer_step *step)
{
    struct assigned_ranges owned = {.at = step->owned, .count = step->owned_count};
    for (int32_t i = 0; i < step->revoking_count; i++) {
        const struct assigned_range *range = &step->revoking[i];
        for (int32_t p = range->first; p < range->first + range->count; p++) {
            if (assigned_ranges_seek(&owned, range->topic, p) != NULL) {
                return true;
            }
        }
    }
    return false;
}

static bool read_step(struct state *state,
                      const struct group *group,
                      const struct snapshot_consumer_member *row,
                      struct consumer_step *step)
{
    bool has_valid_epoch = row->epoch >= 0 && row->epoch <= group->consumer->assignment_epoch;
    bool is_known_state = row->state >= 0 && row->state < CONSUMER_STATES;
    if (!has_valid_epoch || row->previous_epoch < 0 || !is_known_state) {
        return false;
    }
    *step = (struct consumer_step){
        .epoch = row->epoch,
        .previous_epoch = row->previous_epoch,
        .state = (enum consumer_state)row->state,
        .is_away = row->is_away,
        .owned = read_held(state, group, row->owned, row->owned_count),
        .owned_count = row->owned_count,
        .revoking = read_held(state, group, row->revoking, row->revoking_count),
        .revoking_count = row->revoking_count,
        .version = row->version,
        .back_ms = row->back_ms,
    };
    if (step->owned == NULL || step->revoking == NULL) {
        return false;
    }
    return !overlap(step);
}

static bool targets_are_valid(const struct group *group, const struct snapshot_consumer_member *row)
{
    bool has_target = row->target_epoch != 0;
    if (!has_target) {
        return row->target_count + row->former_count == 0;
    }
    return row->target_epoch > 0 && row->target_epoch <= group->consumer->assignment_epoch;
}

/* Allocates the member with its subscription, but without epochs and assignments. */
static struct member *new_member(struct cow *cow,
                                 const struct group *group,
                                 const struct member *base,
                                 const struct snapshot_consumer_member *row)
{
    struct consumer_subscription subscription = {
        .rack_id = row->rack_id,
        .labels = row->labels,
        .regex = row->regex,
        .server_assignor = row->server_assignor,
        .topics = row->topics,
        .topics_count = row->topics_count,
    };
    struct consumer_worker worker = {.address = row->address,
                                     .user = row->user,
                                     .prepare_ms = row->prepare_ms,
                                     .process = row->process,
                                     .is_replaced = row->is_replaced,
                                     .capacity = max(row->capacity, 0),
                                     .starts_latest = row->starts_latest,
                                     .first_version = row->first_version};
    struct consumer_member consumer = {.subscription = &subscription,
                                       .worker = row->is_worker ? &worker : NULL,
                                       .is_classic = row->is_classic,
                                       .fence_cause = row->fence_cause,
                                       .former_name = row->former_name};
    struct member_state whole = member_state_of(base);
    whole.consumer = &consumer;
    return member_new(cow, group, &whole);
}

bool consumer_restore_member(struct state *state,
                             struct group *group,
                             const struct member *base,
                             const struct snapshot_consumer_member *row)
{
    struct range *target = ranges_read(&state->arena, row->target, row->target_count);
    struct range *former = ranges_read(&state->arena, row->former, row->former_count);
    if (target == NULL || former == NULL) {
        return false;
    }
    if (!subscription_is_valid(group, base, row) || !targets_are_valid(group, row)) {
        return false;
    }
    if (!owner_cause_is_known(row->fence_cause)) {
        return false;
    }
    struct consumer_step step;
    if (!read_step(state, group, row, &step)) {
        return false;
    }

    /* The member is built by the same functions as in apply, which maintain the derived data. */
    struct cow *cow = &state->cow;
    struct member *member = new_member(cow, group, base, row);
    consumer_add_member(cow, group, member);
    consumer_step_compare(&step, member, &state->arena);
    consumer_step_member(cow, group, member, &step);
    /* No owner has really changed, and the group must keep the snapshot's owners_version. */
    consumer_owners_clear_changes(group->consumer->owners);
    if (row->target_epoch != 0) {
        consumer_set_target(cow, group, member, row->target_epoch,
                            (struct ranges){target, row->target_count},
                            (struct ranges){former, row->former_count});
    }
    return true;
}

bool consumer_restore_finish(const struct group *group)
{
    const struct consumer_group *consumer = group->consumer;
    for (int32_t i = 0; i < consumer->patterns_count; i++) {
        if (consumer->patterns[i].users == 0) {
            return false;
        }
    }

    /* The fields of the classic protocol have fixed values: see consumer_group.h. */
    if (!group_has_consumer_protocol(group) || !span_is_null(group_protocol_name(group))) {
        return false;
    }
    bool has_classic_flags = group->has_assignment || group->is_changed;
    bool has_classic_ids = group_ext(group)->leader != 0 || group->pending_count != 0;
    return !has_classic_flags && !has_classic_ids;
}
