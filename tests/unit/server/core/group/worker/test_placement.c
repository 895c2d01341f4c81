/* Rebalance delay, drains, pins and max_shards, as workers see them (docs/guides/deploys.md). */
#include <criterion/criterion.h>
#include <stdio.h>

#include "server/core/containers/hash.h"
#include "server/core/request/coordinator_private.h"
#include "server/core/state/consumer/consumer_group.h"
#include "server/core/state/group/group_seek.h"
#include "tests/unit/server/core/group/worker/fixture.h"

enum { A, B, C, D, SHARDS = 12, DELAY_MS = 2 * MINUTE_MS };

TestSuite(placement, .init = fixture_init, .fini = fixture_close);

static const struct group *group(void)
{
    return state_group(coordinator_state(fixture.harness.core), SPAN_LITERAL("g"))->committed;
}

static struct span id_of(int worker)
{
    return span_of(&"ABCDEFGH"[worker], 1);
}

static int32_t held_by(int worker)
{
    const struct member *member = group_find_member(group(), id_of(worker));
    return member == NULL || member->consumer->current == NULL
               ? 0
               : member->consumer->current->partitions;
}

/* Lets the workers reconcile, and compares their numbers of shards with [expected]. */
static void expect(const char *expected)
{
    char text[128] = "";
    fixture_add_workers(0, 0);
    for (int i = 0; i < FIXTURE_WORKERS && fixture.workers[i].version != 0; i++) {
        snprintf(text + strlen(text), sizeof text - strlen(text), " %d", held_by(i));
    }
    cr_assert_str_eq(text + 1, expected, "\"%s\" is not \"%s\"", text + 1, expected);
}

static void begin(int workers, int32_t delay_ms)
{
    fixture_create(0, SHARDS, -1);
    fixture_add_workers(workers, 1);
    fixture_set(GROUP_SETTING_REBALANCE_DELAY_MS, delay_ms);
    fixture.moves = 0;
}

static void leave(int worker)
{
    fixture_request(
        WORKER_REQUEST_WorkerLeave, 0,
        &(struct worker_leave_request){.group_id = SPAN_LITERAL("g"), .member_id = id_of(worker)});
    fixture.workers[worker].capacity = 0;
}

static void set_drained(int worker, bool is_drained)
{
    fixture_policy((struct group_policy_request){
        .kind = POLICY_DRAIN, .removes = !is_drained, .member = id_of(worker)});
}

static void set_pinned(int worker, bool is_pinned)
{
    struct span shard = SPAN_LITERAL("t/s0");
    fixture_policy((struct group_policy_request){.kind = POLICY_PIN,
                                                 .removes = !is_pinned,
                                                 .shards = &shard,
                                                 .shards_count = 1,
                                                 .member = id_of(worker)});
}

static void fail_over(void)
{
    fixture_wait(100);
    harness_depose(&fixture.harness);
    harness_elect(&fixture.harness);
    fixture_wait(100);
}

/* ---- Spares ---- */

Test(placement, a_group_that_starts_does_not_wait)
{
    fixture_create(0, SHARDS, -1);
    fixture_set(GROUP_SETTING_REBALANCE_DELAY_MS, DELAY_MS);
    fixture_add_workers(3, 1);
    expect("4 4 4");
}

Test(placement, each_settled_member_has_one_spare_until_the_delay_ends)
{
    begin(1, DELAY_MS);
    fixture_add_workers(2, 1);
    fixture_work(DELAY_MS - 10000);
    expect("6 0 6");
    fixture_work(10000);
    expect("4 4 4");
}

Test(placement, spares_inherit_whole_assignments_also_after_a_failover)
{
    for (int32_t i = 0; i < SHARDS; i++) {
        fixture_create(i, 1, 10 + i * i);
    }
    begin(2, DELAY_MS);
    struct fixture before = fixture;
    fixture_add_workers(2, 1);
    int32_t epoch = group()->generation;
    fail_over();
    fixture_heartbeat();
    cr_assert_eq(group()->generation, epoch);
    leave(B);
    fixture.workers[A].is_draining = true;
    fixture_add_workers(0, 0);
    cr_assert_eq(fixture.moves, SHARDS);
    for (int i = 0; i < SHARDS; i++) {
        cr_assert_eq(fixture.owner[i], before.owner[i] == B ? C : D);
    }
}

Test(placement, the_delay_ends_after_a_failover_if_there_are_fewer_shards_than_members)
{
    fixture_create(0, 1, -1);
    fixture_set(GROUP_SETTING_REBALANCE_DELAY_MS, DELAY_MS);
    fixture_add_workers(1, 1);
    fixture_work(DELAY_MS);
    fixture_add_workers(1, 1);
    cr_assert_eq(group()->consumer->pending_cause, CAUSE_DELAY);
    fail_over();
    fixture_work(DELAY_MS);
    expect("1 0");
    cr_assert_eq(group()->consumer->pending_cause, CAUSE_NONE);
}

Test(placement, without_a_spare_shards_are_reassigned_at_once)
{
    begin(3, DELAY_MS);
    leave(A);
    expect("0 6 6");
}

/* ---- Drains ---- */

Test(placement, a_drain_waits_for_a_spare_until_its_deadline_under_any_leader)
{
    begin(3, DELAY_MS);
    fixture.workers[B].is_draining = true;
    expect("4 4 4");
    fixture.workers[A].is_draining = true;
    fixture_add_workers(1, 1);
    expect("4 0 4 4");
    fixture_work(DELAY_MS - 20000);
    fail_over();
    expect("4 0 4 4");
    cr_assert(fixture.workers[B].is_drained && !fixture.workers[A].is_drained);
    fixture_work(20000);
    expect("0 0 6 6");
    cr_assert(fixture.workers[A].is_drained);
}

Test(placement, a_drain_leaves_no_shard_unowned)
{
    begin(2, DELAY_MS);
    set_drained(A, true);
    expect("0 12");
    set_drained(B, true);
    fixture_create(SHARDS, 1, -1);
    expect("0 13");
    set_drained(A, false);
    expect("13 0");
}

Test(placement, a_drain_of_another_host_selects_no_member)
{
    begin(2, 0);
    struct group_policy_request request = {
        .group_id = SPAN_LITERAL("g"), .kind = POLICY_DRAIN, .host = SPAN_LITERAL("192.0.2.1")};
    fixture_request(SHARD_REQUEST_GroupPolicy, 0, &request);
    cr_assert_eq(group_policy_rules(group(), POLICY_DRAIN).count, 0);
}

static void set_paused(bool is_paused)
{
    struct span topic = SPAN_LITERAL("t");
    fixture_policy((struct group_policy_request){
        .kind = POLICY_PAUSE, .removes = !is_paused, .topics = &topic, .topics_count = 1});
}

Test(placement, the_only_possible_owner_of_paused_shards_is_not_drained)
{
    begin(2, 0);
    set_drained(A, true);
    expect("0 12");
    set_drained(B, true);
    set_paused(true);
    expect("0 0");
    fail_over();
    expect("0 0");
    cr_assert(fixture.workers[A].is_drained && !fixture.workers[B].is_drained);
    set_paused(false);
    expect("0 12");
}

Test(placement, a_drain_during_a_pause_ends_when_a_successor_joins)
{
    begin(1, 0);
    set_paused(true);
    expect("0");
    set_drained(A, true);
    expect("0");
    cr_assert(!fixture.workers[A].is_drained);
    fixture_add_workers(1, 1);
    expect("0 0");
    cr_assert(fixture.workers[A].is_drained);
}

Test(placement, a_change_is_charged_for_all_rules_of_the_group)
{
    static char names[LIMIT_PAUSES][16];
    static struct span shards[LIMIT_PAUSES];
    fixture_create(0, LIMIT_PAUSES, -1);
    fixture_set(GROUP_SETTING_MAX_SHARDS, 1);
    for (int i = 0; i < LIMIT_PAUSES; i++) {
        snprintf(names[i], sizeof names[i], "t/s%d", i);
        shards[i] = span_from_cstr(names[i]);
    }
    struct group_policy_request request = {.group_id = SPAN_LITERAL("g"),
                                           .kind = POLICY_PAUSE,
                                           .shards = shards,
                                           .shards_count = LIMIT_PAUSES - 1};
    fixture_policy(request);
    request.shards += LIMIT_PAUSES - 1;
    request.shards_count = 1;
    ready_renew_budget(fixture.harness.core);
    fixture_policy(request);
    cr_assert_geq(fixture.harness.core->ready.spent, 5); /* one unit per 200 rules */
}

/* ---- Pins ---- */

Test(placement, a_member_without_capacity_gets_only_its_pins)
{
    begin(1, 0);
    fixture_add_workers(1, -1);
    expect("12 0");
    set_pinned(B, true);
    expect("11 1");
    cr_assert_eq(fixture.owner[0], B);
    set_drained(B, true);
    expect("12 0");
    set_drained(B, false);
    expect("11 1");
    leave(B);
    expect("12 0");
}

Test(placement, failing_shards_respect_pins_spares_and_the_limit)
{
    begin(2, 10 * DELAY_MS);
    int failing = fixture.owner[0];
    set_pinned(failing, true);
    fixture_set(GROUP_SETTING_MAX_SHARDS, 8);
    fixture_add_workers(1, 1);
    fixture.workers[failing].failures = 100;
    fixture_work(30000);
    expect(failing == A ? "4 8 0" : "8 4 0");
    cr_assert_eq(fixture.owner[0], failing);
}

Test(placement, failing_shards_avoid_drained_members_and_those_without_capacity)
{
    begin(2, 0);
    fixture_add_workers(1, -1);
    set_drained(B, true);
    expect("12 0 0");
    fixture.moves = 0;
    fixture.workers[A].failures = 100;
    fixture_work(30000);
    cr_assert_eq(fixture.moves, 0);
    set_drained(B, false);
    fixture_work(30000);
    expect("0 12 0");
}

/* ---- The limit ---- */

Test(placement, the_limit_excludes_pins_and_overrides_the_delay)
{
    begin(2, DELAY_MS);
    fixture_set(GROUP_SETTING_MAX_SHARDS, 3);
    expect("3 3");
    cr_assert_eq(fixture.moves, 0);
    set_pinned(B, true);
    expect("3 4");
    fixture_add_workers(1, 1);
    expect("3 4 3");
    set_drained(A, true);
    expect("3 4 3");
}

Test(placement, the_limit_overrides_weights_without_churn)
{
    begin(2, 0);
    fixture_create(0, 1, 1000);
    fixture_set(GROUP_SETTING_MAX_SHARDS, 6);
    expect("6 6");
    int32_t epoch = group()->generation;
    fixture_work(10 * MINUTE_MS);
    cr_assert_eq(group()->generation, epoch);
}

Test(placement, after_random_changes_a_shard_is_unowned_only_if_all_are_full)
{
    int32_t max = SHARDS;
    begin(1, DELAY_MS);
    for (uint64_t step = 1, workers = 1; step < 800; step++) {
        uint64_t draw = hash_of_id(step);
        if (step % 100 == 0) {
            fixture_add_workers(1, (int32_t)(++workers / 4 + 1));
        } else if (draw % 8 == 0) {
            fail_over();
        } else if (draw % 8 == 1) {
            max = (int32_t)(draw / 8 % SHARDS + 1);
            fixture_set(GROUP_SETTING_MAX_SHARDS, max);
        } else {
            set_drained((int)(draw / 8 % workers), draw % 2 == 0);
        }
        fixture_add_workers(0, 0);
        int32_t held = 0;
        bool has_room = false;
        for (int i = 0; i < (int)workers; i++) {
            cr_assert_leq(held_by(i), max);
            held += held_by(i);
            has_room = has_room || (!fixture.workers[i].is_drained && held_by(i) < max);
        }
        cr_assert(held == SHARDS || !has_room, "step %d", (int)step);
    }
}

/* ---- Former owners ---- */

static void set_shard_paused(int shard, bool is_paused)
{
    char text[16];
    snprintf(text, sizeof text, "t/s%d", shard);
    struct span name = span_from_cstr(text);
    fixture_policy((struct group_policy_request){
        .kind = POLICY_PAUSE, .removes = !is_paused, .shards = &name, .shards_count = 1});
    fixture_add_workers(0, 0);
}

struct owners {
    char of[SHARDS + 1]; /* '-': none */
};

static struct owners owners(void)
{
    struct owners all = {""};
    fixture_add_workers(0, 0);
    uint64_t topic = state_topic(coordinator_state(fixture.harness.core), SPAN_LITERAL("t"))->id;
    for (int i = 0; i < SHARDS; i++) {
        const struct member *owner = consumer_owner(group(), topic, i);
        all.of[i] = (char)(owner == NULL ? '-' : owner->member_id.data[0]);
    }
    return all;
}

static void expect_owners(struct owners expected)
{
    struct owners found = owners();
    cr_assert_str_eq(found.of, expected.of, "%s is not %s", found.of, expected.of);
}

Test(placement, a_resume_restores_the_owners_under_any_limit_and_leader)
{
    begin(3, 0);
    for (int32_t max = 5; max > 0; max--) {
        fixture_set(GROUP_SETTING_MAX_SHARDS, max % 5);
        struct owners before = owners();
        set_paused(true);
        expect("0 0 0");
        fail_over();
        set_paused(false);
        expect_owners(before);
        for (int i = 0; i < SHARDS; i++) {
            set_shard_paused(i, true);
            fail_over();
            set_shard_paused(i, false);
            expect_owners(before);
        }
    }
}

Test(placement, overlapping_pauses_return_their_shards_also_to_draining_members)
{
    begin(2, 0);
    fixture_set(GROUP_SETTING_MAX_SHARDS, 3);
    struct owners before = owners();
    for (int round = 0; round < 2; round++) {
        for (int i = 0; i < 2 * SHARDS; i++) {
            if (before.of[i % SHARDS] != '-') {
                set_shard_paused(i % SHARDS, i < SHARDS);
                expect("3 3");
            }
        }
        expect_owners(before);
        set_drained(A, true);
        set_drained(B, true);
    }
}

Test(placement, a_member_that_joins_during_a_pause_gets_its_share)
{
    begin(3, 0);
    set_paused(true);
    expect("0 0 0");
    fixture_add_workers(1, 1);
    set_paused(false);
    expect("3 3 3 3");
    cr_assert_eq(fixture.moves, 3);
}

/* ---- Seeks ---- */

/* Returns the owner epochs from before the seek, which the workers have not heard of yet. */
static const int64_t *begin_seek(int32_t first, int32_t count)
{
    static int64_t epochs[FIXTURE_SHARDS];
    static struct group_seek_request_offset offsets[FIXTURE_SHARDS];
    static int seeks;
    char id[16];
    snprintf(id, sizeof id, "%d", seeks++);
    memcpy(epochs, fixture.owner_epoch, sizeof epochs);
    for (int32_t i = 0; i < count; i++) {
        offsets[i] = (struct group_seek_request_offset){.topic = SPAN_LITERAL("t"),
                                                        .partition = first + i,
                                                        .offset = 7,
                                                        .metadata = SPAN_LITERAL(""),
                                                        .log_start = -1,
                                                        .log_end = -1};
    }
    struct group_seek_request request = {.group_id = SPAN_LITERAL("g"),
                                         .id = span_from_cstr(id),
                                         .offsets = offsets,
                                         .offsets_count = count};
    fixture_request(SHARD_REQUEST_GroupSeek, 0, &request);
    cr_assert(group_seek_is_waiting(group()));
    fixture_wait(100);
    return epochs;
}

/* Returns how many shards were started, by their new owner epochs. */
static int32_t end_seek(const int64_t *epochs)
{
    fixture_add_workers(0, 0);
    cr_assert_eq(group_seek_of(group())->status, SEEK_DONE);
    int32_t starts = 0;
    for (int i = 0; i < FIXTURE_SHARDS; i++) {
        starts += fixture.owner_epoch[i] != epochs[i];
    }
    return starts;
}

/* Seeks the shards of one worker, with a failover in every other seek. */
static void expect_only_sought_shards_to_restart(void)
{
    struct owners before = owners();
    fixture.moves = 0;
    for (int32_t first = 0; first < SHARDS; first++) {
        int32_t count = 0;
        while (before.of[first] != '-' && before.of[first + count] == before.of[first]) {
            count++;
        }
        if (count == 0) {
            continue;
        }
        const int64_t *epochs = begin_seek(first, count);
        if (first % 2 == 1) {
            fail_over();
        }
        int32_t starts = end_seek(epochs);
        cr_assert_eq(starts, count, "%d starts for %d shards of %s", starts, count, before.of);
        expect_owners(before);
    }
    cr_assert_eq(fixture.moves, 0);
}

Test(placement, a_seek_of_400_shards_restarts_400)
{
    fixture_create(0, 1000, -1);
    fixture_add_workers(FIXTURE_WORKERS, 1);
    fixture.moves = 0;
    int32_t starts = end_seek(begin_seek(0, 400));
    cr_assert_eq(starts, 400, "%d starts", starts);
    cr_assert_eq(fixture.moves, 0);
}

Test(placement, a_seek_restarts_only_its_shards_under_any_limit)
{
    begin(3, 0);
    for (int32_t max = 5; max > 0; max--) {
        fixture_set(GROUP_SETTING_MAX_SHARDS, max % 5);
        expect_only_sought_shards_to_restart();
    }
}

Test(placement, a_seek_restarts_only_its_shards_with_a_pin_or_unequal_capacities)
{
    begin(2, 0);
    set_pinned(B, true);
    expect_only_sought_shards_to_restart();
    fixture_add_workers(1, 2);
    expect_only_sought_shards_to_restart();
}

Test(placement, the_end_of_a_seek_moves_no_shard_that_a_member_has_gained_during_it)
{
    begin(4, 0);
    int hung = fixture.owner[0];
    int leaving = fixture.owner[SHARDS - 1];
    const int64_t *epochs = begin_seek(0, SHARDS / 2 + 1);
    fixture.workers[hung].capacity = 0;
    leave(leaving);
    fixture_add_workers(0, 0);
    cr_assert(group_seek_is_waiting(group()));
    fixture.workers[hung].capacity = 1;
    end_seek(epochs);
    cr_assert_eq(fixture.moves, SHARDS / 4, "%d moves", fixture.moves);
}

Test(placement, a_seek_that_waits_does_not_make_its_members_seem_idle)
{
    for (int i = 0; i < SHARDS; i++) {
        fixture.load[i] = 1;
    }
    fixture.harness.core->limits.balance_interval_ms = 10000;
    begin(3, 0);
    fixture_work(MINUTE_MS);
    int32_t count = SHARDS / 3 + 1; /* all shards of one worker, and one of a worker that hangs */
    int hung = fixture.owner[count - 1];
    const int64_t *epochs = begin_seek(0, count);
    fixture.workers[hung].capacity = 0;
    fixture_work(40000);
    cr_assert(group_seek_is_waiting(group()));
    fixture.workers[hung].capacity = 1;
    cr_assert_eq(end_seek(epochs), count);
}

/* ---- Reservations ---- */

static void begin_with_b_away(int workers, int32_t delay_ms)
{
    fixture.workers[B].is_named = true;
    begin(workers, delay_ms);
    fixture_request(WORKER_REQUEST_WorkerLeave, 0,
                    &(struct worker_leave_request){.group_id = SPAN_LITERAL("g"),
                                                   .member_id = id_of(B),
                                                   .restart_timeout_ms = 10 * MINUTE_MS});
    fixture.workers[B].capacity = 0;
}

Test(placement, a_drain_gives_nothing_to_a_member_that_is_away)
{
    begin_with_b_away(3, 0);
    set_drained(A, true);
    expect("0 0 8");
    set_drained(C, true);
    expect("0 0 8");
    int32_t epoch = group()->generation;
    fail_over();
    expect("0 0 8");
    cr_assert_eq(group()->generation, epoch);
}

Test(placement, a_leave_or_a_new_shard_gives_nothing_to_a_member_that_is_away)
{
    begin_with_b_away(3, 0);
    leave(A);
    expect("0 0 8");
    fixture_create(SHARDS, 2, -1);
    expect("0 0 10");
    leave(C);
    expect("0 0 0");
    fixture_add_workers(1, 1);
    expect("0 0 0 10");
}

Test(placement, a_pin_or_a_resume_gives_nothing_to_a_member_that_is_away)
{
    begin_with_b_away(3, 0);
    set_pinned(B, true);
    expect("4 0 4");
    set_paused(true);
    expect("0 0 0");
    set_paused(false);
    expect("6 0 6");
}

Test(placement, a_spare_does_not_wait_for_a_member_that_is_away)
{
    begin_with_b_away(2, DELAY_MS);
    leave(A);
    expect("0 0");
    fixture_add_workers(1, 1);
    expect("0 0 6");
}
