#include "server/core/group/consumer/subscription/topic_changes.h"

#include "server/core/containers/ids.h"
#include "server/core/group/consumer/batch.h"
#include "server/core/group/consumer/subscription/job_subscriptions.h"
#include "server/core/group/consumer/subscription/unmet_requirements.h"
#include "server/core/group/consumer/target/job.h"
#include "server/core/group/consumer/wait.h"
#include "server/core/group/runtime/pending_write.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/state/group/group_policy.h"
#include "server/core/state/group/group_requirements.h"

/* ---- Proposing ---- */

static void on_applied(struct coordinator *c,
                       struct group_runtime *runtime,
                       const struct write_result *outcome)
{
    (void)outcome;
    consumer_runtime_count_epoch(c, runtime, CAUSE_TOPICS);
    wait_wake_all(c, runtime);
}

static void on_failed(struct coordinator *c,
                      struct group_runtime *runtime,
                      const struct write_result *outcome)
{
    if (outcome->is_rejected) {
        runtime->consumer->topics_version = 0; /* forces another check */
        pending_write_retry(c, runtime);
    }
}

struct proposal *topic_changes_propose(struct coordinator *c,
                                       struct group_runtime *runtime,
                                       struct record_consumer_patterns *record,
                                       bool bumps_epoch)
{
    struct buf records = BUF_EMPTY;
    record->group = runtime->slot->committed->id;
    record->seen_epoch = runtime->slot->committed->generation;
    record->epoch = bumps_epoch ? batch_next_epoch(runtime) : record->seen_epoch;
    record_append(&records, RECORD_CONSUMER_PATTERNS, record);
    return pending_write_propose(c, runtime, &records, on_applied, on_failed);
}

/* ---- Comparing the target with the topics ---- */

/* The number of assignable partitions of each topic. */
static int64_t *count_partitions(struct coordinator *c,
                                 struct group_runtime *runtime,
                                 struct job_subscriptions *subscriptions)
{
    const struct assignable_shards *assignable = &subscriptions->assignable;
    size_t count = (size_t)subscriptions->topics_count;
    int64_t *missing = arena_alloc_raw(&subscriptions->arena, count * sizeof *missing);
    for (size_t i = 0; i < count; i++) {
        int32_t partitions = assignable->topics[i].partition_count;
        missing[i] = partitions - assignable_shards_withheld(&assignable->topics[i], 0, partitions);
    }
    if (assignable->has_weights) {
        balance_schedule_round(c, runtime); /* the next round handles changed weights */
    }
    c->runtime.looked += assignable->shards_count;
    return missing;
}

/* Whether a new target would give the pinned shard to [member]. */
static bool is_pin_in_effect(const struct state *state,
                             const struct group *group,
                             const struct job_subscriptions *subscriptions,
                             const struct policy_rule *pin,
                             const struct member *member)
{
    const struct topic *topic = state_topic_by_id(state, pin->subject);
    int32_t at = ids_find(subscriptions->topics, subscriptions->topics_count, pin->subject);
    if (topic == NULL || at < 0) {
        return false;
    }
    if (group_policy_drain(group, member) != NULL || placement_awaits(group, member)) {
        return false;
    }
    if (!consumer_subscribes(group, member, topic)) {
        return false;
    }
    uint64_t lacking = group_requirements_lacking(group, member, topic);
    if (!group_requirements_allow(topic, pin->partition, lacking)) {
        return false;
    }
    const struct assignor_topic *assignable = &subscriptions->assignable.topics[at];
    return assignable_shards_withheld(assignable, pin->partition, 1) == 0;
}

/* Counts each member's pinned shards in [counts]. Returns false if its target lacks one. */
static bool count_pins(const struct state *state,
                       const struct group *group,
                       const struct job_subscriptions *subscriptions,
                       int32_t *counts)
{
    struct policy_rules pins = group_policy_rules(group, POLICY_PIN);
    for (int32_t i = 0; i < pins.count; i++) {
        const struct policy_rule *pin = &pins.at[i];
        const struct member *member = group_policy_member(group, pin->text);
        if (member == NULL || !is_pin_in_effect(state, group, subscriptions, pin, member)) {
            continue;
        }
        struct ranges target = consumer_target_of(member);
        if (ranges_find(target.at, target.count, pin->subject, pin->partition) == NULL) {
            return false;
        }
        counts[group_position(group, member)]++;
    }
    return true;
}

/* Whether placement could give the member another shard. [pinned] of its shards do not count. */
static bool has_room(const struct group *group, const struct member *member, int32_t pinned)
{
    int64_t size = member->consumer->target == NULL ? 0 : member->consumer->target->partitions;
    if (size - pinned >= placement_max_shards(group)) {
        return false;
    }
    if (job_capacity(member) <= 0 || placement_awaits(group, member)) {
        return false;
    }
    /* Until it is drained, a draining member gets the shards that nobody else can take. */
    bool is_still_needed = size > 0 || group_policy_retains(group, member);
    return is_still_needed || group_policy_drain(group, member) == NULL;
}

/* Whether a new target may have an owner for a missing partition. It has none if all subscribers
 * are at max_shards, drained, away or without capacity. A search that exceeds
 * TOPIC_CHANGES_SEARCH_MAX returns true. */
static bool may_assign_missing(const struct state *state,
                               const struct group *group,
                               const struct subscription_scan *scan)
{
    struct job_subscriptions *subscriptions = scan->subscriptions;
    int32_t *pinned =
        arena_alloc(&subscriptions->arena, (size_t)group->members_count * sizeof *pinned);
    if (!count_pins(state, group, subscriptions, pinned)) {
        return true;
    }

    bool *rooms = arena_alloc(&subscriptions->arena, (size_t)group->members_count * sizeof *rooms);
    for (int32_t i = 0; i < group->members_count; i++) {
        rooms[i] = has_room(group, group->members[i], pinned[i]);
    }
    unmet_requirements_subtract(state, group, subscriptions, rooms, scan->missing);

    /* Members of one class have the same topics, so each class is searched only once. */
    bool *is_searched = arena_alloc(&subscriptions->arena,
                                    (size_t)subscriptions->classes_count * sizeof *is_searched);
    int32_t topics_left = TOPIC_CHANGES_SEARCH_MAX;
    for (int32_t i = 0; i < group->members_count; i++) {
        int32_t class = subscriptions->class_of[i];
        if (is_searched[class] || !rooms[i]) {
            continue;
        }
        is_searched[class] = true;
        struct assignor_subscription subscription = subscriptions->classes[class];
        for (int32_t t = 0; t < subscription.topic_count; t++) {
            if (topics_left == 0 || scan->missing[subscription.topics[t]] != 0) {
                return true;
            }
            topics_left--;
        }
    }
    return false;
}

enum comparison { TARGET_CURRENT, TARGET_STALE, TARGET_UNDECIDED };

/* Checks that the target has exactly the subscribed and assignable partitions. A large group takes
 * several calls; the cursor is in [scan]. */
static enum comparison compare_target(const struct state *state,
                                      const struct group *group,
                                      struct subscription_scan *scan)
{
    const struct job_subscriptions *subscriptions = scan->subscriptions;
    /* Even a requirement that was removed needs a new target, which may be better balanced. */
    if (subscriptions->assignable.requirements_version > group->consumer->topics_version) {
        return TARGET_STALE;
    }

    int64_t cost = 0;
    /* Subtract each member's target from the assignable partitions. What remains has no owner. */
    for (; scan->compared < group->members_count; scan->compared++) {
        if (cost >= LIMIT_SCAN_BATCH) {
            return TARGET_UNDECIDED;
        }
        struct ranges target = consumer_target_of(group->members[scan->compared]);
        int32_t at = 0; /* the index of the range's topic */
        for (; scan->compared_ranges < target.count; scan->compared_ranges++) {
            if (cost >= LIMIT_SCAN_BATCH) {
                return TARGET_UNDECIDED;
            }
            cost++;
            struct range range = target.at[scan->compared_ranges];
            at = ids_find_next(subscriptions->topics, subscriptions->topics_count, at, range.topic);
            if (at < 0) {
                return TARGET_STALE; /* the topic is deleted, or has no subscriber */
            }
            const struct assignor_topic *assignable = &subscriptions->assignable.topics[at];
            if (assignable_shards_withheld(assignable, range.first, range.count) > 0) {
                return TARGET_STALE;
            }
            scan->missing[at] -= range.count;
        }
        scan->compared_ranges = 0;
        cost++;
    }

    bool has_missing = false;
    for (int32_t i = 0; i < subscriptions->topics_count; i++) {
        has_missing = has_missing || scan->missing[i] != 0;
    }
    if (has_missing && may_assign_missing(state, group, scan)) {
        return TARGET_STALE;
    }

    /* As with the limits of a member, the next target reports what is cut off. */
    return subscriptions->assignable.partitions_cut > 0 ? TARGET_STALE : TARGET_CURRENT;
}

bool topic_changes_has_budget(struct coordinator *c, struct group_runtime *runtime)
{
    if (c->runtime.looked < LIMIT_SCAN_BATCH) {
        return true;
    }
    if (!deadline_is_set(&runtime->consumer->resume)) {
        deadline_set(&c->deadlines, &runtime->consumer->resume, c->now_ms + 1);
    }
    return false;
}

void topic_changes_check(struct coordinator *c, struct group_runtime *runtime)
{
    const struct group *group = runtime->slot->committed;
    uint64_t version = state_totals(c->state)->topics_version;
    /* Once shards have ended or are finished, commits also change what is assignable, and do not
     * raise the topics version: R21 (lineage). */
    bool depends_on_offsets = state_totals(c->state)->ended > 0 || group_has_finished_shards(group);
    bool is_seen = group->consumer->topics_version == version && !depends_on_offsets;
    /* A target that is already due will include the changes. */
    bool is_target_due = group->consumer->assignment_epoch < group->generation;
    struct subscription_scan *scan = &runtime->consumer->scan;
    if (is_seen || is_target_due) {
        runtime->consumer->topics_version = version;
        return;
    }

    if (subscription_scan_continue(c, runtime) == NULL) {
        return; /* the scan reschedules the group */
    }
    if (scan->missing == NULL) {
        scan->missing = count_partitions(c, runtime, scan->subscriptions);
    }

    c->runtime.looked += group->members_count;
    enum comparison comparison = compare_target(c->state, group, scan);
    if (comparison == TARGET_UNDECIDED) {
        subscription_scan_keep(c, runtime);
        return;
    }

    runtime->consumer->topics_version = scan->topics_version;
    scan->missing = NULL;
    scan->compared = 0;
    scan->compared_ranges = 0;
    if (comparison == TARGET_STALE) {
        struct record_consumer_patterns record = {.topics_version = version};
        topic_changes_propose(c, runtime, &record, /*bumps_epoch=*/true);
    } else if (scan->topics_version != version) { /* topics changed during the scan */
        deadline_set(&c->deadlines, &runtime->consumer->resume, c->now_ms + 1);
    }
}
