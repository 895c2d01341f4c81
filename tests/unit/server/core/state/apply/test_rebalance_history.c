/* The rebalance history and its limits. Each proposal advances the clock by 10 ms. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "server/core/state/consumer/consumer_protocol.h"
#include "server/core/state/group/rebalance_history.h"
#include "tests/unit/rpc/leaks.h"
#include "tests/unit/server/core/state/apply/consumers.h"

static struct state_fixture t;
static struct arena arena;
static uint64_t topic;
static uint64_t g;

static void begin(void)
{
    state_fixture_init(&t);
    arena_init(&arena, SIZE_MAX);
    topic = state_fixture_topic(&t, "t", 100);
    g = consumers_group(&t, "g");
}

static void end(void)
{
    arena_close(&arena);
    consumers_check_snapshot(&t);
    state_fixture_close(&t);
    leaks_abort();
}

TestSuite(timeline, .init = begin, .fini = end);

/* [back] 0 is the newest. */
static struct rebalance rebalance_at(int32_t back)
{
    const struct group *group = state_fixture_facts(&t, g);
    struct rebalance rebalance;
    struct span bytes =
        rebalance_history_encoded(group, rebalance_history_count(group) - 1 - back, &arena);
    cr_assert(rebalance_history_decode(bytes, &arena, &rebalance));
    return rebalance;
}

static const char *moves(int32_t back)
{
    struct rebalance rebalance = rebalance_at(back);
    char *all = arena_alloc(&arena, 1024);
    for (int32_t i = 0; i < rebalance.moves_count; i++) {
        const struct rebalance_move *m = &rebalance.moves[i];
        snprintf(all + strlen(all), 1024 - strlen(all), "%d+%d:%c%c ", m->first, m->count,
                 m->from.len > 0 ? m->from.data[0] : '-', m->to.len > 0 ? m->to.data[0] : '-');
    }
    return all;
}

static void plan(void)
{
    cr_assert_eq(consumers_close(&t, g, state_fixture_facts(&t, g)->generation).error, 0);
}

static void own(uint64_t member, int32_t first, int32_t count)
{
    struct part part = {topic, first, count};
    cr_assert_eq(consumers_step(&t, g, member, state_fixture_facts(&t, g)->generation, part,
                                (struct part){0})
                     .error,
                 0);
}

static uint64_t join(const char *name)
{
    uint64_t member = consumers_join(&t, g, name);
    plan();
    return member;
}

Test(timeline, a_handover_has_its_member_its_times_and_its_moves)
{
    uint64_t a = join("a");
    own(a, 0, 10);
    cr_assert_str_eq(moves(0), "0+10:-a ");
    uint64_t b = consumers_join(&t, g, "b");
    int64_t began_ms = t.stamp_ms;
    uint64_t c = join("c");
    own(a, 0, 4);
    own(b, 6, 2);
    cr_assert_str_eq(moves(0), "6+2:ab 4+2:a- 8+2:a- ");
    cr_assert_eq(rebalance_at(0).progress, PROGRESS_PLANNED);
    consumers_check_snapshot(&t);
    own(c, 8, 4);
    struct rebalance r = rebalance_at(0);
    cr_assert_str_eq(moves(0), "6+2:ab 4+2:a- 8+2:ac 10+2:-c ");
    cr_assert(r.progress == PROGRESS_DONE && span_equal(r.member_id, text("b")));
    cr_assert(r.members_before == 1 && r.members == 3 && r.moved == 6);
    cr_assert(r.began_ms == began_ms && r.planned_ms == began_ms + 20 &&
              r.released_ms == began_ms + 30 && r.given_ms == began_ms + 50 &&
              r.ended_ms == r.given_ms);
}

Test(timeline, the_next_rebalance_inherits_what_is_between_two_owners)
{
    uint64_t a = join("a");
    own(a, 0, 10);
    uint64_t b = join("b");
    own(a, 0, 4);
    uint64_t c = join("c");
    cr_assert_eq(rebalance_at(1).progress, PROGRESS_OVERTAKEN);
    cr_assert_str_empty(moves(1));
    consumers_leave(&t, g, b);
    plan();
    own(a, 0, 5);
    own(c, 5, 5);
    cr_assert_str_eq(moves(0), "5+5:ac ");
    cr_assert_eq(rebalance_at(0).moved, 5);
}

Test(timeline, steps_of_two_groups_in_one_proposal_stay_apart)
{
    uint64_t groups[] = {g, consumers_group(&t, "other")};
    uint64_t members[2];
    for (int i = 0; i < 2; i++) {
        g = groups[i];
        consumers_join(&t, g, "idle");
        members[i] = join(i == 0 ? "a" : "b");
    }
    for (uint64_t count = 1; count <= 5; count++) {
        struct record_range range = {topic, 0, count};
        g = groups[count == 3];
        struct record_consumer_current step = {.group = g,
                                               .member = members[count == 3],
                                               .epoch = state_fixture_facts(&t, g)->generation,
                                               .owned = &range,
                                               .owned_count = 1};
        record_append(&t.records, RECORD_CONSUMER_CURRENT, &step);
    }
    state_fixture_apply(&t);
    cr_assert_str_eq(moves(0), "0+5:-a ");
    g = groups[1];
    cr_assert_str_eq(moves(0), "0+3:-b ");
}

Test(timeline, limits_of_a_group)
{
    uint64_t a = join("a");
    uint64_t first = rebalance_at(0).id;
    for (int32_t i = 2; i <= REBALANCE_HISTORY_ENTRIES + 1; i++) {
        cr_assert_eq(rebalance_at(i - 2).id, first);
        char name[REBALANCE_HISTORY_TEXT_BYTES + 2];
        snprintf(name, sizeof name, "%0*d", REBALANCE_HISTORY_TEXT_BYTES + i % 2, i);
        join(name);
        cr_assert_eq(rebalance_at(0).member_id.len, REBALANCE_HISTORY_TEXT_BYTES);
        cr_assert_eq(span_equal(rebalance_at(0).member_id, text(name)), i % 2 == 0);
    }
    cr_assert_eq(rebalance_history_count(state_fixture_facts(&t, g)), REBALANCE_HISTORY_ENTRIES);
    cr_assert_gt(rebalance_at(REBALANCE_HISTORY_ENTRIES - 1).id, first);
    for (int32_t i = 1; i <= REBALANCE_HISTORY_MOVES + 1; i++) {
        own(a, 100 - i, i);
        cr_assert_eq(rebalance_at(0).has_more, i > REBALANCE_HISTORY_MOVES);
        cr_assert_eq(rebalance_at(0).moved, (uint64_t)i);
    }
}

/* The members get the partitions 0 to 5 in equal parts. The first one's name and assignment are
 * padded to [bytes]. */
static void assign(size_t bytes)
{
    static int32_t partitions[] = {0, 1, 2, 3, 4, 5};
    const struct group *group = state_fixture_facts(&t, g);
    struct record_member_assignment given[3];
    for (int32_t i = 0, each = 6 / group->members_count; i < group->members_count; i++) {
        struct consumer_protocol_topic_partition of = {
            .topic = text("t"), .partitions = partitions + i * each, .partitions_count = each};
        struct consumer_protocol_assignment assignment = {.assigned_partitions = &of,
                                                          .assigned_partitions_count = 1};
        struct buf out = BUF_EMPTY;
        consumer_protocol_write_assignment(&out, 0, &assignment);
        while (i == 0 && 1 + out.len < bytes) {
            buf_put_u8(&out, 0);
        }
        given[i] = (struct record_member_assignment){group->members[i]->id,
                                                     arena_copy(&arena, buf_span(&out))};
        buf_close(&out);
    }
    struct record_assignment record = {.group = g,
                                       .generation = group->generation,
                                       .assignments = given,
                                       .assignments_count = group->members_count};
    cr_assert_eq(state_fixture_put(&t, RECORD_ASSIGNMENT, &record).error, 0);
}

static void generation(const char *a, const char *b, const char *c)
{
    state_fixture_generation(&t, g, state_fixture_facts(&t, g)->generation + 1,
                             (const char *[]){a, b, c, NULL});
}

Test(timeline, classic_assignments_are_compared_across_a_generation_without_one)
{
    g = state_fixture_group(&t, "classic");
    generation("a", "b", NULL);
    assign(0);
    generation("a", NULL, NULL);
    generation("a", "b", "c");
    consumers_check_snapshot(&t);
    assign(0);
    cr_assert_eq(rebalance_at(1).progress, PROGRESS_OVERTAKEN);
    cr_assert_str_eq(moves(0), "2+1:ab 4+2:bc ");
    generation(NULL, NULL, NULL);
    cr_assert_str_eq(moves(0), "0+2:a- 2+2:b- 4+2:c- ");
    cr_assert(rebalance_at(0).progress == PROGRESS_DONE && rebalance_at(0).before_count == 0);
}

Test(timeline, large_and_unreadable_assignments_are_opaque)
{
    g = state_fixture_group(&t, "classic");
    for (size_t more = 0; more < 2; more++) {
        generation("a", NULL, NULL);
        assign(REBALANCE_HISTORY_ASSIGNMENTS_BYTES + more);
        cr_assert_eq(rebalance_at(0).is_opaque, more == 1);
    }
    g = state_fixture_group(&t, "unreadable");
    generation("a", NULL, NULL);
    state_fixture_assign(&t, g, 1);
    cr_assert(rebalance_at(0).is_opaque);
}

/* Lets a member join new groups, whose rebalances all have the same size. */
static void fill(int32_t from, int32_t to)
{
    for (int32_t i = from; i < to; i++) {
        char name[REBALANCE_HISTORY_TEXT_BYTES + 1];
        snprintf(name, sizeof name, "%0*d", REBALANCE_HISTORY_TEXT_BYTES, i);
        struct record_consumer_member member = consumers_member_record(0, 2, name);
        member.instance_id = member.client_id = member.client_host = text(name);
        record_append(&t.records, RECORD_GROUP_CREATED,
                      &(struct record_group_created){.name = text(name)});
        record_append(&t.records, RECORD_GROUP_UPGRADED,
                      &(struct record_group_upgraded){.epoch = 1});
        record_append(&t.records, RECORD_CONSUMER_MEMBER, &member);
    }
}

Test(timeline, all_groups_together_forget_the_oldest_also_after_a_snapshot)
{
    join("a");
    fill(0, 34000);
    state_apply(t.state, ++t.index, 1, 0, buf_span(&t.records), NULL, 0);
    t.records.len = 0;
    cr_assert_eq(rebalance_history_count(state_fixture_facts(&t, g)), 1);
    join("b");
    struct buf snapshot = state_fixture_snapshot(&t);
    struct state *other = state_new();
    cr_assert_eq(state_restore(other, buf_span(&snapshot)), 0);
    void *frozen = state_freeze(t.state);
    fill(34000, 36000);
    state_apply(t.state, ++t.index, 1, 0, buf_span(&t.records), NULL, 0);
    state_apply(other, t.index, 1, 0, buf_span(&t.records), NULL, 0);
    state_release(t.state, frozen);
    cr_assert_eq(state_totals(other)->hash, state_totals(t.state)->hash);
    cr_assert_eq(rebalance_history_count(state_fixture_facts(&t, g)), 1);
    cr_assert(span_equal(rebalance_at(0).member_id, text("b")));
    cr_assert_leq(state_totals(other)->rebalance_history_bytes, REBALANCE_HISTORY_BYTES);
    cr_assert_gt(state_totals(other)->rebalance_history_bytes, REBALANCE_HISTORY_BYTES - 500);
    state_free(other);
    buf_close(&snapshot);
}

Test(timeline, the_groups_of_a_larger_account_do_not_evict_a_history)
{
    join("a");
    record_append(&t.records, RECORD_GROUP_CLAIMED,
                  &(struct record_group_claimed){.group = g, .account = 2});
    fill(0, 36000);
    state_apply(t.state, ++t.index, 1, 0, buf_span(&t.records), NULL, 0);
    cr_assert_gt(state_totals(t.state)->rebalance_history_bytes, REBALANCE_HISTORY_BYTES - 500);
    cr_assert_eq(rebalance_history_count(state_fixture_facts(&t, g)), 1);
}
