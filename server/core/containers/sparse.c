#include "server/core/containers/sparse.h"

#include <string.h>

#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"

struct sparse_page {
    char *items;
    int32_t count; /* number of allocated items */
    int32_t number;
};

void sparse_close(struct sparse *sparse)
{
    for (int32_t i = 0; i < sparse->pages_count; i++) {
        free(sparse->pages[i].items);
    }
    free(sparse->pages);
    free(sparse->low);
    *sparse = (struct sparse){0};
}

/* The page's index or insertion point. O(1) if no page is missing. */
static int32_t lower_bound(const struct sparse *sparse, int32_t number)
{
    int32_t from = 0;
    int32_t to = sparse->pages_count;
    bool is_in_range = number > 0 && number <= to;
    if (is_in_range && sparse->pages[number - 1].number == number) {
        return number - 1;
    }
    while (from < to) {
        int32_t middle = (from + to) / 2;
        if (sparse->pages[middle].number < number) {
            from = middle + 1;
        } else {
            to = middle;
        }
    }
    return from;
}

static struct sparse_page *find_page(const struct sparse *sparse, int32_t number)
{
    int32_t at = lower_bound(sparse, number);
    bool is_found = at < sparse->pages_count && sparse->pages[at].number == number;
    return is_found ? &sparse->pages[at] : NULL;
}

static struct sparse_page *add_page(struct sparse *sparse, int32_t number)
{
    int32_t at = lower_bound(sparse, number);
    sparse->pages = memory_grow(sparse->pages, sparse->pages_count, sizeof *sparse->pages);
    struct sparse_page *page = &sparse->pages[at];
    memmove(page + 1, page, (size_t)(sparse->pages_count - at) * sizeof *page);
    sparse->pages_count++;
    *page = (struct sparse_page){.number = number};
    return page;
}

const void *sparse_find(const struct sparse *sparse, size_t size, int32_t index)
{
    if (index < SPARSE_PAGE) {
        bool is_allocated = index >= 0 && index < sparse->low_count;
        return is_allocated ? sparse->low + (size_t)index * size : NULL;
    }
    const struct sparse_page *page = find_page(sparse, index / SPARSE_PAGE);
    int32_t at = index % SPARSE_PAGE;
    if (page == NULL || at >= page->count) {
        return NULL;
    }
    return page->items + (size_t)at * size;
}

/* Grows a page geometrically to include item [at], and returns that item. */
static void *grow_to(char **items, int32_t *count, size_t size, int32_t at)
{
    int32_t had = *count;
    if (at >= had) {
        int32_t wanted = at + 1 + had / 4;
        *count = min(wanted, SPARSE_PAGE);
        *items = memory_resize(*items, (size_t)*count * size);
        memset(*items + (size_t)had * size, 0, (size_t)(*count - had) * size);
    }
    return *items + (size_t)at * size;
}

void *sparse_edit(struct sparse *sparse, size_t size, int32_t index)
{
    if (index < SPARSE_PAGE) {
        return grow_to(&sparse->low, &sparse->low_count, size, index);
    }
    struct sparse_page *page = find_page(sparse, index / SPARSE_PAGE);
    if (page == NULL) {
        page = add_page(sparse, index / SPARSE_PAGE);
    }
    return grow_to(&page->items, &page->count, size, index % SPARSE_PAGE);
}
