#include "server/core/offsets/expiry_rule.h"

#include <string.h>

#include "rpc/base/minmax.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/state/group/group_policy.h"

/* A regular expression matches no topic until it is resolved. */
static bool knows_subscriptions(const struct group *group)
{
    for (int32_t i = 0; group->consumer != NULL && i < group->consumer->patterns_count; i++) {
        if (!group->consumer->patterns[i].is_resolved) {
            return false;
        }
    }
    return span_equal(group_protocol_type(group), SPAN_LITERAL("consumer"));
}

void expiry_rule_init(struct expiry_rule *rule,
                      const struct coordinator *c,
                      const struct group_slot *slot)
{
    const struct group *group = slot->committed;
    enum group_phase phase = runtime_phase(slot);
    if (rule->group_id != group->id || rule->version != group->version) {
        memset(rule->memo, 0, sizeof rule->memo);
    }
    rule->c = c;
    rule->group = group;
    rule->group_id = group->id;
    rule->version = group->version;
    rule->scope = EXPIRES_NONE;
    rule->since_ms = max(group_ext(group)->empty_since_ms, group_ext(group)->retained_since_ms);
    rule->work = 0;
    if (group->had_workers) {
        return;
    }
    if (phase == GROUP_EMPTY) {
        rule->scope = EXPIRES_ALL;
    } else if (phase == GROUP_STABLE && knows_subscriptions(group)) {
        rule->scope = EXPIRES_UNSUBSCRIBED;
    }
}

/* Uses a small direct-mapped cache, to avoid scanning all subscriptions for every row. */
static bool is_subscribed(struct expiry_rule *rule, const struct topic *topic)
{
    uint64_t bucket = topic->id % EXPIRY_RULE_MEMO;
    if (rule->memo[bucket].topic != topic->id) {
        rule->memo[bucket].topic = topic->id;
        rule->memo[bucket].is_subscribed = group_subscribes(rule->group, topic);
        rule->work += rule->group->members_count;
    }
    return rule->memo[bucket].is_subscribed;
}

enum expiry_reason expiry_rule_of(struct expiry_rule *rule, const struct offset_row *row)
{
    const struct topic *topic = state_topic_by_id(rule->c->state, row->topic);
    int64_t now = rule->c->wall_ms;
    if (topic == NULL) {
        return EXPIRY_TOPIC_DELETED;
    }
    if (rule->scope == EXPIRES_NONE || now < 0 || now < rule->c->limits.offsets_kept_until_ms) {
        return EXPIRY_KEEP;
    }
    int64_t base = max(rule->since_ms, offset_row_commit_ms(row));
    bool is_due = offset_row_expire_ms(row) >= 0
                      ? offset_row_expire_ms(row) <= now
                      : base <= now - rule->c->limits.offsets_retention_ms;
    if (!is_due || group_policy_stored_pause(rule->group, row->topic, row->partition) != NULL ||
        (rule->scope == EXPIRES_UNSUBSCRIBED && is_subscribed(rule, topic))) {
        return EXPIRY_KEEP;
    }
    return offset_row_expire_ms(row) >= 0 ? EXPIRY_EXPLICIT : EXPIRY_RETENTION;
}
