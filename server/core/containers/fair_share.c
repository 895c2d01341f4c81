#include "server/core/containers/fair_share.h"

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "server/core/containers/hash.h"

struct fair_share_item {
    uint64_t key, tiebreak;
    uint32_t *position; /* that field of a holder or an account */
};

/* It exists while it has holders. */
struct fair_share_account {
    uint64_t id;
    int64_t used;
    uint32_t position;              /* in fair_share.accounts */
    struct fair_share_heap holders; /* by their order */
};

/* ---- Heaps ---- */

static bool is_above(const struct fair_share_item *a, const struct fair_share_item *b)
{
    if (a->key != b->key) {
        return a->key > b->key;
    }
    return a->tiebreak > b->tiebreak;
}

static void heap_store(struct fair_share_heap *heap, uint32_t at, struct fair_share_item item)
{
    heap->items[at] = item;
    *item.position = at;
}

/* Overwrites the item at [at], and sifts the new one up or down. */
static void heap_replace(struct fair_share_heap *heap, uint32_t at, struct fair_share_item item)
{
    const struct fair_share_item *items = heap->items;
    while (at > 0 && is_above(&item, &items[(at - 1) / 2])) {
        uint32_t parent = (at - 1) / 2;
        heap_store(heap, at, items[parent]);
        at = parent;
    }
    while (2 * at + 1 < heap->count) {
        uint32_t child = 2 * at + 1;
        if (child + 1 < heap->count && is_above(&items[child + 1], &items[child])) {
            child++;
        }
        if (!is_above(&items[child], &item)) {
            break;
        }
        heap_store(heap, at, items[child]);
        at = child;
    }
    heap_store(heap, at, item);
}

static void heap_resize(struct fair_share_heap *heap, uint32_t cap)
{
    heap->cap = cap;
    heap->items = memory_resize(heap->items, cap * sizeof *heap->items);
}

/* Returns a new last position, which the caller must fill with heap_replace(). */
static uint32_t heap_extend(struct fair_share_heap *heap)
{
    if (heap->count == heap->cap) {
        heap_resize(heap, heap->cap == 0 ? 1 : 2 * heap->cap);
    }
    return heap->count++;
}

static void heap_remove(struct fair_share_heap *heap, uint32_t at)
{
    heap->count--;
    if (at < heap->count) {
        heap_replace(heap, at, heap->items[heap->count]);
    }
    /* Otherwise each account that has once filled the table would keep memory for all of it. */
    if (heap->count < heap->cap / 4) {
        heap_resize(heap, heap->cap / 2);
    }
}

/* ---- Accounts ---- */

/* The largest is at position 0. */
static struct fair_share_account *account_at(const struct fair_share *share, uint32_t at)
{
    ensure(at < share->accounts.count);
    return container_of(share->accounts.items[at].position, struct fair_share_account, position);
}

static struct fair_share_holder *first_holder(const struct fair_share_account *account)
{
    return container_of(account->holders.items[0].position, struct fair_share_holder, position);
}

static bool has_id(const void *account, const void *id)
{
    return ((const struct fair_share_account *)account)->id == *(const uint64_t *)id;
}

static struct fair_share_account *find_account(const struct fair_share *share, uint64_t id)
{
    return table_find(&share->by_id, hash_of_id(id), has_id, &id);
}

/* The caller must add a holder, and then call update_account(). */
static struct fair_share_account *open_account(struct fair_share *share, uint64_t id)
{
    struct fair_share_account *account = find_account(share, id);
    if (account == NULL) {
        account = memory_new(sizeof *account);
        account->id = id;
        account->position = heap_extend(&share->accounts);
        table_put(&share->by_id, hash_of_id(id), account);
    }
    return account;
}

static void free_account(struct fair_share_account *account)
{
    free(account->holders.items);
    free(account);
}

/* Follows a change of its holders. [more] may be negative. */
static void update_account(struct fair_share *share,
                           struct fair_share_account *account,
                           int64_t more)
{
    share->used += more;
    account->used += more;
    if (account->holders.count > 0) {
        struct fair_share_item item = {.key = (uint64_t)account->used,
                                       .tiebreak = account->holders.items[0].key,
                                       .position = &account->position};
        heap_replace(&share->accounts, account->position, item);
        return;
    }

    heap_remove(&share->accounts, account->position);
    table_remove(&share->by_id, hash_of_id(account->id), account);
    free_account(account);
    if (share->accounts.count == 0) {
        fair_share_close(share);
    }
}

void fair_share_close(struct fair_share *share)
{
    for (uint32_t i = 0; i < share->accounts.count; i++) {
        free_account(account_at(share, i));
    }
    free(share->accounts.items);
    table_close(&share->by_id);
    *share = (struct fair_share){0};
}

/* ---- Holders ---- */

void fair_share_remove(struct fair_share *share, struct fair_share_holder *holder)
{
    if (holder->account != NULL) {
        heap_remove(&holder->account->holders, holder->position);
        update_account(share, holder->account, -holder->used);
        *holder = (struct fair_share_holder){0};
    }
}

void fair_share_set(struct fair_share *share,
                    struct fair_share_holder *holder,
                    uint64_t account,
                    int32_t used,
                    uint64_t order)
{
    if (used == 0) {
        fair_share_remove(share, holder);
        return;
    }
    if (holder->account == NULL || holder->account->id != account) {
        fair_share_remove(share, holder);
        holder->account = open_account(share, account);
        holder->position = heap_extend(&holder->account->holders);
    }
    struct fair_share_item item = {.key = order, .position = &holder->position};
    heap_replace(&holder->account->holders, holder->position, item);
    update_account(share, holder->account, used - holder->used);
    holder->used = used;
}

/* ---- The rule ---- */

struct fair_share_holder *fair_share_victim(const struct fair_share *share)
{
    return first_holder(account_at(share, 0));
}

/* How much the largest account can give to this one without becoming the smaller of the two. */
static int64_t owed_to(const struct fair_share *share, uint64_t id)
{
    if (share->used == 0) {
        return 0;
    }
    const struct fair_share_account *account = find_account(share, id);
    int64_t used = account == NULL ? 0 : account->used;
    return (account_at(share, 0)->used - used) / 2;
}

bool fair_share_admits(const struct fair_share *share, uint64_t account, int64_t limit)
{
    if (share->used < limit) {
        return true;
    }
    return share->used < FAIR_SHARE_OVERCOMMIT * limit && owed_to(share, account) > 0;
}

void fair_share_add_request(struct fair_share *share,
                            struct fair_share_holder *holder,
                            uint64_t account)
{
    *holder = (struct fair_share_holder){0};
    fair_share_set(share, holder, account, 1, 0);
}

/* Evicts entries for a holder that lacks [missing] of the [wanted] ones. Returns false if no other
 * holder has to give way. */
static bool make_room(struct fair_share *share,
                      const struct fair_share_demand *demand,
                      int32_t wanted,
                      int32_t missing)
{
    int64_t owed = owed_to(share, demand->account);
    if (owed > 0) {
        demand->evict(demand->ctx, fair_share_victim(share), (int32_t)min(owed, missing));
        return true;
    }

    /* A group of the same account gives way only to a smaller one. Among equal groups, it is better
     * that one lacks all its entries than that each lacks some. */
    const struct fair_share_account *own = find_account(share, demand->account);
    if (own == NULL || first_holder(own)->used <= wanted) {
        return false;
    }
    struct fair_share_holder *largest = first_holder(own);
    demand->evict(demand->ctx, largest, min(largest->used - wanted, missing));
    return true;
}

int32_t fair_share_grow(struct fair_share *share,
                        struct fair_share_holder *holder,
                        struct fair_share_demand demand)
{
    int32_t before = holder->used;
    int32_t wanted = before + demand.count;
    for (;;) {
        int64_t room = max(demand.limit - share->used, 0);
        int32_t used = (int32_t)min(holder->used + room, wanted);
        fair_share_set(share, holder, demand.account, used, (uint64_t)used);
        if (used == wanted) {
            return demand.count;
        }
        if (!make_room(share, &demand, wanted, wanted - used)) {
            return used - before;
        }
    }
}

void fair_share_shrink(struct fair_share *share, struct fair_share_holder *holder, int32_t count)
{
    ensure(count > 0 && count <= holder->used);
    int32_t used = holder->used - count;
    fair_share_set(share, holder, holder->account->id, used, (uint64_t)used);
}
