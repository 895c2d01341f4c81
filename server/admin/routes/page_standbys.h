/* The standbys of the shards on one page. Only the members know their copies, so each is read once
 * for the page, instead of once for each row. */
#ifndef SERVER_ADMIN_ROUTES_PAGE_STANDBYS_H
#define SERVER_ADMIN_ROUTES_PAGE_STANDBYS_H

#include "rpc/base/buf.h"
#include "server/core/state/ranges/range_set.h"

struct exchange;
struct group_slot;

/* It stays valid across yields. */
struct page_standbys {
    struct range_set shards;
    int32_t *first;              /* for each of those ranges: its first shard's index in [lists] */
    struct page_standby **lists; /* for each shard; NULL: the group wants no standbys */
};

/* [shards] may be in any order, and is overwritten. May yield. */
struct page_standbys page_standbys_find(struct exchange *exchange,
                                        uint64_t group_id,
                                        struct range *shards,
                                        int32_t count);
/* Adds "standby_members" for a shard of the page, if the group wants any. */
void page_standbys_set(struct buf *out,
                       const struct page_standbys *page,
                       const struct group_slot *slot,
                       uint64_t topic,
                       int32_t partition);

#endif
