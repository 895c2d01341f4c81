#include "server/core/containers/paged.h"

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"

static struct paged_page **slot_of(struct paged *paged, uint32_t number, int32_t length)
{
    if (number == 0) {
        return &paged->first;
    }
    if (number >= paged->pages_count) {
        uint32_t count = ((uint32_t)length + PAGED_ITEMS - 1) / PAGED_ITEMS;
        paged->pages = memory_resize(paged->pages, count * sizeof *paged->pages);
        while (paged->pages_count < count) {
            paged->pages[paged->pages_count++] = NULL;
        }
    }
    return &paged->pages[number];
}

/* Each copy doubles the filled part, so a page takes few calls of memcpy(). */
static void fill_blank(uint8_t *items, size_t bytes, struct paged_kind kind)
{
    if (bytes == 0) {
        return;
    }
    memcpy(items, kind.blank, kind.size);
    size_t filled = kind.size;
    while (filled < bytes) {
        size_t more = min(filled, bytes - filled);
        memcpy(items + filled, items, more);
        filled += more;
    }
}

struct paged_page *paged_copy_page(struct cow *cow,
                                   struct paged *paged,
                                   struct paged_kind kind,
                                   int32_t index,
                                   int32_t length)
{
    ensure(index >= 0 && index < length);
    struct paged_page **slot = slot_of(paged, (uint32_t)index / PAGED_ITEMS, length);
    struct paged_page *old = *slot;
    int32_t page_start = index - index % PAGED_ITEMS;
    uint32_t count = min((uint32_t)(length - page_start), PAGED_ITEMS);
    struct paged_page *page = memory_alloc(sizeof *page + count * kind.size);
    *page = (struct paged_page){.cow_epoch = cow->current, .count = count};

    size_t copied = 0;
    if (old != NULL) {
        copied = old->count * kind.size;
        memcpy(page->items, old->items, copied);
        cow_drop(cow, old, old->cow_epoch);
    }
    fill_blank(page->items + copied, count * kind.size - copied, kind);
    *slot = page;
    return page;
}

int32_t paged_next(const struct paged *paged, int32_t index)
{
    while (paged_page(paged, index) == NULL) {
        if ((uint32_t)index / PAGED_ITEMS >= paged->pages_count) {
            return INT32_MAX;
        }
        index += PAGED_ITEMS - index % PAGED_ITEMS; /* the start of the next page */
    }
    return index;
}

struct paged paged_copy(const struct paged *paged)
{
    struct paged copy = *paged;
    copy.pages = memory_copy(paged->pages, paged->pages_count * sizeof *paged->pages);
    return copy;
}

void paged_drop_version(struct cow *cow, const struct paged *paged, uint32_t cow_epoch)
{
    cow_drop(cow, paged->pages, cow_epoch);
}

/* One log entry may drop thousands of pages, so all but the first are left to cow_sweep(). */
void paged_drop_pages(struct cow *cow, const struct paged *paged)
{
    bool was_deferring = cow->is_deferring;
    if (paged->first != NULL) {
        cow_drop(cow, paged->first, paged->first->cow_epoch);
    }
    cow->is_deferring = true;
    for (uint32_t i = 1; i < paged->pages_count; i++) {
        if (paged->pages[i] != NULL) {
            cow_drop(cow, paged->pages[i], paged->pages[i]->cow_epoch);
        }
    }
    cow->is_deferring = was_deferring;
}
