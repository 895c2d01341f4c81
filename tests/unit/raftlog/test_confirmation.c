/* R37 (confirmed reads): which answers confirm a read, and when it gets an entry instead. */
#include <criterion/criterion.h>

#include "raftlog/replication/leadership.h"
#include "tests/unit/raftlog/leader.h"

enum { TERM = 3, OTHERS_MAX = 4 };

static struct peer others[OTHERS_MAX];
static uint64_t confirmed[8];
static size_t confirmed_count;
static uint64_t last_number;
static uint64_t entry_age_ns; /* of the last entry, as the next iterations see it */

static void on_confirmed(void *ctx, uint64_t number)
{
    (void)ctx;
    confirmed[confirmed_count++] = number;
}

static void set_up(void)
{
    static struct raftlog_events events;
    leader_set_up();
    events = *log_.report.events;
    events.confirmed = on_confirmed;
    log_.report.events = &events;
    raftlog_submission_open(&log_);
    log_.raft.id = log_.guard.leader_id = 1;
    log_.guard.leading_term = log_.guard.barrier_term = TERM;
    log_.guard.events = &raftlog_leadership_events;
    log_.guard.ctx = &log_;
    log_.options.batch_bytes_max = 1000;
    for (size_t i = 0; i < OTHERS_MAX; i++) {
        others[i].id = 2 + i;
    }
    log_.peers = (struct peers){.items = others, .count = 2};
}

static void tear_down(void)
{
    proposal_queue_close(&log_.submission.queue);
    buf_close(&log_.submission.scratch);
}

TestSuite(confirmation, .init = set_up, .fini = tear_down);

/* Two loop iterations, since a submission first waits for more proposals. */
static void run(void)
{
    for (int i = 0; i < 2; i++) {
        /* A recent entry lies in the future, so that no stall makes it old. */
        log_.submission.submitted_ns = entry_age_ns == 0 ? INT64_MAX : uv_hrtime() - entry_age_ns;
        raftlog_submission_confirm(&log_);
        raftlog_submission_check(&log_);
    }
}

static void read_now(void)
{
    cr_assert_eq(raftlog_propose_read(&log_, ++last_number), RAFTLOG_OK);
    run();
}

static void write_now(void)
{
    cr_assert_eq(raftlog_propose(&log_, ++last_number, SPAN_LITERAL("x")), RAFTLOG_OK);
    run();
}

/* Sends a request now, and returns the answer of a healthy follower. */
static struct peer_status ask(void)
{
    return (struct peer_status){
        .number = ++log_.control.last_request, .term = TERM, .join_state = HELLO_VOTER};
}

static void answer(size_t other, struct peer_status status)
{
    raftlog_confirmation_on_response(&log_, &others[other], &status);
    run();
}

static void let_round_expire(void)
{
    log_.submission.round.due_ms = uv_now(log_.loop);
    run();
}

Test(confirmation, needs_a_majority_and_writes_nothing)
{
    log_.peers.count = 4;
    read_now();
    answer(0, ask());
    answer(0, ask());
    cr_assert_eq(confirmed_count, 0);
    answer(3, ask());
    cr_assert_eq(confirmed_count, 1);
    cr_assert_eq(leader_seen.submitted, 0);
}

Test(confirmation, a_single_node_asks_nobody)
{
    log_.peers.count = 0;
    read_now();
    cr_assert_eq(confirmed_count, 1);
    cr_assert_eq(leader_seen.submitted, 0);
}

Test(confirmation, an_answer_to_an_earlier_request_does_not_count)
{
    struct peer_status before = ask();
    read_now();
    answer(0, before);
    cr_assert_eq(confirmed_count, 0);

    struct peer_status between = ask();
    struct peer_status also_between = ask();
    read_now();
    answer(0, between);
    answer(1, also_between);
    cr_assert_eq(confirmed_count, 1);
    answer(0, ask());
    cr_assert_eq(confirmed_count, 2);
    cr_assert(confirmed[0] == 1 && confirmed[1] == 2);
}

Test(confirmation, an_answer_of_another_term_does_not_count)
{
    read_now();
    struct peer_status later = ask();
    later.term++;
    answer(0, later);
    cr_assert_eq(confirmed_count, 0);
}

Test(confirmation, a_node_that_has_lost_its_disk_does_not_count)
{
    read_now();
    struct peer_status rejoining = ask();
    rejoining.join_state = HELLO_REJOINING;
    answer(0, rejoining);
    cr_assert_eq(confirmed_count, 0);
}

Test(confirmation, a_later_epoch_counts_only_the_disks_that_it_lists)
{
    log_.epoch.number = 1;
    config_epoch_add(&log_.epoch, &(struct config_epoch_node){.id = 2, .disk = 7});
    read_now();
    struct peer_status status = ask();
    status.disk = 8;
    answer(0, status);
    cr_assert_eq(confirmed_count, 0);
    status.disk = 7;
    answer(0, status);
    cr_assert_eq(confirmed_count, 1);
}

/* A learner has no vote, so it may still follow a leader that the voters have replaced. */
Test(confirmation, a_learner_does_not_count)
{
    log_.learners = (struct peers){.items = &others[2], .count = 2};
    read_now();
    answer(2, ask());
    answer(3, ask());
    cr_assert_eq(confirmed_count, 0);
    answer(0, ask());
    cr_assert_eq(confirmed_count, 1);
}

Test(confirmation, a_read_tests_the_disks_if_the_last_entry_is_old)
{
    entry_age_ns = SUBMISSION_DISK_TEST_NS + 1;
    read_now();
    answer(0, ask());
    cr_assert(confirmed_count == 0 && leader_seen.submitted == 1);

    entry_age_ns = 0;
    leader_apply(0);
    read_now();
    answer(0, ask());
    cr_assert(confirmed_count == 1 && leader_seen.submitted == 1);
}

Test(confirmation, a_read_follows_the_entry_in_flight)
{
    write_now();
    read_now();
    answer(0, ask());
    cr_assert_eq(confirmed_count, 0);
    leader_apply(0);
    run();
    answer(0, ask());
    cr_assert_eq(confirmed_count, 1);
    cr_assert_eq(leader_seen.submitted, 1);
}

Test(confirmation, a_write_does_not_wait_for_the_round)
{
    read_now();
    write_now();
    cr_assert_eq(leader_seen.batch.count, 2);
    answer(0, ask());
    cr_assert_eq(confirmed_count, 0);
}

Test(confirmation, entries_serve_until_the_voters_answer_again)
{
    read_now();
    let_round_expire();
    cr_assert_eq(leader_seen.submitted, 1);
    leader_apply(0);
    read_now();
    cr_assert_eq(leader_seen.submitted, 2);
    leader_apply(0);

    answer(0, ask());
    read_now();
    answer(0, ask());
    cr_assert(confirmed_count == 1 && confirmed[0] == 3);
    cr_assert_eq(leader_seen.submitted, 2);
}

Test(confirmation, a_full_disk_still_confirms)
{
    log_.is_disk_low = true;
    log_.options.free_bytes_min = 1000;
    entry_age_ns = SUBMISSION_DISK_TEST_NS + 1;
    read_now();
    let_round_expire();
    answer(0, ask());
    cr_assert_eq(confirmed_count, 1);
    cr_assert_eq(leader_seen.submitted, 0);
}

Test(confirmation, a_round_ends_with_the_leadership)
{
    read_now();
    struct peer_status old = ask();
    raftlog_submission_drop(&log_);
    read_now();
    answer(0, old);
    cr_assert_eq(confirmed_count, 0);
}
