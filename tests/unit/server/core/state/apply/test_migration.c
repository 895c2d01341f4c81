/* Upgrades and downgrades of groups with members, and the consumer protocol encoding they use. */
#include <criterion/criterion.h>

#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "server/core/state/consumer/consumer_protocol.h"
#include "tests/unit/rpc/leaks.h"
#include "tests/unit/server/core/state/apply/consumers.h"

static struct state_fixture t;
static struct arena arena;
static uint64_t red;
static uint64_t blue;
static uint64_t g;

static void begin(void)
{
    state_fixture_init(&t);
    arena_init(&arena, SIZE_MAX);
    red = state_fixture_topic(&t, "red", 6);
    blue = state_fixture_topic(&t, "blue", 6);
    g = state_fixture_group(&t, "g");
}

static void end(void)
{
    consumers_check_snapshot(&t);
    state_fixture_close(&t);
    arena_close(&arena);
    leaks_abort();
}

TestSuite(migration, .init = begin, .fini = end);

/* ---- Bytes ---- */

static struct span taken(struct buf *bytes)
{
    struct span copy = arena_copy(&arena, buf_span(bytes));
    buf_close(bytes);
    return copy;
}

/* A subscription to "red" and "blue", with rack "r". */
static struct span subscription(int16_t version)
{
    struct buf out = BUF_EMPTY;
    struct span topics[2] = {text("red"), text("blue")};
    struct consumer_protocol_subscription committed;
    codec_set_defaults(consumer_protocol_subscription_schema(), &committed);
    committed.topics = topics;
    committed.topics_count = 2;
    committed.rack_id = text("r");
    buf_put_be16(&out, (uint16_t)version);
    codec_encode(consumer_protocol_subscription_schema(), version, &committed, &out);
    return taken(&out);
}

static const char *assignor = "range"; /* of classic_group() */

/* An assignment of partitions of two topics. [partitions] has a -1 behind each topic's
 * partitions. */
static struct span assignment(const char *topic,
                              const int32_t *partitions,
                              const char *other,
                              const int32_t *others,
                              struct span user_data)
{
    struct buf out = BUF_EMPTY;
    struct consumer_protocol_topic_partition named[2] = {{.topic = text(topic)},
                                                         {.topic = text(other)}};
    struct consumer_protocol_assignment committed = {named, 2, user_data};
    named[0].partitions = (int32_t *)(uintptr_t)partitions;
    named[1].partitions = (int32_t *)(uintptr_t)others;
    while (partitions[named[0].partitions_count] >= 0) {
        named[0].partitions_count++;
    }
    while (others[named[1].partitions_count] >= 0) {
        named[1].partitions_count++;
    }
    consumer_protocol_write_assignment(&out, 1, &committed);
    return taken(&out);
}

static const int32_t NONE[] = {-1};

/* ---- A classic group of two members, "a" and "b" ---- */

static void classic_group(struct span a_metadata, struct span b_metadata)
{
    struct record_member_protocol protocols[2] = {{text(assignor), a_metadata},
                                                  {text(assignor), b_metadata}};
    struct record_member members[2] = {
        {.member_id = text("a"), .session_timeout_ms = 7000, .protocols = &protocols[0]},
        {.member_id = text("b"), .instance_id = text("i"), .protocols = &protocols[1]},
    };
    members[0].protocols_count = 1;
    members[1].protocols_count = 1;
    struct record_generation record = {.group = g,
                                       .generation = 3,
                                       .protocol_type = text("consumer"),
                                       .protocol_name = text(assignor),
                                       .leader = text("a"),
                                       .cause = CAUSE_JOIN,
                                       .members = members,
                                       .members_count = 2};
    cr_assert_eq(state_fixture_put(&t, RECORD_GENERATION, &record).error, 0);
}

static uint64_t id_of(const char *member_id)
{
    return state_fixture_member(&t, g, member_id)->id;
}

static void assign(struct span a, struct span b)
{
    struct record_member_assignment list[2] = {{id_of("a"), a}, {id_of("b"), b}};
    struct record_assignment record = {g, 3, list, 2};
    cr_assert_eq(state_fixture_put(&t, RECORD_ASSIGNMENT, &record).error, 0);
}

static struct apply_result begun(int32_t epoch)
{
    struct record_group_upgraded record = {g, epoch};
    return state_fixture_put(&t, RECORD_GROUP_UPGRADED, &record);
}

static struct apply_result ended(int32_t generation, const char *protocol, bool is_changed)
{
    struct record_group_downgraded record = {g, generation, text(protocol), text("b"), is_changed};
    return state_fixture_put(&t, RECORD_GROUP_DOWNGRADED, &record);
}

static void usual_group(void)
{
    classic_group(subscription(3), subscription(1));
    assign(assignment("red", (const int32_t[]){4, 0, 1, -1}, "blue", (const int32_t[]){2, -1},
                      SPAN_NULL),
           assignment("red", (const int32_t[]){2, 3, 5, -1}, "blue", NONE, SPAN_NULL));
}

/* ---- group_upgraded ---- */

Test(migration, members_keep_what_they_had)
{
    usual_group();
    uint64_t a = id_of("a");
    uint64_t b = id_of("b");
    cr_assert_eq(begun(3).error, 0);
    const struct group *group = state_fixture_facts(&t, g);
    cr_assert_eq(group->generation, 3);
    cr_assert_eq(group->consumer->assignment_epoch, 3);
    cr_assert_eq(group->consumer->classic_count, 2);
    cr_assert_eq(consumer_phase(group), CONSUMER_RECONCILED);
    cr_assert_not(group->has_assignment);
    cr_assert_eq(group_ext(group)->leader, 0);
    const struct member *member = state_fixture_member(&t, g, "a");
    cr_assert_eq(member->id, a);
    cr_assert_eq(member->session_timeout_ms, 7000);
    cr_assert_eq(member->protocols->count, 1);
    cr_assert_eq(member->consumer->epoch, 3);
    cr_assert(member->consumer->is_classic);
    cr_assert(span_equal(member->consumer->subscription->rack_id, text("r")));
    cr_assert(span_is_null(state_fixture_member(&t, g, "b")->consumer->subscription->rack_id),
              "v1 has none");
    cr_assert_eq(member->consumer->subscription->topics_count, 2);
    cr_assert(span_equal(member->consumer->subscription->topics[0], text("blue")));
    cr_assert_eq(consumer_owned(member).count, 3, "red 0-1, red 4, blue 2");
    cr_assert_eq(consumer_target_of(member).count, 3);
    cr_assert_eq(consumers_owner(&t, g, red, 4), a);
    cr_assert_eq(consumers_owner(&t, g, red, 5), b);
    cr_assert_eq(consumers_owner(&t, g, blue, 2), a);
    cr_assert_eq(consumers_owner(&t, g, blue, 3), 0);
    cr_assert_eq(consumer_assigned_range(group, red, 0)->epoch, 3);
    cr_assert_eq(consumer_assigned_range(group, red, 0)->owner_epoch, t.index);
    cr_assert_eq(state_fixture_commit(&t, g, a, 3, red, 0, 5, "").error, 0, "commits go on");
    cr_assert_eq(state_fixture_commit(&t, g, a, 2, red, 0, 5, "").error, KAFKA_ILLEGAL_GENERATION);
    cr_assert_eq(state_fixture_commit(&t, g, a, 3, red, 5, 5, "").ignored, 1);
}

Test(migration, of_two_that_have_a_partition_the_first_has_it)
{
    classic_group(subscription(0), subscription(0));
    assign(assignment("red", (const int32_t[]){1, 1, 0, -1}, "gone", (const int32_t[]){0, -1},
                      SPAN_NULL),
           assignment("red", (const int32_t[]){1, 2, 99, -1}, "red", (const int32_t[]){2, 3, -1},
                      SPAN_EMPTY));
    cr_assert_eq(begun(4).error, 0);
    cr_assert_eq(state_fixture_facts(&t, g)->generation, 4);
    cr_assert_eq(consumers_owner(&t, g, red, 1), id_of("a"));
    cr_assert_eq(consumers_owner(&t, g, red, 2), id_of("b"));
    struct assigned_ranges owned = consumer_owned(state_fixture_member(&t, g, "b"));
    cr_assert_eq(owned.count, 1, "2 and 3, each once");
    cr_assert_eq(assigned_ranges_partitions(owned), 2);
}

Test(migration, without_an_assignment_nobody_owns_anything)
{
    classic_group(subscription(3), subscription(3));
    cr_assert_eq(begun(3).error, 0);
    cr_assert_eq(consumer_owned(state_fixture_member(&t, g, "a")).count, 0);
}

static int16_t rejected(struct span metadata, struct span a)
{
    classic_group(subscription(3), metadata);
    if (!span_is_null(a)) {
        assign(a, SPAN_EMPTY);
    }
    uint64_t hash = state_fixture_facts(&t, g)->hash;
    int16_t error = begun(3).error;
    cr_assert_null(state_fixture_facts(&t, g)->consumer);
    cr_assert_eq(state_fixture_facts(&t, g)->hash, hash);
    return error;
}

Test(migration, metadata_that_cannot_be_read_is_rejected)
{
    cr_assert_eq(rejected(text("?"), SPAN_NULL), KAFKA_INCONSISTENT_GROUP_PROTOCOL);
    cr_assert_eq(begun(2).error, KAFKA_ILLEGAL_GENERATION);
}

Test(migration, an_assignment_that_cannot_be_read_is_rejected)
{
    cr_assert_eq(rejected(subscription(3), text("?!")), KAFKA_INCONSISTENT_GROUP_PROTOCOL);
}

Test(migration, a_custom_assignor_is_rejected)
{
    assignor = "custom";
    struct span custom = assignment("red", NONE, "blue", NONE, text("mine"));
    cr_assert_eq(rejected(subscription(3), custom), KAFKA_INCONSISTENT_GROUP_PROTOCOL);
}

Test(migration, other_types_are_rejected)
{
    struct record_member_protocol protocol = {text("default"), subscription(0)};
    struct record_member member = {
        .member_id = text("a"), .protocols = &protocol, .protocols_count = 1};
    struct record_generation record = {.group = g,
                                       .generation = 1,
                                       .protocol_type = text("connect"),
                                       .protocol_name = text("default"),
                                       .leader = text("a"),
                                       .members = &member,
                                       .members_count = 1};
    state_fixture_put(&t, RECORD_GENERATION, &record);
    cr_assert_eq(begun(1).error, KAFKA_INCONSISTENT_GROUP_PROTOCOL);
}

Test(migration, does_not_change_a_frozen_state)
{
    usual_group();
    struct buf before = state_fixture_snapshot(&t);
    void *frozen = state_freeze(t.state);
    begun(3);
    ended(4, "range", true);
    begun(5);
    struct buf after = BUF_EMPTY;
    state_encode(frozen, &after);
    state_release(t.state, frozen);
    cr_assert(span_equal(buf_span(&before), buf_span(&after)));
    buf_close(&before);
    buf_close(&after);
    before = state_fixture_snapshot(&t);
    frozen = state_freeze(t.state);
    ended(6, "range", false);
    state_encode(frozen, &after);
    state_release(t.state, frozen);
    cr_assert(span_equal(buf_span(&before), buf_span(&after)));
    buf_close(&before);
    buf_close(&after);
}

/* ---- group_downgraded ---- */

Test(migration, there_and_back_a_generation_stays_what_it_was)
{
    usual_group();
    uint64_t a = id_of("a");
    begun(3);
    cr_assert_eq(ended(2, "range", false).error, KAFKA_ILLEGAL_GENERATION);
    cr_assert_eq(ended(3, "sticky", false).error, KAFKA_INCONSISTENT_GROUP_PROTOCOL);
    cr_assert_eq(ended(3, "range", false).error, 0);
    const struct group *group = state_fixture_facts(&t, g);
    cr_assert_null(group->consumer);
    cr_assert_eq(group->generation, 3);
    cr_assert_eq(group_phase(group), GROUP_STABLE);
    cr_assert_eq(group_ext(group)->leader, id_of("b"));
    cr_assert_eq(id_of("a"), a);
    const struct member *member = state_fixture_member(&t, g, "a");
    cr_assert_null(member->consumer);
    struct span same = assignment("red", (const int32_t[]){0, 1, 4, -1}, "blue",
                                  (const int32_t[]){2, -1}, SPAN_NULL);
    struct consumer_protocol_assignment read;
    cr_assert(consumer_protocol_read_assignment(member_assignment(member), &arena, &read));
    cr_assert_eq(consumer_protocol_version(member_assignment(member)), 3, "of its subscription");
    cr_assert(
        span_equal(span_of(member_assignment(member).data + 2, member_assignment(member).len - 2),
                   span_of(same.data + 2, same.len - 2)));
    cr_assert_eq(ended(9, "range", false).error, 0, "it is classic already");
    cr_assert_eq(state_fixture_facts(&t, g)->generation, 3);
}

Test(migration, members_may_have_to_rejoin)
{
    usual_group();
    begun(3);
    consumers_leave(&t, g, id_of("b"));
    cr_assert_eq(ended(7, "range", true).error, 0);
    const struct group *group = state_fixture_facts(&t, g);
    cr_assert_eq(group->generation, 7);
    cr_assert_eq(group_phase(group), GROUP_PREPARING);
    cr_assert_eq(group_ext(group)->leader, 0, "b is gone");
    cr_assert_eq(group->members_count, 1);
}

Test(migration, topics_that_are_gone_are_left_out)
{
    usual_group();
    begun(3);
    struct record_topic_deleted deleted = {red};
    state_fixture_put(&t, RECORD_TOPIC_DELETED, &deleted);
    ended(3, "range", false);
    struct consumer_protocol_assignment read;
    const struct member *member = state_fixture_member(&t, g, "a");
    cr_assert(consumer_protocol_read_assignment(member_assignment(member), &arena, &read));
    cr_assert_eq(read.assigned_partitions_count, 1);
    cr_assert(span_equal(read.assigned_partitions[0].topic, text("blue")));
    member = state_fixture_member(&t, g, "b");
    cr_assert(consumer_protocol_read_assignment(member_assignment(member), &arena, &read));
    cr_assert_eq(read.assigned_partitions_count, 0);
}

Test(migration, not_while_a_member_speaks_the_new_protocol)
{
    usual_group();
    begun(3);
    uint64_t c = consumers_join(&t, g, "c");
    cr_assert_eq(ended(4, "range", false).error, KAFKA_REBALANCE_IN_PROGRESS);
    cr_assert_eq(consumers_leave(&t, g, c).error, 0);
    cr_assert_eq(ended(5, "range", false).error, 0);
}

Test(migration, an_empty_group_becomes_classic_with_its_number)
{
    begun(1);
    consumers_leave(&t, g, consumers_join(&t, g, "c"));
    cr_assert_eq(ended(3, "", false).error, 0);
    const struct group *group = state_fixture_facts(&t, g);
    cr_assert_null(group->consumer);
    cr_assert_eq(group->generation, 3);
    cr_assert_eq(group_phase(group), GROUP_EMPTY);
    cr_assert(span_is_null(group_protocol_name(group)));
    cr_assert_geq(group_ext(group)->empty_since_ms, 0);
    struct record_group_downgraded gone = {9999, 3, SPAN_NULL, SPAN_EMPTY, false};
    cr_assert_eq(state_fixture_put(&t, RECORD_GROUP_DOWNGRADED, &gone).error,
                 KAFKA_UNKNOWN_MEMBER_ID);
}

/* ---- The bytes that clients send ---- */

Test(migration, subscriptions_of_all_versions_are_read)
{
    struct consumer_protocol_subscription read;
    for (int16_t version = 0; version <= 3; version++) {
        cr_assert(consumer_protocol_read_subscription(subscription(version), &arena, &read));
        cr_assert_eq(read.topics_count, 2);
        cr_assert_eq(span_is_null(read.rack_id), version < 3);
        cr_assert_eq(consumer_protocol_version(subscription(version)), version);
    }
    struct span last = subscription(3);
    uint8_t *later = arena_alloc(&arena, last.len + 4);
    memcpy(later, last.data, last.len);
    later[1] = 9; /* later versions append fields that we do not know */
    cr_assert(consumer_protocol_read_subscription(span_of(later, last.len + 4), &arena, &read));
    cr_assert(span_equal(read.rack_id, text("r")));
    struct span first = subscription(0);
    uint8_t *short_one = arena_alloc(&arena, first.len);
    memcpy(short_one, first.data, first.len);
    short_one[1] = 1; /* kafka-go: v1 without its owned partitions */
    cr_assert(consumer_protocol_read_subscription(span_of(short_one, first.len), &arena, &read));
    cr_assert_eq(read.topics_count, 2);
    cr_assert_eq(read.owned_partitions_count, 0);
    cr_assert_not(
        consumer_protocol_read_subscription(span_of(first.data, first.len - 5), &arena, &read));
    cr_assert_not(consumer_protocol_read_subscription(SPAN_NULL, &arena, &read));
    cr_assert_not(consumer_protocol_read_subscription(span_of("\377\377\0\0\0\0\0\0\0\0", 10),
                                                      &arena, &read));
}
