/* Checks a group as a whole. */

#include "server/admin/health/check.h"
#include "server/core/state/group/group_cutover.h"
#include "server/core/state/group/group_policy.h"
#include "server/core/state/group/lost_offsets.h"
#include "server/core/view/group_view.h"

/* Judges a group that has been empty for a threshold. */
static void check_empty(struct check *check)
{
    const struct group *group = check->slot->committed;
    int64_t since_ms = group_ext(group)->empty_since_ms;
    if (since_ms < 0 || check->wall_ms - since_ms < check->threshold_ms) {
        return;
    }
    if (check->lacks_ends) {
        return; /* it is not known whether work is waiting */
    }

    int32_t paused_count = check->result.unowned[UNOWNED_PAUSED];
    bool is_done = check->waiting_count == 0 && check->finished_count + paused_count > 0;
    if (group->had_workers) {
        if (!is_done) {
            struct finding *finding = &check->findings[FINDING_NO_MEMBERS];
            finding->count = 1;
            finding_set_detail(finding, "it has been empty for %lld s",
                               (long long)(check->wall_ms - since_ms) / 1000);
        }
    } else if (is_done && paused_count == 0) {
        check->findings[FINDING_AT_END].count = 1;
    }
}

/* The members may never have joined, and a pattern may be wrong or wait for its first topic. */
static void check_no_topics(struct check *check)
{
    const struct group *group = check->slot->committed;
    struct finding *finding = &check->findings[FINDING_NO_TOPICS];
    bool has_topics = group->offsets.count > 0 || check->track->topics.count > 0;
    bool is_explained = check->findings[FINDING_MISSING_TOPIC].members_count > 0 ||
                        check->findings[FINDING_NOT_MONITORED].count > 0;
    if (has_topics || is_explained || group->had_workers) {
        return;
    }

    if (!group_has_had_members(group)) {
        finding->count = 1;
        finding_set_detail(finding, "no member has joined");
    } else if (group->members_count > 0 &&
               span_equal(group_protocol_type(group), SPAN_LITERAL("consumer"))) {
        if (check_lasts(check, FINDING_NO_TOPICS, check->track->members_ms, check->brief_ms)) {
            finding->count = 1;
        }
        finding_set_detail(finding, "its subscriptions match no topic");
    }
}

/* The number of members that may get shards. */
static int32_t count_undrained(const struct group *group)
{
    return group->members_count - group_policy_rules(group, POLICY_DRAIN).count;
}

static void check_idle_members(struct check *check)
{
    /* Extra members are normal during a deploy, and unmonitored shards were not counted. */
    if (!check->is_settled || check->findings[FINDING_NOT_MONITORED].count > 0) {
        return;
    }

    /* Its advice would be that nothing must be done. */
    if (check->result.unowned[UNOWNED_MISSING_LABEL] > 0) {
        return;
    }

    /* Workers on a single shard are a leader election, which needs standbys. */
    const struct group *group = check->slot->committed;
    int32_t shards_min = group->had_workers ? 2 : 1;
    int32_t idle_count = count_undrained(group) - check->shards_count;
    if (check->shards_count >= shards_min && idle_count > 0) {
        check->findings[FINDING_IDLE_MEMBERS].count = idle_count;
    }
}

/* Finds an imported group that has members both here and in Kafka. May yield. */
static void check_split(struct check *check)
{
    const struct health_gateway *gateway = check->health->sources.gateway;
    const struct group *group = check->slot->committed;
    bool is_imported = gateway != NULL && group_cutover_of(group)->stage == CUTOVER_TAKEN;
    if (!is_imported || group->members_count == 0) {
        return;
    }

    struct health_direct_members direct =
        gateway->direct_members(check->health->sources.ctx, group->name);
    if (direct.count == 0) {
        int64_t search_ms = check->health->settings.gateway_members_ms;
        check_await_after_failover(check, FINDING_SPLIT_GROUP, search_ms);
        return;
    }

    struct finding *finding = &check->findings[FINDING_SPLIT_GROUP];
    finding->count = 1;
    finding_set_detail(finding, "%d in Roster, and %d in Kafka:%.*s", group->members_count,
                       direct.count, (int)direct.names.len, (const char *)direct.names.data);
    for (int32_t i = 0; i < check->result.members.count; i++) {
        check_name_member(check, FINDING_SPLIT_GROUP, check->result.members.at[i].id);
        check_step(check, 0);
    }
}

static void check_lost_offsets(struct check *check)
{
    const struct policy_rule *pause = lost_offsets_pause(check->slot->committed);
    if (pause == NULL) {
        return;
    }
    struct finding *finding = &check->findings[FINDING_OFFSETS_LOST];
    finding->count = 1;
    finding_set_text(finding, pause->text);

    /* The finding `paused` would advise a plain resume, which starts every shard over. */
    check->findings[FINDING_PAUSED].count = 0;
}

/* These have a command of their own, because a lower feature level does not know them. */
static bool has_placement_settings(const struct group *group)
{
    return group_policy_setting(group, GROUP_SETTING_STANDBYS, -1) >= 0 ||
           group_policy_setting(group, GROUP_SETTING_IGNORE_REQUIREMENTS, -1) >= 0;
}

static void check_policy(struct check *check)
{
    const struct group *group = check->slot->committed;
    struct finding *finding = &check->findings[FINDING_POLICY_IGNORED];
    struct policy_rules pins = group_policy_rules(group, POLICY_PIN);
    if (group_policy_is_ignored(check->state, group)) {
        finding->count = 1;
    }

    /* The advised command removes only one kind of rule. Successive checks therefore advise
     * removing the pauses, then each pin, and last the settings. */
    if (group_policy_rules(group, POLICY_PAUSE).count > 0) {
        finding->remedy = REMEDY_IGNORED_PAUSE;
    } else if (pins.count > 0 && group_policy_is_live(check->state, group, pins.at)) {
        finding->remedy = REMEDY_IGNORED_PIN;
        finding_add_shard(finding, pins.at->subject, pins.at->partition);
    } else if (has_placement_settings(group)) {
        finding->remedy = REMEDY_IGNORED_PLACEMENT;
    }
}

void check_group(struct check *check)
{
    check_empty(check);
    check_departure_conclude(check);
    check_no_topics(check);
    check_idle_members(check);
    check_split(check);
    check_lost_offsets(check);
    check_policy(check);

    /* This comes last, because the checks above take `not_monitored` to mean untracked shards. */
    if (group_view_has_dropped_reports(check->slot)) {
        check->findings[FINDING_NOT_MONITORED] =
            (struct finding){.remedy = REMEDY_DROPPED_REPORTS, .count = 1};
    }
}
