/* In which order the guard lets libraft write, G11 (one truncation). A write that waited for a
 * truncation keeps the term in which it was requested, for G2 (own term first). libraft above is a
 * struct whose role the test sets, and this file plays the disk below. With a real library and
 * disk, a node would have to win an election during one truncation. */
#include <criterion/criterion.h>

#include "raftlog/guard/guard.h"
#include "tests/unit/rpc/leaks.h"

TestSuite(order, .fini = leaks_abort);

struct fixture {
    struct raft raft;
    struct raft_io io;
    struct guard guard;
    struct raft_io_append request; /* libraft's */
    struct raft_io_append *begun;  /* what has reached the disk */
    bool is_truncated;
    raft_index noted; /* L8 (torn truncation) */
    raft_index cut;   /* by the disk */
    int callbacks;    /* how often libraft was notified that its write is done */
    struct raft_io_snapshot_put put;
    struct raft_io_snapshot_put *begun_put;
    raft_index installing; /* L17 (torn installation) */
    raft_term hard_state_term;
    raft_id hard_state_vote;
};

static struct fixture fixture;

static int disk_truncate(struct raft_io *io, raft_index index)
{
    (void)io;
    fixture.cut = index;
    return 0;
}

static int disk_append(struct raft_io *io,
                       struct raft_io_append *request,
                       const struct raft_entry entries[],
                       unsigned n,
                       raft_io_append_cb cb)
{
    (void)io;
    (void)entries;
    (void)n;
    request->cb = cb;
    fixture.begun = request;
    return 0;
}

static int disk_put(struct raft_io *io,
                    unsigned trailing,
                    struct raft_io_snapshot_put *request,
                    const struct raft_snapshot *snapshot,
                    raft_io_snapshot_put_cb cb)
{
    (void)io;
    (void)trailing;
    (void)snapshot;
    request->cb = cb;
    fixture.begun_put = request;
    return 0;
}

static int disk_set_term(struct raft_io *io, raft_term term)
{
    (void)io;
    (void)term;
    return 0;
}

static int disk_set_vote(struct raft_io *io, raft_id id)
{
    (void)io;
    (void)id;
    return 0;
}

static int hard_state(void *ctx, raft_term term, raft_id vote)
{
    (void)ctx;
    fixture.hard_state_term = term;
    fixture.hard_state_vote = vote;
    return 0;
}

static void on_put_done(struct raft_io_snapshot_put *request, int status)
{
    (void)request;
    if (status == 0) {
        cr_assert_eq(fixture.installing, 0, "libraft may append from now on");
    }
}

static void callbacks(struct raft_io_append *request, int status)
{
    cr_assert_eq(request, &fixture.request);
    cr_assert_eq(status, 0);
    fixture.callbacks++;
}

static void fatal(void *ctx, const char *what)
{
    (void)ctx;
    cr_assert_fail("%s", what);
}

static void changed_role(void *ctx, raft_term term)
{
    (void)ctx;
    (void)term;
}

static void changed_leader(void *ctx, raft_id id)
{
    (void)ctx;
    (void)id;
}

static int truncating(void *ctx, raft_index index)
{
    (void)ctx;
    cr_assert_eq(fixture.cut, 0, "it is noted before it begins");
    fixture.noted = index;
    return 0;
}

static int truncated(void *ctx, raft_index index)
{
    (void)ctx;
    (void)index;
    return fixture.is_truncated;
}

static int installing(void *ctx, raft_index index)
{
    (void)ctx;
    cr_assert_null(fixture.begun_put, "it is recorded before it begins");
    fixture.installing = index;
    return 0;
}

static int installed(void *ctx, raft_index index)
{
    (void)ctx;
    cr_assert_eq(fixture.installing, index);
    fixture.installing = 0;
    return 0;
}

static void begin(void)
{
    static const struct guard_events events = {.fatal = fatal,
                                               .stepped_up = changed_role,
                                               .leader = changed_leader,
                                               .truncating = truncating,
                                               .truncated = truncated,
                                               .installing = installing,
                                               .installed = installed,
                                               .hard_state = hard_state};
    fixture = (struct fixture){.io = {.truncate = disk_truncate,
                                      .append = disk_append,
                                      .snapshot_put = disk_put,
                                      .set_term = disk_set_term,
                                      .set_vote = disk_set_vote},
                               .raft = {.state = RAFT_FOLLOWER, .current_term = 2, .id = 1}};
    fixture.io.data = &fixture.raft;
    guard_attach(&fixture.guard, &fixture.raft, &fixture.io, GUARD_ONE_TRUNCATE | GUARD_OWN_TERM,
                 false, &events, NULL);
}

static void lead_in(raft_term term)
{
    fixture.raft.state = RAFT_LEADER;
    fixture.raft.current_term = term;
}

static void write_one(void)
{
    struct raft_entry entry = {.term = 2, .type = RAFT_COMMAND};
    cr_assert_eq(fixture.io.append(&fixture.io, &fixture.request, &entry, 1, callbacks), 0);
}

static void let_it_through(void)
{
    fixture.is_truncated = true;
    guard_flush_writes(&fixture.guard);
    cr_assert_not_null(fixture.begun);
    fixture.begun->cb(fixture.begun, 0);
    cr_assert_eq(fixture.callbacks, 1);
}

Test(order, nothing_is_written_while_the_log_is_truncated)
{
    begin();
    cr_assert_eq(fixture.io.truncate(&fixture.io, 5), 0);
    cr_assert_eq(fixture.noted, 5);
    cr_assert_eq(fixture.cut, 5);
    write_one();
    guard_flush_writes(&fixture.guard);
    cr_assert_null(fixture.begun);
    let_it_through();
}

Test(order, what_was_begun_before_a_truncation_may_not_have_reached_a_file_yet)
{
    begin();
    fixture.is_truncated = true; /* as far as files tell */
    write_one();
    struct raft_io_append *first = fixture.begun;
    cr_assert_not_null(first);
    cr_assert_eq(fixture.io.truncate(&fixture.io, 5), 0);
    fixture.begun = NULL;
    write_one();
    guard_flush_writes(&fixture.guard);
    cr_assert_null(fixture.begun);
    first->cb(first, 0);
    guard_flush_writes(&fixture.guard);
    cr_assert_not_null(fixture.begun);
    fixture.begun->cb(fixture.begun, 0);
    cr_assert_eq(fixture.callbacks, 2);
}

/* Begins to write a snapshot, or waits. */
static void put(unsigned trailing)
{
    static const struct raft_snapshot snapshot = {.index = 8};
    fixture.begun_put = NULL;
    cr_assert_eq(
        fixture.io.snapshot_put(&fixture.io, trailing, &fixture.put, &snapshot, on_put_done), 0);
}

Test(order, a_truncation_waits_for_a_snapshot)
{
    begin();
    put(1);
    cr_assert_eq(fixture.io.truncate(&fixture.io, 5), 0);
    guard_flush_writes(&fixture.guard);
    cr_assert_eq(fixture.cut, 0);
    fixture.begun_put->cb(fixture.begun_put, 0);
    guard_flush_writes(&fixture.guard);
    cr_assert_eq(fixture.cut, 5);
}

Test(order, a_snapshot_waits_for_a_truncation_and_the_write_behind_it)
{
    begin();
    cr_assert_eq(fixture.io.truncate(&fixture.io, 5), 0);
    put(1);
    fixture.is_truncated = true;
    guard_flush_writes(&fixture.guard);
    cr_assert_null(fixture.begun_put);
    fixture.guard.truncates_pending = 0;
    guard_flush_writes(&fixture.guard);
    cr_assert_not_null(fixture.begun_put);
    fixture.begun_put->cb(fixture.begun_put, 0);
}

Test(order, an_earlier_write_does_not_end_a_truncation)
{
    begin();
    write_one();
    cr_assert_eq(fixture.io.truncate(&fixture.io, 5), 0);
    fixture.begun->cb(fixture.begun, 0);
    cr_assert(guard_is_rewriting(&fixture.guard));
    fixture.begun = NULL;
    write_one();
    fixture.is_truncated = true;
    guard_flush_writes(&fixture.guard);
    fixture.begun->cb(fixture.begun, 0);
    cr_assert_not(guard_is_rewriting(&fixture.guard));
}

Test(order, nothing_overtakes_what_waits)
{
    begin();
    cr_assert_eq(fixture.io.truncate(&fixture.io, 5), 0);
    put(1);
    fixture.is_truncated = true;
    guard_flush_writes(
        &fixture.guard); /* the snapshot still waits, and a write alone could begin now */
    write_one();
    cr_assert_null(fixture.begun);
    fixture.guard.truncates_pending = 0;
    guard_flush_writes(&fixture.guard);
    cr_assert_not_null(fixture.begun_put);
    fixture.begun_put->cb(fixture.begun_put, 0);
    fixture.begun->cb(fixture.begun, 0);
}

Test(order, a_snapshot_that_replaces_the_log_must_not_be_interrupted)
{
    begin();
    put(1); /* a snapshot of our own */
    cr_assert_not(guard_is_rewriting(&fixture.guard));
    fixture.begun_put->cb(fixture.begun_put, 0);
    put(0); /* the leader's */
    cr_assert(guard_is_rewriting(&fixture.guard));
    fixture.begun_put->cb(fixture.begun_put, 0);
    cr_assert_not(guard_is_rewriting(&fixture.guard));
}

Test(order, an_installation_is_recorded_until_it_has_succeeded)
{
    begin();
    put(1); /* a snapshot of our own */
    cr_assert_eq(fixture.installing, 0);
    fixture.begun_put->cb(fixture.begun_put, 0);

    put(0);
    cr_assert_eq(fixture.installing, 8);
    fixture.begun_put->cb(fixture.begun_put, 0);
    cr_assert_eq(fixture.installing, 0);

    put(0);
    fixture.begun_put->cb(fixture.begun_put, RAFT_IOERR);
    cr_assert_eq(fixture.installing, 8);
}

Test(order, nothing_is_appended_during_an_installation)
{
    begin();
    put(0);
    write_one();
    guard_flush_writes(&fixture.guard);
    cr_assert_null(fixture.begun);
    fixture.begun_put->cb(fixture.begun_put, 0);
    let_it_through();
}

/* A candidate votes for itself before the library has put the new term into its state. */
Test(order, a_vote_is_noted_in_the_term_that_was_written_last)
{
    begin();
    cr_assert_eq(fixture.io.set_vote(&fixture.io, 2), 0);
    cr_assert_eq(fixture.hard_state_term, 2);
    cr_assert_eq(fixture.hard_state_vote, 2);
    cr_assert_eq(fixture.io.set_term(&fixture.io, 3), 0);
    cr_assert_eq(fixture.hard_state_term, 3);
    cr_assert_eq(fixture.hard_state_vote, 0);
    cr_assert_eq(fixture.io.set_vote(&fixture.io, 1), 0);
    cr_assert_eq(fixture.hard_state_term, 3);
    cr_assert_eq(fixture.hard_state_vote, 1);
}

Test(order, what_a_follower_was_given_is_not_the_next_leaders_own)
{
    begin();
    cr_assert_eq(fixture.io.truncate(&fixture.io, 5), 0);
    write_one();
    lead_in(3);
    let_it_through();
    cr_assert_neq(fixture.guard.ready_term, 3, "G2 is open without an own entry on the disk");
}

Test(order, an_own_entry_counts_though_it_waited)
{
    begin();
    cr_assert_eq(fixture.io.truncate(&fixture.io, 5), 0);
    lead_in(3);
    write_one();
    let_it_through();
    cr_assert_eq(fixture.guard.ready_term, 3);
}

Test(order, an_own_entry_of_a_lost_term_does_not_count)
{
    begin();
    cr_assert_eq(fixture.io.truncate(&fixture.io, 5), 0);
    lead_in(3);
    write_one();
    lead_in(5);
    let_it_through();
    cr_assert_neq(fixture.guard.ready_term, 5);
}
