/* Divides a limited table among accounts (state/usage.h), by max-min fairness.
 *
 * There is one rule. While the table has room, anybody may use it. When it is full, the account
 * that uses the most gives way. An account gains nothing by spreading its use over many groups.
 *
 * A *holder* is whatever uses the table for an account: a group, a request or a single entry. This
 * module only counts. Its caller owns the holders and the entries, and chooses the unit. Changes
 * take O(log n), and queries O(1). */
#ifndef SERVER_CORE_CONTAINERS_FAIR_SHARE_H
#define SERVER_CORE_CONTAINERS_FAIR_SHARE_H

#include "server/core/containers/deadline.h" /* for container_of() */
#include "server/core/containers/table.h"

/* fair_share_admits() keeps the use within this multiple of the limit. */
enum { FAIR_SHARE_OVERCOMMIT = 2 };

/* Zero-initialize it. It must not move or be freed while it uses anything. */
struct fair_share_holder {
    struct fair_share_account *account; /* NULL: it uses nothing */
    int32_t used;
    uint32_t position; /* in its account's heap */
};

/* A binary max-heap. */
struct fair_share_heap {
    struct fair_share_item *items;
    uint32_t count, cap;
};

/* Zero-initialize it. It owns memory only while it has holders. */
struct fair_share {
    int64_t used;
    struct fair_share_heap accounts; /* by their use */
    struct table by_id;
};

/* Forgets all holders without touching them. They must be zeroed before they are used again. */
void fair_share_close(struct fair_share *share);

/* Records what a holder uses, without a limit. Within an account, the holder with the highest
 * [order] is evicted first. The order also decides between accounts that use the same. */
void fair_share_set(struct fair_share *share,
                    struct fair_share_holder *holder,
                    uint64_t account,
                    int32_t used,
                    uint64_t order);
/* Does nothing if the holder uses nothing. */
void fair_share_remove(struct fair_share *share, struct fair_share_holder *holder);

/* ---- For caches and histories, which add first and then evict ---- */

/* The holder to evict next. The table must not be empty. If all orders differ, the result does not
 * depend on the sequence of the earlier calls, so replicas agree on it. */
struct fair_share_holder *fair_share_victim(const struct fair_share *share);

/* ---- For requests in progress, which cannot be evicted ---- */

/* Whether the account may add one unit. At the limit, only one that stays below the largest account
 * may. The largest is then rejected until the use is below the limit again. */
bool fair_share_admits(const struct fair_share *share, uint64_t account, int64_t limit);
/* Counts one unit, until fair_share_remove(). */
void fair_share_add_request(struct fair_share *share,
                            struct fair_share_holder *holder,
                            uint64_t account);

/* ---- For groups with many entries. Within an account, the largest group gives way. ---- */

/* Must free between 1 and [count] entries of [holder], and call fair_share_shrink(). */
typedef void fair_share_evict_fn(void *ctx, struct fair_share_holder *holder, int32_t count);

struct fair_share_demand {
    uint64_t account; /* what the holder uses already moves to it, too */
    int32_t count;    /* of additional entries; may be 0 */
    int64_t limit;
    fair_share_evict_fn *evict; /* never called for the holder that grows */
    void *ctx;
};

/* Adds as many of the entries as the rule allows, and returns their number. Each eviction makes the
 * division more even, so holders that repeat their demands do not evict each other forever. */
int32_t fair_share_grow(struct fair_share *share,
                        struct fair_share_holder *holder,
                        struct fair_share_demand demand);
/* [count] must be positive. */
void fair_share_shrink(struct fair_share *share, struct fair_share_holder *holder, int32_t count);

#endif
