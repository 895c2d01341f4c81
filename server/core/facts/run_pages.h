/* A set of partitions among the facts that may have half a million runs (run_set.h). They stand in
 * pages, which its versions share (editions.h). A change copies the pages that it touches and a
 * pointer for each other one. Neither a version nor a page ever changes. NULL is the empty set. */
#ifndef SERVER_CORE_FACTS_RUN_PAGES_H
#define SERVER_CORE_FACTS_RUN_PAGES_H

#include "server/core/facts/run_set.h"
#include "server/core/store/editions.h"

enum { RUN_PAGE_RUNS = 256 }; /* at most */

struct run_pages {
    uint32_t made; /* in which edition */
    int32_t count; /* runs */
    uint64_t sum;  /* of their hashes; equal sets have the same, whatever their pages */
    int32_t pages_count;
    struct run_page *pages[];
};

/* The runs must be in order. */
struct run_pages *run_pages_new(struct editions *editions, struct runs runs);
void run_pages_drop(struct editions *editions, struct run_pages *pages);

/* Both return the next version, and drop what only [old] needed. */
struct run_pages *run_pages_add(struct editions *editions,
                                struct run_pages *old,
                                const struct run_set *set,
                                struct arena *arena);
struct run_pages *run_pages_remove(struct editions *editions,
                                   struct run_pages *old,
                                   const struct run_set *set,
                                   struct arena *arena);

static inline int32_t run_pages_count(const struct run_pages *pages)
{
    return pages == NULL ? 0 : pages->count;
}

/* O(log count). */
bool run_pages_has(const struct run_pages *pages, uint64_t topic, int32_t partition);
/* The runs of a page; none: there is no such page. Equal sets may have different pages. */
struct runs run_pages_at(const struct run_pages *pages, int32_t page);
/* Copies up to [most] runs, of which the first has [skipped] before it. */
struct runs run_pages_copy(const struct run_pages *pages,
                           int32_t skipped,
                           int32_t most,
                           struct arena *arena);

/* Aborts if the runs are not in order, or if a count or a sum is wrong. */
void run_pages_check(const struct run_pages *pages);

#endif
