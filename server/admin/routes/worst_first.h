/* Chooses a page of groups or members for `sort=health`. The most severe come first, and equally
 * severe ones keep the list's usual order.
 *
 * Each request offers all items, so the memory is that of one page for each severity. The cursor is
 * a place and a rank, so paging repeats or skips only items whose severity changes. */
#ifndef SERVER_ADMIN_ROUTES_WORST_FIRST_H
#define SERVER_ADMIN_ROUTES_WORST_FIRST_H

#include "server/admin/health/finding.h"

struct exchange;

enum { WORST_FIRST_RANKS = SEVERITY_ERROR + 1 };

struct ranked_item {
    uint64_t place; /* in the usual order */
    uint64_t rank;  /* 0: the most severe */
};

struct worst_first {
    struct ranked_item start; /* from the cursor */
    int32_t capacity;         /* a page, and the item that begins the next */
    uint64_t *places[WORST_FIRST_RANKS];
    int32_t counts[WORST_FIRST_RANKS];
    int64_t total; /* of all pages */
};

/* Returns false if it has rejected the request, because `sort` is present and not `health`. */
bool worst_first_check_query(struct exchange *exchange);

struct worst_first worst_first_begin(struct exchange *exchange);
/* Items must be offered in ascending order of [place]. */
void worst_first_offer(struct worst_first *list, uint64_t place, enum severity severity);
/* Finds the item at [index], counted from the start of the page. It may be the first after the
 * page. Returns false if the list has ended. */
bool worst_first_get(const struct worst_first *list, int32_t index, struct ranked_item *item);

#endif
