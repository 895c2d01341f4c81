/* GET /v1/groups/{group}/policy: the group's settings, pauses, pins and drains. Rules of topics
 * that the user may not describe are omitted. */
#include "server/core/state/group/group_policy.h"

#include "server/admin/handlers.h"
#include "server/admin/routes/group_summary.h"
#include "server/core/group/worker/shard_id.h"
#include "server/http/auth/authz.h"
#include "server/http/exchange.h"
#include "server/http/json/page.h"
#include "server/http/json/to_json.h"

static json_t *settings_of(const struct group *group)
{
    json_t *json = to_json_object();
    for (enum group_setting key = 0; key < GROUP_SETTINGS; key++) {
        const struct group_setting_info *info = &GROUP_SETTING_INFO[key];
        int32_t value = group_policy_setting(group, key, -1);
        to_json_set(json, info->name,
                    value >= 0 && info->is_boolean ? json_boolean(value) : to_json_optional(value));
    }
    return json;
}

static void add_rule(struct exchange *exchange,
                     const struct group *group,
                     const struct policy_rule *rule)
{
    const struct topic *topic = state_topic_by_id(exchange_state(exchange), rule->subject);
    if (!group_policy_is_live(exchange_state(exchange), group, rule) ||
        (topic != NULL && !authz_may_describe(exchange, ACL_TOPIC, topic->name))) {
        return;
    }
    json_t *json = to_json_object();
    struct span shard =
        rule->partition < 0
            ? SPAN_NULL
            : shard_id_write(&exchange->arena, (struct shard_id){topic, rule->partition});
    if (rule->kind == POLICY_PAUSE) {
        to_json_set(json, "topic", to_json_text(topic == NULL ? SPAN_NULL : topic->name));
        to_json_set(json, "shard", to_json_text(shard));
        to_json_set(json, "reason", to_json_text(rule->text));
        to_json_set(json, "user", to_json_text(rule->user));
        to_json_set(json, "since_ms", json_integer(rule->value));
    } else if (rule->kind == POLICY_PIN) {
        to_json_set(json, "shard", to_json_text(shard));
        to_json_set(json, "member", to_json_text(rule->text));
    } else {
        const struct member *member = group_member_by_id(group, rule->subject);
        to_json_set(json, "member",
                    to_json_text(span_is_null(member->instance_id) ? member->member_id
                                                                   : member->instance_id));
        to_json_set(json, "deadline_ms", json_integer(rule->value));
    }
    page_add(exchange, json);
}

/* page_add() may yield, so the group and each rule are looked up again. */
static void add_rules(struct exchange *exchange, const char *name, enum policy_kind kind)
{
    const struct group_slot *slot = state_group(exchange_state(exchange), exchange->parts[0]);
    struct policy_rules rules =
        slot == NULL ? (struct policy_rules){0} : group_policy_rules(slot->committed, kind);
    struct policy_rule *keys =
        arena_alloc_raw(&exchange->arena, (size_t)rules.count * sizeof *keys);
    for (int32_t i = 0; i < rules.count; i++) {
        keys[i] = rules.at[i];
    }
    page_begin_list(exchange, name);
    for (int32_t i = 0; i < rules.count && slot != NULL; i++) {
        const struct policy_rule *rule =
            group_policy_find(slot->committed, kind, keys[i].subject, keys[i].partition);
        if (rule != NULL) {
            add_rule(exchange, slot->committed, rule);
        }
        slot = state_group(exchange_state(exchange), exchange->parts[0]);
    }
}

void group_policy_respond(struct exchange *exchange, const void *response)
{
    const struct group_slot *slot = group_summary_find(exchange);
    (void)response;
    if (slot == NULL) {
        return;
    }
    page_begin_object(exchange, to_json_object());
    page_set(exchange, "settings", settings_of(slot->committed));
    add_rules(exchange, "pauses", POLICY_PAUSE);
    page_end_list(exchange);
    add_rules(exchange, "pins", POLICY_PIN);
    page_end_list(exchange);
    add_rules(exchange, "drains", POLICY_DRAIN);
    page_respond(exchange, false, 0, 0);
}
