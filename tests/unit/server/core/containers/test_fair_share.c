/* The division of a full table among accounts. */
#include <criterion/criterion.h>

#include "rpc/base/minmax.h"
#include "server/core/containers/fair_share.h"
#include "server/core/containers/hash.h"

enum { LIMIT = 100, ANN = 2, BOB = 4 };

static struct fair_share share;
static struct fair_share_holder holders[3 * LIMIT];
static int evictions;

static void close_share(void)
{
    fair_share_close(&share);
}

TestSuite(fair_share, .fini = close_share);

static void evict(void *ctx, struct fair_share_holder *holder, int32_t count)
{
    evictions++;
    fair_share_shrink(ctx, holder, min(count, holder->used));
}

/* Asks for [total] entries in all, and returns how many the holder has then. */
static int32_t want(int holder, uint64_t account, int32_t total)
{
    struct fair_share_demand demand = {account, total - holders[holder].used, LIMIT, evict, &share};
    fair_share_grow(&share, &holders[holder], demand);
    cr_assert_leq(share.used, LIMIT);
    return holders[holder].used;
}

Test(fair_share, many_groups_get_no_more_than_one)
{
    for (int i = 0; i < LIMIT; i++) {
        cr_assert_eq(want(i, ANN, 1), 1);
    }
    cr_assert_eq(want(LIMIT, ANN, 1), 0);
    cr_assert_eq(want(LIMIT, BOB, LIMIT), LIMIT / 2);
    cr_assert_eq(want(LIMIT + 1, ANN, 1), 0);
}

Test(fair_share, a_group_gives_way_to_a_smaller_one_of_its_account)
{
    cr_assert_eq(want(0, ANN, LIMIT), LIMIT);
    cr_assert_eq(want(1, ANN, LIMIT), 0);
    cr_assert_eq(want(2, ANN, 10), 10);
    cr_assert_eq(want(0, ANN, LIMIT), LIMIT - 10);
}

Test(fair_share, repeated_demands_stop_evicting)
{
    for (uint64_t seed = 0; seed < 200; seed++) {
        for (int round = 0; round < 20; round++) {
            evictions = 0;
            for (int i = 0; i < 10; i++) {
                uint64_t random = hash_of_id(10 * seed + (uint64_t)i);
                want(i, random % 3, (int32_t)(random / 3 % 70));
            }
        }
        cr_assert_eq(evictions, 0);
        for (int i = 0; i < 10; i++) {
            fair_share_remove(&share, &holders[i]);
        }
    }
}

Test(fair_share, the_victim_has_the_highest_order_in_the_largest_account)
{
    fair_share_set(&share, &holders[0], ANN, 2, 1);
    fair_share_set(&share, &holders[1], ANN, 1, 2);
    fair_share_set(&share, &holders[2], BOB, 2, 3);
    cr_assert_eq(fair_share_victim(&share), &holders[1]);
    fair_share_remove(&share, &holders[1]);
    cr_assert_eq(fair_share_victim(&share), &holders[2]); /* a tie */
}

/* Adds requests until one is rejected, and returns their number. */
static int64_t flood(uint64_t account)
{
    int64_t before = share.used;
    while (fair_share_admits(&share, account, LIMIT)) {
        fair_share_add_request(&share, &holders[share.used], account);
    }
    return share.used - before;
}

Test(fair_share, smaller_accounts_are_admitted_up_to_twice_the_limit)
{
    cr_assert_eq(flood(ANN), LIMIT);
    cr_assert_eq(flood(BOB), LIMIT - 1);
    cr_assert_eq(flood(BOB + 2), 1);
}
