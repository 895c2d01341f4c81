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
    if (a->partition != b->partition) {
        return a->partition < b->partition ? -1 : 1;
    }
    return 0;
}

struct policy_rules group_policy_all(const struct group *group)
{
    const struct group_policy *policy = group_ext(group)->policy;
    if (policy == NULL) {
        return (struct policy_rules){0};
    }
    return (struct policy_rules){policy->rules, policy->count};
}

/* The number of rules that sort before the key. */
static int32_t rank(struct policy_rules rules, unsigned kind, uint64_t subject, int32_t partition)
{
    struct policy_rule key = {.kind = (int8_t)kind, .subject = subject, .partition = partition};
    int32_t low = 0;
    int32_t high = rules.count;
    while (low < high) {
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
    int32_t first = rank(all, kind, 0, POLICY_NO_PARTITION);
    int32_t end = rank(all, kind + 1, 0, POLICY_NO_PARTITION);
    return slice(all, first, end);
}

struct policy_rules group_policy_of_topic(const struct group *group,
                                          enum policy_kind kind,
                                          uint64_t topic)
{
    struct policy_rules all = group_policy_all(group);
    int32_t first = rank(all, kind, topic, POLICY_NO_PARTITION);
    int32_t end = rank(all, kind, topic, INT32_MAX);
    return slice(all, first, end);
}

const struct policy_rule *group_policy_find(const struct group *group,
                                            enum policy_kind kind,
                                            uint64_t subject,
                                            int32_t partition)
{
    struct policy_rules all = group_policy_all(group);
    int32_t at = rank(all, kind, subject, partition);
    if (at == all.count) {
        return NULL;
    }
    const struct policy_rule *rule = &all.at[at];
    bool has_key =
        rule->kind == (int8_t)kind && rule->subject == subject && rule->partition == partition;
    return has_key ? rule : NULL;
}

/* A seek rule ends when the group has neither members nor pauses of its topic. */
static bool needs_seek_rule(const struct group *group, uint64_t topic)
{
    if (group->consumer != NULL && group->members_count > 0) {
        return true;
    }
    return group_policy_pause(group, topic, POLICY_NO_PARTITION) != NULL ||
           group_policy_of_topic(group, POLICY_PAUSE, topic).count > 0;
}

bool group_policy_is_live(const struct state *state,
                          const struct group *group,
                          const struct policy_rule *rule)
{
    if (rule->kind == POLICY_DRAIN) {
        return group_member_by_id(group, rule->subject) != NULL;
    }
    if (rule->kind == POLICY_SEEK && !needs_seek_rule(group, rule->subject)) {
        return false;
    }
    if (rule->kind == POLICY_SETTING || rule->subject == POLICY_ALL_TOPICS) {
        return true;
    }

    const struct topic *topic = state_topic_by_id(state, rule->subject);
    if (topic == NULL || rule->partition >= topic->partitions_count) {
        return false;
    }
    bool is_whole_topic = rule->partition < 0;
    return is_whole_topic || shard_names_exists(topic, rule->partition);
}

static bool affects_assignment(const struct policy_rule *rule)
{
    /* The rule may not have been validated yet. */
    bool is_known_setting = rule->kind == POLICY_SETTING && rule->subject < GROUP_SETTINGS;
    return !is_known_setting || GROUP_SETTING_INFO[rule->subject].affects_assignment;
}

bool group_policy_rebalances(const struct group *group, struct policy_rules changes)
{
    for (int32_t i = 0; i < changes.count; i++) {
        bool removes_ignored = group->consumer == NULL && changes.at[i].is_removed;
        if (affects_assignment(&changes.at[i]) && !removes_ignored) {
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
    const struct policy_rule *rule =
        group_policy_find(group, POLICY_SETTING, setting, POLICY_NO_PARTITION);
    return rule == NULL ? fallback : (int32_t)rule->value;
}

bool group_policy_disables(const struct group *group, const char *code)
{
    const struct policy_rule *rule = group_policy_find(
        group, POLICY_SETTING, GROUP_SETTING_DISABLED_FINDINGS, POLICY_NO_PARTITION);
    struct span list = rule == NULL ? SPAN_EMPTY : rule->text;
    size_t first = 0;
    while (first < list.len) {
        size_t end = first;
        while (end < list.len && list.data[end] != ',') {
            end++;
        }
        if (span_equal(span_of(list.data + first, end - first), span_from_cstr(code))) {
            return true;
        }
        first = end + 1;
    }
    return false;
}

const struct policy_rule *group_policy_pause(const struct group *group,
                                             uint64_t topic,
                                             int32_t partition)
{
    if (group->consumer == NULL) {
        return NULL;
    }
    return group_policy_stored_pause(group, topic, partition);
}

const struct policy_rule *group_policy_stored_pause(const struct group *group,
                                                    uint64_t topic,
                                                    int32_t partition)
{
    if (group_ext(group)->policy == NULL) {
        return NULL;
    }
    const struct policy_rule *rule =
        group_policy_find(group, POLICY_PAUSE, POLICY_ALL_TOPICS, POLICY_NO_PARTITION);
    if (rule == NULL) {
        rule = group_policy_find(group, POLICY_PAUSE, topic, POLICY_NO_PARTITION);
    }
    if (rule == NULL) {
        rule = group_policy_find(group, POLICY_PAUSE, topic, partition);
    }
    return rule;
}

void group_policy_paused(const struct group *group,
                         const struct topic *topic,
                         struct range_set *set,
                         struct arena *arena)
{
    if (group_policy_pause(group, topic->id, POLICY_NO_PARTITION) != NULL) {
        range_set_push(set, arena, (struct range){topic->id, 0, topic->partitions_count});
        return;
    }
    struct policy_rules pauses = group_policy_of_topic(group, POLICY_PAUSE, topic->id);
    for (int32_t i = 0; i < pauses.count; i++) {
        range_set_push(set, arena, (struct range){topic->id, pauses.at[i].partition, 1});
    }
}

bool group_policy_has_seek(const struct group *group, uint64_t topic)
{
    return group_policy_find(group, POLICY_SEEK, topic, POLICY_NO_PARTITION) != NULL ||
           group_policy_find(group, POLICY_SEEK, POLICY_ALL_TOPICS, POLICY_NO_PARTITION) != NULL;
}

const struct policy_rule *group_policy_drain(const struct group *group, const struct member *member)
{
    return group_policy_find(group, POLICY_DRAIN, member->id, POLICY_NO_PARTITION);
}

bool group_policy_retains(const struct group *group, const struct member *member)
{
    const struct policy_rule *drain = group_policy_drain(group, member);
    return drain != NULL && drain->is_retained;
}

const struct member *group_policy_member(const struct group *group, struct span name)
{
    const struct member *member = group_find_member(group, name);
    if (member != NULL) {
        return member;
    }
    return group_member_by_instance(group, name);
}

enum rebalance_cause group_policy_cause(const struct policy_rule *change)
{
    static const struct {
        enum rebalance_cause stored, removed;
    } causes[POLICY_KINDS] = {
        [POLICY_SETTING] = {CAUSE_SETTINGS, CAUSE_SETTINGS},
        [POLICY_PAUSE] = {CAUSE_PAUSE, CAUSE_RESUME},
        [POLICY_PIN] = {CAUSE_PIN, CAUSE_UNPIN},
        [POLICY_DRAIN] = {CAUSE_DRAIN, CAUSE_UNDRAIN},
    };
    return change->is_removed ? causes[change->kind].removed : causes[change->kind].stored;
}
