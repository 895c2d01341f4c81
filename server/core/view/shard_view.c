#include "server/core/view/shard_view.h"

#include <string.h>

#include "rpc/base/minmax.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/consumer/failures/failures.h"
#include "server/core/group/consumer/failures/strikes.h"
#include "server/core/group/consumer/placement/placement.h"
#include "server/core/group/consumer/target/loads.h"

/* NULL on a follower, and for a classic or idle group. */
static const struct consumer_runtime *find_runtime(const struct group_slot *slot)
{
    return slot->runtime == NULL ? NULL : slot->runtime->consumer;
}

static struct failure_view view_of(const struct shard_failure *shard)
{
    if (shard == NULL) {
        return (struct failure_view){.is_failing = false};
    }
    return (struct failure_view){
        .is_failing = true,
        .count = shard->report.count,
        .failed_ms = shard->failed_ms,
        .error = shard->report.error,
    };
}

struct failure_view shard_view_failure(const struct group_slot *slot,
                                       uint64_t topic,
                                       int32_t partition)
{
    return view_of(failures_of(slot, topic, partition));
}

struct failure_view shard_view_last_failure(const struct group_slot *slot,
                                            uint64_t topic,
                                            int32_t partition)
{
    const struct shard_failure *shard = failures_of(slot, topic, partition);
    if (shard == NULL) {
        shard = failures_before_pause(slot, topic, partition);
    }
    return view_of(shard);
}

struct failure_series_view shard_view_failure_series(const struct group_slot *slot,
                                                     uint64_t topic,
                                                     int32_t partition)
{
    const struct shard_failure *shard = failures_series_of(slot, topic, partition);
    if (shard == NULL) {
        return (struct failure_series_view){.workers_count = 0};
    }
    return (struct failure_series_view){
        .workers_count = failures_count_workers(slot->committed, shard),
        .offset = shard->series.offset,
        .began_ms = shard->series.began_ms,
        .error = shard->report.error,
    };
}

struct stall_view shard_view_stall(const struct group_slot *slot, uint64_t topic, int32_t partition)
{
    const struct stall_report *report = failures_stall_of(slot, topic, partition);
    if (report == NULL) {
        return (struct stall_view){.is_stalled = false};
    }
    return (struct stall_view){
        .is_stalled = true,
        .since_ms = report->since_ms,
        .location = report->location,
    };
}

static bool is_from_owner(const struct group_slot *slot,
                          uint64_t topic,
                          int32_t partition,
                          const struct shard_lag *lag)
{
    const struct assigned_range *range = consumer_assigned_range(slot->committed, topic, partition);
    return range != NULL && range->owner_epoch == lag->owner_epoch;
}

struct lag_view shard_view_lag(const struct group_slot *slot,
                               uint64_t topic,
                               int32_t partition,
                               int64_t now_ms)
{
    const struct shard_lag *lag = loads_lag_of(slot, topic, partition, LAG_UNIT_OFFSETS, now_ms);
    if (lag == NULL || !is_from_owner(slot, topic, partition, lag)) {
        return (struct lag_view){.offsets = -1};
    }
    return (struct lag_view){.offsets = lag->value, .changed_ms = lag->changed_ms, .end = lag->end};
}

int64_t shard_view_time_lag_ms(const struct group_slot *slot,
                               uint64_t topic,
                               int32_t partition,
                               int64_t now_ms)
{
    const struct shard_lag *lag = loads_lag_of(slot, topic, partition, LAG_UNIT_MS, now_ms);
    if (lag == NULL) {
        return -1;
    }

    /* A caller that has yielded may have taken [now_ms] before the report arrived. */
    bool is_recent = now_ms - lag->reported_ms <= LIMIT_TIME_LAG_AGE_MS;
    if (!is_recent || !is_from_owner(slot, topic, partition, lag)) {
        /* Nobody reports any more. The last report says nothing about another position. */
        bool may_have_moved = lag->changed_ms > lag->reported_ms || lag->seeks != slot->seeks;
        if (may_have_moved) {
            return -1;
        }
        return lag->value + max(now_ms - lag->current_ms, 0);
    }

    /* Heartbeats repeat the last value of work that hangs or fails. */
    int64_t current_ms = lag->is_failing ? lag->current_ms : now_ms;
    const struct stall_report *hang = failures_stall_of(slot, topic, partition);
    if (hang != NULL) {
        current_ms = min(current_ms, hang->since_ms);
    }
    return lag->value + max(now_ms - current_ms, 0);
}

/* NULL: the shard has no recent report. */
static const struct shard_load *find_load(const struct group_slot *slot,
                                          uint64_t topic,
                                          int32_t partition,
                                          int64_t now_ms)
{
    const struct consumer_runtime *runtime = find_runtime(slot);
    if (runtime == NULL) {
        return NULL;
    }
    const struct topic_loads *loads = sorted_array_find(&runtime->balance.loads.topics, topic);
    if (loads == NULL) {
        return NULL;
    }
    const struct shard_load *shard = sparse_find(&loads->shards, sizeof *shard, partition);
    return shard != NULL && shard->known_until_ms > now_ms ? shard : NULL;
}

bool shard_view_has_load(const struct group_slot *slot,
                         uint64_t topic,
                         int32_t partition,
                         int64_t now_ms)
{
    return find_load(slot, topic, partition, now_ms) != NULL;
}

double shard_view_load(const struct group_slot *slot,
                       uint64_t topic,
                       int32_t partition,
                       int64_t now_ms)
{
    const struct shard_load *shard = find_load(slot, topic, partition, now_ms);
    return shard == NULL ? 0 : (double)shard->load;
}

bool shard_view_is_pinned(const struct group_slot *slot, uint64_t topic, int32_t partition)
{
    const struct group *group = slot->committed;
    if (group->consumer == NULL) {
        return false;
    }
    const struct member *owner = consumer_owner(group, topic, partition);
    return owner != NULL && placement_is_pinned(group, owner, topic, partition);
}

struct strikes_view shard_view_strikes(const struct group_slot *slot,
                                       uint64_t topic,
                                       int32_t partition)
{
    struct shard_strikes shard = strikes_of(slot, topic, partition);
    return (struct strikes_view){
        .count = shard.strikes,
        .is_backing_off = shard.is_backing_off,
        .until_ms = shard.until_ms,
    };
}

uint64_t shard_view_next_topic_with_strikes(const struct group_slot *slot, uint64_t after)
{
    return strikes_next_topic(slot, after);
}

bool shard_view_next_history(const struct group_slot *slot,
                             uint64_t *cursor,
                             struct failure_history_view *history)
{
    const struct consumer_runtime *runtime = find_runtime(slot);
    if (runtime == NULL) {
        return false;
    }
    const struct shard_failure *shard = sorted_array_next(&runtime->failures.shards, cursor);
    if (shard == NULL) {
        return false;
    }

    *history = (struct failure_history_view){
        .topic = shard->report.topic,
        .partition = shard->report.partition,
        .owner_epoch = shard->report.owner_epoch,
        .error = shard->report.error,
        .reported_ms = shard->reported_ms,
        .failed_ms = shard->failed_ms,
        .interval_ms = shard->interval_ms,
    };
    static_assert(sizeof history->former_owners == sizeof shard->former_owners,
                  "the view has all former owners");
    memcpy(history->former_owners, shard->former_owners, sizeof history->former_owners);
    return true;
}

size_t shard_view_history_bytes(const struct group_slot *slot)
{
    const struct consumer_runtime *runtime = find_runtime(slot);
    if (runtime == NULL) {
        return 0;
    }
    return runtime->failures.shards.count * sizeof(struct shard_failure);
}
