/* The conditions of findings, at exact times. Each test runs one stage of a check. */
#include <criterion/criterion.h>
#include <signal.h>

#include "server/admin/health/check.h"
#include "server/core/group/runtime/rebalance_cause.h"
#include "server/core/state/group/rebalance_history.h"
#include "server/core/state/offsets/offset_row.h"
#include "server/core/state/state_edit.h"
#include "server/core/view/shard_view.h"
#include "tests/unit/server/core/state/apply/state_fixture.h"

enum { MINUTE_MS = 60000, NOW_MS = 100 * MINUTE_MS };

static struct state_fixture fixture;
static struct health health;
static struct group_track track = {.now_ms = NOW_MS};
static struct check check;

/* A classic group with three members. */
static void init(void)
{
    state_fixture_init(&fixture);
    arena_init(&health.arena, SIZE_MAX);
    uint64_t id = state_fixture_group(&fixture, "g");
    state_fixture_generation(&fixture, id, 1, (const char *[]){"a", "b", "c", NULL});
    check = (struct check){.health = &health,
                           .state = fixture.state,
                           .threshold_ms = MINUTE_MS,
                           .brief_ms = MINUTE_MS,
                           .wall_ms = NOW_MS,
                           .id = id,
                           .slot = state_group_by_id(fixture.state, id),
                           .track = &track};
}

static void fini(void)
{
    arena_close(&health.arena);
    state_free(fixture.state);
    buf_close(&fixture.records);
}

TestSuite(health, .init = init, .fini = fini);

static struct finding find(void (*stage)(struct check *), enum finding_code code)
{
    struct check copy = check;
    stage(&copy);
    return copy.findings[code];
}

Test(health, an_empty_group_is_at_its_end_only_without_lag_and_pauses)
{
    state_fixture_generation(&fixture, check.id, 2, (const char *[]){NULL});
    check.finished_count = 1;
    for (int i = 0; i < 4; i++) {
        check.waiting_count = i % 2;
        check.result.unowned[UNOWNED_PAUSED] = i / 2;
        cr_assert_eq(find(check_group, FINDING_AT_END).count, i == 0);
    }
}

Test(health, a_group_that_all_have_left_needs_no_topic)
{
    cr_assert_eq(find(check_group, FINDING_NO_TOPICS).count, 1);
    state_fixture_generation(&fixture, check.id, 2, (const char *[]){NULL});
    cr_assert_eq(find(check_group, FINDING_NO_TOPICS).count, 0);
}

Test(health, members_are_not_idle_during_a_deploy)
{
    check.shards_count = 1;
    cr_assert_eq(find(check_group, FINDING_IDLE_MEMBERS).count, 0);
    check.is_settled = true;
    cr_assert_eq(find(check_group, FINDING_IDLE_MEMBERS).count, 2);
}

static struct finding add_entry_after(int64_t ms, struct rebalance entry)
{
    check.wall_ms += ms;
    entry.id = (uint64_t)check.wall_ms;
    entry.began_ms = entry.planned_ms = check.wall_ms;
    struct group_slot *slot = state_group_by_id(fixture.state, check.id);
    cr_assert(rebalance_history_put(fixture.state, state_edit_group(fixture.state, slot), &entry));
    return find(check_history, FINDING_FREQUENT_REBALANCES);
}

static struct finding drop_out_after(int64_t ms, enum rebalance_cause cause)
{
    return add_entry_after(ms, (struct rebalance){.cause = (int8_t)cause});
}

Test(health, five_dropouts_are_reported_until_two_more_would_have_been_due)
{
    static const int gaps[] = {0, 5, 5, 2, 1}; /* only the last two count */
    for (int i = 0; i < 5; i++) {
        cr_assert_eq(drop_out_after(gaps[i] * MINUTE_MS, CAUSE_CRASH).count, i < 4 ? 0 : 5);
    }
    check.wall_ms += 4 * MINUTE_MS - 1;
    cr_assert_eq(find(check_history, FINDING_FREQUENT_REBALANCES).count, 5);
    check.wall_ms++;
    cr_assert_eq(find(check_history, FINDING_FREQUENT_REBALANCES).count, 0);
}

/* A KIP-848 consumer has an entry with this cause. Half a poll interval later it joins, and the
 * stalled group does not grow. */
static enum remedy_id remedy_of_join_after(enum rebalance_cause cause)
{
    track.poll_ms = MINUTE_MS;
    check.longest_stall_ms = 10 * MINUTE_MS;

    struct rebalance entry = {.cause = (int8_t)cause, .member_id = SPAN_LITERAL("a"), .members = 1};
    entry.members_before = cause == CAUSE_LEAVE ? 2 : 1;
    add_entry_after(0, entry);

    entry.cause = CAUSE_JOIN;
    entry.members_before = 1;
    struct finding finding = add_entry_after(MINUTE_MS / 2, entry);
    cr_assert_eq(finding.count, 2);
    return finding.remedy;
}

Test(health, a_consumer_that_returns_as_another_leaves_does_not_date_that_leave)
{
    cr_assert_eq(remedy_of_join_after(CAUSE_LEAVE), REMEDY_POLL_INTERVAL);
}

Test(health, a_consumer_that_is_fenced_soon_after_its_join_was_not_slow)
{
    cr_assert_eq(remedy_of_join_after(CAUSE_JOIN), REMEDY_SESSION_TIMEOUT);
}

static struct finding rebalance_after(int64_t ms, enum rebalance_cause cause, int32_t members)
{
    check.wall_ms += ms;
    struct rebalance entry = {.id = (uint64_t)check.wall_ms,
                              .cause = (int8_t)cause,
                              .began_ms = check.wall_ms,
                              .members_before = members};
    struct group_slot *slot = state_group_by_id(fixture.state, check.id);
    cr_assert(rebalance_history_put(fixture.state, state_edit_group(fixture.state, slot), &entry));
    return find(check_rebalancing, FINDING_FREQUENT_REBALANCES);
}

Test(health, more_rebalances_than_two_deploys_take_are_reported_until_a_quiet_minute)
{
    for (int i = 0; i < 20 + 6 * 50; i++) {
        cr_assert_eq(rebalance_after(MINUTE_MS - 1, CAUSE_CHANGE, 50).count, 0);
    }
    cr_assert_eq(rebalance_after(1, CAUSE_CHANGE, 50).count, 321);
    check.wall_ms += MINUTE_MS - 1;
    cr_assert_eq(find(check_rebalancing, FINDING_FREQUENT_REBALANCES).count, 321);
    check.wall_ms++;
    cr_assert_eq(find(check_rebalancing, FINDING_FREQUENT_REBALANCES).count, 0);
    cr_assert_eq(rebalance_after(1, CAUSE_CHANGE, 50).count, 0);
}

Test(health, a_series_of_rebalances_must_last_a_minute_and_survives_a_failover)
{
    for (int i = 0; i < 60; i++) {
        cr_assert_eq(rebalance_after(1000, CAUSE_PIN, 1).count, 0);
    }
    track = (struct group_track){0};
    struct finding finding = rebalance_after(1000, CAUSE_LOAD, 1);
    cr_assert_eq(finding.count, 61);
    cr_assert_str_eq(finding.detail, "for 60 s, most often with the cause `pin`");
}

Test(health, new_shards_that_move_no_others_are_not_constant_rebalancing)
{
    for (int i = 0; i < 100; i++) {
        cr_assert_eq(rebalance_after(10000, CAUSE_TOPICS, 1).count, 0);
    }
}

/* Whether a leave would count as a poll timeout, so long after the join and the first records. */
static bool is_poll_timeout(int64_t joined_ms, int64_t waited_ms)
{
    track.poll_ms = 5 * MINUTE_MS;
    track.empty_ms = track.now_ms - joined_ms;
    track.members_ms = track.empty_ms;
    track.waited_ms = waited_ms;
    check.has_present_member = true; /* as check_members() finds */
    check_departure(&check);
    return track.was_poll_timeout_due;
}

Test(health, a_blocked_consumer_leaves_at_the_end_of_its_poll_interval)
{
    cr_assert_not(is_poll_timeout(269999, 0));
    cr_assert(is_poll_timeout(270000, 0));
    cr_assert(is_poll_timeout(330000, 0));
    cr_assert_not(is_poll_timeout(330001, 0));
    cr_assert(is_poll_timeout(900000, 300000));
    cr_assert_not(is_poll_timeout(900000, 800000));
}

Test(health, a_single_failure_counts_if_it_is_never_withdrawn)
{
    struct failure_view failure = {.is_failing = true, .count = 1, .failed_ms = NOW_MS};
    cr_assert(shard_status_has_resumed(&failure, NULL, NOW_MS + 2 * MINUTE_MS - 1, 0));
    cr_assert_not(shard_status_has_resumed(&failure, NULL, NOW_MS + 2 * MINUTE_MS, 0));
}

Test(health, a_single_failure_does_not_count_while_the_work_commits)
{
    struct failure_view failure = {.is_failing = true, .count = 1};
    struct offset_row row = {0};
    struct offset_value value = {.offset = 1, .commit_ms = NOW_MS, .expire_ms = -1};
    offset_row_set(&fixture.state->cow, &row, &value);
    cr_assert(shard_status_has_resumed(&failure, &row, NOW_MS, NOW_MS + 2 * MINUTE_MS - 1));
    cr_assert_not(shard_status_has_resumed(&failure, &row, NOW_MS, NOW_MS + 2 * MINUTE_MS));
    offset_row_drop(&fixture.state->cow, &row);
}

/* Whether the verdict is unknown while a new leader has seen no progress of the shard. */
static bool is_awaited(int64_t commit_age_ms)
{
    struct consumer_worker worker = {0};
    struct consumer_member consumer = {.worker = &worker};
    struct backlog backlog = {0};
    backlog_add(&backlog, 0, (struct backlog_point){5, NOW_MS}, check.threshold_ms);
    struct shard_track shard = {.status = SHARD_STATUS_RUNNING,
                                .progress_ms = NOW_MS,
                                .excused_ms = NOW_MS,
                                .backlog = &backlog,
                                .is_unverified = true};
    struct sample sample = {.track = &shard,
                            .owner = &(struct member){.consumer = &consumer},
                            .raw.commit_age_ms = commit_age_ms,
                            .lag = 5,
                            .stall_ms = check.threshold_ms};
    struct check copy = check;
    check_progress(&copy, &(struct topic){0}, &sample);
    return copy.findings[FINDING_NOT_OBSERVED].count > 0;
}

Test(health, a_broken_invariant_aborts_a_test, .signal = SIGABRT)
{
    backlog_age_ms(&(struct backlog){0}, 0);
}

Test(health, a_new_leader_does_not_wait_for_a_worker_between_runs)
{
    check.threshold_ms = 60 * MINUTE_MS;
    cr_assert(is_awaited(check.brief_ms) && is_awaited(check.threshold_ms));
    cr_assert(!is_awaited(check.brief_ms + 1) && !is_awaited(check.threshold_ms - 1));
}
