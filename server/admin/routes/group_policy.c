/* GET /v1/groups/{group}/policy: the group's pauses, pins and drains. Rules of topics that the
 * user may not describe are omitted. */
#include "server/core/state/group/group_policy.h"
#include "server/http/json/json_writer.h"
#include "server/http/respond.h"

#include "server/admin/handlers.h"
#include "server/admin/routes/group_summary.h"
#include "server/core/group/worker/shard_id.h"
#include "server/http/auth/authz.h"
#include "server/http/exchange.h"
#include "server/http/json/page.h"

static void add_rule(struct exchange *exchange,
                     const struct group *group,
                     const struct policy_rule *rule)
{
    struct buf *out = &exchange->text;
    const struct topic *topic = state_topic_by_id(exchange_state(exchange), rule->subject);
    if (!group_policy_is_live(exchange_state(exchange), group, rule)) {
        return;
    }
    if (topic != NULL && !authz_may_describe(exchange, ACL_TOPIC, topic->name)) {
        return;
    }

    /* The rule is live, so the topic or the member that it names exists. */
    struct span shard = SPAN_NULL;
    if (rule->partition >= 0) {
        shard = shard_id_write(&exchange->arena, (struct shard_id){topic, rule->partition});
    }

    json_writer_begin_object(out);
    if (rule->kind == POLICY_PAUSE) {
        json_writer_set_text(out, "topic", topic == NULL ? SPAN_NULL : topic->name);
        json_writer_set_text(out, "shard", shard);
        json_writer_set_text(out, "reason", rule->text);
        json_writer_set_text(out, "user", rule->user);
        json_writer_set_time(out, "paused_at", rule->value);
    } else if (rule->kind == POLICY_PIN) {
        json_writer_set_text(out, "shard", shard);
        json_writer_set_text(out, "member", rule->text);
    } else {
        const struct member *member = group_member_by_id(group, rule->subject);
        json_writer_set_text(
            out, "member",
            span_is_null(member->instance_id) ? member->member_id : member->instance_id);
        json_writer_set_time(out, "spare_wait_expires_at", rule->value);
    }
    json_writer_end_object(out);
    page_yield(exchange);
}

/* Writes an array, and leaves it open. add_rule() may yield, so the group and each rule are looked
 * up again. */
static void add_rules(struct exchange *exchange, const char *name, enum policy_kind kind)
{
    const struct group_slot *slot = state_group(exchange_state(exchange), exchange->parts[0]);
    struct policy_rules rules = {0};
    if (slot != NULL) {
        rules = group_policy_rules(slot->committed, kind);
    }

    struct policy_rule *keys =
        arena_alloc_raw(&exchange->arena, (size_t)rules.count * sizeof *keys);
    for (int32_t i = 0; i < rules.count; i++) {
        keys[i] = rules.at[i];
    }

    json_writer_set_array(&exchange->text, name);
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
    (void)response;
    const struct group_slot *slot = group_summary_find(exchange);
    if (slot == NULL) {
        return;
    }
    struct buf *out = respond_begin_json(exchange);
    add_rules(exchange, "pauses", POLICY_PAUSE);
    json_writer_end_array(out);
    add_rules(exchange, "pins", POLICY_PIN);
    json_writer_end_array(out);
    add_rules(exchange, "drains", POLICY_DRAIN);
    page_respond(exchange, false, 0, 0);
}
