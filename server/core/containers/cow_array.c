#include "server/core/containers/cow_array.h"

#include "rpc/base/memory.h"

/* Free slots form a linked list. Each holds the previous free_head, shifted left by one, and this
 * bit, which the even address of an item never has. */
enum { FREE_BIT = 1 };

struct cow_array_page {
    uint32_t cow_epoch;
    uintptr_t items[COW_ARRAY_PAGE_ITEMS];
};

void cow_array_drop(struct cow *cow, struct cow_array *array)
{
    for (int32_t i = 0; i < array->pages_count; i++) {
        cow_drop(cow, array->pages[i], array->pages[i]->cow_epoch);
    }
    free(array->pages);
    *array = (struct cow_array){0};
}

static uintptr_t *edit(struct cow *cow, struct cow_array *array, uint32_t slot)
{
    struct cow_array_page **page = &array->pages[slot / COW_ARRAY_PAGE_ITEMS];
    struct cow_array_page *old = *page;
    if (cow_is_frozen(cow, old->cow_epoch)) {
        *page = memory_copy(old, sizeof *old);
        (*page)->cow_epoch = cow->current;
        cow_drop(cow, old, old->cow_epoch);
    }
    return &(*page)->items[slot % COW_ARRAY_PAGE_ITEMS];
}

uint32_t cow_array_add(struct cow *cow, struct cow_array *array, const void *item)
{
    uint32_t slot;
    if (array->free_head != 0) {
        slot = array->free_head - 1;
    } else {
        slot = array->used++;
    }
    if (slot / COW_ARRAY_PAGE_ITEMS == (uint32_t)array->pages_count) {
        struct cow_array_page *page = memory_new(sizeof *page);
        page->cow_epoch = cow->current;
        array->pages =
            memory_grow(array->pages, array->pages_count, sizeof(struct cow_array_page *));
        array->pages[array->pages_count++] = page;
    }

    /* A slot that was never used is zero, which leaves the free list empty. */
    uintptr_t *at = edit(cow, array, slot);
    array->free_head = (uint32_t)(*at >> 1);
    *at = (uintptr_t)item;
    return slot;
}

void cow_array_replace(struct cow *cow, struct cow_array *array, uint32_t slot, const void *item)
{
    *edit(cow, array, slot) = (uintptr_t)item;
}

void cow_array_remove(struct cow *cow, struct cow_array *array, uint32_t slot)
{
    *edit(cow, array, slot) = (uintptr_t)array->free_head << 1 | FREE_BIT;
    array->free_head = slot + 1;
}

struct cow_array cow_array_view(const struct cow_array *array)
{
    struct cow_array version = *array;
    version.pages =
        memory_copy(array->pages, (size_t)array->pages_count * sizeof(struct cow_array_page *));
    return version;
}

size_t cow_array_list(const struct cow_array *array, const void **out)
{
    size_t count = 0;
    for (uint32_t slot = 0; slot < array->used; slot++) {
        uintptr_t item =
            array->pages[slot / COW_ARRAY_PAGE_ITEMS]->items[slot % COW_ARRAY_PAGE_ITEMS];
        if ((item & FREE_BIT) == 0) {
            out[count++] = (const void *)item;
        }
    }
    return count;
}
