#include "server/core/state/ranges/assigned_ranges.h"

#include "rpc/base/minmax.h"

static_assert(offsetof(struct assigned_range, topic) == offsetof(struct range, topic) &&
                  offsetof(struct assigned_range, first) == offsetof(struct range, first) &&
                  offsetof(struct assigned_range, count) == offsetof(struct range, count),
              "struct assigned_range must start like struct range");

void assigned_ranges_skip(struct assigned_ranges *ranges, uint64_t topic, int32_t partition)
{
    int32_t before =
        ranges_before_in(ranges->at, sizeof *ranges->at, ranges->count, topic, partition);
    *ranges = assigned_ranges_from(*ranges, before);
}

void assigned_ranges_next_topic(struct assigned_ranges *ranges)
{
    assigned_ranges_skip(ranges, ranges->at->topic, INT32_MAX);
}

const struct assigned_range *assigned_ranges_take(struct assigned_ranges *ranges,
                                                  struct range range)
{
    assigned_ranges_skip(ranges, range.topic, range.first);
    const struct assigned_range *next = ranges->at;
    bool has_topic = ranges->count > 0 && next->topic == range.topic;
    if (!has_topic || next->first >= ranges_end_of(range)) {
        return NULL;
    }
    assigned_ranges_next(ranges);
    return next;
}

bool assigned_ranges_are_ordered(struct assigned_ranges ranges)
{
    struct range last = {0};
    for (; ranges.count > 0; assigned_ranges_next(&ranges)) {
        if (!ranges_may_follow(last, assigned_range_plain(ranges.at))) {
            return false;
        }
        last = assigned_range_plain(ranges.at);
    }
    return true;
}

const struct assigned_range *assigned_ranges_find(struct assigned_ranges ranges,
                                                  uint64_t topic,
                                                  int32_t partition)
{
    assigned_ranges_skip(&ranges, topic, partition);
    if (ranges.count == 0 || ranges.at->topic != topic) {
        return NULL;
    }
    return ranges.at->first <= partition ? ranges.at : NULL;
}

bool assigned_ranges_cover(struct assigned_ranges held, struct ranges ranges)
{
    for (int32_t i = 0; i < ranges.count; i++) {
        /* Adjacent held ranges with different epochs may cover this one together. */
        int32_t at = ranges.at[i].first;
        while (at < ranges_end_of(ranges.at[i])) {
            const struct assigned_range *range =
                assigned_ranges_seek(&held, ranges.at[i].topic, at);
            if (range == NULL) {
                return false;
            }
            at = range->first + range->count;
        }
    }
    return true;
}

int64_t assigned_ranges_partitions(struct assigned_ranges ranges)
{
    int64_t sum = 0;
    for (int32_t i = 0; i < ranges.count; i++) {
        sum += ranges.at[i].count;
    }
    return sum;
}

int64_t assigned_lists_partitions(struct assigned_lists lists)
{
    return assigned_ranges_partitions(lists.of[ASSIGNED_OWNED]) +
           assigned_ranges_partitions(lists.of[ASSIGNED_REVOKING]);
}

int32_t assigned_ranges_epoch(struct assigned_ranges ranges)
{
    int32_t highest = 0;
    for (int32_t i = 0; i < ranges.count; i++) {
        highest = max(highest, ranges.at[i].epoch);
    }
    return highest;
}

void assigned_ranges_merge(struct assigned_ranges a,
                           struct assigned_ranges b,
                           struct assigned_range *to)
{
    while (a.count > 0 || b.count > 0) {
        bool takes_a = b.count == 0;
        if (a.count > 0 && b.count > 0) {
            takes_a = assigned_range_is_before(a.at, b.at);
        }
        struct assigned_ranges *from = takes_a ? &a : &b;
        *to++ = *from->at;
        assigned_ranges_next(from);
    }
}
