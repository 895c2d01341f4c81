#include <criterion/criterion.h>

#include "server/core/containers/hash.h"
#include "server/core/containers/sorted_array.h"
#include "server/core/containers/table.h"
#include "tests/unit/rpc/leaks.h"

TestSuite(table, .fini = leaks_abort);
TestSuite(sorted_array, .fini = leaks_abort);
TestSuite(hash, .fini = leaks_abort);

struct item {
    uint64_t key;
    bool is_in;
};

static bool has_key(const void *item, const void *key)
{
    return ((const struct item *)item)->key == *(const uint64_t *)key;
}

/* Few distinct hashes cause long probe sequences that wrap around. */
static uint64_t poor_hash(uint64_t key)
{
    return UINT64_MAX - key % 3;
}

static void check_all(const struct table *table, struct item *items, uint64_t n)
{
    size_t count = 0;
    for (uint64_t i = 0; i < n; i++) {
        struct item *found = table_find(table, poor_hash(i), has_key, &i);
        cr_assert_eq(found, items[i].is_in ? &items[i] : NULL);
        count += items[i].is_in;
    }
    cr_assert_eq(count, table->count);
}

Test(table, finds_what_is_in_it_whatever_goes_between)
{
    enum { N = 40 };
    struct item items[N];
    struct table table = {0};
    uint64_t key = 7;
    cr_assert_null(table_find(&table, poor_hash(7), has_key, &key));
    for (uint64_t i = 0; i < N; i++) {
        items[i] = (struct item){i, true};
        table_put(&table, poor_hash(i), &items[i]);
        check_all(&table, items, i + 1);
    }
    for (uint64_t step = 0; step < N; step++) {
        uint64_t i = step * 7 % N;
        items[i].is_in = false;
        table_remove(&table, poor_hash(i), &items[i]);
        check_all(&table, items, N);
    }
    table_close(&table);
}

Test(table, finds_and_removes_while_its_entries_move)
{
    enum { N = 1000 };
    static struct item items[N];
    struct table table = {0};
    int moving = 0;
    for (uint64_t i = 0; i < N; i++) {
        items[i] = (struct item){i, true};
        table_put(&table, hash_of_id(i), &items[i]);
        moving += table.other != NULL;
        if (table.other != NULL && items[i / 2].is_in) {
            items[i / 2].is_in = false;
            table_remove(&table, hash_of_id(i / 2), &items[i / 2]);
        }
        for (uint64_t k = 0; k <= i && (table.other != NULL || i == N - 1); k++) {
            cr_assert_eq(table_find(&table, hash_of_id(k), has_key, &k) != NULL, items[k].is_in);
        }
    }
    cr_assert(moving > 20 && table.other == NULL);
    table_close(&table);
}

/* A large table zeroes its next array in advance. */
Test(table, is_ready_to_grow_ahead_of_time)
{
    enum { CAP = 8192, FULL = CAP / 4 * 3, AHEAD = CAP / 8 };
    static struct item items[FULL + 1];
    struct table table = {0};
    for (uint64_t i = 0; i <= FULL; i++) {
        if (i >= FULL - AHEAD) {
            cr_assert(table.cap == CAP && (table.other != NULL) == (i > FULL - AHEAD));
            cr_assert_null(table_find(&table, hash_of_id(i), has_key, &i));
        }
        items[i] = (struct item){i, true};
        table_put(&table, hash_of_id(i), &items[i]);
    }
    for (uint64_t i = 0; i <= FULL; i++) {
        cr_assert_eq(table_find(&table, hash_of_id(i), has_key, &i), &items[i]);
    }
    cr_assert_eq(table.cap, 2 * CAP);
    table_close(&table);
}

Test(table, finishes_rehashing_without_insertions)
{
    enum { CAP = 1024, COUNT = CAP / 4 * 3 + 1 };
    static struct item items[COUNT];
    struct table table = {0};
    for (uint64_t i = 0; i < COUNT; i++) {
        items[i] = (struct item){i, true};
        table_put(&table, hash_of_id(i), &items[i]);
    }
    cr_assert_not_null(table.other);
    for (int round = 0; round < 10; round++) {
        table_rehash_step(&table);
        for (uint64_t i = 0; i < COUNT; i++) {
            cr_assert_eq(table_find(&table, hash_of_id(i), has_key, &i), &items[i]);
        }
    }
    cr_assert_null(table.other);
    table_close(&table);
}

Test(table, is_never_more_than_three_quarters_full)
{
    struct item items[100];
    struct table table = {0};
    for (uint64_t i = 0; i < 100; i++) {
        items[i] = (struct item){i, true};
        table_put(&table, hash_of_id(i), &items[i]);
        cr_assert_leq(table.count * 4, table.cap * 3);
    }
    table_close(&table);
}

Test(sorted_array, walks_in_order_of_ids)
{
    int items[8];
    struct sorted_array sorted_array = {0};
    const uint64_t ids[] = {5, 9, 2, 7, 1};
    for (size_t i = 0; i < 5; i++) {
        sorted_array_put(&sorted_array, ids[i], &items[i]);
    }
    const uint64_t sorted[] = {1, 2, 5, 7, 9};
    uint64_t at = 0;
    for (size_t i = 0; i < 5; i++) {
        cr_assert_not_null(sorted_array_next(&sorted_array, &at));
        cr_assert_eq(at, sorted[i] + 1);
    }
    cr_assert_null(sorted_array_next(&sorted_array, &at));
    cr_assert_eq(sorted_array_find(&sorted_array, 2), &items[2]);
    cr_assert_null(sorted_array_find(&sorted_array, 3));
    sorted_array_replace(&sorted_array, 2, &items[7]);
    cr_assert_eq(sorted_array_find(&sorted_array, 2), &items[7]);
    sorted_array_close(&sorted_array);
}

Test(sorted_array, a_walk_survives_changes)
{
    int item;
    struct sorted_array sorted_array = {0};
    for (uint64_t id = 1; id <= 1000; id++) {
        sorted_array_put(&sorted_array, id, &item);
    }
    uint64_t at = 0;
    for (int i = 0; i < 500; i++) {
        sorted_array_next(&sorted_array, &at);
    }
    /* Enough deletions to make the table close its gaps. */
    for (uint64_t id = 1; id <= 900; id++) {
        sorted_array_remove(&sorted_array, id);
    }
    sorted_array_put(&sorted_array, 1001, &item);
    cr_assert_not_null(sorted_array_next(&sorted_array, &at));
    cr_assert_eq(at, 902);
    size_t rest = 1;
    while (sorted_array_next(&sorted_array, &at) != NULL) {
        rest++;
    }
    cr_assert_eq(rest, 101);
    cr_assert_eq(sorted_array.count, 101);
    cr_assert_lt(sorted_array.used, 300, "gaps are closed");
    sorted_array_put(&sorted_array, 900, &item);
    cr_assert_eq(sorted_array_find(&sorted_array, 900), &item);
    sorted_array_close(&sorted_array);
}

/* These hashes must be the same on every machine and in every release, since snapshots contain
 * them. */
Test(hash, is_the_same_everywhere)
{
    cr_assert_eq(hash_of_id(1), UINT64_C(0x83ffb7bec341a2db));
    cr_assert_eq(hash_of_span(SPAN_LITERAL("")), UINT64_C(0x89601faf8034e4e4));
    cr_assert_eq(hash_of_span(SPAN_LITERAL("a consumer group")), UINT64_C(0x80b2bd7bd1fa5bc8));
}

Test(hash, distinguishes_similar_bytes)
{
    cr_assert_neq(hash_of_span(SPAN_NULL), hash_of_span(SPAN_EMPTY));
    cr_assert_neq(hash_of_span(span_of("a\0", 2)), hash_of_span(span_of("a", 1)));
    cr_assert_neq(hash_of_span(SPAN_LITERAL("12345678")), hash_of_span(SPAN_LITERAL("12345679")));
    uint64_t ab = hash_span(hash_span(hash_begin(0), SPAN_LITERAL("a")), SPAN_LITERAL("b"));
    uint64_t ab2 = hash_span(hash_span(hash_begin(0), SPAN_LITERAL("ab")), SPAN_LITERAL(""));
    cr_assert_neq(ab, ab2);
}
