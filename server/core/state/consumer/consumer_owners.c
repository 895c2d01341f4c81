/* A two-level B-tree: an array of short sorted leaves, so that a change moves few entries. */
#include "server/core/state/consumer/consumer_owners.h"

#include <stdlib.h>

#include "rpc/base/buf.h"
#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"

enum { LEAF_RANGES = 32, FIRST_LEAF_CAP = 2 };

struct owned {
    struct range range;
    uint64_t member;
};

/* No leaf is empty, and underfull neighbors are merged. Only a sole leaf may have a capacity below
 * LEAF_RANGES. */
struct leaf {
    struct owned *ranges;
    int32_t count;
    int32_t cap;
    struct range last; /* a copy of the last range, so that a search reads only one leaf's array */
};

/* [leaves] is a gap buffer. A member's ranges are inserted in order, so together they move each
 * leaf about once, however many leaves they add. */
struct consumer_owners {
    struct leaf *leaves;
    int32_t leaves_count;
    int32_t gap; /* number of leaves before the gap */
    int32_t gap_count;
    int32_t ranges_count;
    struct consumer_owners_cursor moved; /* of the last move */
    int64_t held;                        /* partitions */
    struct buf changes;                  /* struct range */
};

static inline struct leaf *leaf_at(const struct consumer_owners *owners, int32_t number)
{
    return &owners->leaves[number < owners->gap ? number : number + owners->gap_count];
}

struct consumer_owners *consumer_owners_new(void)
{
    return memory_new(sizeof(struct consumer_owners));
}

void consumer_owners_free(struct consumer_owners *owners)
{
    if (owners == NULL) {
        return;
    }
    for (int32_t i = 0; i < owners->leaves_count; i++) {
        free(leaf_at(owners, i)->ranges);
    }
    free(owners->leaves);
    buf_close(&owners->changes);
    free(owners);
}

/* ---- Searches ---- */

/* Whether the partition sorts after the leaf. Always false for the last leaf. */
static inline bool is_after(const struct consumer_owners *owners,
                            uint64_t topic,
                            int32_t partition,
                            int32_t leaf)
{
    return leaf < owners->leaves_count - 1 &&
           ranges_ends_before(leaf_at(owners, leaf)->last, topic, partition);
}

/* Exponential search from [low] for the leaf to which the partition belongs. */
static int32_t seek_leaf(const struct consumer_owners *owners,
                         uint64_t topic,
                         int32_t partition,
                         int32_t low)
{
    int32_t last = owners->leaves_count - 1;
    int32_t high = low;
    for (int32_t stride = 1; is_after(owners, topic, partition, high); stride *= 2) {
        low = high + 1;
        high += min(stride, last - high);
    }
    while (low < high) {
        int32_t middle = low + (high - low) / 2;
        if (is_after(owners, topic, partition, middle)) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

/* The index of the leaf's first range that does not end before the partition. The search starts at
 * [hint], unless that is too far. */
static inline int32_t seek_in_leaf(const struct leaf *leaf,
                                   uint64_t topic,
                                   int32_t partition,
                                   int32_t hint)
{
    int32_t at = 0;
    bool is_in_leaf = hint > 0 && hint <= leaf->count;
    if (is_in_leaf && ranges_ends_before(leaf->ranges[hint - 1].range, topic, partition)) {
        at = hint;
    }
    while (at < leaf->count && ranges_ends_before(leaf->ranges[at].range, topic, partition)) {
        at++;
    }
    return at;
}

/* Returns the first range that does not end before the partition. If there is none, returns NULL
 * with [cursor] at the end of the last leaf. */
static inline struct owned *seek(const struct consumer_owners *owners,
                                 uint64_t topic,
                                 int32_t partition,
                                 struct consumer_owners_cursor *cursor)
{
    if (owners->leaves_count == 0) {
        *cursor = (struct consumer_owners_cursor){0};
        return NULL;
    }

    if (is_after(owners, topic, partition, cursor->leaf)) {
        cursor->leaf = seek_leaf(owners, topic, partition, cursor->leaf + 1);
        cursor->at = 0;
    } else if (cursor->leaf > 0 && !is_after(owners, topic, partition, cursor->leaf - 1)) {
        /* The cursor is past the partition, or its leaf no longer exists. */
        cursor->leaf = seek_leaf(owners, topic, partition, 0);
    }

    const struct leaf *leaf = leaf_at(owners, cursor->leaf);
    int32_t at = seek_in_leaf(leaf, topic, partition, cursor->at);
    cursor->at = at;
    return at < leaf->count ? &leaf->ranges[at] : NULL;
}

struct consumer_owners_interval consumer_owners_from(const struct consumer_owners *owners,
                                                     uint64_t topic,
                                                     int32_t partition,
                                                     struct consumer_owners_cursor *cursor)
{
    const struct owned *next = seek(owners, topic, partition, cursor);
    if (next == NULL || next->range.topic != topic) {
        return (struct consumer_owners_interval){0, INT32_MAX};
    }
    if (next->range.first > partition) {
        return (struct consumer_owners_interval){0, next->range.first};
    }
    return (struct consumer_owners_interval){next->member, next->range.first + next->range.count};
}

uint64_t consumer_owners_find(const struct consumer_owners *owners,
                              uint64_t topic,
                              int32_t partition)
{
    if (owners == NULL) {
        return 0;
    }
    struct consumer_owners_cursor cursor = {0};
    return consumer_owners_from(owners, topic, partition, &cursor).member;
}

bool consumer_owners_is_unowned(const struct consumer_owners *owners, struct range range)
{
    struct consumer_owners_cursor cursor = {0};
    struct consumer_owners_interval interval =
        consumer_owners_from(owners, range.topic, range.first, &cursor);
    bool is_in_free_interval = interval.member == 0 && interval.end >= ranges_end_of(range);
    return range.count == 0 || is_in_free_interval;
}

int64_t consumer_owners_count(const struct consumer_owners *owners)
{
    return owners->held;
}

uint64_t *consumer_owners_topics(const struct consumer_owners *owners,
                                 struct arena *arena,
                                 size_t *count)
{
    uint64_t *topics = arena_alloc_raw(arena, (size_t)owners->ranges_count * sizeof *topics);
    struct consumer_owners_cursor cursor = {0};
    *count = 0;
    const struct owned *next = seek(owners, 0, 0, &cursor);
    while (next != NULL) {
        topics[(*count)++] = next->range.topic;
        next = seek(owners, next->range.topic, INT32_MAX, &cursor); /* skips the whole topic */
    }
    return topics;
}

uint64_t consumer_owners_next_topic(const struct consumer_owners *owners, uint64_t topic)
{
    const struct owned *next = seek(owners, topic, INT32_MAX, &(struct consumer_owners_cursor){0});
    return next == NULL ? 0 : next->range.topic;
}

/* ---- Changes ---- */

static void move_gap(struct consumer_owners *owners, int32_t to)
{
    int32_t from = owners->gap;
    struct leaf *low = owners->leaves + min(to, from);
    struct leaf *high = low + owners->gap_count;
    size_t bytes = (size_t)abs(to - from) * sizeof *low;
    if (to < from) {
        memmove(high, low, bytes);
    } else {
        memmove(low, high, bytes);
    }
    owners->gap = to;
}

/* Like remove_leaf(), this invalidates pointers to leaves. */
static struct leaf *add_leaf(struct consumer_owners *owners, int32_t at)
{
    if (owners->gap_count == 0) {
        /* An empty gap can move without copying, so it moves to where the array grows. */
        owners->gap = owners->leaves_count;
        owners->gap_count = owners->leaves_count + 1;
        size_t cap = (size_t)(owners->leaves_count + owners->gap_count);
        owners->leaves = memory_resize(owners->leaves, cap * sizeof *owners->leaves);
    }

    move_gap(owners, at);
    struct leaf *leaf = &owners->leaves[owners->gap++];
    owners->gap_count--;
    owners->leaves_count++;
    *leaf = (struct leaf){.cap = at == 0 ? FIRST_LEAF_CAP : LEAF_RANGES};
    leaf->ranges = memory_alloc((size_t)leaf->cap * sizeof *leaf->ranges);
    return leaf;
}

static void remove_leaf(struct consumer_owners *owners, int32_t at)
{
    free(leaf_at(owners, at)->ranges);
    move_gap(owners, at);
    owners->gap_count++;
    owners->leaves_count--;
}

static void update_last(struct leaf *leaf)
{
    if (leaf->count > 0) {
        leaf->last = leaf->ranges[leaf->count - 1].range;
    }
}

/* Moves the ranges from index [at] on to the end of another leaf. */
static void move_tail(struct leaf *from, int32_t at, struct leaf *to)
{
    memcpy(to->ranges + to->count, from->ranges + at,
           (size_t)(from->count - at) * sizeof *to->ranges);
    to->count += from->count - at;
    from->count = at;
    update_last(from);
    update_last(to);
}

/* Splits the full leaf at [cursor], and adjusts the cursor. Insertions mostly ascend, so appending
 * starts a new leaf instead of halving this one. */
static void split_leaf(struct consumer_owners *owners, struct consumer_owners_cursor *cursor)
{
    bool is_append = cursor->at == LEAF_RANGES;
    int32_t kept = is_append ? LEAF_RANGES : LEAF_RANGES / 2;
    struct leaf *added = add_leaf(owners, cursor->leaf + 1);
    move_tail(leaf_at(owners, cursor->leaf), kept, added);
    if (cursor->at >= kept) {
        cursor->leaf++;
        cursor->at -= kept;
    }
}

/* Makes room for a range at [cursor], which may move. Returns the cursor's leaf. */
static struct leaf *reserve_slot(struct consumer_owners *owners,
                                 struct consumer_owners_cursor *cursor)
{
    if (owners->leaves_count == 0) {
        return add_leaf(owners, 0);
    }
    struct leaf *leaf = leaf_at(owners, cursor->leaf);
    if (leaf->count == LEAF_RANGES) {
        split_leaf(owners, cursor);
        return leaf_at(owners, cursor->leaf);
    }
    if (leaf->count == leaf->cap) {
        leaf->cap *= 2;
        leaf->ranges = memory_resize(leaf->ranges, (size_t)leaf->cap * sizeof *leaf->ranges);
    }
    return leaf;
}

/* Inserts a range at the [moved] cursor. */
static void insert(struct consumer_owners *owners, struct owned owned)
{
    struct leaf *leaf = reserve_slot(owners, &owners->moved);
    int32_t at = owners->moved.at;
    if (at < leaf->count) {
        memmove(&leaf->ranges[at + 1], &leaf->ranges[at],
                (size_t)(leaf->count - at) * sizeof owned);
    }
    leaf->ranges[at] = owned;
    leaf->count++;
    update_last(leaf);
    owners->ranges_count++;
}

/* Merges this leaf with the next if they fit into half a leaf. */
static bool merge(struct consumer_owners *owners, int32_t first)
{
    if (first < 0 || first + 1 == owners->leaves_count) {
        return false;
    }
    struct leaf *leaf = leaf_at(owners, first);
    struct leaf *next = leaf_at(owners, first + 1);
    if (leaf->count + next->count > LEAF_RANGES / 2) {
        return false;
    }
    move_tail(next, 0, leaf);
    remove_leaf(owners, first + 1);
    return true;
}

/* Erases the range at the [moved] cursor. */
static void erase(struct consumer_owners *owners)
{
    int32_t number = owners->moved.leaf;
    struct leaf *leaf = leaf_at(owners, number);
    struct owned *gone = &leaf->ranges[owners->moved.at];
    leaf->count--;
    memmove(gone, gone + 1, (size_t)(leaf->count - owners->moved.at) * sizeof *gone);
    owners->ranges_count--;
    update_last(leaf);

    if (leaf->count == 0) {
        remove_leaf(owners, number);
        return;
    }
    bool is_merged = merge(owners, number);
    if (!is_merged) {
        merge(owners, number - 1);
    }
}

void consumer_owners_move(struct consumer_owners *owners,
                          const struct assigned_range *range,
                          uint64_t from,
                          uint64_t to)
{
    struct owned *next = seek(owners, range->topic, range->first, &owners->moved);
    bool is_same_topic = next != NULL && next->range.topic == range->topic;
    if (from == 0) {
        ensure(!is_same_topic || next->range.first >= range->first + range->count);
        insert(owners, (struct owned){assigned_range_plain(range), to});
        owners->held += range->count;
        return;
    }

    ensure(is_same_topic);
    ensure(next->range.first == range->first && next->range.count == range->count);
    ensure(next->member == from);
    next->member = to;
    if (to == 0) {
        erase(owners);
        owners->held -= range->count;
    }
}

/* ---- Change tracking ---- */

void consumer_owners_mark_changed(struct consumer_owners *owners, struct range range)
{
    if (owners->changes.len < CONSUMER_OWNERS_CHANGES_MAX * sizeof range) {
        buf_append(&owners->changes, &range, sizeof range);
    }
}

const struct range *consumer_owners_changes(const struct consumer_owners *owners, size_t *count)
{
    *count = owners->changes.len / sizeof(struct range);
    return (const void *)owners->changes.data;
}

void consumer_owners_clear_changes(struct consumer_owners *owners)
{
    buf_close(&owners->changes);
}
