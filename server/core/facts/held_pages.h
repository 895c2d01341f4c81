/* Makes the pages of a long list of held runs (held_runs.h), for holding.c. */
#ifndef SERVER_CORE_FACTS_HELD_PAGES_H
#define SERVER_CORE_FACTS_HELD_PAGES_H

#include "server/core/facts/held_runs.h"
#include "server/core/limits.h"
#include "server/core/store/editions.h"

/* A list of so many runs has at most this many pages: all but the last are half full or fuller. */
static inline int32_t held_pages_most(int32_t runs)
{
    return runs / (LIMIT_PAGE_RUNS / 2) + 1;
}

/* Makes the list that has the runs of [a] without those of [out], and the runs of [b]. It writes
 * the pages to [to], and returns their number.
 *
 * It uses up the pages of [a] and [b]: it takes over those in which nothing changes, without a look
 * at their runs, and drops the others. */
int32_t held_pages_merge(struct editions *editions,
                         struct held_runs a,
                         struct held_runs out,
                         struct held_runs b,
                         struct held_page *to);
/* Drops the pages of a whole list, if it has any. */
void held_pages_drop(struct editions *editions, struct held_runs runs);
/* Aborts if the pages of a whole list say something wrong about their runs. */
void held_pages_check(struct held_runs runs);

#endif
