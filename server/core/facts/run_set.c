#include "server/core/facts/run_set.h"

#include <string.h>

#include "server/core/store/sort.h"

static int32_t end_of(const struct run *run)
{
    return run->first + run->count;
}

static int compare(const struct run *a, const struct run *b)
{
    if (a->topic != b->topic) {
        return a->topic < b->topic ? -1 : 1;
    }
    return a->first < b->first ? -1 : a->first > b->first;
}

struct run_set run_set_new(struct arena *arena, int32_t cap)
{
    struct run *runs = cap == 0 ? NULL : arena_alloc_raw(arena, (size_t)cap * sizeof *runs);
    return (struct run_set){.runs = runs, .cap = cap};
}

static void grow(struct run_set *set, struct arena *arena)
{
    set->cap = set->cap == 0 ? 8 : 2 * set->cap;
    struct run *grown = arena_alloc_raw(arena, (size_t)set->cap * sizeof *grown);
    if (set->count > 0) {
        memcpy(grown, set->runs, (size_t)set->count * sizeof *grown);
    }
    set->runs = grown;
}

static inline void push(struct run_set *set, struct arena *arena, struct run run)
{
    struct run *last = set->count > 0 ? &set->runs[set->count - 1] : NULL;
    if (run.count <= 0) {
        return;
    }
    if (last != NULL && last->topic == run.topic && end_of(last) == run.first) {
        last->count += run.count;
        return;
    }
    if (set->count == set->cap) {
        grow(set, arena);
    }
    set->runs[set->count++] = run;
}

void run_set_push(struct run_set *set, struct arena *arena, struct run run)
{
    push(set, arena, run);
}

/* Adds what of [run] lies behind the set's last partition. [run] begins no earlier than the last
 * run. */
static inline void push_rest(struct run_set *set, struct arena *arena, struct run run)
{
    const struct run *last = set->count > 0 ? &set->runs[set->count - 1] : NULL;
    if (last != NULL && last->topic == run.topic && end_of(last) > run.first) {
        int32_t end = end_of(&run);
        run.first = end_of(last);
        run.count = end - run.first;
    }
    push(set, arena, run);
}

struct run_set run_set_of_first(struct arena *arena, struct held_runs held, int32_t most)
{
    most = held.count < most ? held.count : most;
    struct run_set set = run_set_new(arena, most);
    for (; most > 0; most--, held_runs_next(&held)) {
        push(&set, arena, held_run_plain(held.at));
    }
    return set;
}

struct run_set run_set_of_held(struct arena *arena, struct held_runs held)
{
    return run_set_of_first(arena, held, held.count);
}

static bool is_before(const void *a, const void *b, struct pace *pace)
{
    pace_steps(pace, 1);
    return compare(a, b) < 0;
}

struct run_set run_set_of_any(struct arena *arena, struct run *runs, int32_t count)
{
    return run_set_of_any_paced(arena, runs, count, NULL);
}

struct run_set run_set_of_any_paced(struct arena *arena,
                                    struct run *runs,
                                    int32_t count,
                                    struct pace *pace)
{
    struct run_set set = run_set_new(arena, count);
    runs = sort_items(runs, (size_t)count, sizeof *runs, is_before, arena, pace);
    for (int32_t i = 0; i < count; i++) {
        push_rest(&set, arena, runs[i]);
        pace_steps(pace, 1);
    }
    return set;
}

/* How many runs from [a] and [b] on are the same in both. Two large sets are mostly those of one
 * member, and differ in few places. */
static int32_t count_same(const struct run_set *a,
                          int32_t at_a,
                          const struct run_set *b,
                          int32_t at_b)
{
    int32_t most = a->count - at_a < b->count - at_b ? a->count - at_a : b->count - at_b;
    int32_t n = 0;
    while (n < most && memcmp(&a->runs[at_a + n], &b->runs[at_b + n], sizeof *a->runs) == 0) {
        n++;
    }
    return n;
}

/* Where a walk through two sets is. */
struct pair {
    const struct run_set *a;
    const struct run_set *b;
    int32_t at_a;
    int32_t at_b;
};

/* Finds the next run that is in both sets; false: there is none. */
static inline bool next_common(struct pair *pair, struct run *common)
{
    while (pair->at_a < pair->a->count && pair->at_b < pair->b->count) {
        const struct run *a = &pair->a->runs[pair->at_a];
        const struct run *b = &pair->b->runs[pair->at_b];
        int32_t first = a->first > b->first ? a->first : b->first;
        int32_t end = end_of(a) < end_of(b) ? end_of(a) : end_of(b);
        bool is_common = a->topic == b->topic && first < end;
        bool a_ends_first = a->topic != b->topic ? a->topic < b->topic : end_of(a) <= end_of(b);
        pair->at_a += a_ends_first;
        pair->at_b += !a_ends_first || (is_common && end_of(a) == end_of(b));
        if (is_common) {
            *common = (struct run){a->topic, first, end - first};
            return true;
        }
    }
    return false;
}

struct run_set run_set_and(struct arena *arena, const struct run_set *a, const struct run_set *b)
{
    struct run_set set = run_set_new(arena, a->count < b->count ? a->count : b->count);
    struct pair pair = {.a = a, .b = b};
    struct run common;
    while (next_common(&pair, &common)) {
        push(&set, arena, common);
        for (int32_t same = count_same(a, pair.at_a, b, pair.at_b); same > 0; same--) {
            push(&set, arena, a->runs[pair.at_a++]);
            pair.at_b++;
        }
    }
    return set;
}

struct run_set run_set_minus(struct arena *arena, const struct run_set *a, const struct run_set *b)
{
    struct run_set set = run_set_new(arena, a->count);
    int32_t at = 0;
    for (int32_t i = 0; i < a->count; i++) {
        struct run left = a->runs[i];
        int32_t end = end_of(&left);
        while (at < b->count &&
               (b->runs[at].topic < left.topic ||
                (b->runs[at].topic == left.topic && end_of(&b->runs[at]) <= left.first))) {
            at++;
        }
        int32_t same = count_same(a, i, b, at);
        if (same > 0) {
            i += same - 1;
            at += same;
            continue;
        }
        for (int32_t k = at;
             k < b->count && b->runs[k].topic == left.topic && b->runs[k].first < end; k++) {
            push(&set, arena, (struct run){left.topic, left.first, b->runs[k].first - left.first});
            left.first = end_of(&b->runs[k]);
        }
        push(&set, arena, (struct run){left.topic, left.first, end - left.first});
    }
    return set;
}

struct run_set run_set_or(struct arena *arena, const struct run_set *a, const struct run_set *b)
{
    struct run_set set = run_set_new(arena, a->count + b->count);
    int32_t at_a = 0;
    int32_t at_b = 0;
    while (at_a < a->count || at_b < b->count) {
        bool is_a =
            at_b == b->count || (at_a < a->count && compare(&a->runs[at_a], &b->runs[at_b]) <= 0);
        push_rest(&set, arena, is_a ? a->runs[at_a++] : b->runs[at_b++]);
    }
    return set;
}

bool run_set_is_apart(const struct run_set *a, const struct run_set *b)
{
    for (int32_t i = 0, at = 0; i < a->count && at < b->count; i++) {
        const struct run *run = &a->runs[i];
        at += runs_before((struct runs){b->runs + at, b->count - at}, run->topic, run->first);
        if (at < b->count && b->runs[at].topic == run->topic && b->runs[at].first < end_of(run)) {
            return false;
        }
    }
    return true;
}

bool run_set_pass(struct run_set *set, struct run run)
{
    for (; set->count > 0 && set->runs->topic <= run.topic; set->runs++, set->count--) {
        if (set->runs->topic == run.topic && run.first < end_of(set->runs)) {
            return set->runs->first < end_of(&run);
        }
    }
    return false;
}

struct held_lists run_set_meet(struct arena *arena,
                               const struct run_set *set,
                               struct held_lists lists)
{
    struct held_lists met = {0};
    for (int list = 0; list < 2 && set->count > 0; list++) {
        struct held_runs runs = lists.of[list];
        int64_t most = runs_partitions(set->runs, set->count);
        most = most < runs.count ? most : runs.count;
        struct held_run *copies = arena_alloc_raw(arena, (size_t)most * sizeof *copies);
        met.of[list].at = copies;
        for (int32_t i = 0; i < set->count && runs.count > 0; i++) {
            for (const struct held_run *run; (run = held_runs_take(&runs, set->runs[i])) != NULL;) {
                copies[met.of[list].count++] = *run;
            }
        }
    }
    return met;
}

bool run_set_is_within(const struct run_set *a, const struct run_set *b)
{
    int64_t all = 0;
    int64_t found = 0;
    struct pair pair = {.a = a, .b = b};
    struct run common;
    for (int32_t i = 0; i < a->count; i++) {
        all += a->runs[i].count;
    }
    while (next_common(&pair, &common)) {
        found += common.count;
    }
    return all == found;
}
