/* The limits on drains and on a rule's text, and drains across a rejoin. */
#include "server/core/state/group/group_policy.h"
#include "tests/unit/server/core/group/consumer/fixture.h"

static int32_t drains(void)
{
    return group_policy_rules(group("g"), POLICY_DRAIN).count;
}

static void drain_first(int32_t count)
{
    struct policy_rule *rules = arena_alloc(&arena, (size_t)count * sizeof *rules);
    for (int32_t i = 0; i < count; i++) {
        rules[i] = (struct policy_rule){
            .kind = POLICY_DRAIN, .subject = group("g")->members[i]->id, .partition = -1};
    }
    apply(RECORD_GROUP_POLICY,
          &(struct record_group_policy){group("g")->id, group("g")->generation + 1, rules, count});
}

static void rejoin_as(struct span member_id)
{
    struct record_consumer_member member = member_of("g", 0);
    member.member = group("g")->members[0]->id;
    member.member_id = member_id;
    member.is_rejoin = true;
    apply(RECORD_CONSUMER_MEMBER, &member);
}

/* Returns whether a list of [len] bytes is stored. Its other code is no finding of this release. */
static bool can_disable_findings(size_t len)
{
    static const char known[] = "stalled,";
    char *codes = arena_alloc(&arena, len);
    memset(codes, 'x', len);
    memcpy(codes, known, strlen(known));
    struct policy_rule rule = {
        .kind = POLICY_SETTING,
        .subject = GROUP_SETTING_DISABLED_FINDINGS,
        .partition = POLICY_NO_PARTITION,
        .text = span_of(codes, len),
    };
    apply(RECORD_GROUP_POLICY,
          &(struct record_group_policy){group("g")->id, group("g")->generation + 1, &rule, 1});
    return group_policy_disables(group("g"), "stalled");
}

int main(void)
{
    begin_all();
    begin(0);
    add_group("g", false);
    for (int i = 0; i <= LIMIT_DRAINS; i++) {
        struct record_consumer_member member = member_of("g", 0);
        member.member_id = member.instance_id = name_of("t", i);
        apply(RECORD_CONSUMER_MEMBER, &member);
    }
    drain_first(LIMIT_DRAINS + 1);
    ensure(drains() == 0);
    drain_first(LIMIT_DRAINS);
    rejoin_as(names[0]);
    ensure(drains() == LIMIT_DRAINS && group_policy_drain(group("g"), group("g")->members[0]));
    rejoin_as(SPAN_LITERAL("successor"));
    ensure(drains() == LIMIT_DRAINS - 1);
    ensure(!can_disable_findings(POLICY_TEXT_BYTES + 1));
    ensure(can_disable_findings(POLICY_TEXT_BYTES));
    end();
    arena_close(&arena);
    return 0;
}
