/* G1 (barrier): a new leader serves when the barrier of its own term has committed. */
#include <criterion/criterion.h>

#include "raftlog/guard/guard_rules.h"

static struct raft raft;
static struct guard guard;
static raft_term up;
static raft_term serving;
static int downs;
static raft_id leader;               /* as the owner was notified last, ... */
static int leaders;                  /* ... and how often */
static struct raft_barrier *barrier; /* the latest that libraft was given ... */
static raft_barrier_cb committed;    /* ... and what it calls then */

int __wrap_raft_barrier(struct raft *to, struct raft_barrier *request, raft_barrier_cb cb);

int __wrap_raft_barrier(struct raft *to, struct raft_barrier *request, raft_barrier_cb cb)
{
    (void)to;
    barrier = request;
    committed = cb;
    return 0;
}

static void on_up(void *ctx, raft_term term)
{
    (void)ctx;
    up = term;
}

static void on_serving(void *ctx, raft_term term)
{
    (void)ctx;
    serving = term;
}

static void on_down(void *ctx)
{
    (void)ctx;
    downs++;
}

static void on_leader(void *ctx, raft_id id)
{
    (void)ctx;
    leader = id;
    leaders++;
}

static void win(void)
{
    static const struct guard_events events = {
        .stepped_up = on_up, .serving = on_serving, .stepped_down = on_down, .leader = on_leader};
    raft = (struct raft){.id = 1, .state = RAFT_LEADER, .current_term = 5};
    guard = (struct guard){.raft = &raft, .events = &events, .rules = GUARD_ALL};
    guard_poll(&guard);
}

Test(leading, waits_for_the_barrier_of_its_own_term)
{
    win();
    cr_assert_eq(up, 5);
    cr_assert_not(guard_is_serving(&guard));
    struct raft_barrier *old = barrier;

    /* The node lost leadership and won it again before anybody looked. */
    raft.current_term = 7;
    guard_poll(&guard);
    cr_assert_eq(downs, 1);
    cr_assert_eq(up, 7);
    committed(old, 0);
    cr_assert_eq(serving, 0);
    cr_assert_not(guard_is_serving(&guard));
    committed(barrier, 0);
    cr_assert_eq(serving, 7);
    cr_assert(guard_is_serving(&guard));
}

Test(leading, needs_the_barrier_to_commit)
{
    win();
    committed(barrier, RAFT_LEADERSHIPLOST);
    cr_assert_eq(serving, 0);
}

/* G12 (one epoch). */
Test(leading, ends_with_the_epoch)
{
    win();
    committed(barrier, 0);
    guard.is_ending = true;
    cr_assert_not(guard_is_serving(&guard));
    raft.current_term++;
    guard_poll(&guard);
    committed(barrier, 0);
    cr_assert_eq(serving, 5);
}

Test(leading, each_change_is_reported_once)
{
    win();
    committed(barrier, 0);
    up = 0;
    guard_poll(&guard);
    cr_assert(leader == 1 && leaders == 1 && up == 0 && downs == 0);
    raft.state = RAFT_FOLLOWER;
    raft.follower_state.current_leader.id = 2;
    guard_poll(&guard);
    guard_poll(&guard);
    cr_assert(leader == 2 && leaders == 2 && up == 0 && downs == 1);
    cr_assert_not(guard_is_serving(&guard));
}

static void on_fatal(void *ctx, const char *what)
{
    *(const char **)ctx = what;
}

/* G6 (fail-stop): the node would otherwise stay up, and take no part in the cluster. */
Test(leading, the_node_ends_when_the_library_gives_up)
{
    static const struct guard_events events = {.fatal = on_fatal};
    const char *what = NULL;
    raft = (struct raft){.id = 1, .state = RAFT_UNAVAILABLE};
    guard = (struct guard){.raft = &raft, .events = &events, .ctx = &what, .rules = GUARD_ALL};
    guard_poll(&guard);
    cr_assert_not_null(what);
}

Test(leading, errors_are_expected_while_the_library_shuts_down)
{
    static const struct guard_events events = {.fatal = on_fatal};
    const char *what = NULL;
    guard = (struct guard){.events = &events, .ctx = &what, .rules = GUARD_ALL, .is_closing = true};
    guard_stop(&guard, "a write was cancelled");
    cr_assert_null(what);
}
