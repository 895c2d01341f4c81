/* Checks a group as a whole: its size, and the trend of its lag. */

#include "rpc/base/minmax.h"
#include "server/admin/health/check.h"
#include "server/core/state/group/group_policy.h"

enum { LAG_RISES = 5 };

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
    trend->low = min(trend->low, check->lag);
    trend->high = max(trend->high, check->lag);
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
    if (trend->rises >= LAG_RISES && min(trend->low, trend->previous_low) > trend->base_high) {
        double seconds = trend->rises * (double)check->threshold_ms / 1000;
        check->findings[FINDING_LAG_GROWING].count = 1;
        finding_set_detail(&check->findings[FINDING_LAG_GROWING],
                           "the lag of %.0f grows by %.1f per second; members: %d, shards: %d",
                           check->lag, (trend->previous_low - trend->base_low) / seconds,
                           check->slot->committed->members_count, check->shards_count);
    }
}

void check_group(struct check *check)
{
    check_empty(check);
    check_size(check);
    check_lag(check);
    check->findings[FINDING_POLICY_IGNORED].count =
        group_policy_is_ignored(check->state, check->slot->committed);
}
