/* Records consumer_member, consumer_removed and consumer_fenced: membership changes in a consumer
 * group. */
#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/containers/names.h"
#include "server/core/state/apply/apply_consumer.h"
#include "server/core/state/apply/owner_tracker.h"
#include "server/core/state/apply/rebalance_tracker.h"
#include "server/core/state/group/lost_offsets.h"
#include "server/core/state/group/owner_history.h"

static bool ids_are_valid(const struct group *group,
                          const struct member *old,
                          const struct record_consumer_member *record)
{
    if (!apply_ids_are_free(group, old, record->member_id, record->instance_id)) {
        return false;
    }
    if (old == NULL || record->is_rejoin) {
        return true;
    }
    /* Only a rejoin may change a member's ids. */
    return span_equal(old->member_id, record->member_id) &&
           span_equal(old->instance_id, record->instance_id);
}

static struct consumer_worker worker_of(const struct record_consumer_member *record)
{
    return (struct consumer_worker){
        .address = record->address,
        .prepare_ms = record->prepare_ms,
        .user = record->user,
        .process = record->process,
        .capacity = max(record->capacity, 0),
        .starts_latest = record->starts_latest,
    };
}

static struct consumer_subscription subscription_of(struct arena *arena,
                                                    const struct record_consumer_member *record)
{
    struct consumer_subscription subscription = {
        .rack_id = record->rack_id,
        .labels = record->labels,
        .regex = span_is_empty(record->regex) ? SPAN_NULL : record->regex,
        .server_assignor = record->server_assignor,
        .topics_count = record->topics_count,
    };
    subscription.topics = names_sort(arena, record->topics, &subscription.topics_count);
    return subscription;
}

static struct member_state state_of(const struct record_consumer_member *record)
{
    return (struct member_state){
        .member_id = record->member_id,
        .instance_id = record->instance_id,
        .client_id = record->client_id,
        .client_host = record->client_host,
        .session_timeout_ms = record->session_timeout_ms,
        .rebalance_timeout_ms = record->rebalance_timeout_ms,
        .protocols = record->protocols,
        .protocols_count = record->is_classic ? record->protocols_count : 0,
    };
}

/* A drain outlasts a rejoin of the same client, but does not pass to a static member's
 * successor. */
static void replace(struct state *state,
                    struct group *group,
                    const struct member *old,
                    struct member_state *fields,
                    bool is_rejoin)
{
    /* These read [old], which the replacement drops. */
    const struct policy_rule *drain = group_policy_drain(group, old);
    bool is_same_client = span_equal(old->member_id, fields->member_id) && !old->consumer->is_away;

    consumer_replace_member(&state->cow, group, old, fields, is_rejoin);
    if (!is_rejoin || drain == NULL) {
        return;
    }

    /* The member has a new numeric id. The merge drops the old id's rule, even without changes. */
    struct policy_rule moved = *drain;
    moved.subject = fields->id;
    struct policy_rules changes = {.at = &moved, .count = is_same_client ? 1 : 0};
    struct policy_rules merged = group_policy_merge(state, group, changes, &state->arena);
    group_policy_set(&state->cow, group, merged);
}

static bool starts_rebalance(const struct apply *apply, const struct group *group, int32_t epoch)
{
    if (epoch > group->generation) {
        return true;
    }
    /* An earlier record of the proposal may have raised the epoch without starting a rebalance. */
    return apply->bumped_group == group->id && epoch > group->consumer->assignment_epoch;
}

static void append(struct cow *cow, struct group *group, struct member_state *fields)
{
    int32_t count = group->members_count;
    fields->place = count == 0 ? 0 : group->members[count - 1]->place + 1;
    struct member *member = member_new(cow, group, fields);
    consumer_add_member(cow, group, member);
}

/* Adds the record's member, or replaces [old] by it. */
static void put(struct apply *apply,
                struct group *group,
                const struct member *old,
                const struct record_consumer_member *record)
{
    struct state *state = apply->state;
    struct consumer_subscription subscription = subscription_of(&state->arena, record);
    struct consumer_worker worker = worker_of(record);
    struct consumer_member consumer = {.subscription = &subscription,
                                       .worker = record->is_worker ? &worker : NULL,
                                       .is_classic = record->is_classic};
    struct member_state fields = state_of(record);
    fields.consumer = &consumer;

    /* A rejoin gets a new numeric id even under the same member id. Commits of the old incarnation
     * that follow in the log then find no member: R13 (lost responses). */
    if (old == NULL || record->is_rejoin) {
        fields.id = state->next_id++;
    } else {
        fields.id = old->id;
    }
    apply->result.id = fields.id;
    apply->last_member = fields.id;

    if (starts_rebalance(apply, group, record->epoch)) {
        rebalance_tracker_member(state, group, record->cause, &fields, record->reason);
    }
    if (old == NULL) {
        append(&state->cow, group, &fields);
        return;
    }
    if (!span_equal(old->member_id, fields.member_id)) {
        /* A static member's successor does not inherit its partitions. */
        struct consumer_step release = {.removed = consumer_lists(old)};
        rebalance_tracker_step(state, group, old, &release);
        owner_tracker_release_all(state, group, old, OWNER_CAUSE_RESTART);
    }
    replace(state, group, old, &fields, record->is_rejoin);
}

void apply_consumer_member(struct apply *apply, const void *body)
{
    const struct record_consumer_member *record = body;
    struct state *state = apply->state;
    /* If this record fails, a following consumer_current must not refer to an earlier member. */
    apply->last_member = 0;
    struct group_slot *slot = apply_find_consumer(apply, record->group);
    if (slot == NULL) {
        return;
    }

    /* Member 0 is a new one. */
    const struct member *old = group_member_by_id(slot->committed, record->member);
    if (record->member != 0 && old == NULL) {
        apply->result.error = KAFKA_UNKNOWN_MEMBER_ID;
        return;
    }
    int32_t count = slot->committed->members_count;
    bool is_out_of_places = count > 0 && slot->committed->members[count - 1]->place == UINT32_MAX;
    if (!ids_are_valid(slot->committed, old, record) || is_out_of_places) {
        apply->result.error = KAFKA_INVALID_REQUEST;
        return;
    }
    enum epoch_rule rule = old == NULL ? EPOCH_MUST_RISE : EPOCH_MAY_STAY;
    if (!apply_consumer_can_raise(apply, slot->committed, record->epoch, rule)) {
        return;
    }

    struct group *group = state_edit_group(state, slot);
    group_edit_ext(group)->empty_since_ms = -1;
    if (record->is_worker) {
        /* The note is only made for the group's first worker, so it precedes the flag. */
        lost_offsets_note_start(state, group);
        group->had_workers = true;
        group_origin_note_join(state, group, record->origin);
    }
    if (record->is_classic && group->consumer->classic_count == 0) {
        group->consumer->classic_topics_version = state->totals.topics_version;
    }
    put(apply, group, old, record);
    apply_consumer_raise(apply, group, record->epoch);
    state_update_group(state, group, count);
    if (record->is_worker) {
        apply_start_joined(state, slot, record);
    }
}

/* Validates a removal and returns the writable group. On failure, sets the error and returns
 * NULL. */
static struct group *edit_for_leaving(struct apply *apply,
                                      uint64_t id,
                                      const uint64_t *members,
                                      int32_t count,
                                      int32_t epoch)
{
    struct group_slot *slot = apply_find_consumer(apply, id);
    if (slot == NULL) {
        return NULL;
    }
    bool has_some = false;
    for (int32_t i = 0; i < count && !has_some; i++) {
        has_some = group_member_by_id(slot->committed, members[i]) != NULL;
    }
    if (!has_some) {
        apply->result.error = KAFKA_UNKNOWN_MEMBER_ID;
        return NULL;
    }
    if (!apply_consumer_can_raise(apply, slot->committed, epoch, EPOCH_MUST_RISE)) {
        return NULL;
    }
    return state_edit_group(apply->state, slot);
}

void apply_consumer_fenced(struct apply *apply, const void *body)
{
    const struct record_consumer_fenced *record = body;
    struct group *group = edit_for_leaving(apply, record->group, record->members,
                                           record->members_count, record->epoch);
    if (group == NULL) {
        return;
    }

    for (int32_t i = 0; i < record->members_count; i++) {
        const struct member *old = group_member_by_id(group, record->members[i]);
        if (old == NULL) {
            continue;
        }
        struct member_state fields = member_state_of(old);
        rebalance_tracker_cause(apply->state, group, record->cause, &fields);
        consumer_fence_member(apply->state, group, old, record->is_replaced, record->cause);
    }

    /* A fenced member subscribes to nothing, yet keeps the group from being empty. Retention
     * restarts, or the offsets of its topics could expire at once as unsubscribed. */
    group_edit_ext(group)->retained_since_ms = apply->state->totals.stamp_ms;
    apply_consumer_raise(apply, group, record->epoch);
    state_update_group(apply->state, group, group->members_count);
}

void apply_consumer_removed(struct apply *apply, const void *body)
{
    const struct record_consumer_removed *record = body;
    struct state *state = apply->state;
    struct group *group = edit_for_leaving(apply, record->group, record->members,
                                           record->members_count, record->epoch);
    if (group == NULL) {
        return;
    }

    int32_t before = group->members_count;
    rebalance_tracker_removal(state, group, record->cause, record->members, record->members_count);
    owner_tracker_removal(state, group, record->cause, record->members, record->members_count);
    consumer_remove_members(&state->cow, group, record->members, record->members_count);
    group_policy_prune(state, group); /* a drain ends with its member */
    if (group->members_count == 0) {
        group_edit_ext(group)->empty_since_ms = state->totals.stamp_ms;
    }

    /* The tracker has already decided whether this removal starts a rebalance. */
    apply_consumer_set_epoch(apply, group, record->epoch);
    rebalance_tracker_removed(state, group);
    state_update_group(state, group, before);
}
