#include "server/core/assignor/assign_sort.h"

#include <string.h>

/* A counting sort on the two most significant digits leaves random keys nearly sorted, and an
 * insertion sort finishes them. The fallback is a full radix sort. */
enum { KEY_BITS = 32, DIGIT_BITS_MIN = 4, DIGIT_BITS_MAX = 11, BUCKET_ENTRIES = 4 };

/* As assign_duplicates.count: the duplicates were not looked for. */
enum { DUPLICATES_UNKNOWN = INT32_MAX };

/* [values] is the number of different digits, a power of two. */
static uint32_t digit_of(uint32_t key, int shift, int32_t values)
{
    return (key >> shift) & ((uint32_t)values - 1);
}

/* One stable counting sort pass on the digit at [shift]. [counts] is the digit's histogram. */
static void scatter(const struct assign_entry *from,
                    struct assign_entry *to,
                    int32_t n,
                    int shift,
                    int32_t values,
                    int32_t *counts)
{
    int32_t start = 0;
    for (int32_t v = 0; v < values; v++) {
        int32_t count = counts[v];
        counts[v] = start;
        start += count;
    }
    /* Now [counts] has the next position for each digit. */
    for (int32_t i = 0; i < n; i++) {
        int32_t at = counts[digit_of(from[i].key, shift, values)]++;
        to[at] = from[i];
    }
}

static void add_duplicate(struct assign_duplicates *duplicates, uint32_t key)
{
    if (duplicates->count < ASSIGN_DUPLICATES) {
        duplicates->keys[duplicates->count] = key;
    }
    duplicates->count++;
}

/* Insertion sort. Gives up and returns false after a linear number of moves. */
static bool insert_in_order(struct assign_entry *entries,
                            int32_t n,
                            struct assign_duplicates *duplicates)
{
    int64_t moves = 0;
    for (int32_t i = 1; i < n; i++) {
        struct assign_entry entry = entries[i];
        int32_t at = i;
        while (at > 0 && entries[at - 1].key > entry.key) {
            entries[at] = entries[at - 1];
            at--;
        }
        entries[at] = entry;
        if (at > 0 && entries[at - 1].key == entry.key) {
            add_duplicate(duplicates, entry.key);
        }
        moves += i - at;
        if (moves > 2 * BUCKET_ENTRIES * (int64_t)n) {
            return false;
        }
    }
    return true;
}

static bool is_ascending(const struct assign_entry *entries, int32_t n)
{
    for (int32_t i = 1; i < n; i++) {
        if (entries[i - 1].key > entries[i].key) {
            return false;
        }
    }
    return true;
}

/* LSD radix sort with digits of [bits] bits, ignoring the bits below [lowest]. */
static void sort_by_counting(struct assign_entry *entries,
                             struct assign_entry *scratch,
                             int32_t n,
                             int bits,
                             int lowest)
{
    struct assign_entry *from = entries;
    struct assign_entry *to = scratch;
    for (int shift = lowest; shift < KEY_BITS; shift += bits) {
        int32_t values = 1 << bits;
        int32_t counts[1 << DIGIT_BITS_MAX];
        memset(counts, 0, (size_t)values * sizeof *counts);
        for (int32_t i = 0; i < n; i++) {
            counts[digit_of(from[i].key, shift, values)]++;
        }
        scatter(from, to, n, shift, values, counts);
        struct assign_entry *swap = from;
        from = to;
        to = swap;
    }

    if (from != entries) {
        memcpy(entries, from, (size_t)n * sizeof *entries);
    }
}

/* The digit width at which two digits distinguish most of [n] random keys. */
static int digit_bits(int32_t n)
{
    int bits = DIGIT_BITS_MIN;
    while (bits < DIGIT_BITS_MAX && n >= (8 << bits)) {
        bits++;
    }
    return bits;
}

void assign_sort(struct assign_entry *entries,
                 struct assign_entry *scratch,
                 int32_t n,
                 struct assign_duplicates *duplicates)
{
    if (is_ascending(entries, n)) {
        duplicates->count = DUPLICATES_UNKNOWN;
        return;
    }
    int bits = digit_bits(n);
    sort_by_counting(entries, scratch, n, bits, KEY_BITS - 2 * bits);
    if (!insert_in_order(entries, n, duplicates)) {
        sort_by_counting(entries, scratch, n, bits, 0);
        duplicates->count = DUPLICATES_UNKNOWN;
    }
}
