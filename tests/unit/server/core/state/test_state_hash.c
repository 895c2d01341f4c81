/* Different states have different hashes (guarantee 7). Each test changes a single field. */
#include <criterion/criterion.h>

#include "tests/unit/rpc/leaks.h"
#include "tests/unit/server/core/state/apply/state_fixture.h"

TestSuite(state_hash, .fini = leaks_abort);

enum { VARIANTS_MAX = 32 };

/* No two of the [count] hashes are equal. */
static void check_distinct(const uint64_t *hashes, int count)
{
    for (int i = 0; i < count; i++) {
        for (int j = 0; j < i; j++) {
            cr_assert_neq(hashes[i], hashes[j], "variants %d and %d", j, i);
        }
    }
}

/* Creates a group of one member in which field [n] differs. Returns false past the last field. */
static bool vary_member(struct state_fixture *t, int n)
{
    struct record_member_protocol protocols[2] = {
        {text(n == 1 ? "x" : "range"), text(n == 2 ? "x" : "meta")},
        {text("other"), text("")},
    };
    struct record_member member = {
        .member_id = text(n == 3 ? "x" : "m"),
        .instance_id = n == 4   ? text("x")
                       : n == 5 ? SPAN_EMPTY
                                : SPAN_NULL,
        .client_id = text(n == 6 ? "x" : "c"),
        .client_host = text(n == 7 ? "x" : "/h"),
        .session_timeout_ms = n == 8 ? 2 : 1,
        .rebalance_timeout_ms = n == 9 ? 2 : 1,
        .joined_without_id = n == 10,
        .protocols = protocols,
        .protocols_count = n == 11 ? 2 : 1,
    };
    struct record_generation record = {
        .generation = n == 12 ? 2 : 1,
        .protocol_type = text(n == 13 ? "x" : "consumer"),
        .protocol_name = text(n == 14 ? "x" : "range"),
        .leader = n == 15 ? SPAN_EMPTY : member.member_id,
        .members = &member,
        .members_count = 1,
    };
    record.group = state_fixture_group(t, n == 16 ? "x" : "g");
    state_fixture_put(t, RECORD_GENERATION, &record);
    struct record_member_assignment assignment = {
        .member = state_fixture_facts(t, record.group)->members[0]->id,
        .assignment = text(n == 18 ? "x" : "all"),
    };
    struct record_assignment assigned = {record.group, record.generation, &assignment, 1};
    if (n == 17) {
        state_fixture_apply(t);
    } else {
        state_fixture_put(t, RECORD_ASSIGNMENT, &assigned);
    }
    return n <= 18;
}

static bool vary_offset(struct state_fixture *t, int n)
{
    uint64_t topics[2] = {state_fixture_topic(t, "topic", 4), state_fixture_topic(t, "other", 4)};
    uint64_t group = state_fixture_group(t, "g");
    struct record_offset row = {
        .partition = n == 1,
        .offset = n == 2 ? 8 : 7,
        .leader_epoch = n == 3 ? 1 : -1,
        .commit_ms = n == 4 ? 1 : -1,
        .metadata = text(n == 5 ? "x" : ""),
    };
    struct record_topic_offsets offsets = {topics[n == 6], &row, 1};
    struct record_offsets record = {group, 0, -1, n == 7 ? 1 : -1, &offsets, .topics_count = 1};
    state_fixture_put(t, RECORD_OFFSETS, &record);
    return n <= 7;
}

/* What commits leave behind when their rows have been deleted. */
static bool vary_high_offset(struct state_fixture *t, int n)
{
    uint64_t topic = state_fixture_topic(t, "topic", 4);
    uint64_t group = state_fixture_group(t, "g");
    state_fixture_commit(t, group, 0, -1, topic, n == 1, n == 2 ? 8 : 7, "");
    struct record_group_deleted record = {group, false};
    state_fixture_put(t, RECORD_GROUP_DELETED, &record);
    return n <= 2;
}

static bool vary_topic(struct state_fixture *t, int n)
{
    struct record_topic_created record = {.name = text(n == 1 ? "x" : "topic")};
    record.uuid.bytes[15] = n == 2 ? 2 : 1;
    record.partitions = n == 3 ? 2 : 1;
    state_fixture_put(t, RECORD_TOPIC_CREATED, &record);
    return n <= 3;
}

static bool vary_pending(struct state_fixture *t, int n)
{
    uint64_t groups[2] = {state_fixture_group(t, "g"), state_fixture_group(t, "h")};
    struct record_member_pending record = {groups[n == 1], text(n == 2 ? "x" : "m"), n == 3};
    state_fixture_put(t, RECORD_MEMBER_PENDING, &record);
    return n <= 3;
}

static bool vary_staged(struct state_fixture *t, int n)
{
    state_fixture_group(t, "g");
    state_fixture_group(t, "h");
    /* Group 0 shows that the staged part itself does not name its group. */
    struct record_group_created found = {.name = text(n == 2 ? "h" : "g")};
    struct record_part record = {.is_first = true, .bytes = text(n == 1 ? "x" : "m")};
    record_append(&t->records, RECORD_GROUP_CREATED, &found);
    state_fixture_put(t, RECORD_PART, &record);
    return n <= 2;
}

/* The states differ only in a used id, or in a number of the last batch. */
static bool vary_numbers(struct state_fixture *t, int n)
{
    struct record_group_created created = {.name = text("g")};
    struct record_feature_level level = {2};
    t->term += n == 1;
    t->index += n == 2;
    t->stamp_ms += n == 3;
    if (n == 4) {
        struct record_group_deleted deleted = {0, false};
        record_append(&t->records, RECORD_GROUP_CREATED, &created);
        record_append(&t->records, RECORD_GROUP_DELETED, &deleted);
    } else if (n == 5) {
        record_append(&t->records, RECORD_FEATURE_LEVEL, &level);
    }
    state_fixture_apply(t);
    return n <= 5;
}

static void check_variants(bool (*vary)(struct state_fixture *t, int n))
{
    uint64_t hashes[VARIANTS_MAX];
    int count = 0;
    for (bool is_one = true; is_one; count++) {
        struct state_fixture t;
        cr_assert_lt(count, VARIANTS_MAX);
        state_fixture_init(&t);
        is_one = vary(&t, count);
        hashes[count] = state_totals(t.state)->hash;
        state_fixture_close(&t);
    }
    /* There are no more variants: nothing differs, and the hash is the same. */
    cr_assert_eq(hashes[count - 1], hashes[0]);
    check_distinct(hashes, count - 1);
}

Test(state_hash, depends_on_every_field)
{
    check_variants(vary_member);
    check_variants(vary_offset);
    check_variants(vary_high_offset);
    check_variants(vary_topic);
    check_variants(vary_pending);
    check_variants(vary_staged);
    check_variants(vary_numbers);
}

Test(state_hash, differs_in_the_order_of_members)
{
    uint64_t hashes[2];
    for (int n = 0; n < 2; n++) {
        struct state_fixture t;
        state_fixture_init(&t);
        uint64_t g = state_fixture_group(&t, "g");
        state_fixture_generation(&t, g, 1, (const char *const[]){"a", "b", NULL});
        struct record_member members[2] = {{.is_kept = true}, {.is_kept = true}};
        members[n].id = state_fixture_member(&t, g, "a")->id;
        members[1 - n].id = state_fixture_member(&t, g, "b")->id;
        struct record_generation record = {.group = g,
                                           .generation = 2,
                                           .protocol_type = text("consumer"),
                                           .protocol_name = text("range"),
                                           .leader = text("a"),
                                           .members = members,
                                           .members_count = 2};
        state_fixture_put(&t, RECORD_GENERATION, &record);
        hashes[n] = state_totals(t.state)->hash;
        state_fixture_close(&t);
    }
    cr_assert_neq(hashes[0], hashes[1]);
}
