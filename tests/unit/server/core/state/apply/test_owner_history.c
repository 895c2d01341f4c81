/* The owner history and its limits. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "server/core/state/group/owner_history.h"
#include "server/core/state/records/feature_level.h"
#include "tests/unit/rpc/leaks.h"
#include "tests/unit/server/core/state/apply/consumers.h"

static constexpr int32_t PARTITIONS = 100'000;

static struct state_fixture t;
static uint64_t topic;

static void begin(void)
{
    state_fixture_init(&t);
    topic = state_fixture_topic(&t, "t", PARTITIONS);
}

static void end(void)
{
    consumers_check_snapshot(&t);
    state_fixture_close(&t);
    leaks_abort();
}

TestSuite(owners, .init = begin, .fini = end);

static void start_recording(void)
{
    struct record_feature_level record = {.level = FEATURE_LEVEL_PLACEMENT};
    cr_assert_eq(state_fixture_put(&t, RECORD_FEATURE_LEVEL, &record).error, 0);
}

struct owner {
    uint64_t group;
    uint64_t member;
};

static struct owner join(uint64_t group, const char *name)
{
    struct owner owner = {group, consumers_join(&t, group, name)};
    cr_assert_eq(consumers_close(&t, group, state_fixture_facts(&t, group)->generation).error, 0);
    return owner;
}

static void own(struct owner owner, int32_t first, int32_t count)
{
    int32_t epoch = state_fixture_facts(&t, owner.group)->generation;
    struct part part = {topic, first, count};
    cr_assert_eq(consumers_step(&t, owner.group, owner.member, epoch, part, (struct part){}).error,
                 0);
}

static int32_t count_changes(struct owner owner)
{
    return owner_history_count(state_fixture_facts(&t, owner.group));
}

static int32_t count_gains(struct owner owner, int32_t partition)
{
    int32_t gains = 0;
    for (int32_t at = 0; at < count_changes(owner); at++) {
        const struct owner_change *change =
            owner_history_at(state_fixture_facts(&t, owner.group), at);
        struct ranges shards = change->shards;
        bool has_shard = ranges_find(shards.at, shards.count, topic, partition) != nullptr;
        gains += has_shard && change->owner_epoch != 0;
    }
    return gains;
}

Test(owners, recording_begins_with_the_feature_level)
{
    struct owner a = join(consumers_group(&t, "g"), "a");
    own(a, 0, 2);
    cr_assert_eq(count_changes(a), 0);
    start_recording();
    own(a, 0, 1);
    cr_assert_eq(count_changes(a), 1);
    const struct owner_change *change = owner_history_at(state_fixture_facts(&t, a.group), 0);
    cr_assert(change->owner_epoch == 0 && change->stamp_ms == t.stamp_ms);
    cr_assert(change->shards.count == 1 && change->shards.at->first == 1);
}

Test(owners, a_restless_shard_neither_grows_the_history_nor_displaces_a_quiet_one)
{
    start_recording();
    uint64_t group = consumers_group(&t, "g");
    struct owner quiet = join(group, "quiet");
    struct owner restless = join(group, "restless");
    own(quiet, 0, 1);
    void *frozen = state_freeze(t.state);
    struct buf before = state_fixture_snapshot(&t);

    for (int32_t owners = 1; owners <= 100; owners++) {
        own(restless, 1, 1);
        own(restless, 1, 0);
        cr_assert_geq(count_gains(restless, 1), owners < 8 ? owners : 8);
        cr_assert_leq(count_changes(restless), 8 * OWNER_HISTORY_OWNERS);
    }
    cr_assert_eq(count_gains(quiet, 0), 1);

    struct buf after = BUF_EMPTY;
    state_encode(frozen, &after);
    cr_assert(span_equal(buf_span(&before), buf_span(&after)), "a frozen view has changed");
    state_release(t.state, frozen);
    buf_close(&before);
    buf_close(&after);
}

/* Each change is charged 400 KB, and so the limit holds 167 of them. */
static struct owner fill_group(int number)
{
    char name[16];
    snprintf(name, sizeof name, "g%d", number);
    struct owner owner = join(consumers_group(&t, name), "a");
    for (int i = 0; i < OWNER_HISTORY_OWNERS; i++) {
        own(owner, 0, PARTITIONS);
        own(owner, 0, 0);
    }
    return owner;
}

Test(owners, the_largest_account_loses_its_oldest_changes)
{
    start_recording();
    uint64_t claimed = consumers_group(&t, "claimed");
    state_fixture_put(&t, RECORD_GROUP_CLAIMED,
                      &(struct record_group_claimed){.group = claimed, .account = 2});
    struct owner small = join(claimed, "a");
    own(small, 0, 1);

    struct owner large[12];
    int32_t changes = 0;
    for (int i = 0; i < 12; i++) {
        large[i] = fill_group(i);
    }
    for (int i = 0; i < 12; i++) {
        changes += count_changes(large[i]);
    }
    cr_assert_eq(changes, 167);
    cr_assert_eq(count_changes(large[0]), 0);
    cr_assert_eq(count_gains(large[11], 0), OWNER_HISTORY_OWNERS);
    cr_assert_eq(count_changes(small), 1);
}
