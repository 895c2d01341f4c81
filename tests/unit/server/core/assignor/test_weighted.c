/* The weighted assignor. tests/unit/server/core/group/worker/test_balance.c shows it over time. */
#include <criterion/criterion.h>

#include "tests/unit/server/core/assignor/instance.h"

static double highest_level(const struct instance *instance)
{
    double highest = 0;
    for (int32_t m = 0; m < instance->member_count; m++) {
        double load = 0;
        for (int32_t p = 0; p < instance->partition_count; p++) {
            load += instance->new_owner[p] == m ? instance->weights[p] : 0;
        }
        load /= instance->capacities[m];
        highest = load > highest ? load : highest;
    }
    return highest;
}

static void make_random(struct instance *instance, uint64_t *seed)
{
    int32_t sizes[] = {instance_below(seed, 20), instance_below(seed, 5), instance_below(seed, 5)};
    int32_t members = 1 + instance_below(seed, 6);
    bool is_extreme = instance_below(seed, 4) == 0;
    instance_init(instance, members, 3, sizes);
    for (int32_t i = 0; i < 3 * members; i++) {
        instance->subscribed[i] = instance_below(seed, 4) > 0;
        instance->capacities[i / 3] = 1 + instance_below(seed, is_extreme ? ASSIGNOR_CAPACITY : 3);
    }
    for (int32_t p = 0; p < instance->partition_count; p++) {
        instance->weights[p] = 1 + instance_below(seed, is_extreme ? ASSIGNOR_WEIGHT : 20);
        instance->withheld[p] = instance_below(seed, 10) == 0;
        instance->owner[p] = instance_below(seed, members + 1) - 1;
    }
    instance->moves_max = instance_below(seed, 4);
    instance->steps = instance_below(seed, 10) == 0 ? 3 : ASSIGNOR_STEPS;
}

Test(weighted, any_group_converges_and_never_gets_worse)
{
    uint64_t seed = 1;
    for (int i = 0; i < 500; i++) {
        struct instance instance;
        make_random(&instance, &seed);
        instance_solve(&instance, ASSIGNOR_WEIGHTED);
        int ranges = 0;
        do {
            double before = highest_level(&instance);
            bool has_empty = instance_load_min(&instance) == 0;
            instance_keep(&instance);
            instance_solve(&instance, ASSIGNOR_WEIGHTED);
            cr_assert_leq(highest_level(&instance), before);
            cr_assert((has_empty && instance.moves_max == 0) ||
                      instance_moves(&instance) <= instance.moves_max);
            cr_assert_lt(ranges++, 30);
        } while (instance_moves(&instance) > 0);
        instance_close(&instance);
    }
}

Test(weighted, the_order_of_members_does_not_matter)
{
    for (uint64_t i = 1; i <= 100; i++) {
        struct instance twins[2];
        for (int k = 0; k < 2; k++) {
            make_random(&twins[k], &(uint64_t){i});
            for (int32_t m = 0; k == 1 && m < twins[k].member_count; m++) {
                twins[k].position[m] = twins[k].member_count - 1 - m;
            }
            instance_solve(&twins[k], ASSIGNOR_WEIGHTED);
        }
        for (int32_t p = 0; p < twins[0].partition_count; p++) {
            cr_assert_eq(twins[0].new_owner[p], twins[1].new_owner[p]);
        }
        instance_close(&twins[0]);
        instance_close(&twins[1]);
    }
}

Test(weighted, idle_partitions_stay_beside_a_hot_one)
{
    struct instance instance;
    instance_init(&instance, 2, 1, (int32_t[]){20});
    instance_subscribe_all(&instance);
    for (int32_t p = 0; p < 20; p++) {
        instance.owner[p] = p % 2;
    }
    instance.weights[0] = 1000;
    instance.moves_max = 20;
    instance_solve(&instance, ASSIGNOR_WEIGHTED);
    cr_assert_eq(instance_moves(&instance), 0);
    instance_close(&instance);
}

Test(weighted, many_new_members_are_balanced_in_few_steps)
{
    struct instance instance;
    instance_init(&instance, 2000, 1, (int32_t[]){20000});
    instance_subscribe_all(&instance);
    memset(instance.owner, 0, 20000 * sizeof *instance.owner);
    instance_solve(&instance, ASSIGNOR_WEIGHTED);
    cr_assert_eq(instance_load_max(&instance), 10);
    cr_assert_eq(instance.result.assignments[7].range_count, 1);
    cr_assert_lt(instance.result.steps, 2 * 20000);
    instance_close(&instance);
}

/* With a shard of the mean weight, the small member would be the lower one. */
Test(weighted, a_heavy_partition_goes_to_the_member_that_is_lowest_with_it)
{
    struct instance instance;
    instance_init(&instance, 2, 1, (int32_t[]){50});
    instance_subscribe_all(&instance);
    instance.capacities[0] = 4;
    instance.capacities[1] = 1;
    for (int32_t p = 0; p < 50; p++) {
        instance.weights[p] = p == 0 ? 30 : 1;
        instance.owner[p] = p == 0 ? NOBODY : p <= 5;
    }
    instance_solve(&instance, ASSIGNOR_WEIGHTED);
    cr_assert_eq(instance.new_owner[0], 0);
    instance_close(&instance);
}

Test(weighted, partitions_that_any_member_may_take_leave_room_for_the_others)
{
    struct instance instance;
    instance_init(&instance, 2, 2, (int32_t[]){10, 10});
    instance_subscribe_all(&instance);
    instance.subscribed[3] = false; /* only the first member has the second topic */
    for (int32_t i = 0; i < 20; i++) {
        instance.weights[i] = 1;
        instance.capacities[i / 10] = 1;
    }
    instance.moves_max = 1; /* so that no member counts as new */
    instance_solve(&instance, ASSIGNOR_WEIGHTED);
    cr_assert_eq(instance_load_max(&instance), 10);
    instance_close(&instance);
}
