/* When a node has caught up after its start. Only then may it say that something does not exist.
 * And when it is current. */
#include <criterion/criterion.h>

#include "raftlog/raftlog_state.h"
#include "status.h"

enum { TERM = 5, LAST = 3 };

static struct raftlog log_;
static struct peer leader;
static struct raft_entry entries[4]; /* a ring with entries 1 to 3, the last one of this term */

/* This node follows node 2, and has applied its log. */
static void set_up(void)
{
    entries[0].term = TERM - 1;
    entries[1].term = TERM - 1;
    entries[2].term = TERM;
    leader = (struct peer){.id = 2, .is_known = true, .term = TERM, .last_index = LAST};
    log_.is_started = true;
    log_.peers = (struct peers){.items = &leader, .count = 1};
    log_.guard = (struct guard){.raft = &log_.raft, .rules = GUARD_ALL, .leader_id = 2};
    log_.raft.state = RAFT_FOLLOWER;
    log_.raft.current_term = TERM;
    log_.raft.last_applied = LAST;
    log_.raft.log = (struct raft_log){.entries = entries, .size = 4, .back = LAST};
}

TestSuite(caught_up, .init = set_up);

Test(caught_up, needs_to_know_the_leader)
{
    log_.guard.leader_id = 0;
    cr_assert_not(raftlog_has_caught_up(&log_));
    log_.guard.leader_id = 2;
    cr_assert(raftlog_has_caught_up(&log_));
}

Test(caught_up, needs_to_receive_status_from_it_since_the_start)
{
    leader.is_known = false;
    cr_assert_not(raftlog_has_caught_up(&log_));
    leader.is_known = true;
    leader.term = TERM - 1; /* it did not lead yet when it said that */
    cr_assert_not(raftlog_has_caught_up(&log_));
    leader.term = TERM;
    cr_assert(raftlog_has_caught_up(&log_));
}

Test(caught_up, needs_the_leaders_last_entry)
{
    leader.last_index = LAST + 1;
    cr_assert_not(raftlog_has_caught_up(&log_));
    leader.last_index = LAST + 100; /* the log grows meanwhile */
    entries[3].term = TERM;
    log_.raft.log.front = 1;
    log_.raft.log.offset = 1;
    log_.raft.log.back = 0;
    log_.raft.last_applied = LAST + 1;
    cr_assert(raftlog_has_caught_up(&log_));
}

Test(caught_up, needs_an_entry_of_the_leaders_own_term)
{
    leader.last_index = LAST - 1;
    log_.raft.last_applied = LAST - 1;
    cr_assert_not(raftlog_has_caught_up(&log_));
    log_.raft.last_applied = LAST;
    cr_assert(raftlog_has_caught_up(&log_));
}

Test(caught_up, a_snapshot_counts)
{
    log_.raft.log =
        (struct raft_log){.offset = 9, .snapshot = {.last_index = 9, .last_term = TERM}};
    log_.raft.last_applied = 9;
    cr_assert(raftlog_has_caught_up(&log_));
}

Test(caught_up, a_leader_has_caught_up_once_it_serves)
{
    log_.raft.state = RAFT_LEADER;
    cr_assert_not(raftlog_has_caught_up(&log_));
    log_.guard.serving_term = TERM;
    cr_assert(raftlog_has_caught_up(&log_));
    log_.raft.state = RAFT_CANDIDATE;
    cr_assert(raftlog_has_caught_up(&log_), "it stays so");
}

/* A [round_trip_ms] of -1 makes the status a request. */
static void receive_status(uint64_t term, uint64_t last_index, int64_t round_trip_ms)
{
    static uv_loop_t loop = {.time = 1000};
    log_.loop = &loop;
    status_deliver(&log_, 2, &(struct peer_status){.term = term, .last_index = last_index},
                   round_trip_ms);
}

Test(caught_up, is_current_as_of_the_request_that_the_leader_has_responded_to)
{
    receive_status(TERM, LAST, -1);
    cr_assert_not(raftlog_is_current(&log_, 0));
    receive_status(TERM - 1, LAST, 20);
    cr_assert_not(raftlog_is_current(&log_, 0));
    receive_status(TERM, LAST, 10);
    cr_assert(raftlog_is_current(&log_, 989));
    cr_assert_not(raftlog_is_current(&log_, 990));
}

/* The leader's own requests come on another connection, and may be older than its response. */
Test(caught_up, a_late_request_does_not_make_it_current)
{
    receive_status(TERM, LAST + 1, 0);
    receive_status(TERM, LAST, -1);
    cr_assert_not(raftlog_is_current(&log_, 999));
    entries[3].term = TERM;
    log_.raft.log.front = 1;
    log_.raft.log.offset = 1;
    log_.raft.log.back = 0;
    log_.raft.last_applied = LAST + 1;
    cr_assert(raftlog_is_current(&log_, 999));
}
