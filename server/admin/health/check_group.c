/* Checks a group as a whole. */

#include "rpc/base/minmax.h"
#include "server/admin/health/check.h"
#include "server/core/group/consumer/failures/failures.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/state/group/group_cutover.h"
#include "server/core/state/group/group_policy.h"
#include "server/core/state/group/lost_offsets.h"
#include "server/gateway/gateway.h"
#include "server/gateway/offsets/group_sync.h"
#include "server/gateway/offsets/limits.h"

/* An ignored rewind is reported for at least this long, which spans several auto-commits. */
enum { REWIND_REPORT_MS = 60000 };

static void check_empty(struct check *check)
{
    const struct group *group = check->slot->committed;
    int64_t since_ms = group_ext(group)->empty_since_ms;
    bool is_done = check->waiting_count == 0 &&
                   check->finished_count + check->result.unowned[UNOWNED_PAUSED] > 0;
    if (since_ms < 0 || check->lacks_ends || check->wall_ms - since_ms < check->threshold_ms) {
        return;
    }
    if (group->had_workers && !is_done) {
        check->findings[FINDING_NO_MEMBERS].count = 1;
        finding_set_detail(&check->findings[FINDING_NO_MEMBERS], "the last one left %lld s ago",
                           (long long)(check->wall_ms - since_ms) / 1000);
    }
    check->findings[FINDING_AT_END].count =
        !group->had_workers && is_done && check->result.unowned[UNOWNED_PAUSED] == 0;
}

/* Rejected joins leave no trace, and a pattern may be wrong or wait for its first topic. */
static void check_no_topics(struct check *check)
{
    const struct group *group = check->slot->committed;
    struct finding *finding = &check->findings[FINDING_NO_TOPICS];
    if (group->offsets.count > 0 || group->had_workers || check->track->topics.count > 0 ||
        check->findings[FINDING_MISSING_TOPIC].members_count > 0 ||
        check->findings[FINDING_NOT_MONITORED].count > 0) {
        return;
    }
    if (group->members_count == 0 && group_ext(group)->empty_since_ms < 0) {
        finding->count = 1;
        finding_set_detail(finding, "no member has joined");
    } else if (group->members_count > 0 &&
               span_equal(group_protocol_type(group), SPAN_LITERAL("consumer"))) {
        finding->count =
            check_lasts(check, FINDING_NO_TOPICS, check->track->members_ms, check->brief_ms);
        finding_set_detail(finding, "its subscriptions match no topic");
    }
}

static void check_size(struct check *check)
{
    const struct group *group = check->slot->committed;
    int32_t members = group->members_count - group_policy_rules(group, POLICY_DRAIN).count;
    /* Workers on a single shard are a leader election, which needs standbys. */
    if (check->is_settled && check->shards_count > (group->had_workers ? 1 : 0) &&
        members > check->shards_count && check->findings[FINDING_NOT_MONITORED].count == 0) {
        check->findings[FINDING_IDLE_MEMBERS].count = members - check->shards_count;
    }
    int32_t limit = group_policy_setting(group, GROUP_SETTING_MAX_SHARDS, 0);
    int32_t needed = members <= 0 ? 0 : (check->shards_count + members - 1) / members;
    if (check->findings[FINDING_UNOWNED].members_count > 0) {
        check->findings[FINDING_UNOWNED].remedy = REMEDY_AWAY;
    } else if (group->consumer != NULL && limit > 0 && needed > limit) {
        check->findings[FINDING_UNOWNED].remedy = REMEDY_MAX_SHARDS;
        check->findings[FINDING_UNOWNED].value = needed;
    }
}

static void check_split(struct check *check)
{
    const struct server *server = check->health->server;
    const struct group *group = check->slot->committed;
    if (server->to_kafka == NULL || group->members_count == 0 ||
        group_cutover_of(group)->stage != CUTOVER_TAKEN) {
        return;
    }
    const struct group_sync *sync = group_sync_find(server->to_kafka->offset_sync, group->name);
    if (sync == NULL || sync->direct_members == 0) {
        /* A new leader first lists Kafka's groups, and then describes them. */
        check_lasts(check, FINDING_SPLIT_GROUP, 0,
                    (OFFSET_SYNC_LIST_INTERVALS + 2) * server->config->gateway_mirror_ms);
        return;
    }
    struct finding *finding = &check->findings[FINDING_SPLIT_GROUP];
    finding->count = 1;
    finding_set_detail(finding, "%d in Roster, and %d in Kafka:%.*s", group->members_count,
                       sync->direct_members, (int)sync->direct_names.len,
                       (const char *)sync->direct_names.data);
    for (int32_t i = 0; i < group->members_count && i < FINDING_EXAMPLES; i++) {
        finding_add_member(finding, group->members[i]->id);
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
    finding_set_detail(finding, "%.*s", (int)pause->text.len, (const char *)pause->text.data);
    /* Its command is a plain resume, which would start every shard over. */
    check->findings[FINDING_PAUSED].count = 0;
}

static void check_policy(struct check *check)
{
    const struct group *group = check->slot->committed;
    struct finding *finding = &check->findings[FINDING_POLICY_IGNORED];
    struct policy_rules pins = group_policy_rules(group, POLICY_PIN);
    finding->count = group_policy_is_ignored(check->state, group);
    if (group_policy_rules(group, POLICY_PAUSE).count > 0) {
        finding->remedy = REMEDY_IGNORED_PAUSE;
    } else if (pins.count > 0 && group_policy_is_live(check->state, group, pins.at)) {
        finding->remedy = REMEDY_IGNORED_PIN;
        finding_add_shard(finding, pins.at->subject, pins.at->partition);
    }
}

static void check_rewinds(struct check *check)
{
    const struct group_runtime *runtime = check->slot->runtime;
    if (runtime == NULL || runtime->ignored_rewind == NULL) {
        return;
    }
    const struct ignored_rewind *rewind = runtime->ignored_rewind;
    int64_t age_ms = driver_now_ms(&check->health->server->driver) - rewind->at_ms;
    bool is_member = group_member_by_id(check->slot->committed, rewind->member) != NULL;
    if (!is_member || age_ms > max(check->threshold_ms, REWIND_REPORT_MS)) {
        return;
    }
    struct finding *finding = &check->findings[FINDING_REWINDS_IGNORED];
    finding->count = 1;
    finding_add_shard(finding, rewind->topic, rewind->partition);
    finding_add_member(finding, rewind->member);
    finding_set_detail(finding, "it committed %lld, and %lld is stored",
                       (long long)rewind->ignored_offset, (long long)rewind->stored_offset);
}

void check_group(struct check *check)
{
    check_empty(check);
    check_no_topics(check);
    check_size(check);
    check_split(check);
    check_rewinds(check);
    check_lost_offsets(check);
    check_policy(check);
    if (failures_are_incomplete(check->slot)) {
        check->findings[FINDING_NOT_MONITORED] =
            (struct finding){.remedy = REMEDY_DROPPED_REPORTS, .count = 1};
    }
}
