/* A split among ten shards: A works alone, B and C join, one of A's shards splits, and C
 * stops. Each step moves only what balance requires. */
#include <criterion/criterion.h>

#include "tests/unit/server/core/assignor/instance.h"

enum { A, B, C, MEMBERS, SHARDS = 10, CHILDREN = 2 };

static void expect(struct instance *instance, int32_t a, int32_t b, int32_t c, int32_t moves)
{
    instance_solve(instance, ASSIGNOR_UNIFORM);
    cr_assert_eq(instance->loads[A], a);
    cr_assert_eq(instance->loads[B], b);
    cr_assert_eq(instance->loads[C], c);
    cr_assert_eq(instance_moves(instance), moves, "%d moves", instance_moves(instance));
    instance_keep(instance);
}

Test(guide, ten_shards)
{
    struct instance instance;
    instance_init(&instance, MEMBERS, 1, (int32_t[]){SHARDS + CHILDREN});
    for (int32_t child = SHARDS; child < SHARDS + CHILDREN; child++) {
        instance.withheld[child] = true; /* not there yet */
    }
    instance.subscribed[A] = true;
    expect(&instance, 10, 0, 0, 0);

    instance.subscribed[B] = true;
    instance.subscribed[C] = true;
    expect(&instance, 4, 3, 3, 6);

    int32_t parent = 0;
    while (instance.owner[parent] != A) {
        parent++;
    }
    /* the parent is sealed, consumed and released, so its children are handed out */
    instance.withheld[parent] = true;
    instance.withheld[SHARDS] = false;
    instance.withheld[SHARDS + 1] = false;
    expect(&instance, 4, 4, 3, 0);

    instance.subscribed[C] = false;
    expect(&instance, 6, 5, 0, 0);

    instance_close(&instance);
}

/* Until the parent is consumed it stays with A, and nobody gets its children. */
Test(guide, children_wait_for_their_parent)
{
    struct instance instance;
    instance_init(&instance, MEMBERS, 1, (int32_t[]){SHARDS + CHILDREN});
    instance.withheld[SHARDS] = true;
    instance.withheld[SHARDS + 1] = true;
    instance_subscribe_all(&instance);
    expect(&instance, 4, 3, 3, 0);
    expect(&instance, 4, 3, 3, 0);
    cr_assert_eq(instance.new_owner[SHARDS], NOBODY);
    instance_close(&instance);
}
