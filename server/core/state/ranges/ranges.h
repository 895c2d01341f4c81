/* Partition ranges: [first, first + count) of one topic. A list is *ordered* if it is sorted by
 * topic and first partition, and its ranges are disjoint, not empty, and within [0,
 * LIMIT_PARTITIONS). */
#ifndef SERVER_CORE_STATE_RANGES_RANGES_H
#define SERVER_CORE_STATE_RANGES_RANGES_H

#include <stddef.h>
#include <stdint.h>

#include "rpc/base/arena.h"
#include "server/core/containers/hash.h"

struct record_range;

struct range {
    uint64_t topic; /* topic.id */
    int32_t first;
    int32_t count;
};

struct ranges {
    const struct range *at; /* ordered; NULL if empty */
    int32_t count;
};

/* The partition after the range's last one. */
static inline int32_t ranges_end_of(struct range range)
{
    return range.first + range.count;
}

static inline bool ranges_ends_before(struct range range, uint64_t topic, int32_t partition)
{
    if (range.topic != topic) {
        return range.topic < topic;
    }
    return ranges_end_of(range) <= partition;
}

/* Whether [range] may follow [last] in an ordered list. Pass a zeroed [last] for the first
 * range. */
bool ranges_may_follow(struct range last, struct range range);
bool ranges_are_ordered(const struct range *ranges, int32_t count);

/* Returns the range that contains the partition, or NULL. O(log count). */
const struct range *ranges_find(const struct range *ranges,
                                int32_t count,
                                uint64_t topic,
                                int32_t partition);
/* The number n of ranges that end before the partition, in O(log n). ranges_before_in() takes
 * structs of [size] bytes that start with the fields of struct range. */
int32_t ranges_before(struct ranges ranges, uint64_t topic, int32_t partition);
int32_t ranges_before_in(const void *ranges,
                         size_t size,
                         int32_t count,
                         uint64_t topic,
                         int32_t at);

int64_t ranges_partitions(const struct range *ranges, int32_t count);

/* Converts ranges to their record form, allocated in [arena]. */
struct record_range *ranges_write(struct arena *arena, const struct range *ranges, int32_t count);
/* The inverse of ranges_write(). Returns NULL if the list is not ordered. */
struct range *ranges_read(struct arena *arena, const struct record_range *rows, int32_t count);
/* Narrows a record's partition number or count. Above LIMIT_PARTITIONS it returns -1, which makes
 * the range invalid. */
int32_t ranges_bounded(uint64_t number);

#endif
