#include "server/core/facts/run_pages.h"

#include <string.h>

#include "rpc/ensure.h"
#include "server/core/store/hash.h"

/* A change takes in a neighbour with fewer runs than this, so that small pages do not pile up. */
enum { FEW_RUNS = RUN_PAGE_RUNS / 4 };

struct run_page {
    uint32_t made;
    int32_t count; /* above 0 */
    uint64_t sum;
    struct run runs[];
};

static uint64_t sum_of(const struct run *runs, int32_t count)
{
    uint64_t sum = 0;
    for (int32_t i = 0; i < count; i++) {
        uint64_t hash = hash_word(hash_begin(11), runs[i].topic);
        sum += hash_end(hash_word(hash, (uint64_t)runs[i].first << 32 | (uint32_t)runs[i].count));
    }
    return sum;
}

/* ---- Reading ---- */

/* The last page that does not begin behind the partition, or else the first one. */
static int32_t page_of(const struct run_pages *pages, uint64_t topic, int32_t partition)
{
    int32_t low = 0;
    for (int32_t high = pages->pages_count; high - low > 1;) {
        int32_t middle = (low + high) / 2;
        const struct run *run = pages->pages[middle]->runs;
        bool is_behind = run->topic != topic ? run->topic > topic : run->first > partition;
        *(is_behind ? &high : &low) = middle;
    }
    return low;
}

bool run_pages_has(const struct run_pages *pages, uint64_t topic, int32_t partition)
{
    if (pages == NULL) {
        return false;
    }
    const struct run_page *page = pages->pages[page_of(pages, topic, partition)];
    return runs_find(page->runs, page->count, topic, partition) != NULL;
}

struct runs run_pages_at(const struct run_pages *pages, int32_t page)
{
    return pages == NULL || page >= pages->pages_count
               ? (struct runs){NULL, 0}
               : (struct runs){pages->pages[page]->runs, pages->pages[page]->count};
}

struct runs run_pages_copy(const struct run_pages *pages,
                           int32_t skipped,
                           int32_t most,
                           struct arena *arena)
{
    int32_t count = run_pages_count(pages) - skipped;
    count = count < most ? count : most;
    if (count <= 0) {
        return (struct runs){NULL, 0};
    }
    struct run *runs = arena_alloc_raw(arena, (size_t)count * sizeof *runs);
    for (int32_t i = 0, at = 0; at < count; i++) {
        const struct run_page *page = pages->pages[i];
        for (int32_t k = skipped; k < page->count && at < count; k++) {
            runs[at++] = page->runs[k];
        }
        skipped = skipped > page->count ? skipped - page->count : 0;
    }
    return (struct runs){runs, count};
}

/* ---- The next version ---- */

static struct run_pages *begin(const struct editions *editions, int32_t pages_most)
{
    struct run_pages *next =
        memory_resize(NULL, sizeof *next + (size_t)pages_most * sizeof(struct run_page *));
    *next = (struct run_pages){.made = editions->current};
    return next;
}

static int32_t pages_for(int32_t runs)
{
    return (runs + RUN_PAGE_RUNS - 1) / RUN_PAGE_RUNS;
}

/* Cuts the runs into pages of one size. */
static void append(const struct editions *editions, struct run_pages *next, struct runs runs)
{
    for (int32_t left = pages_for(runs.count); left > 0; left--) {
        int32_t count = runs.count / left;
        size_t bytes = (size_t)count * sizeof *runs.at;
        struct run_page *page = memory_resize(NULL, sizeof *page + bytes);
        *page = (struct run_page){editions->current, count, sum_of(runs.at, count)};
        memcpy(page->runs, runs.at, bytes);
        next->pages[next->pages_count++] = page;
        next->count += count;
        next->sum += page->sum;
        runs = (struct runs){runs.at + count, runs.count - count};
    }
}

struct run_pages *run_pages_new(struct editions *editions, struct runs runs)
{
    if (runs.count == 0) {
        return NULL;
    }
    struct run_pages *next = begin(editions, pages_for(runs.count));
    append(editions, next, runs);
    return next;
}

static void drop_pages(struct editions *editions, struct run_pages *pages, int32_t from, int32_t to)
{
    for (int32_t i = from; i < to; i++) {
        editions_drop(editions, pages->pages[i], pages->pages[i]->made);
    }
}

void run_pages_drop(struct editions *editions, struct run_pages *pages)
{
    if (pages != NULL) {
        drop_pages(editions, pages, 0, pages->pages_count);
        editions_drop(editions, pages, pages->made);
    }
}

typedef struct run_set combine_fn(struct arena *, const struct run_set *, const struct run_set *);

/* Some runs of a change, and the pages [from, to) that they fall into or touch. */
struct stretch {
    struct run_set set;
    int32_t from;
    int32_t to;
};

/* The stretch that begins with the first run of [rest]. Pages before [done] have been passed. */
static struct stretch stretch_of(const struct run_pages *old, struct run_set rest, int32_t done)
{
    struct stretch stretch = {.set.runs = rest.runs};
    stretch.from = page_of(old, rest.runs->topic, rest.runs->first);
    stretch.to = stretch.from + 1;
    stretch.from -= stretch.from > done && old->pages[stretch.from - 1]->count < FEW_RUNS;
    for (; stretch.set.count < rest.count; stretch.set.count++) {
        struct run run = rest.runs[stretch.set.count];
        if (page_of(old, run.topic, run.first) > stretch.to) {
            break;
        }
        stretch.to = page_of(old, run.topic, run.first + run.count) + 1;
    }
    stretch.to += stretch.to < old->pages_count && old->pages[stretch.to]->count < FEW_RUNS;
    return stretch;
}

/* Takes the pages of a stretch out of the count and the sum, and returns their runs. */
static struct run_set take(struct run_pages *next,
                           const struct run_pages *old,
                           struct stretch stretch,
                           struct arena *arena)
{
    int32_t count = 0;
    for (int32_t i = stretch.from; i < stretch.to; i++) {
        count += old->pages[i]->count;
    }
    struct run_set set = run_set_new(arena, count);
    for (int32_t i = stretch.from; i < stretch.to; i++) {
        const struct run_page *page = old->pages[i];
        memcpy(set.runs + set.count, page->runs, (size_t)page->count * sizeof *set.runs);
        set.count += page->count;
        next->sum -= page->sum;
    }
    next->count -= count;
    return set;
}

static void keep(struct run_pages *next, const struct run_pages *old, int32_t from, int32_t to)
{
    memcpy(next->pages + next->pages_count, old->pages + from,
           (size_t)(to - from) * sizeof(struct run_page *));
    next->pages_count += to - from;
}

static struct run_pages *change(struct editions *editions,
                                struct run_pages *old,
                                struct run_set rest,
                                combine_fn *combine,
                                struct arena *arena)
{
    /* Each run of the change adds at most one run, and each stretch may begin a page. */
    int32_t stretches = rest.count < old->pages_count ? rest.count : old->pages_count;
    struct run_pages *next = begin(editions, old->pages_count + stretches + pages_for(rest.count));
    struct stretch *spent = arena_alloc_raw(arena, (size_t)stretches * sizeof *spent);
    int32_t spent_count = 0;
    int32_t done = 0;
    next->count = old->count;
    next->sum = old->sum;
    while (rest.count > 0) {
        struct stretch stretch = stretch_of(old, rest, done);
        struct run_set had = take(next, old, stretch, arena);
        struct run_set has = combine(arena, &had, &stretch.set);
        keep(next, old, done, stretch.from);
        append(editions, next, (struct runs){has.runs, has.count});
        spent[spent_count++] = stretch;
        done = stretch.to;
        rest.runs += stretch.set.count;
        rest.count -= stretch.set.count;
    }
    keep(next, old, done, old->pages_count);
    for (int32_t i = 0; i < spent_count; i++) {
        drop_pages(editions, old, spent[i].from, spent[i].to);
    }
    editions_drop(editions, old, old->made);
    if (next->count == 0) {
        run_pages_drop(editions, next);
        return NULL;
    }
    return next;
}

struct run_pages *run_pages_add(struct editions *editions,
                                struct run_pages *old,
                                const struct run_set *set,
                                struct arena *arena)
{
    if (old == NULL) {
        return run_pages_new(editions, (struct runs){set->runs, set->count});
    }
    return set->count == 0 ? old : change(editions, old, *set, run_set_or, arena);
}

struct run_pages *run_pages_remove(struct editions *editions,
                                   struct run_pages *old,
                                   const struct run_set *set,
                                   struct arena *arena)
{
    return old == NULL || set->count == 0 ? old : change(editions, old, *set, run_set_minus, arena);
}

void run_pages_check(const struct run_pages *pages)
{
    int32_t count = 0;
    uint64_t sum = 0;
    struct run seam[2] = {0};
    for (int32_t i = 0; pages != NULL && i < pages->pages_count; i++) {
        const struct run_page *page = pages->pages[i];
        ensure(page->count > 0 && page->count <= RUN_PAGE_RUNS);
        seam[1] = page->runs[0];
        ensure(runs_are_ordered(page->runs, page->count) && (i == 0 || runs_are_ordered(seam, 2)));
        ensure(page->sum == sum_of(page->runs, page->count));
        seam[0] = page->runs[page->count - 1];
        count += page->count;
        sum += page->sum;
    }
    ensure(pages == NULL || (count > 0 && count == pages->count && sum == pages->sum));
}
