/* Validates, merges and stores the rules of a group's policy. */
#include "rpc/base/memory.h"
#include "server/core/limits.h"
#include "server/core/state/group/group_policy.h"
#include "server/core/state/row_hash.h"
#include "server/core/state/state_edit.h"
#include "server/core/state/state_size.h"

/* Each new rule copies the policy. Beyond so many topics with seeks, one rule covers all.
 * [replicated] */
enum { SEEK_TOPICS_MAX = 16 };

static bool is_valid_setting(const struct policy_rule *rule)
{
    if (rule->subject >= GROUP_SETTINGS) {
        return false;
    }
    const struct group_setting_info *info = &GROUP_SETTING_INFO[rule->subject];
    if (rule->value > info->max) {
        return false;
    }
    return rule->is_removed || rule->value >= info->min;
}

static bool names_shard(const struct policy_rule *rule)
{
    bool is_partition = rule->partition >= 0 && rule->partition < LIMIT_PARTITIONS;
    return rule->subject != POLICY_ALL_TOPICS && is_partition;
}

static bool is_valid(const struct policy_rule *rule)
{
    bool is_too_long = rule->text.len > POLICY_TEXT_BYTES || rule->user.len > LIMIT_USER_NAME_BYTES;
    if (rule->value < 0 || is_too_long) {
        return false;
    }

    bool has_no_partition = rule->partition == POLICY_NO_PARTITION;
    if (rule->is_for_loss) {
        bool is_new_pause = rule->kind == POLICY_PAUSE && !rule->is_removed;
        bool is_whole_group = rule->subject == POLICY_ALL_TOPICS && has_no_partition;
        return is_new_pause && is_whole_group;
    }
    switch (rule->kind) {
        case POLICY_SETTING:
            return has_no_partition && is_valid_setting(rule);
        case POLICY_PAUSE:
            return has_no_partition || names_shard(rule);
        case POLICY_PIN: {
            bool lacks_member = !rule->is_removed && rule->text.len == 0;
            return names_shard(rule) && !lacks_member;
        }
        case POLICY_DRAIN:
        case POLICY_SEEK:
            return has_no_partition;
        default:
            return false;
    }
}

bool group_policy_are_valid(struct policy_rules rules)
{
    for (int32_t i = 0; i < rules.count; i++) {
        bool ascends = i == 0 || group_policy_compare(&rules.at[i - 1], &rules.at[i]) < 0;
        if (!is_valid(&rules.at[i]) || !ascends) {
            return false;
        }
    }
    return true;
}

bool group_policy_fits(struct policy_rules rules)
{
    int32_t counts[POLICY_KINDS] = {0};
    for (int32_t i = 0; i < rules.count; i++) {
        /* LIMIT_SEEK_SHARDS bounds the pauses of a seek, and a group has one for lost offsets. */
        if (!rules.at[i].is_for_seek && !rules.at[i].is_for_loss) {
            counts[rules.at[i].kind]++;
        }
    }
    return counts[POLICY_PAUSE] <= LIMIT_PAUSES && counts[POLICY_PIN] <= LIMIT_PINS &&
           counts[POLICY_DRAIN] <= LIMIT_DRAINS;
}

static const struct policy_rule *take_first(struct policy_rules *rules)
{
    rules->count--;
    return rules->at++;
}

/* Takes the rule with the lowest key from two lists, which are not both empty. */
static const struct policy_rule *take_lowest(struct policy_rules *old, struct policy_rules *changes)
{
    if (changes->count == 0) {
        return take_first(old);
    }
    if (old->count == 0) {
        return take_first(changes);
    }
    int order = group_policy_compare(old->at, changes->at);
    if (order < 0) {
        return take_first(old);
    }
    if (order == 0) {
        take_first(old); /* the change replaces it */
    }
    return take_first(changes);
}

struct policy_rules group_policy_merge(const struct state *state,
                                       const struct group *group,
                                       struct policy_rules changes,
                                       struct arena *arena)
{
    struct policy_rules old = group_policy_all(group);
    struct policy_rule *merged =
        arena_alloc_raw(arena, (size_t)(old.count + changes.count) * sizeof *merged);
    int32_t count = 0;
    while (old.count > 0 || changes.count > 0) {
        const struct policy_rule *rule = take_lowest(&old, &changes);
        if (!rule->is_removed && group_policy_is_live(state, group, rule)) {
            merged[count++] = *rule;
        }
    }
    return (struct policy_rules){merged, count};
}

static uint64_t hash_rule(uint64_t hash, const struct policy_rule *rule)
{
    uint64_t flags =
        (uint64_t)rule->is_for_loss << 2 | (uint64_t)rule->is_for_seek << 1 | rule->is_retained;
    hash = hash_word(hash, (uint64_t)rule->kind << 32 | (uint32_t)rule->partition);
    hash = hash_word(hash, rule->subject);
    hash = hash_word(hash, (uint64_t)rule->value);
    hash = hash_word(hash, flags << 32 | (uint32_t)rule->epoch);
    hash = hash_span(hash, rule->text);
    return hash_span(hash, rule->user);
}

static struct group_policy *policy_new(const struct cow *cow,
                                       uint64_t group,
                                       struct policy_rules rules)
{
    size_t bytes = sizeof(struct group_policy);
    for (int32_t i = 0; i < rules.count; i++) {
        bytes += sizeof *rules.at + rules.at[i].text.len + rules.at[i].user.len;
    }
    struct group_policy *policy = memory_new(bytes);

    uint8_t *strings = (uint8_t *)(policy->rules + rules.count);
    uint64_t hash = hash_begin(ROW_HASH_POLICY);
    hash = hash_word(hash, group);
    for (int32_t i = 0; i < rules.count; i++) {
        struct policy_rule rule = rules.at[i];
        rule.text = memory_put(&strings, rule.text);
        rule.user = memory_put(&strings, rule.user);
        policy->rules[i] = rule;
        policy->size += state_size_of_rule(&rule);
        hash = hash_rule(hash, &rule);
    }

    policy->count = rules.count;
    policy->cow_epoch = cow->current;
    policy->hash = hash_end(hash);
    return policy;
}

void group_policy_drop(struct cow *cow, struct group_policy *policy)
{
    if (policy != NULL) {
        cow_drop(cow, policy, policy->cow_epoch);
    }
}

void group_policy_set(struct cow *cow, struct group *group, struct policy_rules rules)
{
    struct group_policy *old = group_ext(group)->policy;
    if (rules.count > 0) {
        group_edit_ext(group)->policy = policy_new(cow, group->id, rules);
    } else if (old != NULL) {
        group_edit_ext(group)->policy = NULL;
    }
    group_policy_drop(cow, old); /* last, since [rules] may borrow from it */
}

bool group_policy_prune(struct state *state, struct group *group)
{
    if (group_ext(group)->policy == NULL) {
        return false;
    }
    struct policy_rules live =
        group_policy_merge(state, group, (struct policy_rules){0}, &state->arena);
    bool is_changed = live.count < group_policy_all(group).count;
    if (is_changed) {
        group_policy_set(&state->cow, group, live);
        group_policy_prune(state, group); /* a seek rule may end with a removed pause */
    }
    return is_changed;
}

void group_policy_note_seek(struct state *state, struct group *group, uint64_t topic)
{
    if (group_policy_has_seek(group, topic)) {
        return;
    }
    bool is_full = group_policy_rules(group, POLICY_SEEK).count >= SEEK_TOPICS_MAX;
    struct policy_rule rule = {
        .kind = POLICY_SEEK,
        .subject = is_full ? POLICY_ALL_TOPICS : topic,
        .partition = POLICY_NO_PARTITION,
    };
    if (!group_policy_is_live(state, group, &rule)) {
        return;
    }

    struct policy_rules changes = {.at = &rule, .count = 1};
    struct policy_rules merged = group_policy_merge(state, group, changes, &state->arena);
    group_policy_set(&state->cow, group, merged);
    state_account_group(state, group, group->members_count);
}
