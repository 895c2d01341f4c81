/* Lists of the runs that a member holds. They are in order (runs.h).
 *
 * A long list stands in pages, so that a change copies only the pages that it touches, and a search
 * passes whole pages. A struct held_runs is what is left of a list from some run on. So never index
 * [at], but go through a copy:
 *
 *     for (struct held_runs rest = list; rest.count > 0; held_runs_next(&rest)) ... *rest.at ... */
#ifndef SERVER_CORE_FACTS_HELD_RUNS_H
#define SERVER_CORE_FACTS_HELD_RUNS_H

#include "server/core/facts/runs.h"

struct held_run {
    uint64_t topic;
    int32_t first;
    int32_t count;
    int32_t epoch;  /* the member epoch with which the member got it (KIP-1251) */
    bool is_sought; /* an operator has set its offsets, so the progress of its worker is refused */
    /* The ownership epoch, R15 (ownership epochs): it rises with each new owner of the partition,
     * and a failover does not change it. */
    uint64_t position;
};

/* A list has an array of these. The runs of a page never change. Where pages begin differs from
 * node to node, so no fact may depend on that. */
struct held_page {
    const struct held_run *runs;
    struct run last;
    uint64_t topic;          /* of all its runs; 0: they have several */
    uint64_t oldest, newest; /* positions */
    uint64_t print;          /* target_marks_print() */
    uint32_t made;           /* in which edition (copy on write) */
    int32_t count;           /* 1 to LIMIT_PAGE_RUNS */
    int32_t partitions;
    int32_t epoch; /* the highest one */
    int32_t runs_behind, pages_behind;
    bool is_solid; /* its partitions follow each other without a gap */
};

/* For an array, give only [at] and [count]. */
struct held_runs {
    const struct held_run *at;    /* the first one */
    int32_t count;                /* all of them, ... */
    int32_t beyond;               /* ... of which so many are in further pages */
    const struct held_page *page; /* that of [at]; NULL: the list is an array */
};

/* What a member owns, and what it must give up. */
struct held_lists {
    struct held_runs of[2];
};

static inline struct run held_run_plain(const struct held_run *run)
{
    return (struct run){run->topic, run->first, run->count};
}

static inline bool held_run_is_before(const struct held_run *a, const struct held_run *b)
{
    return a->topic != b->topic ? a->topic < b->topic : a->first < b->first;
}

static inline int32_t held_lists_count(struct held_lists lists)
{
    return lists.of[0].count + lists.of[1].count;
}

/* ---- These drop runs from the front of a list ---- */

static inline struct held_runs held_runs_of_page(const struct held_page *page)
{
    return (struct held_runs){page->runs, page->count + page->runs_behind, page->runs_behind, page};
}

/* Drops so many runs, which must lie in one page. */
static inline void held_runs_step(struct held_runs *runs, int32_t count)
{
    runs->at += count;
    runs->count -= count;
    if (runs->beyond > 0 && runs->count == runs->beyond) {
        *runs = held_runs_of_page(runs->page + 1);
    }
}

static inline void held_runs_next(struct held_runs *runs)
{
    held_runs_step(runs, 1);
}

/* The page that begins with the first run; NULL: none does. */
static inline const struct held_page *held_runs_page(const struct held_runs *runs)
{
    return runs->page != NULL && runs->at == runs->page->runs ? runs->page : NULL;
}

/* The same, if that page is_solid. */
static inline const struct held_page *held_runs_solid_page(const struct held_runs *runs)
{
    const struct held_page *page = held_runs_page(runs);
    return page != NULL && page->is_solid ? page : NULL;
}

/* The bytes from the present page's runs to the next page's, for runs_expect(); 0: no next page. */
static inline uintptr_t held_runs_ahead(const struct held_runs *runs)
{
    return runs->beyond == 0 ? 0 : (uintptr_t)runs->page[1].runs - (uintptr_t)runs->page->runs;
}

/* The list without its first [count] runs. O(log count). */
struct held_runs held_runs_from(struct held_runs runs, int32_t count);
/* Drops the n runs that end before the partition. O(log n). */
void held_runs_skip(struct held_runs *runs, uint64_t topic, int32_t partition);
/* Drops the runs of the first topic. */
void held_runs_next_topic(struct held_runs *runs);
/* Takes the next run that has a partition of [run], and drops those before it; NULL: none has. */
const struct held_run *held_runs_take(struct held_runs *runs, struct run run);
/* held_runs_find() for a loop over ascending partitions. It drops the runs before this one. */
static inline const struct held_run *held_runs_pass(struct held_runs *runs,
                                                    uint64_t topic,
                                                    int32_t partition)
{
    if (runs->beyond > 0 && runs_ends_before(runs->page->last, topic, partition)) {
        held_runs_skip(runs, topic, partition);
    }
    for (; runs->count > 0 && runs->at->topic <= topic; runs->at++, runs->count--) {
        if (runs->at->topic == topic && partition < runs->at->first + runs->at->count) {
            return runs->at->first <= partition ? runs->at : NULL;
        }
    }
    return NULL;
}

/* ---- Questions ---- */

bool held_runs_are_ordered(struct held_runs runs);
/* Finds the run that has the partition; NULL: there is none. O(log count). */
const struct held_run *held_runs_find(struct held_runs runs, uint64_t topic, int32_t partition);
/* Whether each partition of [runs] is in [held], and whether none is. */
bool held_runs_cover(struct held_runs held, struct runs runs);
bool held_runs_are_apart(struct held_runs held, struct runs runs);
int64_t held_runs_partitions(struct held_runs runs);
int64_t held_lists_partitions(struct held_lists lists);
/* The highest member epoch with which a run came; 0: there are none. */
int32_t held_runs_epoch(struct held_runs runs);

/* Copies the first [count] runs, and drops them. */
void held_runs_copy(struct held_runs *runs, int32_t count, struct held_run *to);
/* The same list as one array, which may be indexed. If it is a copy, it is in the arena. */
struct held_runs held_runs_flat(struct held_runs runs, struct arena *arena);

#endif
