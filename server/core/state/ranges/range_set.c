#include "server/core/state/ranges/range_set.h"

#include <string.h>

#include "rpc/base/minmax.h"
#include "server/core/containers/sort.h"

static int32_t end_of(const struct range *range)
{
    return range->first + range->count;
}

static int compare(const struct range *a, const struct range *b)
{
    if (a->topic != b->topic) {
        return a->topic < b->topic ? -1 : 1;
    }
    return a->first < b->first ? -1 : a->first > b->first;
}

struct range_set range_set_new(struct arena *arena, int32_t cap)
{
    struct range *ranges = cap == 0 ? NULL : arena_alloc_raw(arena, (size_t)cap * sizeof *ranges);
    return (struct range_set){.ranges = ranges, .cap = cap};
}

static void grow(struct range_set *set, struct arena *arena)
{
    set->cap = set->cap == 0 ? 8 : 2 * set->cap;
    struct range *grown = arena_alloc_raw(arena, (size_t)set->cap * sizeof *grown);
    if (set->count > 0) {
        memcpy(grown, set->ranges, (size_t)set->count * sizeof *grown);
    }
    set->ranges = grown;
}

static inline void push(struct range_set *set, struct arena *arena, struct range range)
{
    struct range *last = set->count > 0 ? &set->ranges[set->count - 1] : NULL;
    if (range.count <= 0) {
        return;
    }
    if (last != NULL && last->topic == range.topic && end_of(last) == range.first) {
        last->count += range.count;
        return;
    }
    if (set->count == set->cap) {
        grow(set, arena);
    }
    set->ranges[set->count++] = range;
}

void range_set_push(struct range_set *set, struct arena *arena, struct range range)
{
    push(set, arena, range);
}

/* Appends the part of [range] after the set's last partition. [range] must not start before the
 * set's last range. */
static inline void push_rest(struct range_set *set, struct arena *arena, struct range range)
{
    const struct range *last = set->count > 0 ? &set->ranges[set->count - 1] : NULL;
    if (last != NULL && last->topic == range.topic && end_of(last) > range.first) {
        int32_t end = end_of(&range);
        range.first = end_of(last);
        range.count = end - range.first;
    }
    push(set, arena, range);
}

struct range_set range_set_of_assigned(struct arena *arena, struct assigned_ranges held)
{
    struct range_set set = range_set_new(arena, held.count);
    for (int32_t i = 0; i < held.count; i++) {
        push(&set, arena, assigned_range_plain(&held.at[i]));
    }
    return set;
}

static bool is_before(const void *a, const void *b, struct yield *yield)
{
    (void)yield;
    return compare(a, b) < 0;
}

struct range_set range_set_of_unsorted(struct arena *arena, struct range *ranges, int32_t count)
{
    struct range_set set = range_set_new(arena, count);
    ranges = sort_items(ranges, (size_t)count, sizeof *ranges, is_before, arena, NULL);
    for (int32_t i = 0; i < count; i++) {
        push_rest(&set, arena, ranges[i]);
    }
    return set;
}

/* The index of the first range of [set], from [at] on, that does not end before [range]. */
static int32_t seek(const struct range_set *set, int32_t at, const struct range *range)
{
    return at == set->count ? at
                            : at + ranges_before((struct ranges){set->ranges + at, set->count - at},
                                                 range->topic, range->first);
}

/* The overlap of [range] and the range at index [at]. Its count is not positive if there is none.
 */
static struct range overlap(const struct range_set *set, int32_t at, const struct range *range)
{
    if (at == set->count || set->ranges[at].topic != range->topic) {
        return (struct range){0};
    }
    const struct range *other = &set->ranges[at];
    int32_t first = max(range->first, other->first);
    int32_t end = min(end_of(range), end_of(other));
    return (struct range){range->topic, first, end - first};
}

struct range_set range_set_and(struct arena *arena,
                               const struct range_set *a,
                               const struct range_set *b)
{
    struct range_set set = range_set_new(arena, min(a->count, b->count));
    for (int32_t i = 0, at = 0; i < a->count && at < b->count; i++) {
        at = seek(b, at, &a->ranges[i]);
        struct range common;
        for (int32_t k = at; (common = overlap(b, k, &a->ranges[i])).count > 0; k++) {
            push(&set, arena, common);
        }
    }
    return set;
}

struct range_set range_set_minus(struct arena *arena,
                                 const struct range_set *a,
                                 const struct range_set *b)
{
    struct range_set set = range_set_new(arena, a->count);
    int32_t at = 0;
    for (int32_t i = 0; i < a->count; i++) {
        struct range left = a->ranges[i];
        int32_t end = end_of(&left);
        while (at < b->count &&
               (b->ranges[at].topic < left.topic ||
                (b->ranges[at].topic == left.topic && end_of(&b->ranges[at]) <= left.first))) {
            at++;
        }
        for (int32_t k = at;
             k < b->count && b->ranges[k].topic == left.topic && b->ranges[k].first < end; k++) {
            push(&set, arena,
                 (struct range){left.topic, left.first, b->ranges[k].first - left.first});
            left.first = end_of(&b->ranges[k]);
        }
        push(&set, arena, (struct range){left.topic, left.first, end - left.first});
    }
    return set;
}

struct range_set range_set_or(struct arena *arena,
                              const struct range_set *a,
                              const struct range_set *b)
{
    struct range_set set = range_set_new(arena, a->count + b->count);
    int32_t at_a = 0;
    int32_t at_b = 0;
    while (at_a < a->count || at_b < b->count) {
        bool is_a = at_b == b->count ||
                    (at_a < a->count && compare(&a->ranges[at_a], &b->ranges[at_b]) <= 0);
        push_rest(&set, arena, is_a ? a->ranges[at_a++] : b->ranges[at_b++]);
    }
    return set;
}

bool range_set_is_disjoint(const struct range_set *a, const struct range_set *b)
{
    for (int32_t i = 0, at = 0; i < a->count && at < b->count; i++) {
        at = seek(b, at, &a->ranges[i]);
        if (overlap(b, at, &a->ranges[i]).count > 0) {
            return false;
        }
    }
    return true;
}

bool range_set_seek(struct range_set *set, struct range range)
{
    for (; set->count > 0 && set->ranges->topic <= range.topic; set->ranges++, set->count--) {
        if (set->ranges->topic == range.topic && range.first < end_of(set->ranges)) {
            return set->ranges->first < end_of(&range);
        }
    }
    return false;
}

bool range_set_is_subset(const struct range_set *a, const struct range_set *b)
{
    int64_t found = 0;
    for (int32_t i = 0, at = 0; i < a->count; i++) {
        at = seek(b, at, &a->ranges[i]);
        struct range common;
        for (int32_t k = at; (common = overlap(b, k, &a->ranges[i])).count > 0; k++) {
            found += common.count;
        }
    }
    return found == range_set_partitions(a);
}
