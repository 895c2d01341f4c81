/* An open-addressing hash table of pointers, with linear probing. It does not own the items. There
 * is no iteration, because nothing may depend on hash order; use sorted_array.h for that.
 *
 * Rehashing is incremental, as in valkey, so that no single insertion is slow. */
#ifndef SERVER_CORE_CONTAINERS_TABLE_H
#define SERVER_CORE_CONTAINERS_TABLE_H

#include <stddef.h>
#include <stdint.h>

struct table_entry {
    uint64_t hash;
    void *item; /* NULL: free */
};

struct table {
    struct table_entry *entries;
    uint32_t count;
    uint32_t cap;               /* a power of two, or 0 */
    struct table_rehash *other; /* while it grows; else NULL */
};

/* Whether [item] has the key. */
typedef bool table_match_fn(const void *item, const void *key);

void table_close(struct table *table);

/* Returns the item with [key], whose hash is [hash], or NULL. */
void *table_find(const struct table *table, uint64_t hash, table_match_fn *match, const void *key);

/* Continues a rehash, if one is in progress. Without this, a table that gets no more insertions
 * would never free its old array. */
void table_rehash_step(struct table *table);

/* Adds an item, whose key must be absent. */
void table_put(struct table *table, uint64_t hash, void *item);

/* Removes this item, which must be in the table. */
void table_remove(struct table *table, uint64_t hash, const void *item);

#endif
