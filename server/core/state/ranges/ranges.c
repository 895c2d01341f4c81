#include "server/core/state/ranges/ranges.h"

#include "server/core/limits.h"
#include "server/core/state/records/record.h"

/* [size] is the array's stride in bytes. */
static struct range range_at(const void *ranges, size_t size, int32_t i)
{
    return *(const struct range *)(const void *)((const uint8_t *)ranges + (size_t)i * size);
}

static bool is_valid(struct range range)
{
    bool has_valid_count = range.count >= 1 && range.count <= LIMIT_PARTITIONS;
    if (range.topic == 0 || !has_valid_count) {
        return false;
    }
    return range.first >= 0 && range.first <= LIMIT_PARTITIONS - range.count;
}

bool ranges_may_follow(struct range last, struct range range)
{
    return is_valid(range) && ranges_ends_before(last, range.topic, range.first);
}

bool ranges_are_ordered(const struct range *ranges, int32_t count)
{
    struct range last = {0};
    for (int32_t i = 0; i < count; i++) {
        if (!ranges_may_follow(last, ranges[i])) {
            return false;
        }
        last = ranges[i];
    }
    return true;
}

/* An exponential search: the step doubles until it goes too far, and is then halved. */
int32_t ranges_before_in(const void *ranges, size_t size, int32_t count, uint64_t topic, int32_t at)
{
    int32_t before = 0;
    int32_t step = 1;
    while (step <= count - before &&
           ranges_ends_before(range_at(ranges, size, before + step - 1), topic, at)) {
        before += step;
        step *= 2;
    }
    for (step /= 2; step > 0; step /= 2) {
        if (step <= count - before &&
            ranges_ends_before(range_at(ranges, size, before + step - 1), topic, at)) {
            before += step;
        }
    }
    return before;
}

int32_t ranges_before(struct ranges ranges, uint64_t topic, int32_t partition)
{
    return ranges_before_in(ranges.at, sizeof *ranges.at, ranges.count, topic, partition);
}

const struct range *ranges_find(const struct range *ranges,
                                int32_t count,
                                uint64_t topic,
                                int32_t partition)
{
    int32_t at = ranges_before((struct ranges){ranges, count}, topic, partition);
    if (at >= count || ranges[at].topic != topic) {
        return NULL;
    }
    return ranges[at].first <= partition ? &ranges[at] : NULL;
}

int64_t ranges_partitions(const struct range *ranges, int32_t count)
{
    int64_t sum = 0;
    for (int32_t i = 0; i < count; i++) {
        sum += ranges[i].count;
    }
    return sum;
}

/* ---- Conversion to and from records ---- */

struct record_range *ranges_write(struct arena *arena, const struct range *ranges, int32_t count)
{
    struct record_range *rows = arena_alloc_raw(arena, (size_t)count * sizeof *rows);
    for (int32_t i = 0; i < count; i++) {
        rows[i] = (struct record_range){
            .topic = ranges[i].topic,
            .first = (uint64_t)ranges[i].first,
            .count = (uint64_t)ranges[i].count,
        };
    }
    return rows;
}

int32_t ranges_bounded(uint64_t number)
{
    return number > LIMIT_PARTITIONS ? -1 : (int32_t)number;
}

struct range *ranges_read(struct arena *arena, const struct record_range *rows, int32_t count)
{
    struct range *ranges = arena_alloc_raw(arena, (size_t)count * sizeof *ranges);
    for (int32_t i = 0; i < count; i++) {
        ranges[i] = (struct range){rows[i].topic, ranges_bounded(rows[i].first),
                                   ranges_bounded(rows[i].count)};
    }
    return ranges_are_ordered(ranges, count) ? ranges : NULL;
}
