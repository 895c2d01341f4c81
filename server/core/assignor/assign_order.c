#include "server/core/assignor/assign_order.h"

#include <stdlib.h>

#include "rpc/base/minmax.h"
#include "server/core/assignor/assign_sort.h"

/* To avoid string comparisons, members are radix sorted by the four bytes that follow the common
 * prefix of their ids. Full ids are compared only to break ties. */
enum { KEY_BYTES = 4 };

static struct span id_of(const struct assignor_member *member)
{
    return span_is_null(member->instance_id) ? member->member_id : member->instance_id;
}

static int compare_members(const void *left, const void *right)
{
    const struct assignor_member *a = *(const struct assignor_member *const *)left;
    const struct assignor_member *b = *(const struct assignor_member *const *)right;
    int order = span_compare(id_of(a), id_of(b));
    if (order != 0) {
        return order;
    }
    return span_compare(a->member_id, b->member_id);
}

/* The common id prefix of the static or of the dynamic members. */
struct kind {
    struct span first;
    size_t prefix;
    int32_t count;
    int32_t stale; /* number of members whose key was computed with a longer prefix */
};

/* Adds the id of the next member. */
static void add_to_kind(struct kind *kind, struct span id)
{
    kind->count++;
    if (kind->count == 1) {
        kind->first = id;
        kind->prefix = id.len;
    }

    size_t len = min(id.len, kind->prefix);
    if (len > 0 && memcmp(kind->first.data, id.data, len) != 0) {
        size_t same = 0;
        while (kind->first.data[same] == id.data[same]) {
            same++;
        }
        len = same;
    }
    if (len != kind->prefix) {
        kind->prefix = len;
        kind->stale = kind->count - 1;
    }
}

/* The four bytes after the prefix as a big-endian number, padded with zeros. */
static uint32_t key_of(struct span id, size_t prefix)
{
    uint32_t key = 0;
    size_t n = id.len - prefix;
    if (n >= KEY_BYTES) {
        memcpy(&key, id.data + prefix, KEY_BYTES);
        return __builtin_bswap32(key);
    }
    for (size_t i = 0; i < n; i++) {
        key |= (uint32_t)id.data[prefix + i] << (8 * (KEY_BYTES - 1 - i));
    }
    return key;
}

/* Sorts members of one kind with equal keys. */
static void sort_by_comparison(const struct assignor_member *members,
                               struct assign_entry *entries,
                               int32_t n,
                               struct arena *arena)
{
    const struct assignor_member **sorted = arena_alloc(arena, (size_t)n * sizeof *sorted);
    for (int32_t i = 0; i < n; i++) {
        sorted[i] = &members[entries[i].index];
    }
    qsort(sorted, (size_t)n, sizeof *sorted, compare_members);
    for (int32_t i = 0; i < n; i++) {
        entries[i].index = (int32_t)(sorted[i] - members);
    }
}

/* The index of the first entry with this key. */
static int32_t find(const struct assign_entry *entries, int32_t n, uint32_t key)
{
    int32_t low = 0;
    int32_t high = n;
    while (low < high) {
        int32_t middle = low + (high - low) / 2;
        if (entries[middle].key < key) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

/* Sorts the entries whose keys are equal to that at [begin]. Returns where they end. */
static int32_t sort_equal(const struct assignor_member *members,
                          struct assign_entry *entries,
                          int32_t n,
                          int32_t begin,
                          struct arena *arena)
{
    int32_t end = begin + 1;
    while (end < n && entries[end].key == entries[begin].key) {
        end++;
    }
    if (end - begin > 1) {
        sort_by_comparison(members, entries + begin, end - begin, arena);
    }
    return end;
}

static void sort(const struct assignor_member *members,
                 struct assign_entry *entries,
                 struct assign_entry *scratch,
                 int32_t n,
                 struct arena *arena)
{
    struct assign_duplicates duplicates = {.count = 0};
    assign_sort(entries, scratch, n, &duplicates);
    if (duplicates.count <= ASSIGN_DUPLICATES) {
        for (int32_t i = 0; i < duplicates.count; i++) {
            sort_equal(members, entries, n, find(entries, n, duplicates.keys[i]), arena);
        }
        return;
    }
    /* The list of duplicates is incomplete, so every key is checked. */
    int32_t begin = 0;
    while (begin < n) {
        begin = sort_equal(members, entries, n, begin, arena);
    }
}

/* Recomputes the keys that were computed with a longer prefix. The kind's entries begin at [first],
 * and continue in the direction of [step]. */
static void recompute_keys(const struct assignor_member *members,
                           struct assign_entry *entries,
                           int32_t first,
                           int32_t step,
                           const struct kind *kind)
{
    for (int32_t i = 0; i < kind->stale; i++) {
        struct assign_entry *entry = &entries[first + i * step];
        entry->key = key_of(id_of(&members[entry->index]), kind->prefix);
    }
}

int32_t *assign_order_make(const struct assignor_input *input, struct arena *arena)
{
    int32_t n = input->member_count;
    struct kind statics = {0};
    struct kind dynamics = {0};
    struct assign_entry *entries = arena_alloc_raw(arena, 2 * (size_t)n * sizeof *entries);
    struct assign_entry *scratch = entries + n;
    /* Static members fill the array from the front, dynamic ones from the back. */
    for (int32_t i = 0; i < n; i++) {
        const struct assignor_member *member = &input->members[i];
        bool is_static = !span_is_null(member->instance_id);
        struct kind *kind = is_static ? &statics : &dynamics;
        struct span id = id_of(member);
        add_to_kind(kind, id);
        int32_t at = is_static ? kind->count - 1 : n - kind->count;
        entries[at] = (struct assign_entry){key_of(id, kind->prefix), i};
    }

    recompute_keys(input->members, entries, 0, 1, &statics);
    recompute_keys(input->members, entries, n - 1, -1, &dynamics);
    sort(input->members, entries, scratch, statics.count, arena);
    sort(input->members, entries + statics.count, scratch, dynamics.count, arena);
    int32_t *order = arena_alloc_raw(arena, (size_t)n * sizeof *order);
    for (int32_t i = 0; i < n; i++) {
        order[i] = entries[i].index;
    }
    return order;
}
