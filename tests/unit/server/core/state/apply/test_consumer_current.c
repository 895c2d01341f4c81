/* Record consumer_current: exclusive ownership of partitions (guarantee 3) and R15 (owner
 * epochs). */
#include <criterion/criterion.h>

#include "rpc/kafka/errors.h"
#include "server/core/limits.h"
#include "server/core/state/snapshot/snapshot.h"
#include "tests/unit/rpc/leaks.h"
#include "tests/unit/server/core/state/apply/consumers.h"

static struct state_fixture t;
static uint64_t topic;
static uint64_t g;
static uint64_t a;
static uint64_t b;
static const struct part NOTHING = {0};

static void begin(void)
{
    state_fixture_init(&t);
    topic = state_fixture_topic(&t, "t", 10);
    g = consumers_group(&t, "g");
    a = consumers_join(&t, g, "a");
    b = consumers_join(&t, g, "b");
    consumers_target(&t, g, a, (struct part){topic, 0, 5}); /* epoch 3 */
}

static void end(void)
{
    consumers_check_snapshot(&t);
    state_fixture_close(&t);
    leaks_abort();
}

TestSuite(consumer_current, .init = begin, .fini = end);

static struct part part(int32_t first, int32_t count)
{
    return (struct part){topic, first, count};
}

static const struct assigned_range *held(int32_t partition)
{
    return consumer_assigned_range(state_fixture_facts(&t, g), topic, partition);
}

/* Raises the assignment epoch without changing the target. */
static int32_t next_epoch(void)
{
    struct record_consumer_patterns record = {
        .group = g,
        .seen_epoch = state_fixture_facts(&t, g)->generation,
        .epoch = state_fixture_facts(&t, g)->generation + 1,
    };
    state_fixture_put(&t, RECORD_CONSUMER_PATTERNS, &record);
    consumers_close(&t, g, record.epoch);
    return record.epoch;
}

Test(consumer_current, keeps_one_topic_and_revokes_a_later_one)
{
    struct part later = {state_fixture_topic(&t, "u", 1), 0, 1};
    cr_assert_eq(consumers_step(&t, g, a, 3, later, NOTHING).error, 0);
    cr_assert_eq(consumers_step(&t, g, a, 3, part(0, 5), later).error, 0);
}

/* The member owns and revokes every other partition. */
static int16_t interleave(uint64_t first_owned, uint64_t first_revoked)
{
    struct record_range owned[3];
    struct record_range revoking[3];
    for (uint64_t i = 0; i < 3; i++) {
        owned[i] = (struct record_range){topic, first_owned + 2 * i, 1};
        revoking[i] = (struct record_range){topic, first_revoked + 2 * i, 1};
    }
    struct record_consumer_current record = {.group = g,
                                             .member = a,
                                             .epoch = 3,
                                             .state = CONSUMER_UNREVOKED,
                                             .owned = owned,
                                             .owned_count = 3,
                                             .revoking = revoking,
                                             .revoking_count = 3};
    return state_fixture_put(&t, RECORD_CONSUMER_CURRENT, &record).error;
}

Test(consumer_current, what_is_owned_and_revoked_may_touch_but_not_overlap)
{
    cr_assert_eq(interleave(0, 4), KAFKA_INVALID_REQUEST);
    cr_assert_eq(interleave(4, 0), KAFKA_INVALID_REQUEST);
    cr_assert_eq(interleave(0, 1), 0);
    cr_assert_eq(interleave(1, 0), 0);
}

Test(consumer_current, a_share_moves_by_one_and_the_rest_keeps_its_number)
{
    consumers_step(&t, g, a, 3, part(0, 3), NOTHING);
    uint64_t first = t.index;
    for (int i = 0; i < 2; i++) {
        cr_assert_eq(consumers_step(&t, g, a, 3, part(1, 3), part(0, 1)).error, 0);
        cr_assert_eq(consumers_owner(&t, g, topic, 3), a);
        cr_assert_eq(held(0)->owner_epoch, first, "however long it is revoked");
    }
}

/* R15: adjacent partitions share an owner epoch only if they were assigned together. */
Test(consumer_current, neighbours_keep_their_own_numbers)
{
    enum { PARTITIONS = 70 };
    uint64_t positions[PARTITIONS];
    topic = state_fixture_topic(&t, "many", PARTITIONS);
    for (int32_t i = 0; i < PARTITIONS; i++) {
        consumers_step(&t, g, a, 3, part(0, i + 1), NOTHING);
        positions[i] = t.index;
    }
    for (int32_t i = 0; i < PARTITIONS; i++) {
        cr_assert_eq(held(i)->owner_epoch, positions[i]);
    }
}

/* Ranges are part of the snapshot and the hash, so every release must merge them identically. */
Test(consumer_current, regained_and_new_partitions_become_one_range)
{
    consumers_step(&t, g, a, 3, part(0, 2), part(2, 1));
    consumers_step(&t, g, a, 3, part(0, 5), NOTHING);
    cr_assert(held(2)->first == 2 && held(2)->count == 3);
}

Test(consumer_current, gives_partitions_that_are_free)
{
    uint64_t version = state_fixture_facts(&t, g)->version;
    struct apply_result apply_result = consumers_step(&t, g, a, 3, part(0, 5), NOTHING);
    cr_assert_eq(apply_result.error, 0);
    cr_assert_eq(apply_result.id, a);
    cr_assert_eq(consumers_owner(&t, g, topic, 4), a);
    cr_assert_eq(consumers_owner(&t, g, topic, 5), 0);
    cr_assert_eq(consumers_owner(&t, g, 9999, 0), 0);
    cr_assert_eq(held(0)->epoch, 3);
    cr_assert_eq(held(0)->owner_epoch, t.index);
    cr_assert_null(held(5));
    cr_assert_eq(state_fixture_facts(&t, g)->version, version);
    cr_assert_eq(state_fixture_facts(&t, g)->consumer->reconciled_count, 1);
}

/* Without the check in apply_consumer_current.c, two members would own partition 2. */
Test(consumer_current, never_gives_what_another_member_holds)
{
    consumers_step(&t, g, a, 3, part(2, 3), NOTHING);
    uint64_t hash = state_fixture_facts(&t, g)->hash;
    int16_t rejected = KAFKA_REBALANCE_IN_PROGRESS;
    cr_assert_eq(consumers_step(&t, g, b, 3, part(0, 3), NOTHING).error, rejected);
    cr_assert_eq(consumers_step(&t, g, b, 3, part(4, 3), NOTHING).error, rejected);
    cr_assert_eq(consumers_step(&t, g, b, 3, NOTHING, part(3, 1)).error, rejected);
    cr_assert_eq(state_fixture_facts(&t, g)->hash, hash, "no effect");
    consumers_step(&t, g, a, 3, part(3, 2), part(2, 1));
    cr_assert_eq(consumers_step(&t, g, b, 3, part(2, 1), NOTHING).error, rejected,
                 "nor what it is revoking");
    consumers_step(&t, g, a, 3, part(3, 2), NOTHING);
    cr_assert_eq(consumers_step(&t, g, b, 3, part(0, 3), NOTHING).error, 0);
    cr_assert_eq(consumers_owner(&t, g, topic, 2), b);
}

Test(consumer_current, keeps_the_numbers_of_what_was_held)
{
    consumers_step(&t, g, a, 3, part(1, 2), NOTHING);
    uint64_t first = t.index;
    int32_t epoch = next_epoch();
    consumers_step(&t, g, a, epoch, part(0, 5), NOTHING);
    cr_assert_eq(held(1)->owner_epoch, first);
    cr_assert_eq(held(2)->epoch, 3);
    cr_assert_eq(held(0)->owner_epoch, t.index);
    cr_assert_eq(held(3)->epoch, epoch);
    consumers_step(&t, g, a, epoch, part(0, 2), part(2, 3));
    cr_assert_eq(held(2)->owner_epoch, first, "also while it is revoked");
    cr_assert_eq(held(2)->epoch, 3);
    consumers_step(&t, g, a, epoch, part(0, 3), part(3, 2));
    cr_assert_eq(held(2)->owner_epoch, t.index, "given up and taken back");
    cr_assert_eq(held(2)->epoch, epoch);
    cr_assert_eq(held(1)->owner_epoch, first);
    cr_assert_eq(held(4)->epoch, epoch);
}

/* R15: each owner gets a distinct owner epoch, even within one log entry. */
Test(consumer_current, owner_epochs_rise_with_each_owner)
{
    struct record_range range = {topic, 0, 1};
    struct record_consumer_current has = {
        .group = g, .member = a, .epoch = 3, .owned = &range, .owned_count = 1};
    struct record_consumer_current has_not = {.group = g, .member = a, .epoch = 3};
    struct record_consumer_current next = has;
    next.member = b;
    record_append(&t.records, RECORD_CONSUMER_CURRENT, &has);
    record_append(&t.records, RECORD_CONSUMER_CURRENT, &has_not);
    record_append(&t.records, RECORD_CONSUMER_CURRENT, &next);
    state_fixture_apply(&t);
    cr_assert_eq(t.apply_results[2].error, 0);
    cr_assert_eq(held(0)->owner_epoch, t.index + 1);
    consumers_check_snapshot(&t);
    consumers_step(&t, g, b, 3, part(0, 2), NOTHING);
    cr_assert_eq(held(0)->owner_epoch, t.index);
    cr_assert_eq(held(1)->owner_epoch, t.index + 1, "above all that were given out");
    consumers_step(&t, g, b, 3, part(0, 3), NOTHING);
    consumers_step(&t, g, b, 3, part(0, 4), NOTHING);
    cr_assert_eq(held(3)->owner_epoch, t.index + 1);
}

Test(consumer_current, epochs_never_go_back)
{
    consumers_step(&t, g, a, 3, part(0, 1), NOTHING);
    int16_t rejected = KAFKA_ILLEGAL_GENERATION;
    cr_assert_eq(consumers_step(&t, g, a, 2, part(0, 1), NOTHING).error, rejected);
    cr_assert_eq(consumers_step(&t, g, a, 4, part(0, 1), NOTHING).error, rejected,
                 "nor beyond the target's");
    cr_assert_eq(consumers_step(&t, g, b, 0, NOTHING, NOTHING).error, rejected);
    cr_assert_eq(consumers_step(&t, g, b, 1, NOTHING, NOTHING).error, 0);
    cr_assert_eq(consumers_step(&t, g, b, 3, NOTHING, NOTHING).error, 0);
    cr_assert_eq(consumers_member(&t, g, b)->previous_epoch, 1);
}

Test(consumer_current, checks_what_is_named)
{
    struct record_range ranges[2] = {{topic, 0, 2}, {topic, 1, 2}};
    struct record_consumer_current record = {
        .group = g, .member = a, .epoch = 3, .owned = ranges, .owned_count = 2};
    int16_t invalid = KAFKA_INVALID_REQUEST;
    cr_assert_eq(state_fixture_put(&t, RECORD_CONSUMER_CURRENT, &record).error, invalid,
                 "not in order");
    record.owned_count = 1;
    record.revoking = &ranges[1];
    record.revoking_count = 1;
    cr_assert_eq(state_fixture_put(&t, RECORD_CONSUMER_CURRENT, &record).error, invalid, "overlap");
    record.revoking_count = 0;
    record.state = CONSUMER_STATES;
    cr_assert_eq(state_fixture_put(&t, RECORD_CONSUMER_CURRENT, &record).error, invalid);
    record.state = -1;
    cr_assert_eq(state_fixture_put(&t, RECORD_CONSUMER_CURRENT, &record).error, invalid);
    record.state = CONSUMER_STABLE;
    record.previous_epoch = -1;
    cr_assert_eq(state_fixture_put(&t, RECORD_CONSUMER_CURRENT, &record).error, invalid);
    record.previous_epoch = 0;
    record.member = 9999;
    cr_assert_eq(state_fixture_put(&t, RECORD_CONSUMER_CURRENT, &record).error,
                 KAFKA_UNKNOWN_MEMBER_ID);
    record.member = 0;
    cr_assert_eq(state_fixture_put(&t, RECORD_CONSUMER_CURRENT, &record).error,
                 KAFKA_UNKNOWN_MEMBER_ID);
    int16_t unknown = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    cr_assert_eq(consumers_step(&t, g, a, 3, part(8, 3), NOTHING).error, unknown);
    cr_assert_eq(consumers_step(&t, g, a, 3, (struct part){9999, 0, 1}, NOTHING).error, unknown);
    cr_assert_eq(consumers_step(&t, g, a, 3, part(LIMIT_PARTITIONS, 1), NOTHING).error, invalid);
    cr_assert_eq(consumers_step(&t, g, a, 3, part(8, 2), NOTHING).error, 0);
}

Test(consumer_current, what_is_held_of_a_deleted_topic_may_be_kept)
{
    consumers_step(&t, g, a, 3, part(0, 3), NOTHING);
    struct record_topic_deleted deleted = {topic};
    state_fixture_put(&t, RECORD_TOPIC_DELETED, &deleted);
    cr_assert_eq(consumers_step(&t, g, a, 3, part(0, 4), NOTHING).error,
                 KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    cr_assert_eq(consumers_step(&t, g, a, 3, part(0, 1), part(1, 2)).error, 0);
    cr_assert_eq(consumers_step(&t, g, a, 3, NOTHING, NOTHING).error, 0);
    cr_assert_eq(consumers_owner(&t, g, topic, 0), 0);
}

Test(consumer_current, a_group_is_settled_when_all_are)
{
    consumers_step(&t, g, a, 3, part(0, 3), NOTHING);
    cr_assert_eq(consumer_phase(state_fixture_facts(&t, g)), CONSUMER_RECONCILING);
    consumers_step(&t, g, b, 3, NOTHING, NOTHING);
    cr_assert_eq(consumer_phase(state_fixture_facts(&t, g)), CONSUMER_RECONCILED);
    consumers_step(&t, g, a, 3, part(0, 2), part(2, 1));
    cr_assert_eq(consumer_phase(state_fixture_facts(&t, g)), CONSUMER_RECONCILING);
    struct record_range range = {topic, 0, 2};
    struct record_consumer_current away = {
        .group = g, .member = a, .epoch = 3, .is_away = true, .owned = &range, .owned_count = 1};
    state_fixture_put(&t, RECORD_CONSUMER_CURRENT, &away);
    cr_assert(consumers_member(&t, g, a)->is_away);
    cr_assert_eq(consumers_owner(&t, g, topic, 1), a, "it keeps what it owns");
    cr_assert_eq(consumer_phase(state_fixture_facts(&t, g)), CONSUMER_RECONCILING);
    next_epoch();
    cr_assert_eq(state_fixture_facts(&t, g)->consumer->reconciled_count, 0);
}

/* A damaged snapshot must not bring in a second owner either. */
Test(consumer_current, a_snapshot_with_two_owners_is_invalid)
{
    consumers_step(&t, g, a, 3, part(0, 3), NOTHING);
    consumers_step(&t, g, b, 3, part(4, 2), NOTHING);
    struct buf bytes = state_fixture_snapshot(&t);
    uint8_t range[] = {(uint8_t)topic, 4, 2, 3};
    uint8_t *at = memmem(bytes.data, bytes.len, range, sizeof range);
    cr_assert_not_null(at);
    struct state *state = state_new();
    cr_assert_eq(snapshot_read(state, buf_span(&bytes)), SNAPSHOT_OK);
    state_free(state);
    at[1] = 3;
    state = state_new();
    cr_assert_eq(snapshot_read(state, buf_span(&bytes)), SNAPSHOT_CORRUPT, "another, but sound");
    state_check(state);
    state_free(state);
    at[1] = 2;
    state = state_new();
    cr_assert_eq(snapshot_read(state, buf_span(&bytes)), SNAPSHOT_INVALID);
    state_free(state);
    buf_close(&bytes);
}

/* ---- Commits (KIP-1251) ---- */

static int16_t commit(uint64_t member, int32_t epoch, int32_t partition)
{
    return state_fixture_commit(&t, g, member, epoch, topic, partition, 7, "").error;
}

Test(consumer_current, commits_are_judged_by_the_member_epoch)
{
    consumers_step(&t, g, a, 3, part(0, 2), NOTHING);
    cr_assert_eq(commit(a, 3, 0), 0);
    cr_assert_eq(commit(a, 4, 0), KAFKA_STALE_MEMBER_EPOCH);
    cr_assert_eq(commit(a, 2, 0), KAFKA_STALE_MEMBER_EPOCH, "it got it at 3");
    cr_assert_eq(commit(9999, 3, 0), KAFKA_UNKNOWN_MEMBER_ID);
    cr_assert_eq(commit(0, -1, 0), KAFKA_UNKNOWN_MEMBER_ID, "while it has members");
    int32_t epoch = next_epoch();
    consumers_step(&t, g, a, epoch, part(1, 3), part(0, 1));
    cr_assert_eq(commit(a, 3, 1), 0, "held since then");
    cr_assert_eq(commit(a, 3, 0), 0, "also what it is revoking");
    cr_assert_eq(commit(a, 3, 2), KAFKA_STALE_MEMBER_EPOCH);
    cr_assert_eq(commit(a, epoch, 2), 0);
    consumers_step(&t, g, a, epoch, part(1, 3), NOTHING);
    cr_assert_eq(commit(a, 3, 0), KAFKA_STALE_MEMBER_EPOCH, "released");
    cr_assert_eq(commit(a, epoch, 0), 0, "nobody's, under the present epoch");
    consumers_step(&t, g, b, epoch, part(0, 1), NOTHING);
    struct record_topic_offsets lower = {topic, &(struct record_offset){.offset = 1}, 1};
    struct record_offsets record = {g, a, epoch, -1, &lower, 1, .rewind_policy = REWIND_REJECT};
    struct apply_result apply_result = state_fixture_put(&t, RECORD_OFFSETS, &record);
    cr_assert(apply_result.error == 0 && apply_result.ignored == 1,
              "another member's, so no rewind");
    cr_assert_eq(state_fixture_offset(&t, g, topic, 0)->offset, 7);
    cr_assert_eq(commit(b, epoch, 0), 0);
}

/* The member commits 3 to partition 0, and [offset] to partition 1. */
static struct apply_result commit_pair(enum rewind_policy policy, int64_t offset)
{
    struct record_offset rows[2] = {{.partition = 0, .offset = 3},
                                    {.partition = 1, .offset = offset}};
    struct record_topic_offsets offsets = {topic, rows, 2};
    struct record_offsets record = {g, a, 3, -1, &offsets, 1, .rewind_policy = (int8_t)policy};
    return state_fixture_put(&t, RECORD_OFFSETS, &record);
}

Test(consumer_current, a_rejected_rewind_stores_nothing)
{
    consumers_step(&t, g, a, 3, part(0, 2), NOTHING);
    state_fixture_commit(&t, g, a, 3, topic, 1, 5, "");
    cr_assert_eq(commit_pair(REWIND_REJECT, 4).error, KAFKA_POLICY_VIOLATION);
    cr_assert_null(state_fixture_offset(&t, g, topic, 0));
    cr_assert_eq(commit_pair(REWIND_REJECT, 5).error, 0, "a repetition is no rewind");
    cr_assert_eq(commit_pair(REWIND_REJECT, 6).error, 0);
}

Test(consumer_current, an_ignored_rewind_leaves_the_rest_of_the_commit)
{
    consumers_step(&t, g, a, 3, part(0, 2), NOTHING);
    state_fixture_commit(&t, g, a, 3, topic, 1, 5, "");
    struct apply_result result = commit_pair(REWIND_IGNORE, 4);
    cr_assert(result.error == 0 && result.ignored == 1);
    cr_assert_eq(state_fixture_offset(&t, g, topic, 0)->offset, 3);
    cr_assert_eq(state_fixture_offset(&t, g, topic, 1)->offset, 5);
    cr_assert_eq(commit_pair(REWIND_IGNORE, 5).ignored, 0, "a repetition is no rewind");
    cr_assert_eq(commit_pair(REWIND_ALLOW, 4).ignored, 0);
    cr_assert_eq(state_fixture_offset(&t, g, topic, 1)->offset, 4);
}

Test(consumer_current, one_bad_partition_rejects_the_commit)
{
    uint64_t gone = state_fixture_topic(&t, "gone", 1);
    consumers_step(&t, g, a, 3, part(0, 2), NOTHING);
    int32_t epoch = next_epoch();
    consumers_step(&t, g, a, epoch, part(0, 3), NOTHING);
    struct record_offset rows[2] = {{.partition = 0, .offset = 5}, {.partition = 2, .offset = 5}};
    struct record_topic_offsets topics[2] = {{topic, rows, 2}, {gone, rows, 1}};
    struct record_offsets record = {
        .group = g, .member = a, .generation = 3, .topics = topics, .topics_count = 1};
    cr_assert_eq(state_fixture_put(&t, RECORD_OFFSETS, &record).error, KAFKA_STALE_MEMBER_EPOCH);
    cr_assert_null(state_fixture_offset(&t, g, topic, 0));
    rows[1].partition = UINT64_C(1) << 40;
    cr_assert_eq(state_fixture_put(&t, RECORD_OFFSETS, &record).error, KAFKA_STALE_MEMBER_EPOCH);
    topics[0].offsets_count = 1;
    record.topics_count = 2;
    cr_assert_eq(state_fixture_put(&t, RECORD_OFFSETS, &record).error, KAFKA_STALE_MEMBER_EPOCH);
    cr_assert_null(state_fixture_offset(&t, g, topic, 0), "nor is the topic before it stored");
    state_fixture_put(&t, RECORD_TOPIC_DELETED, &(struct record_topic_deleted){gone});
    cr_assert_eq(state_fixture_put(&t, RECORD_OFFSETS, &record).error, 0,
                 "one that is gone has no say");
    cr_assert_not_null(state_fixture_offset(&t, g, topic, 0));
}

Test(consumer_current, an_empty_group_accepts_only_commits_without_a_member)
{
    consumers_leave(&t, g, a);
    consumers_leave(&t, g, b);
    cr_assert_eq(commit(0, -1, 0), 0);
    cr_assert_eq(commit(a, 3, 0), KAFKA_UNKNOWN_MEMBER_ID);
}

Test(consumer_current, a_classic_member_learns_of_its_generation)
{
    struct record_consumer_member record = consumers_member_record(g, 4, "c");
    record.is_classic = true;
    uint64_t c = state_fixture_put(&t, RECORD_CONSUMER_MEMBER, &record).id;
    consumers_close(&t, g, 4);
    consumers_step(&t, g, c, 4, part(7, 1), NOTHING);
    cr_assert_eq(commit(c, 3, 7), KAFKA_ILLEGAL_GENERATION);
    cr_assert_eq(commit(c, 4, 7), 0);
    cr_assert_eq(state_fixture_facts(&t, g)->consumer->classic_count, 1);
}

Test(consumer_current, a_step_leaves_a_frozen_state_as_it_is)
{
    consumers_step(&t, g, a, 3, part(0, 2), part(4, 1));
    struct buf before = state_fixture_snapshot(&t);
    struct buf after = BUF_EMPTY;
    void *frozen = state_freeze(t.state);
    cr_assert_eq(consumers_step(&t, g, a, 3, part(6, 1), NOTHING).error, 0);
    state_encode(frozen, &after);
    state_release(t.state, frozen);
    cr_assert(span_equal(buf_span(&before), buf_span(&after)));
    buf_close(&before);
    buf_close(&after);
}
