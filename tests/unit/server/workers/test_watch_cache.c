/* Which changes the watch cache retains, and how much memory they take. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "server/core/state/records/record.h"
#include "server/workers/limits.h"
#include "server/workers/watch_cache.h"

static struct state *state;
static struct watch_caches all;
static struct owners_observer observer;
static struct watch_cache *cache;
static struct arena arena;

static void apply(enum record_type type, const void *record)
{
    struct buf bytes = BUF_EMPTY;
    struct apply_result apply_result;
    record_append(&bytes, type, record);
    state_apply(state, state_totals(state)->index + 1, 1, 1, buf_span(&bytes), &apply_result, 1);
    cr_assert_eq(apply_result.error, 0);
    buf_close(&bytes);
}

static void on_changed(struct watch_cache *changed)
{
    cr_assert_eq(changed, cache);
}

static void on_any(struct watch_caches *caches)
{
    cr_assert_eq(caches, &all);
}

static void set_up(void)
{
    struct span names[] = {SPAN_LITERAL("a"), SPAN_LITERAL("b")};
    state = state_new();
    arena_init(&arena, SIZE_MAX);
    apply(RECORD_GROUP_CREATED, &(struct record_group_created){.name = SPAN_LITERAL("g")});
    apply(RECORD_TOPIC_CREATED, &(struct record_topic_created){
                                    .name = SPAN_LITERAL("t"), .uuid = {{1}}, .partitions = 50000});
    apply(RECORD_SHARDS_NAMED, &(struct record_shards_named){.topic = SPAN_LITERAL("n"),
                                                             .uuid = {{2}},
                                                             .weight = -1,
                                                             .names = names,
                                                             .names_count = 2});
    observer =
        watch_cache_init_all(&all, state, (struct watch_cache_events){on_changed, on_any, on_any});
    cache = watch_cache_acquire(&all, SPAN_LITERAL("g"));
}

static void tear_down(void)
{
    watch_cache_release(cache, 0);
    watch_cache_close_all(&all);
    arena_close(&arena);
    state_free(state);
}

TestSuite(cache, .init = set_up, .fini = tear_down);

/* Returns the version of the change. */
static uint64_t change(const char *topic, int32_t first, int32_t count)
{
    struct range range = {state_topic(state, span_from_cstr(topic))->id, first, count};
    cr_assert_eq(state_apply(state, state_totals(state)->index + 1, 1, 1, SPAN_EMPTY, NULL, 0), 0);
    observer.changed(observer.ctx, state_group(state, SPAN_LITERAL("g"))->committed, &range, 1);
    return cache->version;
}

static bool reads(struct watch_cache_cursor *cursor, uint64_t since, const char *id)
{
    return span_equal(watch_cache_read(cache, cursor, since, &arena), span_from_cstr(id));
}

static void expect_numbers(struct watch_cache_cursor *cursor, int32_t first, int32_t count)
{
    int32_t found = 0;
    for (char id[16]; found < count; found++) {
        snprintf(id, sizeof id, "t/%d", first + found);
        if (!reads(cursor, 0, id)) {
            break;
        }
    }
    cr_assert_eq(found, count);
}

Test(cache, a_range_of_numbers_is_one_change)
{
    change("t", 7, WORKERS_CHANGES);
    cr_assert_lt((size_t)all.changes_bytes.used, 20);
    struct watch_cache_cursor cursor = {cache->first_offset, 0};
    expect_numbers(&cursor, 7, WORKERS_CHANGES);
    cr_assert_eq(cursor.change, watch_cache_end(cache));
}

Test(cache, passes_old_changes_at_once_and_copies_names)
{
    uint64_t since = change("t", 0, 100);
    change("n", 0, 2);
    apply(RECORD_TOPIC_DELETED,
          &(struct record_topic_deleted){.topic = state_topic(state, SPAN_LITERAL("n"))->id});
    struct watch_cache_cursor cursor = {cache->first_offset, 0};
    cr_assert(span_is_null(watch_cache_read(cache, &cursor, since, &arena)));
    cr_assert(reads(&cursor, since, "n/a"));
    cr_assert(reads(&cursor, since, "n/b"));
    cr_assert_eq(cursor.change, watch_cache_end(cache));
}

Test(cache, forgets_by_shards_also_within_a_range)
{
    uint64_t floor = cache->floor;
    change("t", 0, WORKERS_CHANGES - 1);
    uint64_t second = change("t", 20000, WORKERS_CHANGES);
    cr_assert_eq(cache->floor, floor);
    change("t", 40000, 1);
    cr_assert_eq(cache->floor, second);
    struct watch_cache_cursor cursor = {cache->first_offset, 0};
    expect_numbers(&cursor, 20001, WORKERS_CHANGES - 1);
    expect_numbers(&cursor, 40000, 1);
    cr_assert_eq(cursor.change, watch_cache_end(cache));
}

enum { LONG_NAMES = 9000, NAME_BYTES = 200 };

/* Adds the topic "l" with long names. Returns the bytes that a change of one of them takes. */
static size_t add_long_names(void)
{
    struct span *names = arena_alloc(&arena, LONG_NAMES * sizeof *names);
    for (int i = 0; i < LONG_NAMES; i++) {
        char *text = arena_alloc(&arena, NAME_BYTES + 1);
        snprintf(text, NAME_BYTES + 1, "%0*d", NAME_BYTES, i);
        names[i] = span_from_cstr(text);
    }
    apply(RECORD_SHARDS_NAMED, &(struct record_shards_named){.topic = SPAN_LITERAL("l"),
                                                             .uuid = {{3}},
                                                             .weight = -1,
                                                             .names = names,
                                                             .names_count = LONG_NAMES});
    change("l", 0, 1);
    return (size_t)all.changes_bytes.used;
}

Test(cache, copies_only_so_much_of_one_entry)
{
    size_t cost = add_long_names() + WORKERS_CHANGE_COST;
    int32_t max = (int32_t)((WORKERS_ENTRY_BYTES + cost - 1) / cost);
    uint64_t floor = cache->floor;
    change("l", 0, max);
    uint64_t version = change("l", 0, max);
    cr_assert_eq(cache->floor, floor);
    struct range one_more = {state_topic(state, SPAN_LITERAL("l"))->id, max, 1};
    observer.changed(observer.ctx, state_group(state, SPAN_LITERAL("g"))->committed, &one_more, 1);
    cr_assert_eq(cache->floor, version);
    cr_assert_eq((size_t)all.changes_bytes.used, 0);
}

Test(cache, remembers_fewer_changes_of_long_names)
{
    size_t bytes = add_long_names();
    for (int i = 0; i < 2 * WORKERS_CHANGES / 1000; i++) {
        change("l", 0, 1000);
        cr_assert_lt((size_t)all.changes_bytes.used, 2 * (WORKERS_GROUP_BYTES + bytes));
    }
    cr_assert_geq((size_t)all.changes_bytes.used, WORKERS_GROUP_BYTES);
}
