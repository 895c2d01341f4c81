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
    if (a->first != b->first) {
        return a->first < b->first ? -1 : 1;
    }
    return 0;
}

struct range_set range_set_new(struct arena *arena, int32_t cap)
{
    struct range_set set = {.cap = cap};
    if (cap != 0) {
        set.ranges = arena_alloc_raw(arena, (size_t)cap * sizeof *set.ranges);
    }
    return set;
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

/* The set's last range if that is of [topic], otherwise NULL. */
static inline struct range *last_of_topic(const struct range_set *set, uint64_t topic)
{
    if (set->count == 0) {
        return NULL;
    }
    struct range *last = &set->ranges[set->count - 1];
    return last->topic == topic ? last : NULL;
}

static inline void push(struct range_set *set, struct arena *arena, struct range range)
{
    if (range.count <= 0) {
        return;
    }
    struct range *last = last_of_topic(set, range.topic);
    if (last != NULL && end_of(last) == range.first) {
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
    const struct range *last = last_of_topic(set, range.topic);
    if (last != NULL && end_of(last) > range.first) {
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
    if (at == set->count) {
        return at;
    }
    struct ranges rest = {set->ranges + at, set->count - at};
    return at + ranges_before(rest, range->topic, range->first);
}

/* The overlap of [range] and the range at index [at]. Its count is not positive if there is
 * none. */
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
    int32_t at = 0;
    for (int32_t i = 0; i < a->count && at < b->count; i++) {
        at = seek(b, at, &a->ranges[i]);
        for (int32_t k = at; k < b->count; k++) {
            struct range common = overlap(b, k, &a->ranges[i]);
            if (common.count <= 0) {
                break;
            }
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
        uint64_t topic = a->ranges[i].topic;
        int32_t first = a->ranges[i].first;
        int32_t end = end_of(&a->ranges[i]);
        while (at < b->count && ranges_ends_before(b->ranges[at], topic, first)) {
            at++;
        }

        /* Keep what lies before each removed range, and after the last. push() ignores empty parts.
         * [at] stays, since a removed range may also overlap the next range of [a]. */
        for (int32_t k = at; k < b->count; k++) {
            const struct range *removed = &b->ranges[k];
            if (removed->topic != topic || removed->first >= end) {
                break;
            }
            push(&set, arena, (struct range){topic, first, removed->first - first});
            first = end_of(removed);
        }
        push(&set, arena, (struct range){topic, first, end - first});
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
        bool takes_a = at_b == b->count;
        if (at_a < a->count && at_b < b->count) {
            takes_a = compare(&a->ranges[at_a], &b->ranges[at_b]) <= 0;
        }
        struct range next;
        if (takes_a) {
            next = a->ranges[at_a++];
        } else {
            next = b->ranges[at_b++];
        }
        push_rest(&set, arena, next);
    }
    return set;
}

bool range_set_is_disjoint(const struct range_set *a, const struct range_set *b)
{
    int32_t at = 0;
    for (int32_t i = 0; i < a->count && at < b->count; i++) {
        at = seek(b, at, &a->ranges[i]);
        if (overlap(b, at, &a->ranges[i]).count > 0) {
            return false;
        }
    }
    return true;
}

bool range_set_seek(struct range_set *set, struct range range)
{
    while (set->count > 0 && set->ranges->topic <= range.topic) {
        if (set->ranges->topic == range.topic && range.first < end_of(set->ranges)) {
            return set->ranges->first < end_of(&range);
        }
        set->ranges++;
        set->count--;
    }
    return false;
}

bool range_set_is_subset(const struct range_set *a, const struct range_set *b)
{
    int64_t found = 0;
    int32_t at = 0;
    for (int32_t i = 0; i < a->count; i++) {
        at = seek(b, at, &a->ranges[i]);
        for (int32_t k = at; k < b->count; k++) {
            struct range common = overlap(b, k, &a->ranges[i]);
            if (common.count <= 0) {
                break;
            }
            found += common.count;
        }
    }
    return found == range_set_partitions(a);
}
