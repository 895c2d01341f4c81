/* The partitions assigned to a member, as a sorted array of ranges (ranges/ranges.h) with their
 * epochs.
 *
 * A struct assigned_ranges borrows the array. It also serves as a cursor: the functions that take a
 * pointer to one advance it, so a series of ascending lookups reads the array only once. */
#ifndef SERVER_CORE_STATE_RANGES_ASSIGNED_RANGES_H
#define SERVER_CORE_STATE_RANGES_ASSIGNED_RANGES_H

#include "server/core/state/ranges/ranges.h"

struct assigned_range {
    uint64_t topic;
    int32_t first;
    int32_t count;
    int32_t epoch; /* the member epoch at which it was assigned (KIP-1251) */
    /* The fencing token, R15 (owner epochs): it increases with each new owner of the partition,
     * and is unchanged by a failover. */
    uint64_t owner_epoch;
};

struct assigned_ranges {
    const struct assigned_range *at;
    int32_t count;
};

enum { ASSIGNED_OWNED, ASSIGNED_REVOKING, ASSIGNED_LISTS };

/* A member's owned ranges, and the ranges that it must revoke. */
struct assigned_lists {
    struct assigned_ranges of[ASSIGNED_LISTS];
};

static inline struct assigned_range assigned_range_of(struct range range,
                                                      int32_t epoch,
                                                      uint64_t owner_epoch)
{
    return (struct assigned_range){range.topic, range.first, range.count, epoch, owner_epoch};
}

static inline struct range assigned_range_plain(const struct assigned_range *range)
{
    return (struct range){range->topic, range->first, range->count};
}

static inline bool assigned_range_is_before(const struct assigned_range *a,
                                            const struct assigned_range *b)
{
    if (a->topic != b->topic) {
        return a->topic < b->topic;
    }
    return a->first < b->first;
}

static inline int32_t assigned_lists_count(struct assigned_lists lists)
{
    return lists.of[ASSIGNED_OWNED].count + lists.of[ASSIGNED_REVOKING].count;
}

/* ---- Cursors ---- */

/* The list without its first [count] ranges. */
static inline struct assigned_ranges assigned_ranges_from(struct assigned_ranges ranges,
                                                          int32_t count)
{
    if (count == 0) {
        return ranges; /* an empty list may be NULL, to which even 0 must not be added */
    }
    return (struct assigned_ranges){ranges.at + count, ranges.count - count};
}

static inline void assigned_ranges_next(struct assigned_ranges *ranges)
{
    *ranges = assigned_ranges_from(*ranges, 1);
}

/* Advances past the n ranges that end before the partition. O(log n). */
void assigned_ranges_skip(struct assigned_ranges *ranges, uint64_t topic, int32_t partition);
/* Advances past the ranges of the first topic. */
void assigned_ranges_next_topic(struct assigned_ranges *ranges);
/* Returns the next range that overlaps [range] and advances past it, or returns NULL. */
const struct assigned_range *assigned_ranges_take(struct assigned_ranges *ranges,
                                                  struct range range);
/* Like assigned_ranges_find(), for ascending lookups. Advances past the earlier ranges. */
static inline const struct assigned_range *assigned_ranges_seek(struct assigned_ranges *ranges,
                                                                uint64_t topic,
                                                                int32_t partition)
{
    while (ranges->count > 0 && ranges->at->topic <= topic) {
        const struct assigned_range *range = ranges->at;
        if (range->topic == topic && partition < range->first + range->count) {
            return range->first <= partition ? range : NULL;
        }
        assigned_ranges_next(ranges);
    }
    return NULL;
}

/* ---- Queries ---- */

bool assigned_ranges_are_ordered(struct assigned_ranges ranges);
/* Returns the range that contains the partition, or NULL. O(log count). */
const struct assigned_range *assigned_ranges_find(struct assigned_ranges ranges,
                                                  uint64_t topic,
                                                  int32_t partition);
/* Whether each partition of [ranges] is in [held]. */
bool assigned_ranges_cover(struct assigned_ranges held, struct ranges ranges);
int64_t assigned_ranges_partitions(struct assigned_ranges ranges);
int64_t assigned_lists_partitions(struct assigned_lists lists);
/* The highest member epoch of any range; 0 for an empty list. */
int32_t assigned_ranges_epoch(struct assigned_ranges ranges);

/* Merges two disjoint lists. [to] must have space for both. */
void assigned_ranges_merge(struct assigned_ranges a,
                           struct assigned_ranges b,
                           struct assigned_range *to);

#endif
