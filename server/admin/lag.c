#include "server/admin/lag.h"

#include <string.h>

#include "rpc/base/decimal.h"
#include "rpc/base/minmax.h"
#include "server/admin/health/health.h"
#include "server/core/state/offsets/offset_metadata.h"
#include "server/core/state/offsets/offsets.h"
#include "server/core/state/state.h"
#include "server/core/state/topic/lineage.h"
#include "server/core/state/topic/shard_names.h"
#include "server/core/view/member_view.h"
#include "server/core/view/shard_view.h"

static bool is_separator(uint8_t byte)
{
    return strchr(" ,;", byte) != NULL;
}

/* The time in the first valid word "ts=<ms>" of a commit's metadata, or -1. */
static int64_t marked_ms(struct span metadata)
{
    static const uint8_t mark[] = {'t', 's', '='};
    for (size_t i = 0; i + sizeof mark < metadata.len; i++) {
        if (memcmp(metadata.data + i, mark, sizeof mark) != 0) {
            continue;
        }
        if (i > 0 && !is_separator(metadata.data[i - 1])) {
            continue; /* the end of another key, such as "attempts=" */
        }

        struct span rest = span_of(metadata.data + i + sizeof mark, metadata.len - i - sizeof mark);
        int64_t at_ms = decimal_take(&rest);
        bool is_in_range = at_ms >= 0 && at_ms / 10 < INT64_MAX / 100;
        bool ends_word = rest.len == 0 || is_separator(rest.data[0]);
        if (is_in_range && ends_word) {
            return at_ms;
        }
    }
    return -1;
}

/* A worker gives the time in a field of its own, so a word in its text is none. */
static int64_t record_time_ms(const struct offset_row *row)
{
    if (offset_row_kind(row) == POSITION_OFFSET) {
        return marked_ms(offset_row_metadata(row));
    }
    return offset_metadata_decode(offset_row_metadata(row)).time_ms;
}

static int64_t distance(int64_t from, int64_t to)
{
    if (from < 0 || to < 0) {
        return -1;
    }
    return max(to - from, 0);
}

static struct health_bounds bounds_of(const struct health *health,
                                      const struct topic *topic,
                                      int32_t partition)
{
    const struct health_gateway *gateway = health->sources.gateway;
    if (topic->is_upstream && gateway != NULL) {
        return gateway->bounds(health->sources.ctx, topic, partition);
    }
    return (struct health_bounds){.start = -1, .end = lineage_shard(topic, partition)->end};
}

int64_t lag_end(const struct health *health, const struct topic *topic, int32_t partition)
{
    return bounds_of(health, topic, partition).end;
}

int64_t lag_sum(int64_t total, int64_t lag)
{
    if (lag < 0) {
        return total;
    }
    if (total < 0) {
        return lag;
    }
    return min(total, INT64_MAX - lag) + lag;
}

int64_t lag_max_ms(int64_t highest_ms, const struct lag *lag)
{
    if (lag->is_complete) {
        return highest_ms;
    }
    return max(highest_ms, lag->time_ms);
}

/* The lag that the owner reports, or -1. Heartbeats repeat the last value even if the work no
 * longer updates it. So it is outdated if the end has grown since it or the offset last changed. */
static int64_t reported_lag(const struct health *health,
                            const struct group_slot *slot,
                            const struct topic *topic,
                            int32_t partition,
                            int64_t end,
                            int64_t now_ms)
{
    struct lag_view report = shard_view_lag(slot, topic->id, partition, now_ms);
    if (report.offsets < 0) {
        return -1;
    }

    /* The core does not know Kafka's ends, so the health monitor notes them at its next check. */
    if (topic->is_upstream) {
        report.end = health_end_at_report(health, slot->committed->id, topic->id, partition,
                                          report.changed_ms);
        if (report.end < 0) {
            return report.offsets;
        }
    }
    return end > report.end ? -1 : report.offsets;
}

/* A worker need not save its last offset before it finishes. So a higher end means unread records
 * only if the shard has changed since. */
static bool is_complete(const struct topic *topic, int32_t partition, const struct offset_row *row)
{
    if (!offset_row_is_finished(row)) {
        return false;
    }
    const struct shard *shard = lineage_shard(topic, partition);
    bool has_grown = shard->end > row->offset && shard->version > offset_row_version(row);
    return !has_grown || shard->state == SHARD_RETIRED;
}

/* Whether a new leader has yet to hear from the owner of a stream's shard. Until then, the age of
 * its last record would make a quiet shard seem far behind. */
static bool awaits_report(const struct group_slot *slot,
                          const struct topic *topic,
                          int32_t partition)
{
    if (!lineage_shard(topic, partition)->is_stream || slot->committed->consumer == NULL) {
        return false;
    }
    const struct member *owner = consumer_owner(slot->committed, topic->id, partition);
    if (owner == NULL || owner->consumer->is_away) {
        return false;
    }
    struct session_view session = member_view_session(slot, owner);
    return !session.exists || session.heard_ms < 0;
}

/* Whether workers are meant to read this shard of a stream, and none of them owns it. */
static bool lacks_reader(const struct group *group, const struct topic *topic, int32_t partition)
{
    if (!group->had_workers || !lineage_shard(topic, partition)->is_stream) {
        return false;
    }
    if (group->consumer == NULL) {
        return true;
    }
    const struct member *owner = consumer_owner(group, topic->id, partition);
    return owner == NULL || owner->consumer->is_away;
}

/* The time lag of a shard for which nobody reports one any more, or -1. Records may be arriving
 * unread, so it grows with the clock. */
static int64_t unread_ms(const struct health *health,
                         const struct group *group,
                         const struct topic *topic,
                         int32_t partition,
                         const struct lag *lag,
                         int64_t wall_ms)
{
    if (lineage_is_consumed(group, topic, partition)) {
        return -1;
    }
    int64_t read_until_ms = health_read_until_ms(health, group->id, topic->id, partition);
    if (read_until_ms >= 0) {
        return distance(read_until_ms, wall_ms);
    }

    /* A new leader has seen no report. A time in the commit tells more than the commit's age. */
    if (lag->time_ms >= 0 || !lacks_reader(group, topic, partition)) {
        return -1;
    }
    if (lag->commit_age_ms >= 0) {
        return lag->commit_age_ms;
    }

    /* Without a commit, the time without a reader is all that is known. For an empty group that
     * time is replicated, so it reaches back to before this leader. */
    int64_t idle_ms = health_idle_ms(health, group->id, topic->id, partition);
    if (idle_ms >= 0 && group->members_count == 0) {
        return distance(group_ext(group)->empty_since_ms, wall_ms);
    }
    return idle_ms;
}

struct lag lag_of(const struct health *health,
                  const struct group_slot *slot,
                  const struct topic *topic,
                  int32_t partition,
                  const struct offset_row *row,
                  struct health_time time)
{
    struct health_bounds bounds = bounds_of(health, topic, partition);
    int64_t reported = reported_lag(health, slot, topic, partition, bounds.end, time.now_ms);
    struct lag lag = {
        .committed = -1,
        .start = bounds.start,
        .end = bounds.end,
        .offsets = reported,
        .time_ms = -1,
        .commit_age_ms = -1,
        .is_reported = reported >= 0,
        .is_complete = is_complete(topic, partition, row),
    };
    if (row != NULL) {
        lag.committed = row->offset;
        lag.offsets = lag.is_reported ? reported : distance(row->offset, lag.end);
        lag.time_ms = distance(record_time_ms(row), time.wall_ms);
        lag.commit_age_ms = distance(offset_row_commit_ms(row), time.wall_ms);
    }

    if (shard_names_phase(topic, partition) == SHARD_UNLISTED) {
        /* Nobody is meant to work on it, so it must not add to the group's lag. */
        return (struct lag){.committed = lag.committed,
                            .start = lag.start,
                            .end = lag.end,
                            .offsets = -1,
                            .time_ms = -1,
                            .commit_age_ms = lag.commit_age_ms};
    }
    if (lag.is_complete) {
        /* Without an end, a 0 would become the total of a group whose other lags are unknown. */
        lag.offsets = lag.end < 0 ? -1 : 0;
        lag.time_ms = 0;
        lag.is_reported = false;
        return lag;
    }

    int64_t reported_ms = shard_view_time_lag_ms(slot, topic->id, partition, time.now_ms);
    lag.is_time_reported =
        reported_ms >= 0 && !lineage_is_consumed(slot->committed, topic, partition);
    if (lag.is_time_reported) {
        lag.time_ms = reported_ms;
        return lag;
    }

    int64_t grown_ms = unread_ms(health, slot->committed, topic, partition, &lag, time.wall_ms);
    bool can_estimate = lag.offsets > 0 && lag.committed >= 0;
    if (lag.offsets == 0) {
        lag.time_ms = 0;
    } else if (grown_ms >= 0) {
        lag.time_ms = grown_ms;
    } else if (awaits_report(slot, topic, partition)) {
        lag.time_ms = -1;
    } else if (lag.time_ms < 0 && can_estimate) {
        lag.time_ms =
            health_lag_ms(health, slot->committed->id, topic->id, partition, lag.committed);
    }
    return lag;
}
