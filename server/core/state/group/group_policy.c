#include "server/core/state/group/group_policy.h"

#include "server/core/limits.h"
#include "server/core/state/group/group_seek.h"
#include "server/core/state/state.h"
#include "server/core/state/topic/shard_names.h"

const struct group_setting_info GROUP_SETTING_INFO[GROUP_SETTINGS] = {
#define SETTING(id_, ...) {__VA_ARGS__},
#include "server/core/state/group/group_settings.def"
#undef SETTING
};

int group_policy_compare(const void *one, const void *other)
{
    const struct policy_rule *a = one;
    const struct policy_rule *b = other;
    if (a->kind != b->kind) {
        return a->kind - b->kind;
    }
    if (a->subject != b->subject) {
        return a->subject < b->subject ? -1 : 1;
    }
    return (a->partition > b->partition) - (a->partition < b->partition);
}

struct policy_rules group_policy_all(const struct group *group)
{
    const struct group_policy *policy = group_ext(group)->policy;
    return policy == NULL ? (struct policy_rules){0}
                          : (struct policy_rules){policy->rules, policy->count};
}

/* The number of rules that sort before the key. */
static int32_t rank(struct policy_rules rules, unsigned kind, uint64_t subject, int32_t partition)
{
    struct policy_rule key = {.kind = (int8_t)kind, .subject = subject, .partition = partition};
    int32_t low = 0;
    for (int32_t high = rules.count; low < high;) {
        int32_t middle = low + (high - low) / 2;
        if (group_policy_compare(&rules.at[middle], &key) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static struct policy_rules slice(struct policy_rules all, int32_t first, int32_t end)
{
    return (struct policy_rules){first == end ? NULL : all.at + first, end - first};
}

struct policy_rules group_policy_rules(const struct group *group, enum policy_kind kind)
{
    struct policy_rules all = group_policy_all(group);
    return slice(all, rank(all, kind, 0, -1), rank(all, kind + 1, 0, -1));
}

struct policy_rules group_policy_of_topic(const struct group *group,
                                          enum policy_kind kind,
                                          uint64_t topic)
{
    struct policy_rules all = group_policy_all(group);
    return slice(all, rank(all, kind, topic, -1), rank(all, kind, topic, INT32_MAX));
}

const struct policy_rule *group_policy_find(const struct group *group,
                                            enum policy_kind kind,
                                            uint64_t subject,
                                            int32_t partition)
{
    struct policy_rules all = group_policy_all(group);
    int32_t at = rank(all, kind, subject, partition);
    bool is_found = at < all.count && all.at[at].kind == (int8_t)kind &&
                    all.at[at].subject == subject && all.at[at].partition == partition;
    return is_found ? &all.at[at] : NULL;
}

bool group_policy_is_live(const struct state *state,
                          const struct group *group,
                          const struct policy_rule *rule)
{
    if (rule->kind == POLICY_DRAIN) {
        return group_member_by_id(group, rule->subject) != NULL;
    }
    if (rule->kind == POLICY_SEEK && (group->members_count == 0 || group->consumer == NULL) &&
        group_policy_pause(group, rule->subject, -1) == NULL &&
        group_policy_of_topic(group, POLICY_PAUSE, rule->subject).count == 0) {
        return false;
    }
    if (rule->kind == POLICY_SETTING || rule->subject == 0) {
        return true;
    }
    const struct topic *topic = state_topic_by_id(state, rule->subject);
    return topic != NULL && rule->partition < topic->partitions_count &&
           (rule->partition < 0 || shard_names_phase(topic, rule->partition) == SHARD_LIVE);
}

static bool affects_assignment(const struct policy_rule *rule)
{
    return rule->kind != POLICY_SETTING || rule->subject >= GROUP_SETTINGS ||
           GROUP_SETTING_INFO[rule->subject].affects_assignment;
}

bool group_policy_rebalances(const struct group *group, struct policy_rules changes)
{
    for (int32_t i = 0; i < changes.count; i++) {
        if (affects_assignment(&changes.at[i]) &&
            (group->consumer != NULL || !changes.at[i].is_removed)) {
            return true;
        }
    }
    return false;
}

bool group_policy_exists(const struct state *state, const struct group *group)
{
    return group_policy_rules(group, POLICY_SETTING).count > 0 ||
           group_policy_affects_assignment(state, group);
}

bool group_policy_affects_assignment(const struct state *state, const struct group *group)
{
    struct policy_rules all = group_policy_all(group);
    for (int32_t i = 0; i < all.count; i++) {
        if (affects_assignment(&all.at[i]) && group_policy_is_live(state, group, &all.at[i])) {
            return true;
        }
    }
    return group_seek_is_waiting(group); /* even if all its shards were deleted */
}

bool group_policy_is_ignored(const struct state *state, const struct group *group)
{
    return group->consumer == NULL && group_policy_affects_assignment(state, group);
}

int32_t group_policy_setting(const struct group *group,
                             enum group_setting setting,
                             int32_t fallback)
{
    if (group_ext(group)->policy == NULL) {
        return fallback;
    }
    const struct policy_rule *rule = group_policy_find(group, POLICY_SETTING, setting, -1);
    return rule == NULL ? fallback : (int32_t)rule->value;
}

bool group_policy_disables(const struct group *group, const char *code)
{
    const struct policy_rule *rule =
        group_policy_find(group, POLICY_SETTING, GROUP_SETTING_DISABLED_FINDINGS, -1);
    struct span list = rule == NULL ? SPAN_EMPTY : rule->text;
    for (size_t first = 0, end = 0; first < list.len; first = ++end) {
        while (end < list.len && list.data[end] != ',') {
            end++;
        }
        if (span_equal(span_of(list.data + first, end - first), span_from_cstr(code))) {
            return true;
        }
    }
    return false;
}

const struct policy_rule *group_policy_pause(const struct group *group,
                                             uint64_t topic,
                                             int32_t partition)
{
    return group->consumer == NULL ? NULL : group_policy_stored_pause(group, topic, partition);
}

const struct policy_rule *group_policy_stored_pause(const struct group *group,
                                                    uint64_t topic,
                                                    int32_t partition)
{
    if (group_ext(group)->policy == NULL) {
        return NULL;
    }
    const struct policy_rule *rule = group_policy_find(group, POLICY_PAUSE, 0, -1);
    rule = rule != NULL ? rule : group_policy_find(group, POLICY_PAUSE, topic, -1);
    return rule != NULL ? rule : group_policy_find(group, POLICY_PAUSE, topic, partition);
}

void group_policy_paused(const struct group *group,
                         const struct topic *topic,
                         struct range_set *set,
                         struct arena *arena)
{
    if (group_policy_pause(group, topic->id, -1) != NULL) {
        range_set_push(set, arena, (struct range){topic->id, 0, topic->partitions_count});
        return;
    }
    struct policy_rules pauses = group_policy_of_topic(group, POLICY_PAUSE, topic->id);
    for (int32_t i = 0; i < pauses.count; i++) {
        range_set_push(set, arena, (struct range){topic->id, pauses.at[i].partition, 1});
    }
}

const struct policy_rule *group_policy_drain(const struct group *group, const struct member *member)
{
    return group_policy_find(group, POLICY_DRAIN, member->id, -1);
}

bool group_policy_retains(const struct group *group, const struct member *member)
{
    const struct policy_rule *drain = group_policy_drain(group, member);
    return drain != NULL && drain->is_retained;
}

const struct member *group_policy_member(const struct group *group, struct span name)
{
    const struct member *member = group_find_member(group, name);
    return member != NULL ? member : group_member_by_instance(group, name);
}

enum rebalance_cause group_policy_cause(const struct policy_rule *change)
{
    static const enum rebalance_cause causes[POLICY_KINDS][2] = {
        [POLICY_SETTING] = {CAUSE_SETTINGS, CAUSE_SETTINGS},
        [POLICY_PAUSE] = {CAUSE_PAUSE, CAUSE_RESUME},
        [POLICY_PIN] = {CAUSE_PIN, CAUSE_UNPIN},
        [POLICY_DRAIN] = {CAUSE_DRAIN, CAUSE_UNDRAIN},
    };
    return causes[change->kind][change->is_removed];
}
