/* Adds, removes and copies the rows of a group's offsets table. */

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "server/core/limits.h"
#include "server/core/state/offsets/offsets_table.h"
#include "server/core/state/state_edit.h"

static_assert((int)LIMIT_PARTITIONS <= OFFSETS_PARTITION_MAX,
              "a row can store every partition number");

/* How many pages [rows] rows need. */
static int32_t count_pages(uint32_t rows)
{
    uint32_t paged = rows > OFFSETS_FIRST_ROWS ? rows - OFFSETS_FIRST_ROWS : 0;
    return (int32_t)((paged + OFFSETS_PAGE_ROWS - 1) / OFFSETS_PAGE_ROWS);
}

/* How many of [rows] rows are in the first array. */
static uint32_t count_first(uint32_t rows)
{
    return min(rows, OFFSETS_FIRST_ROWS);
}

static bool begins_page(uint32_t row)
{
    return row >= OFFSETS_FIRST_ROWS && row % OFFSETS_PAGE_ROWS == 0;
}

static struct offsets_page *edit_page(struct cow *cow, struct offsets *offsets, uint32_t row)
{
    struct offsets_page **page = &offsets->large->pages[count_pages(row + 1) - 1];
    if (cow_is_frozen(cow, (*page)->cow_epoch)) {
        struct offsets_page *old = *page;
        *page = memory_copy(old, sizeof *old);
        (*page)->cow_epoch = cow->current;
        cow_drop(cow, old, old->cow_epoch);
    }
    return *page;
}

static inline struct offset_row *edit_row(struct cow *cow, struct offsets *offsets, uint32_t row)
{
    if (row < OFFSETS_FIRST_ROWS) {
        return &offsets->rows[row]; /* each version has its own copy of these */
    }
    struct offsets_page *page = edit_page(cow, offsets, row);
    return &page->rows[row % OFFSETS_PAGE_ROWS];
}

/* The growth factor is only 1/8, since most arrays stop growing and slack would be wasted. */
void offsets_reserve(struct offsets *offsets, uint32_t count)
{
    if (count_first(count) <= offsets->cap) {
        return;
    }
    uint32_t grown = offsets->cap + offsets->cap / 8;
    offsets->cap = count_first(max(count, grown));
    offsets->rows = memory_resize(offsets->rows, offsets->cap * sizeof *offsets->rows);
}

static void add_page(const struct cow *cow, struct offsets *offsets)
{
    struct offsets_large *large = offsets->large;
    int32_t count = count_pages(offsets->count);
    large->pages = memory_grow(large->pages, count, sizeof *large->pages);
    large->pages[count] = memory_new(sizeof **large->pages);
    large->pages[count]->cow_epoch = cow->current;
}

struct offset_row *offsets_edit(struct cow *cow, struct offsets *offsets, uint32_t row)
{
    return edit_row(cow, offsets, row);
}

struct offset_row *offsets_add(struct cow *cow,
                               struct offsets *offsets,
                               uint64_t topic,
                               int32_t partition)
{
    uint32_t at = offsets->count;
    if (begins_page(at)) {
        add_page(cow, offsets);
    }
    offsets->count++;
    if (offsets->count > offsets->cap) {
        offsets_reserve(offsets, offsets->count);
    }
    struct offset_row *row = edit_row(cow, offsets, at);
    *row = offsets_new_row(topic, partition);

    if (offsets->large == NULL && offsets->count > OFFSETS_SEARCHED_MAX) {
        offsets->large = memory_new(sizeof *offsets->large);
    }
    if (offsets->large != NULL) {
        offsets_index_add(offsets);
    }
    return row;
}

/* Drops what this version does not share with others. */
static void drop_version(struct cow *cow, const struct offsets *offsets, uint32_t cow_epoch)
{
    cow_drop(cow, offsets->rows, cow_epoch);
    if (offsets->large != NULL) {
        cow_drop(cow, offsets->large->pages, cow_epoch);
        cow_drop(cow, offsets->large, cow_epoch);
    }
}

/* Removes the last row, and drops its page or the whole table if that becomes empty. */
static void cut_last(struct cow *cow, struct offsets *offsets, uint32_t cow_epoch)
{
    offsets->count--;
    if (begins_page(offsets->count)) {
        struct offsets_page *page = offsets->large->pages[count_pages(offsets->count)];
        cow_drop(cow, page, page->cow_epoch);
    }
    if (offsets->count == 0) {
        if (offsets->large != NULL) {
            offsets_index_free(offsets->large->index);
        }
        drop_version(cow, offsets, cow_epoch);
        *offsets = (struct offsets){0};
    }
}

void offsets_remove(struct cow *cow, struct offsets *offsets, const struct offset_row *row)
{
    uint32_t at = offsets_number_of(offsets, row->topic, row->partition);
    ensure(at < offsets->count);
    if (offsets->large != NULL) {
        offsets_index_remove(offsets, at);
    }

    /* The last row fills the hole, so that no other row changes its number. */
    struct offset_row last = *offsets_at(offsets, offsets->count - 1);
    *edit_row(cow, offsets, at) = last;
    cut_last(cow, offsets, cow->current);

    if (offsets->count < offsets->cap / 4) {
        offsets->cap /= 2;
        offsets->rows = memory_resize(offsets->rows, offsets->cap * sizeof *offsets->rows);
    }
}

struct offsets offsets_copy(struct cow *cow, const struct offsets *old, uint32_t cow_epoch)
{
    struct offsets copy = {.count = old->count, .cap = count_first(old->count)};
    copy.rows = memory_copy(old->rows, copy.cap * sizeof *old->rows);
    if (old->large != NULL) {
        copy.large = memory_copy(old->large, sizeof *old->large);
        copy.large->pages = memory_copy_array(old->large->pages, count_pages(old->count),
                                              sizeof *old->large->pages);
    }
    drop_version(cow, old, cow_epoch);
    return copy;
}

uint32_t offsets_drop(struct cow *cow, struct offsets *offsets, uint32_t cow_epoch, uint32_t max)
{
    uint32_t count = min(offsets->count, max);
    if (offsets->count == 0) {
        drop_version(cow, offsets, cow_epoch); /* capacity may have been reserved */
    }
    for (uint32_t i = 0; i < count; i++) {
        offset_row_drop(cow, offsets_at(offsets, offsets->count - 1));
        cut_last(cow, offsets, cow_epoch);
    }
    return count;
}
