#include "tests/simulation/cluster/oracle/oracle_policy.h"

#include <inttypes.h>
#include <stdio.h>

#include "server/core/containers/hash.h"
#include "server/core/state/topic/lineage.h"
#include "server/core/state/topic/requirements.h"
#include "server/core/state/topic/shard_names.h"
#include "tests/simulation/cluster/oracle/oracle_seek.h"
#include "tests/simulation/cluster/oracle/oracle_shards.h"

static const char *key_of(char key[TEXT],
                          const char *what,
                          const struct group *group,
                          uint64_t id,
                          int32_t partition)
{
    snprintf(key, TEXT, "%s/%" PRIu64 "/%" PRIu64 "/%d", what, group->id, id, partition);
    return key;
}

static bool qualifies(const struct group *group,
                      const struct member *member,
                      const struct topic *topic,
                      int32_t partition)
{
    const struct consumer_subscription *has = member->consumer->subscription;
    struct span labels[LIMIT_TOPIC_LABELS];
    int32_t count = requirements_list(topic, requirements_of(topic, partition), labels);
    for (int32_t i = 0; i < count; i++) {
        if (!label_is_offered(has->labels, has->rack_id, labels[i])) {
            return group_policy_setting(group, GROUP_SETTING_IGNORE_REQUIREMENTS, 0) != 0;
        }
    }
    return true;
}

static const struct member *pinned_to(const struct group *group, uint64_t topic, int32_t partition)
{
    const struct policy_rule *pin = group_policy_find(group, POLICY_PIN, topic, partition);
    return pin == NULL ? NULL : group_policy_member(group, pin->text);
}

/* How many more shards the member's target may have. Deleted ones do not count. */
static int32_t room_of(const struct state *state,
                       const struct group *group,
                       const struct member *member)
{
    int32_t room = group_policy_setting(group, GROUP_SETTING_MAX_SHARDS, 0);
    struct ranges target = consumer_target_of(member);
    if (room == 0) {
        return INT32_MAX;
    }
    for (int32_t i = 0; i < target.count; i++) {
        const struct topic *topic = state_topic_by_id(state, target.at[i].topic);
        for (int32_t k = 0; topic != NULL && k < target.at[i].count; k++) {
            int32_t partition = target.at[i].first + k;
            room -= shard_names_phase(topic, partition) == SHARD_LIVE &&
                    pinned_to(group, topic->id, partition) != member;
        }
    }
    return room;
}

/* ---- Safety ---- */

static bool has_current_target(const struct group *group)
{
    return group->consumer->assignment_epoch == group->generation;
}

static void set_now(struct sim *sim, const char *key)
{
    dict_set_number(sim->oracle->dict, key,
                    state_totals(coordinator_state(sim->reference))->stamp_ms);
}

int64_t oracle_policy_used_ms(const struct sim *sim,
                              const struct group *group,
                              uint64_t topic,
                              int32_t partition)
{
    char key[TEXT];
    const struct dict *dict = sim->oracle->dict;
    int64_t paused_ms = dict_number(dict, key_of(key, "paused", group, topic, partition), 0);
    int64_t active_ms = dict_number(dict, key_of(key, "active", group, 0, 0), 0);
    return group->members_count == 0 && active_ms > paused_ms ? active_ms : paused_ms;
}

static void check_shard(struct sim *sim, const struct group *group, uint64_t topic, int32_t p)
{
    char key[TEXT];
    struct dict *dict = sim->oracle->dict;
    bool is_owned = consumer_owner(group, topic, p) != NULL;
    bool is_paused = group_policy_pause(group, topic, p) != NULL;
    bool was_released = dict_number(dict, key_of(key, "released", group, topic, p), 0) != 0;
    if (is_paused && was_released && is_owned) {
        sim_fail(sim, "%s: the paused shard is assigned again", key);
    }
    if (was_released ? !is_paused : is_paused && !is_owned && has_current_target(group)) {
        dict_set_number(dict, key, !was_released);
    }
    for (int32_t i = 0; is_paused && has_current_target(group) && i < group->members_count; i++) {
        struct ranges target = consumer_target_of(group->members[i]);
        if (ranges_find(target.at, target.count, topic, p) != NULL) {
            sim_fail(sim, "%s: the paused shard is in the target", key);
        }
    }
    if (is_paused) {
        set_now(sim, key_of(key, "paused", group, topic, p));
    }
    /* As after a reset of an empty group's offsets, later members may commit what they like. */
    bool is_free = is_owned || (group->members_count == 0 && !is_paused);
    if (is_free && dict_number(dict, key_of(key, "sought", group, topic, p), 0) == INT64_MAX) {
        dict_set_number(dict, key, (int64_t)sim->oracle->ops_count);
    }
}

/* Only during a warm-up may a shard stay with a member that no longer qualifies. */
static void check_requirements(struct sim *sim,
                               const struct group *group,
                               const struct topic *topic,
                               int32_t p)
{
    bool is_seen = group->consumer->topics_version >= topic->requirements_version;
    if (!is_seen || !has_current_target(group) || group->consumer->pending_cause == CAUSE_WARMUP) {
        return;
    }
    for (int32_t i = 0; i < group->members_count; i++) {
        struct ranges target = consumer_target_of(group->members[i]);
        bool has_shard = ranges_find(target.at, target.count, topic->id, p) != NULL;
        if (has_shard && !qualifies(group, group->members[i], topic, p)) {
            sim_fail(sim, "member %" PRIu64 " lacks a label for its target", group->members[i]->id);
        }
    }
}

/* A target of the epoch in which the member went away may have been computed before that. */
static void check_away(struct sim *sim, const struct group *group, const struct member *member)
{
    char key[TEXT];
    struct dict *dict = sim->oracle->dict;
    int64_t since = dict_number(dict, key_of(key, "away", group, member->id, 0), group->generation);
    dict_set_number(dict, key, since);
    int64_t size =
        member->consumer->target == NULL ? 0 : (int64_t)member->consumer->target->partitions;
    if (size > dict_number(dict, key_of(key, "reserved", group, member->id, 0), size) &&
        has_current_target(group) && group->generation > since &&
        group_policy_rules(group, POLICY_DRAIN).count > 0) {
        sim_fail(sim, "%s: during a drain, a member that is away gets a shard", key);
    }
    dict_set_number(dict, key, size);
}

static void check_members(struct sim *sim, const struct group *group)
{
    char key[TEXT];
    int32_t drains = 0;
    for (int32_t i = 0; i < group->members_count; i++) {
        const struct member *member = group->members[i];
        bool is_draining = group_policy_drain(group, member) != NULL;
        bool is_drained = is_draining && consumer_partitions_of(member) == 0 &&
                          !group_policy_retains(group, member);
        if (dict_number(sim->oracle->dict, key_of(key, "drained", group, member->id, 0), 0) !=
            is_drained) {
            if (is_draining && !is_drained) {
                sim_fail(sim, "%s: the drained member gets a shard", key);
            }
            dict_set_number(sim->oracle->dict, key, is_drained);
        }
        if (has_current_target(group) &&
            room_of(coordinator_state(sim->reference), group, member) < 0) {
            sim_fail(sim, "the target of member %" PRIu64 " exceeds max_shards", member->id);
        }
        if (member->consumer->is_away) {
            check_away(sim, group, member);
        }
        drains += is_draining;
    }
    if (group->members_count > 0) {
        set_now(sim, key_of(key, "active", group, 0, 0));
    }
    if (drains != group_policy_rules(group, POLICY_DRAIN).count) {
        sim_fail(sim, "a drain has outlasted its member");
    }
}

void oracle_policy_applied(struct sim *sim)
{
    const struct state *state = coordinator_state(sim->reference);
    uint64_t at = 0;
    for (const struct group_slot *slot; (slot = state_next_group(state, &at)) != NULL;) {
        const struct group *group = slot->committed;
        if (group->consumer == NULL) {
            if (group_policy_exists(state, group)) {
                sim_fail(sim, "classic group %" PRIu64 " has a policy", group->id);
            }
            continue;
        }
        check_members(sim, group);
        uint64_t topic_at = 0;
        for (const struct topic *topic; (topic = state_next_topic(state, &topic_at)) != NULL;) {
            for (int32_t p = 0; p < topic->partitions_count; p++) {
                check_shard(sim, group, topic->id, p);
                if (topic->requirements != NULL) {
                    check_requirements(sim, group, topic, p);
                }
            }
        }
    }
}

void oracle_policy_check_rules(struct sim *sim, bool may_change)
{
    const struct state *state = coordinator_state(sim->reference);
    uint64_t hash = 0;
    uint64_t at = 0;
    for (const struct group_slot *slot; (slot = state_next_group(state, &at)) != NULL;) {
        struct policy_rules rules = group_policy_all(slot->committed);
        for (int32_t i = 0; i < rules.count; i++) {
            const struct policy_rule *rule = &rules.at[i];
            if (rule->kind != POLICY_DRAIN && rule->kind != POLICY_SEEK && !rule->is_for_seek &&
                group_policy_is_live(state, slot->committed, rule)) {
                hash = hash_word(hash_word(hash + 1, rule->subject), (uint64_t)rule->partition);
                hash = hash_span(hash_word(hash, (uint64_t)rule->value), rule->text);
            }
        }
    }
    if (!may_change && (int64_t)hash != dict_number(sim->oracle->dict, "rules", 0)) {
        sim_fail(sim, "a setting, pause or pin has changed without a request");
    }
    dict_set_number(sim->oracle->dict, "rules", (int64_t)hash);
}

bool oracle_policy_check_commit(struct sim *sim,
                                const struct op *op,
                                const struct group *group,
                                const struct topic *topic,
                                int32_t partition)
{
    char key[TEXT];
    key_of(key, "sought", group, topic->id, partition);
    if (op->generation >= 0 && (int64_t)op->id <= dict_number(sim->oracle->dict, key, 0)) {
        sim_fail(sim, "%s: commit %" PRIu64 " of %s undoes the seek", key, op->id, op->member_id);
    }
    /* The record that stores the offsets of a GroupSeek also ends its pauses. */
    bool was_paused = op->is_seek || group_policy_pause(group, topic->id, partition) != NULL;
    if (op->generation >= 0 || !was_paused || consumer_owner(group, topic->id, partition) != NULL) {
        return false;
    }
    dict_set_number(sim->oracle->dict, key, INT64_MAX);
    oracle_seek_stored(sim, group, topic, partition);
    dict_set_number(sim->oracle->dict, key_of(key, "released", group, topic->id, partition), 1);
    return true;
}

/* ---- Convergence ---- */

static bool is_eligible(const struct group *group,
                        const struct member *member,
                        const struct topic *topic,
                        int32_t p)
{
    return member != NULL && consumer_subscribes(group, member, topic) &&
           qualifies(group, member, topic, p) && group_policy_drain(group, member) == NULL;
}

static const char *unmet_shard(const struct state *state,
                               const struct group *group,
                               const struct topic *topic,
                               int32_t p)
{
    const struct member *owner = consumer_owner(group, topic->id, p);
    const struct member *pinned = pinned_to(group, topic->id, p);
    if (group_policy_pause(group, topic->id, p) != NULL) {
        return owner == NULL ? NULL : "a paused shard has an owner";
    }
    if (shard_names_phase(topic, p) != SHARD_LIVE || oracle_shards_is_finished(group, topic, p) ||
        !oracle_shards_may_hold(group, topic, p)) {
        return owner == NULL ? NULL : "a withheld shard has an owner";
    }
    if (owner != NULL && lineage_shard(topic, p)->state != SHARD_ACTIVE) {
        return "a shard that has ended is not read to its end";
    }
    if (owner != NULL && !qualifies(group, owner, topic, p)) {
        return "an owner lacks a label";
    }
    if (is_eligible(group, pinned, topic, p)) {
        return owner == pinned ? NULL : "a pinned shard is not at its member";
    }
    for (int32_t i = 0; i < group->members_count && !is_eligible(group, owner, topic, p); i++) {
        if (is_eligible(group, group->members[i], topic, p) &&
            room_of(state, group, group->members[i]) > 0) {
            return owner == NULL ? "a shard is unowned although a member has room"
                                 : "a draining member keeps a shard that another could take";
        }
    }
    return NULL;
}

const char *oracle_policy_unmet(const struct sim *sim, const struct group *group)
{
    const struct state *state = coordinator_state(sim->reference);
    const char *why = NULL;
    uint64_t at = 0;
    for (const struct topic *topic; (topic = state_next_topic(state, &at)) != NULL;) {
        for (int32_t p = 0; why == NULL && p < topic->partitions_count; p++) {
            why = unmet_shard(state, group, topic, p);
        }
    }
    return why;
}
