/* Checks a group as a whole: its size, the trend of its lag, and its recent rebalances. */
#include <sys/param.h>

#include "server/admin/health/check.h"
#include "server/core/group/runtime/rebalance_cause.h"
#include "server/core/state/group/group_policy.h"
#include "server/core/state/group/rebalance_history.h"

enum {
    LAG_RISES = 5,
    DROPOUTS = 5,
    DROPOUT_WINDOW_THRESHOLDS = 30,
    BURSTS_PER_THRESHOLD = 12, /* dropouts that are closer together count once */
};

static void check_empty(struct check *check)
{
    const struct group *group = check->slot->committed;
    int64_t since_ms = group_ext(group)->empty_since_ms;
    bool is_done = check->waiting_count == 0 &&
                   check->finished_count + check->result.unowned[UNOWNED_PAUSED] > 0;
    if (since_ms < 0 || check->wall_ms - since_ms < check->threshold_ms) {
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

static void check_size(struct check *check)
{
    const struct group *group = check->slot->committed;
    int32_t members = group->members_count - group_policy_rules(group, POLICY_DRAIN).count;
    /* Workers on a single shard are a leader election, which needs standbys. */
    if (check->is_settled && check->shards_count > (group->had_workers ? 1 : 0) &&
        members > check->shards_count && check->findings[FINDING_NOT_MONITORED].count == 0) {
        check->findings[FINDING_IDLE_MEMBERS].count = members - check->shards_count;
    }
}

static void check_lag(struct check *check)
{
    struct lag_trend *trend = &check->track->trend;
    trend->low = MIN(trend->low, check->lag);
    trend->high = MAX(trend->high, check->lag);
    if (check->track->now_ms - trend->window_ms >= check->threshold_ms) {
        trend->rises = trend->low > trend->previous_low ? trend->rises + 1 : 0;
        if (trend->rises == 0) {
            trend->base_low = trend->low;
            trend->base_high = trend->high;
        }
        trend->previous_low = trend->low;
        trend->low = trend->high = check->lag;
        trend->window_ms = check->track->now_ms;
    }
    if (trend->rises >= LAG_RISES && MIN(trend->low, trend->previous_low) > trend->base_high) {
        double seconds = trend->rises * (double)check->threshold_ms / 1000;
        check->findings[FINDING_LAG_GROWING].count = 1;
        finding_set_detail(&check->findings[FINDING_LAG_GROWING],
                           "the lag of %.0f grows by %.1f per second; members: %d, shards: %d",
                           check->lag, (trend->previous_low - trend->base_low) / seconds,
                           check->slot->committed->members_count, check->shards_count);
    }
}

/* Whether a member was lost. A deploy only makes members join and leave. */
static bool is_dropout(const struct rebalance *rebalance)
{
    int8_t cause = rebalance->cause;
    return cause == CAUSE_SESSION || cause == CAUSE_REJOIN || cause == CAUSE_SYNC ||
           cause == CAUSE_CRASH || cause == CAUSE_WATCHDOG;
}

static void check_rebalances(struct check *check)
{
    const struct group *group = check->slot->committed;
    struct arena *arena = &check->health->arena;
    struct finding *finding = &check->findings[FINDING_FREQUENT_REBALANCES];
    int64_t counted_ms = INT64_MAX;
    int32_t count = 0;
    for (int32_t at = rebalance_history_count(group); count + at >= DROPOUTS && at-- > 0;) {
        struct rebalance entry;
        struct span bytes = rebalance_history_encoded(group, at, arena);
        check->yield->steps += (int64_t)bytes.len / 8;
        if (!rebalance_history_decode(bytes, arena, &entry) ||
            check->wall_ms - entry.began_ms > DROPOUT_WINDOW_THRESHOLDS * check->threshold_ms) {
            break;
        }
        if (!is_dropout(&entry) ||
            entry.began_ms > counted_ms - check->threshold_ms / BURSTS_PER_THRESHOLD) {
            continue;
        }
        counted_ms = entry.began_ms;
        struct span name = entry.instance_id.len > 0 ? entry.instance_id
                           : entry.process.len > 0   ? entry.process
                                                     : entry.member_id;
        if (count++ == 0 && name.len > 0) {
            finding_set_detail(finding, "most recently %.*s, with the cause `%s`", (int)name.len,
                               (const char *)name.data,
                               rebalance_cause_name((enum rebalance_cause)entry.cause));
        }
    }
    finding->count = count >= DROPOUTS ? count : 0;
}

void check_group(struct check *check)
{
    check_empty(check);
    check_size(check);
    check_lag(check);
    check_rebalances(check);
}
