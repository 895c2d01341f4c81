#include "server/core/containers/table.h"

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"

enum {
    CAP_MIN = 8,
    /* Slots that table_put() rehashes: enough to finish before the table grows again. */
    MOVES = 16,
    STEP_MOVES = 8 * MOVES, /* slots that table_rehash_step() rehashes */
    /* Slots of the next array that table_put() zeroes in a table of CAP_LARGE slots or more. */
    CLEARS = 16,
    CAP_LARGE = 8192
};

/* The second array of a growing table: first the next array while it is zeroed, then the previous
 * one while it is rehashed. */
struct table_rehash {
    struct table table; /* cap is 0 for the next array */
    size_t at;          /* the slots before this one are empty */
};

void table_close(struct table *table)
{
    if (table->other != NULL) {
        table_close(&table->other->table);
        free(table->other);
    }
    free(table->entries);
    *table = (struct table){0};
}

static bool is_moving(const struct table *table)
{
    return table->other != NULL && table->other->table.cap > 0;
}

static size_t slot_of(const struct table *table, uint64_t hash)
{
    return (size_t)hash & (table->cap - 1);
}

static void insert(struct table *table, uint64_t hash, void *item)
{
    size_t at = slot_of(table, hash);
    while (table->entries[at].item != NULL) {
        at = (at + 1) & (table->cap - 1);
    }
    table->entries[at] = (struct table_entry){hash, item};
}

void *table_find(const struct table *table, uint64_t hash, table_match_fn *match, const void *key)
{
    if (table->cap == 0) {
        return NULL;
    }
    size_t at = slot_of(table, hash);
    for (; table->entries[at].item != NULL; at = (at + 1) & (table->cap - 1)) {
        const struct table_entry *entry = &table->entries[at];
        if (entry->hash == hash && match(entry->item, key)) {
            return entry->item;
        }
    }

    if (table->other == NULL) {
        return NULL;
    }
    /* The item may not have been rehashed yet. */
    return table_find(&table->other->table, hash, match, key);
}

static void erase_slot(struct table *table, size_t hole)
{
    size_t mask = table->cap - 1;
    /* Backward shift deletion: move up the entries whose probe sequence crosses the hole. */
    for (size_t at = (hole + 1) & mask; table->entries[at].item != NULL; at = (at + 1) & mask) {
        size_t home = slot_of(table, table->entries[at].hash);
        size_t distance_from_home = (at - home) & mask;
        size_t distance_from_hole = (at - hole) & mask;
        if (distance_from_home >= distance_from_hole) {
            table->entries[hole] = table->entries[at];
            hole = at;
        }
    }
    table->entries[hole] = (struct table_entry){0};
}

/* Zeroes the next array sequentially in advance. Otherwise the first thousands of insertions would
 * each take a page fault. */
static void clear_some(struct table *table, size_t slots)
{
    size_t cap = 2 * (size_t)table->cap;
    if (table->other == NULL) {
        table->other = memory_new(sizeof *table->other);
        table->other->table.entries = memory_alloc(cap * sizeof *table->entries);
    }
    struct table_rehash *next = table->other;
    slots = min(slots, cap - next->at);
    memset(next->table.entries + next->at, 0, slots * sizeof *table->entries);
    next->at += slots;
}

static void grow(struct table *table)
{
    ensure(!is_moving(table) && table->cap <= UINT32_MAX / 2);
    if (table->cap == 0) {
        table->cap = CAP_MIN;
        table->entries = memory_new(CAP_MIN * sizeof *table->entries);
        return;
    }

    /* The zeroed array becomes the current one, and the full one waits to be rehashed. */
    clear_some(table, SIZE_MAX);
    struct table_entry *entries = table->other->table.entries;
    *table->other = (struct table_rehash){
        .table = {.entries = table->entries, .count = table->count, .cap = table->cap},
    };
    table->entries = entries;
    table->cap *= 2;
}

/* The maximum load factor is 3/4. */
static uint32_t max_count(const struct table *table)
{
    return table->cap / 4 * 3;
}

/* Whether zeroing must start now to finish before the table grows. */
static bool is_nearly_full(const struct table *table)
{
    uint32_t puts_to_clear = 2 * table->cap / CLEARS;
    return table->cap >= CAP_LARGE && table->count + puts_to_clear >= max_count(table);
}

/* Stops only at a free slot, so that no probe sequence in the old array is cut. */
static void move_some(struct table *table, size_t slots)
{
    struct table_rehash *old = table->other;
    for (size_t end = old->at + slots; old->at < old->table.cap; old->at++) {
        struct table_entry *entry = &old->table.entries[old->at];
        if (entry->item != NULL) {
            insert(table, entry->hash, entry->item);
            entry->item = NULL;
        } else if (old->at >= end) {
            return;
        }
    }
    table_close(&old->table);
    free(old);
    table->other = NULL;
}

void table_rehash_step(struct table *table)
{
    if (is_moving(table)) {
        move_some(table, STEP_MOVES);
    }
}

void table_put(struct table *table, uint64_t hash, void *item)
{
    ensure(item != NULL);
    if (table->count >= max_count(table)) {
        grow(table);
    }
    if (is_moving(table)) {
        move_some(table, MOVES);
    } else if (is_nearly_full(table)) {
        clear_some(table, CLEARS);
    }
    insert(table, hash, item);
    table->count++;
}

void table_remove(struct table *table, uint64_t hash, const void *item)
{
    ensure(table->count > 0);
    table->count--;
    for (size_t at = slot_of(table, hash); table->entries[at].item != NULL;
         at = (at + 1) & (table->cap - 1)) {
        if (table->entries[at].item == item) {
            erase_slot(table, at);
            return;
        }
    }
    ensure(is_moving(table));
    table_remove(&table->other->table, hash, item);
}
