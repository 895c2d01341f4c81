#include <criterion/criterion.h>

#include "server/core/limits.h"
#include "server/core/state/consumer/consumer_owners.h"
#include "server/core/state/ranges/ranges.h"

static bool ordered(const struct range *ranges, int32_t count)
{
    struct assigned_range held[8];
    for (int32_t i = 0; i < count; i++) {
        held[i] = (struct assigned_range){ranges[i].topic, ranges[i].first, ranges[i].count, 1, 1};
    }
    bool is_ordered = ranges_are_ordered(ranges, count);
    cr_assert_eq(assigned_ranges_are_ordered((struct assigned_ranges){.at = held, .count = count}),
                 is_ordered);
    return is_ordered;
}

Test(ranges, are_in_order)
{
    struct range fine[] = {{1, 0, 2}, {1, 2, 1}, {1, 9, 3}, {2, 0, 1}};
    cr_assert(ordered(fine, 4));
    cr_assert(ordered(NULL, 0));
    cr_assert_not(ordered((struct range[]){{1, 0, 2}, {1, 1, 2}}, 2), "overlap");
    cr_assert_not(ordered((struct range[]){{2, 0, 2}, {1, 5, 2}}, 2), "topics descend");
    cr_assert_not(ordered((struct range[]){{1, 5, 2}, {1, 0, 2}}, 2));
    cr_assert_not(ordered((struct range[]){{1, 0, 0}}, 1));
    cr_assert_not(ordered((struct range[]){{0, 0, 1}}, 1));
    cr_assert_not(ordered((struct range[]){{1, -1, 1}}, 1));
    cr_assert(ordered((struct range[]){{1, 0, LIMIT_PARTITIONS}}, 1));
    cr_assert_not(ordered((struct range[]){{1, 1, LIMIT_PARTITIONS}}, 1));
    cr_assert_not(ordered((struct range[]){{1, INT32_MAX, INT32_MAX}}, 1));
}

Test(ranges, are_found)
{
    struct range ranges[] = {{1, 3, 2}, {1, 7, 1}, {4, 0, 5}};
    struct assigned_range held[] = {{1, 3, 2, 1, 1}, {1, 7, 1, 1, 1}, {4, 0, 5, 1, 1}};
    struct assigned_ranges list = {.at = held, .count = 3};
    for (uint64_t topic = 0; topic < 6; topic++) {
        for (int32_t p = -1; p < 10; p++) {
            int expected = -1;
            for (int i = 0; i < 3; i++) {
                if (ranges[i].topic == topic && p >= ranges[i].first &&
                    p < ranges[i].first + ranges[i].count) {
                    expected = i;
                }
            }
            cr_assert_eq(ranges_find(ranges, 3, topic, p), expected < 0 ? NULL : &ranges[expected]);
            cr_assert_eq(assigned_ranges_find(list, topic, p),
                         expected < 0 ? NULL : &held[expected]);
        }
    }
    cr_assert_null(ranges_find(NULL, 0, 1, 0));
    cr_assert_eq(ranges_partitions(ranges, 3), 8);
    cr_assert_eq(assigned_ranges_partitions(list), 8);
}

Test(ranges, owners_know_who_has_what)
{
    struct consumer_owners *owners = consumer_owners_new();
    for (uint64_t topic = 1; topic <= 20; topic++) {
        consumer_owners_move(owners,
                             &(struct assigned_range){.topic = topic, .first = 0, .count = 3}, 0,
                             topic + 100);
        consumer_owners_move(
            owners, &(struct assigned_range){.topic = topic, .first = 5, .count = 2}, 0, 7);
    }
    cr_assert_eq(consumer_owners_count(owners), 100);
    for (uint64_t topic = 1; topic <= 20; topic += 2) {
        consumer_owners_move(owners,
                             &(struct assigned_range){.topic = topic, .first = 0, .count = 3},
                             topic + 100, 0);
        consumer_owners_move(
            owners, &(struct assigned_range){.topic = topic, .first = 5, .count = 2}, 7, 0);
    }
    cr_assert_eq(consumer_owners_count(owners), 50);
    for (uint64_t topic = 1; topic <= 20; topic++) {
        bool is_there = topic % 2 == 0;
        cr_assert_eq(consumer_owners_find(owners, topic, 2), is_there ? topic + 100 : 0);
        cr_assert_eq(consumer_owners_find(owners, topic, 3), 0);
        cr_assert_eq(consumer_owners_find(owners, topic, 6), is_there ? 7 : 0);
        cr_assert_eq(consumer_owners_find(owners, topic, 7000), 0);
        cr_assert_eq(consumer_owners_find(owners, topic, -1), 0);
    }
    consumer_owners_free(owners);
    consumer_owners_free(NULL);
    cr_assert_eq(consumer_owners_find(NULL, 1, 1), 0);
}

/* Uses enough ranges to split and merge leaves. */
Test(ranges, owners_agree_with_a_plain_array)
{
    enum { PER_TOPIC = 7, SLOTS = 90 * PER_TOPIC };
    static uint64_t members[SLOTS];
    struct consumer_owners *owners = consumer_owners_new();
    struct consumer_owners_cursor place = {0};
    uint32_t chance = 1;
    for (int step = 0; step < 30000; step++) {
        chance = chance * 1664525 + 1013904223;
        int slot = step / SLOTS % 5 == 0 ? step % SLOTS : (int)(chance >> 8) % SLOTS;
        bool is_filling = step / 3000 % 2 == 0;
        uint64_t to = is_filling == (chance >> 28 != 0) ? 1 + (uint64_t)step : 0;
        struct assigned_range range = {
            .topic = 1 + (uint64_t)slot / PER_TOPIC, .first = slot % PER_TOPIC * 3, .count = 2};
        if (members[slot] != to) {
            consumer_owners_move(owners, &range, members[slot], to);
            members[slot] = to;
        }
        for (int i = 0; step % 100 == 0 && i < 3 * SLOTS; i++) {
            int32_t partition = i % (3 * PER_TOPIC);
            struct consumer_owners_interval found =
                consumer_owners_from(owners, 1 + (uint64_t)i / (3 * PER_TOPIC), partition, &place);
            int next = i + 1;
            while (found.member == 0 && next % (3 * PER_TOPIC) != 0 &&
                   (next % 3 == 2 || members[next / 3] == 0)) {
                next++;
            }
            int32_t end = found.member != 0             ? partition / 3 * 3 + 2
                          : next % (3 * PER_TOPIC) == 0 ? INT32_MAX
                                                        : partition + next - i;
            if (found.member != (i % 3 == 2 ? 0 : members[i / 3]) || found.end != end) {
                cr_assert_fail("step %d, partition %d", step, i);
            }
        }
    }
    consumer_owners_free(owners);
}
