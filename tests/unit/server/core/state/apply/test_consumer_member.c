/* Records group_upgraded, consumer_member and consumer_removed of groups that were never classic:
 * the group, its members, its epoch. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "rpc/kafka/errors.h"
#include "tests/unit/rpc/leaks.h"
#include "tests/unit/server/core/state/apply/consumers.h"

static struct state_fixture t;

static void begin(void)
{
    state_fixture_init(&t);
}

static void end(void)
{
    consumers_check_snapshot(&t);
    state_fixture_close(&t);
    leaks_abort();
}

TestSuite(consumer_member, .init = begin, .fini = end);

static struct apply_result begun(uint64_t group, int32_t epoch)
{
    struct record_group_upgraded record = {group, epoch};
    return state_fixture_put(&t, RECORD_GROUP_UPGRADED, &record);
}

static struct apply_result put(const struct record_consumer_member *record)
{
    return state_fixture_put(&t, RECORD_CONSUMER_MEMBER, record);
}

/* end() checks that a snapshot keeps both. */
Test(consumer_member, the_capacity_does_not_say_who_is_a_worker)
{
    uint64_t g = consumers_group(&t, "g");
    struct record_consumer_member idle_worker = consumers_member_record(g, 2, "a");
    idle_worker.is_worker = true;
    const struct consumer_worker *worker = consumers_member(&t, g, put(&idle_worker).id)->worker;
    cr_assert_not_null(worker);
    cr_assert_eq(worker->capacity, 0);

    struct record_consumer_member consumer = consumers_member_record(g, 3, "b");
    consumer.capacity = 1;
    cr_assert_null(consumers_member(&t, g, put(&consumer).id)->worker);
}

Test(consumer_member, a_group_begins_with_both_epochs_equal)
{
    uint64_t g = state_fixture_group(&t, "g");
    cr_assert_eq(begun(g, 0).error, KAFKA_ILLEGAL_GENERATION);
    cr_assert_eq(begun(9999, 1).error, KAFKA_UNKNOWN_MEMBER_ID);
    cr_assert_null(state_fixture_facts(&t, g)->consumer);
    cr_assert_eq(begun(g, 1).error, 0);
    const struct group *group = state_fixture_facts(&t, g);
    cr_assert_eq(group->generation, 1);
    cr_assert_eq(group->consumer->assignment_epoch, 1);
    cr_assert(span_equal(group_protocol_type(group), text("consumer")));
    cr_assert_eq(group_phase(group), GROUP_EMPTY);
    cr_assert_eq(consumer_phase(group), CONSUMER_EMPTY);
    uint64_t version = group->version;
    cr_assert_eq(begun(g, 7).error, 0, "it is server-assigned already");
    cr_assert_eq(state_fixture_facts(&t, g)->generation, 1);
    cr_assert_eq(state_fixture_facts(&t, g)->version, version);
}

Test(consumer_member, an_empty_classic_group_becomes_one)
{
    uint64_t g = state_fixture_group(&t, "g");
    state_fixture_generation(&t, g, 5, (const char *const[]){"a", NULL});
    state_fixture_generation(&t, g, 6, (const char *const[]){NULL});
    struct record_member_pending pending = {g, text("p"), 1000};
    state_fixture_put(&t, RECORD_MEMBER_PENDING, &pending);
    cr_assert_eq(begun(g, 5).error, KAFKA_ILLEGAL_GENERATION, "never below the generation");
    cr_assert_eq(begun(g, 6).error, 0);
    cr_assert_eq(state_fixture_facts(&t, g)->generation, 6);
    cr_assert_eq(state_fixture_facts(&t, g)->pending_count, 0);
}

Test(consumer_member, records_of_the_other_kind_have_no_effect)
{
    uint64_t g = consumers_group(&t, "g");
    uint64_t classic = state_fixture_group(&t, "classic");
    struct record_member_pending pending = {g, text("p"), 1000};
    struct span name = text("p");
    struct record_pending_removed unpending = {g, &name, 1};
    uint64_t id = 1;
    struct record_members_removed removed = {g, &id, 1, CAUSE_LEAVE};
    struct record_member_replaced replaced = {g, 1, NULL, 0};
    struct record_assignment assignment = {.group = g, .generation = 1};
    uint64_t hash = state_fixture_facts(&t, g)->hash;
    int16_t rejected = KAFKA_INCONSISTENT_GROUP_PROTOCOL;
    cr_assert_eq(state_fixture_put(&t, RECORD_MEMBER_PENDING, &pending).error, rejected);
    cr_assert_eq(state_fixture_put(&t, RECORD_PENDING_REMOVED, &unpending).error,
                 KAFKA_UNKNOWN_MEMBER_ID);
    cr_assert_eq(state_fixture_generation(&t, g, 9, (const char *const[]){"a", NULL}).error,
                 rejected);
    cr_assert_eq(state_fixture_put(&t, RECORD_MEMBERS_REMOVED, &removed).error, rejected);
    cr_assert_eq(state_fixture_put(&t, RECORD_MEMBER_REPLACED, &replaced).error, rejected);
    cr_assert_eq(state_fixture_put(&t, RECORD_ASSIGNMENT, &assignment).error, rejected);
    cr_assert_eq(state_fixture_facts(&t, g)->hash, hash);
    struct record_consumer_member committed = consumers_member_record(classic, 1, "a");
    struct record_consumer_current current = {.group = classic};
    struct record_consumer_removed gone = {.group = classic};
    struct record_consumer_patterns patterns = {.group = classic};
    cr_assert_eq(put(&committed).error, KAFKA_GROUP_ID_NOT_FOUND);
    cr_assert_eq(state_fixture_put(&t, RECORD_CONSUMER_CURRENT, &current).error,
                 KAFKA_GROUP_ID_NOT_FOUND);
    cr_assert_eq(state_fixture_put(&t, RECORD_CONSUMER_REMOVED, &gone).error,
                 KAFKA_GROUP_ID_NOT_FOUND);
    cr_assert_eq(state_fixture_put(&t, RECORD_CONSUMER_PATTERNS, &patterns).error,
                 KAFKA_GROUP_ID_NOT_FOUND);
    cr_assert_eq(consumers_close(&t, classic, 1).error, KAFKA_GROUP_ID_NOT_FOUND);
    committed.group = 9999;
    cr_assert_eq(put(&committed).error, KAFKA_UNKNOWN_MEMBER_ID);
}

Test(consumer_member, a_new_member_raises_the_epoch)
{
    uint64_t g = consumers_group(&t, "g");
    struct record_consumer_member record = consumers_member_record(g, 1, "a");
    cr_assert_eq(put(&record).error, KAFKA_ILLEGAL_GENERATION, "epoch 1 has another member set");
    record.epoch = 2;
    struct apply_result apply_result = put(&record);
    cr_assert_eq(apply_result.error, 0);
    const struct group *group = state_fixture_facts(&t, g);
    cr_assert_eq(group->generation, 2);
    cr_assert_eq(group->version, t.index);
    cr_assert_eq(group->members_count, 1);
    cr_assert_eq(group->members[0]->id, apply_result.id);
    cr_assert_eq(group->members[0]->consumer->epoch, 0);
    cr_assert_eq(consumer_phase(group), CONSUMER_ASSIGNING);
    cr_assert_eq(group_phase(group), GROUP_STABLE);
}

Test(consumer_member, one_proposal_may_put_several_at_one_epoch)
{
    uint64_t g = consumers_group(&t, "g");
    struct record_consumer_member a = consumers_member_record(g, 2, "a");
    struct record_consumer_member b = consumers_member_record(g, 2, "b");
    record_append(&t.records, RECORD_CONSUMER_MEMBER, &a);
    record_append(&t.records, RECORD_CONSUMER_MEMBER, &b);
    state_fixture_apply(&t);
    cr_assert_eq(t.apply_results[0].error, 0);
    cr_assert_eq(t.apply_results[1].error, 0);
    struct record_consumer_member c = consumers_member_record(g, 2, "c");
    cr_assert_eq(put(&c).error, KAFKA_ILLEGAL_GENERATION, "another proposal may not");
    cr_assert_eq(state_fixture_facts(&t, g)->members_count, 2);
    cr_assert_eq(state_fixture_facts(&t, g)->generation, 2);
}

Test(consumer_member, keeps_its_facts)
{
    uint64_t g = consumers_group(&t, "g");
    struct span topics[] = {text("b"), text("a"), text("b"), text("")};
    struct record_consumer_member record = consumers_member_record(g, 2, "a");
    record.instance_id = text("i");
    record.rack_id = text("r");
    record.regex = text("x.*");
    record.server_assignor = text("range");
    record.topics = topics;
    record.topics_count = 4;
    put(&record);
    const struct member *member = state_fixture_member(&t, g, "a");
    const struct consumer_member *consumer = member->consumer;
    cr_assert(span_equal(member->instance_id, text("i")));
    cr_assert_eq(member->session_timeout_ms, 45000);
    cr_assert(span_equal(consumer->subscription->rack_id, text("r")));
    cr_assert(span_equal(consumer->subscription->regex, text("x.*")));
    cr_assert(span_equal(consumer->subscription->server_assignor, text("range")));
    cr_assert_eq(consumer->subscription->topics_count, 3, "sorted, each once");
    cr_assert(span_equal(consumer->subscription->topics[0], text("")));
    cr_assert(span_equal(consumer->subscription->topics[1], text("a")));
    cr_assert(span_equal(consumer->subscription->topics[2], text("b")));
}

/* The names differ in one place that the hash of a long list leaves out. */
Test(consumer_member, only_equal_subscriptions_are_shared)
{
    enum { NAMES = 40 };
    char texts[NAMES][4];
    struct span names[NAMES];
    for (int i = 0; i < NAMES; i++) {
        snprintf(texts[i], sizeof texts[i], "%02da", i);
        names[i] = text(texts[i]);
    }
    uint64_t g = state_fixture_group(&t, "g");
    cr_assert_eq(begun(g, 1).error, 0);
    const struct consumer_subscription *found[3];
    for (int i = 0; i < 3; i++) {
        struct record_consumer_member record = consumers_member_record(g, 2 + i, texts[10 + i]);
        texts[1][2] = i < 2 ? 'a' : 'b';
        record.topics = names;
        record.topics_count = NAMES;
        found[i] = consumers_member(&t, g, put(&record).id)->subscription;
    }
    cr_assert_eq(found[0], found[1]);
    cr_assert(span_equal(found[1]->topics[1], text("01a")));
    cr_assert(span_equal(found[2]->topics[1], text("01b")));
}

Test(consumer_member, two_members_cannot_share_an_id)
{
    uint64_t g = consumers_group(&t, "g");
    struct record_consumer_member a = consumers_member_record(g, 2, "a");
    a.instance_id = text("i");
    uint64_t id = put(&a).id;
    struct record_consumer_member b = consumers_member_record(g, 3, "a");
    cr_assert_eq(put(&b).error, KAFKA_INVALID_REQUEST);
    b.member_id = text("");
    cr_assert_eq(put(&b).error, KAFKA_INVALID_REQUEST);
    b.member_id = text("b");
    b.instance_id = text("i");
    cr_assert_eq(put(&b).error, KAFKA_INVALID_REQUEST);
    b.member = id;
    cr_assert_eq(put(&b).error, KAFKA_INVALID_REQUEST, "another id without being reborn");
    b.member_id = text("a");
    b.instance_id = SPAN_NULL;
    cr_assert_eq(put(&b).error, KAFKA_INVALID_REQUEST);
    b.member = 9999;
    cr_assert_eq(put(&b).error, KAFKA_UNKNOWN_MEMBER_ID);
}

Test(consumer_member, a_change_keeps_what_it_holds)
{
    uint64_t topic = state_fixture_topic(&t, "t", 8);
    uint64_t g = consumers_group(&t, "g");
    uint64_t id = consumers_join(&t, g, "a");
    consumers_target(&t, g, id, (struct part){topic, 0, 4});
    consumers_step(&t, g, id, 2, (struct part){topic, 0, 4}, (struct part){0});
    cr_assert_eq(consumer_phase(state_fixture_facts(&t, g)), CONSUMER_RECONCILED);
    struct record_consumer_member record = consumers_member_record(g, 2, "a");
    record.member = id;
    record.rack_id = text("r");
    struct apply_result apply_result = put(&record);
    cr_assert_eq(apply_result.error, 0, "a change need not raise the epoch");
    cr_assert_eq(apply_result.id, id);
    const struct consumer_member *consumer = consumers_member(&t, g, id);
    cr_assert(span_equal(consumer->subscription->rack_id, text("r")));
    cr_assert_eq(consumer->epoch, 2);
    cr_assert_eq(consumers_owner(&t, g, topic, 3), id);
    cr_assert_eq(consumer_target_of(state_fixture_member(&t, g, "a")).count, 1);
    record.epoch = 1;
    cr_assert_eq(put(&record).error, KAFKA_ILLEGAL_GENERATION);
    record.epoch = 3;
    cr_assert_eq(put(&record).error, 0);
    cr_assert_eq(state_fixture_facts(&t, g)->generation, 3);
}

static uint64_t settled_member(uint64_t g, uint64_t topic)
{
    struct record_consumer_member record =
        consumers_member_record(g, state_fixture_facts(&t, g)->generation + 1, "a");
    record.instance_id = text("i");
    uint64_t id = put(&record).id;
    consumers_target(&t, g, id, (struct part){topic, 0, 4});
    consumers_step(&t, g, id, 2, (struct part){topic, 0, 4}, (struct part){0});
    consumers_step(&t, g, id, 2, (struct part){topic, 2, 2}, (struct part){topic, 0, 2});
    return id;
}

Test(consumer_member, reborn_under_its_id_it_revokes_what_it_held)
{
    uint64_t topic = state_fixture_topic(&t, "t", 8);
    uint64_t g = consumers_group(&t, "g");
    uint64_t old = settled_member(g, topic);
    uint64_t position = consumer_assigned_range(state_fixture_facts(&t, g), topic, 1)->owner_epoch;
    struct record_consumer_member record = consumers_member_record(g, 2, "a");
    record.instance_id = text("i");
    record.member = old;
    record.is_rejoin = true;
    uint64_t id = put(&record).id;
    cr_assert_neq(id, old);
    cr_assert_null(consumers_member(&t, g, old));
    const struct member *member = state_fixture_member(&t, g, "a");
    cr_assert_eq(member->consumer->epoch, 0);
    cr_assert_eq(consumer_owned(member).count, 0);
    cr_assert_eq(assigned_ranges_partitions(consumer_revoking(member)), 4);
    cr_assert_eq(consumers_owner(&t, g, topic, 0), id, "nobody else gets it");
    cr_assert_eq(consumer_assigned_range(state_fixture_facts(&t, g), topic, 1)->owner_epoch,
                 position);
    cr_assert_eq(consumer_target_of(member).count, 1, "its target is kept");
    consumers_step(&t, g, id, 2, (struct part){topic, 0, 3}, (struct part){topic, 3, 1});
    cr_assert_gt(consumer_assigned_range(state_fixture_facts(&t, g), topic, 1)->owner_epoch,
                 position, "taken back, under new numbers");
    cr_assert_eq(consumer_assigned_range(state_fixture_facts(&t, g), topic, 3)->owner_epoch,
                 position);
}

Test(consumer_member, replaced_under_another_id_it_leaves_all_free)
{
    uint64_t topic = state_fixture_topic(&t, "t", 8);
    uint64_t g = consumers_group(&t, "g");
    uint64_t old = settled_member(g, topic);
    struct record_consumer_member record = consumers_member_record(g, 2, "b");
    record.instance_id = text("i");
    record.member = old;
    record.is_rejoin = true;
    uint64_t place = state_fixture_member(&t, g, "a")->place;
    record_append(&t.records, RECORD_CONSUMER_MEMBER, &record);
    struct record_range range = {topic, 0, 4};
    struct record_consumer_current current = {
        .group = g, .epoch = 2, .owned = &range, .owned_count = 1}; /* member 0: the one just put */
    record_append(&t.records, RECORD_CONSUMER_CURRENT, &current);
    state_fixture_apply(&t);
    cr_assert_eq(t.apply_results[0].error, 0);
    cr_assert_eq(t.apply_results[1].error, 0);
    cr_assert_null(state_fixture_member(&t, g, "a"));
    const struct member *member = state_fixture_member(&t, g, "b");
    cr_assert_eq(t.apply_results[1].id, member->id);
    cr_assert_eq(member->place, place);
    cr_assert_eq(consumers_owner(&t, g, topic, 0), member->id);
    cr_assert_eq(consumer_assigned_range(state_fixture_facts(&t, g), topic, 2)->owner_epoch,
                 t.index);
    struct record_consumer_member again = consumers_member_record(g, 2, "c");
    again.instance_id = text("i");
    again.member = member->id;
    again.is_rejoin = true;
    put(&again);
    cr_assert_eq(consumers_owner(&t, g, topic, 0), 0);
}

Test(consumer_member, a_member_that_leaves_frees_its_partitions)
{
    uint64_t topic = state_fixture_topic(&t, "t", 8);
    uint64_t g = consumers_group(&t, "g");
    uint64_t id = settled_member(g, topic);
    uint64_t other = consumers_join(&t, g, "b");
    struct record_consumer_removed same = {.group = g, .members = &id, .members_count = 1};
    same.epoch = state_fixture_facts(&t, g)->generation;
    cr_assert_eq(state_fixture_put(&t, RECORD_CONSUMER_REMOVED, &same).error,
                 KAFKA_ILLEGAL_GENERATION);
    uint64_t unknown = 9999;
    same.members = &unknown;
    cr_assert_eq(state_fixture_put(&t, RECORD_CONSUMER_REMOVED, &same).error,
                 KAFKA_UNKNOWN_MEMBER_ID);
    uint64_t ids[] = {id, 9999, id};
    same.members = ids;
    same.members_count = 3;
    same.epoch++;
    cr_assert_eq(state_fixture_put(&t, RECORD_CONSUMER_REMOVED, &same).error, 0);
    cr_assert_eq(consumers_owner(&t, g, topic, 0), 0);
    cr_assert_eq(consumers_owner(&t, g, topic, 3), 0);
    cr_assert_eq(state_fixture_facts(&t, g)->members_count, 1);
    cr_assert_eq(group_ext(state_fixture_facts(&t, g))->empty_since_ms, -1);
    cr_assert_eq(consumers_leave(&t, g, other).error, 0);
    cr_assert_eq(group_ext(state_fixture_facts(&t, g))->empty_since_ms, t.stamp_ms);
    cr_assert_eq(consumer_phase(state_fixture_facts(&t, g)), CONSUMER_EMPTY);
    consumers_join(&t, g, "c");
    cr_assert_eq(group_ext(state_fixture_facts(&t, g))->empty_since_ms, -1);
}

Test(consumer_member, many_are_found_by_each_of_their_names)
{
    uint64_t topic = state_fixture_topic(&t, "t", 100);
    uint64_t g = consumers_group(&t, "g");
    uint64_t ids[40];
    char name[8];
    for (int i = 0; i < 40; i++) {
        snprintf(name, sizeof name, "m%d", i);
        ids[i] = consumers_join(&t, g, name);
    }
    consumers_close(&t, g, state_fixture_facts(&t, g)->generation);
    for (int i = 0; i < 40; i++) {
        consumers_step(&t, g, ids[i], state_fixture_facts(&t, g)->generation,
                       (struct part){topic, i, 1}, (struct part){0});
    }
    void *frozen = state_freeze(t.state);
    consumers_step(&t, g, ids[7], state_fixture_facts(&t, g)->generation,
                   (struct part){topic, 50, 2}, (struct part){0});
    consumers_leave(&t, g, ids[3]);
    cr_assert_eq(consumers_owner(&t, g, topic, 51), ids[7]);
    cr_assert_eq(consumers_owner(&t, g, topic, 3), 0);
    cr_assert_eq(consumers_owner(&t, g, topic, 39), ids[39]);
    state_release(t.state, frozen);
    struct record_group_deleted deleted = {g, false};
    cr_assert_eq(state_fixture_put(&t, RECORD_GROUP_DELETED, &deleted).error,
                 KAFKA_NON_EMPTY_GROUP);
}
