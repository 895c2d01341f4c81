/* A sparse array with copy-on-write pages (cow.h), for per-partition state. Items start with a
 * default ("blank") value, and only modified pages are allocated, so creating and copying an array
 * is cheap. Always pass the same [kind] for one array. */
#ifndef SERVER_CORE_CONTAINERS_PAGED_H
#define SERVER_CORE_CONTAINERS_PAGED_H

#include "server/core/containers/cow.h"

/* Items per page; the last page may have fewer. Pages are small because one record can modify a
 * thousand scattered items. */
enum { PAGED_ITEMS = 32 };

struct paged_kind {
    size_t size; /* of an item */
    const void *blank;
};

struct paged_page {
    uint32_t cow_epoch;
    uint32_t count;
    alignas(uint64_t) uint8_t items[];
};

/* Zero-initialize it. Page 0 is stored separately, so that a short array is one allocation. */
struct paged {
    struct paged_page *first;
    struct paged_page **pages; /* by page number, from 1; NULL: blank */
    uint32_t pages_count;
};

/* Returns the item's page, or NULL if it is not allocated. */
static inline struct paged_page *paged_page(const struct paged *paged, int32_t index)
{
    uint32_t number = (uint32_t)index / PAGED_ITEMS;
    struct paged_page *page = NULL;
    if (number == 0) {
        page = paged->first;
    } else if (number < paged->pages_count) {
        page = paged->pages[number];
    }

    /* A page that was the last one when it was allocated may end before the item. */
    if (page == NULL || (uint32_t)index % PAGED_ITEMS >= page->count) {
        return NULL;
    }
    return page;
}

/* The result is valid until the next edit. */
static inline const void *paged_at(const struct paged *paged, struct paged_kind kind, int32_t index)
{
    const struct paged_page *page = paged_page(paged, index);
    if (page == NULL) {
        return kind.blank;
    }
    return page->items + (uint32_t)index % PAGED_ITEMS * kind.size;
}

/* The slow path of paged_edit(): allocates, extends or copies a page. */
struct paged_page *paged_copy_page(struct cow *cow,
                                   struct paged *paged,
                                   struct paged_kind kind,
                                   int32_t index,
                                   int32_t length);

/* Returns a writable item. [length] is the array's current length and must never decrease. This
 * version of the array must not be frozen. */
static inline void *paged_edit(struct cow *cow,
                               struct paged *paged,
                               struct paged_kind kind,
                               int32_t index,
                               int32_t length)
{
    struct paged_page *page = paged_page(paged, index);
    if (page == NULL || cow_is_frozen(cow, page->cow_epoch)) {
        page = paged_copy_page(cow, paged, kind, index, length);
    }
    return page->items + (uint32_t)index % PAGED_ITEMS * kind.size;
}

/* Returns the first allocated index that is at least [index], or INT32_MAX. */
int32_t paged_next(const struct paged *paged, int32_t index);

/* Returns a new version that shares all pages. */
struct paged paged_copy(const struct paged *paged);
/* Drops the page table of a version that was created in [cow_epoch]. */
void paged_drop_version(struct cow *cow, const struct paged *paged, uint32_t cow_epoch);
/* Drops the pages. Call this for the last version, before paged_drop_version(). */
void paged_drop_pages(struct cow *cow, const struct paged *paged);

#endif
