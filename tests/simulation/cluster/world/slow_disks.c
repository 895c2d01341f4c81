/* Slow and stalled disks, with the default timeouts. A client commits all the time. Time is
 * simulated, so this can check how long the client waits, and how often leadership moves. */
#include <string.h>

#include "server/server.h"
#include "tests/simulation/cluster/world/blocking_client.h"
#include "tests/simulation/cluster/world/committer.h"
#include "tests/simulation/cluster/world/disk.h"
#include "tests/simulation/cluster/world/node.h"
#include "tests/simulation/cluster/world/workload.h"

enum {
    GIVE_WAY_MS = 1000, /* the client's longest wait if the leader's disk stalls */
    RECOVERY_S = 15     /* until no node remembers an active stall */
};

/* ---- Faults and checks ---- */

static int64_t draw(int64_t min, int64_t max)
{
    return rng_between(world_rng(WORLD_RNG_NEMESIS), min, max);
}

static void set_latency(int node, int64_t min_ms, int64_t max_ms)
{
    disk_set_speed(node,
                   &(struct disk_speed){.min_us = min_ms * WORLD_MS, .max_us = max_ms * WORLD_MS});
}

static void restore_speed(void *ctx, uint64_t node)
{
    (void)ctx;
    disk_set_speed((int)node, &disk_speed_default);
}

/* The disk serves one operation at a time, so the client's next commit holds up all later ones. */
static void stall(int node, int64_t seconds)
{
    set_latency(node, seconds * 1000, seconds * 1000);
    world_after(COMMITTER_INTERVAL_MS * WORLD_MS, restore_speed, NULL, (uint64_t)node);
}

/* A candidate and a voter sync three times each, and the winner may have to prepare its log's files
 * first. The more nodes there are, the more often their votes split. */
static int64_t failover_max_ms(int64_t latency_ms)
{
    int64_t rounds = world_nodes() - 1;
    return 2000 + rounds * 12 * latency_ms;
}

/* Returns as soon as a node other than [except] has won an election, before it has written. */
static int await_winner(int except)
{
    int64_t end_us = world_now_us() + 10 * WORLD_SECOND;
    while (world_now_us() < end_us) {
        world_step(end_us);
        for (int node = 1; node <= world_nodes(); node++) {
            if (node != except && committer_stats_of(node).leader_id == (uint64_t)node) {
                return node;
            }
        }
    }
    world_fail("no node has won an election");
}

/* Ends all faults. Afterwards the client is at the leader, and all nodes have the same state. */
static void recover(void)
{
    for (int node = 1; node <= world_nodes(); node++) {
        disk_set_speed(node, &disk_speed_default);
        node_boot(node);
    }
    world_run_until(world_now_us() + RECOVERY_S * WORLD_SECOND);
    committer_run(RECOVERY_S);
    world_run_until(world_now_us() + WORLD_SECOND);
    committer_expect_equal_states();
    for (int node = 1; node <= world_nodes(); node++) {
        if (committer_stats_of(node).is_disk_stalled) {
            world_fail("node %d still reports a stalled disk", node);
        }
    }
}

/* ---- Cases. Each begins with a healthy cluster. ---- */

static void slow_disks_elect_a_leader(void)
{
    int64_t latency_ms = draw(80, 400);
    int64_t min_ms = draw(latency_ms / 3, latency_ms);
    for (int node = 1; node <= world_nodes(); node++) {
        set_latency(node, min_ms, latency_ms);
    }
    committer_run(2);
    node_kill(committer_node());
    committer_expect_at_most("ms until slow disks commit again", committer_run(30),
                             failover_max_ms(latency_ms));
}

static void a_slow_voter_is_enough(void)
{
    int leader = committer_node();
    int64_t latency_ms = draw(200, 1000);
    /* The leader and these nodes are a majority, so none is elected without one of them. */
    for (int i = 1; i <= world_nodes() / 2; i++) {
        set_latency((leader + i - 1) % world_nodes() + 1, latency_ms, latency_ms);
    }
    node_kill(leader);
    committer_expect_at_most("ms until a slow voter has helped", committer_run(60),
                             failover_max_ms(latency_ms));
}

static void a_stalled_leader_gives_way(void)
{
    int leader = committer_node();
    int64_t term = committer_present_term();
    uint64_t stalls = committer_stats_of(leader).disk_stalls;
    int64_t seconds = draw(2, 28);
    stall(leader, seconds);
    committer_expect_at_most("ms without a commit in a stall", committer_run(seconds + 3),
                             GIVE_WAY_MS);
    committer_expect_at_most("elections in a stall", committer_present_term() - term, 1);
    if (committer_stats_of(leader).disk_stalls != stalls + 1) {
        world_fail("node %d has not counted one stall", leader);
    }
}

static void a_stalled_leader_gives_way_to_slow_nodes(void)
{
    int64_t term = committer_present_term();
    int64_t latency_ms = draw(100, 200);
    for (int node = 1; node <= world_nodes(); node++) {
        set_latency(node, latency_ms, latency_ms);
    }
    committer_run(2);
    stall(committer_node(), 10);
    committer_expect_at_most("ms without a commit among slow nodes", committer_run(13),
                             GIVE_WAY_MS + 12 * latency_ms);
    committer_expect_at_most("elections in a stall among slow nodes",
                             committer_present_term() - term, 1);
}

static void a_node_that_has_recovered_helps_in_the_next_stall(void)
{
    stall(committer_node(), 12);
    committer_run(16);
    stall(committer_node(), 12);
    committer_expect_at_most("ms without a commit in a second stall", committer_run(15),
                             GIVE_WAY_MS);
}

static void a_node_exits_after_a_long_stall(void)
{
    int leader = committer_node();
    stall(leader, 45);
    committer_expect_at_most("ms without a commit in a long stall", committer_run(35), GIVE_WAY_MS);
    if (node_is_on(leader) || strstr(node_last_error(leader), "is stalled") == NULL) {
        world_fail("node %d has not exited because of its disk", leader);
    }
    struct raftlog_progress progress;
    raftlog_progress(node_server(committer_node())->driver.log, (uint64_t)leader, &progress);
    if (!progress.is_disk_stalled || progress.disk_stall_ms < 25000) {
        world_fail("the leader remembers a stall of %u ms", progress.disk_stall_ms);
    }
    committer_run(10);
}

static void a_slow_leader_gives_way_and_stays_a_follower(void)
{
    int slow = committer_node();
    int64_t term = committer_present_term();
    int64_t latency_ms = draw(800, 2000);
    set_latency(slow, latency_ms, latency_ms);
    committer_expect_at_most("ms without a commit with a slow leader", committer_run(20),
                             GIVE_WAY_MS);
    committer_expect_at_most("elections with a slow leader", committer_present_term() - term, 1);

    /* The slow node has a complete log in memory, and may have the lowest id. */
    uint64_t elections_won = committer_stats_of(slow).elections_won;
    node_kill(committer_node());
    if (blocking_client_await_leader(60) == slow ||
        committer_stats_of(slow).elections_won != elections_won) {
        world_fail("node %d was elected despite its slow disk", slow);
    }
}

static void a_stalled_leader_stays_if_the_others_cannot_elect(void)
{
    int leader = committer_node();
    int64_t term = committer_present_term();
    for (int i = 1; i <= world_nodes() / 2; i++) {
        node_kill((leader + i - 1) % world_nodes() + 1);
    }
    stall(leader, 4);
    committer_run(8);
    committer_expect_at_most("elections without a majority of healthy nodes",
                             committer_present_term() - term, 0);
}

static void equally_slow_disks_keep_their_leader(void)
{
    int64_t term = committer_present_term();
    int64_t latency_ms = draw(300, 2000);
    for (int node = 1; node <= world_nodes(); node++) {
        set_latency(node, latency_ms - 200, latency_ms + 200);
    }
    committer_run(60);
    committer_expect_at_most("elections among equally slow disks", committer_present_term() - term,
                             0);
}

static void erratic_disks_keep_their_leader(void)
{
    for (int node = 1; node <= world_nodes(); node++) {
        set_latency(node, 100, 2000);
    }
    /* The first writes may look as if only the leader's disk were slow. */
    committer_run(60);
    int64_t term = committer_present_term();
    committer_run(60);
    committer_expect_at_most("elections among erratic disks", committer_present_term() - term, 0);
}

static void a_leader_that_stalls_before_it_serves_gives_way(void)
{
    int first = committer_node();
    int64_t term = committer_present_term();
    node_stop(first);
    int second = await_winner(first);
    node_continue(first);
    stall(second, 10);
    committer_expect_at_most("ms without a commit after a stalled barrier", committer_run(13),
                             GIVE_WAY_MS);
    committer_expect_at_most("elections with a stalled barrier", committer_present_term() - term,
                             2);
}

static void remove_next_node(struct server *server)
{
    uint64_t id = server->driver.node_id % (uint64_t)world_nodes() + 1;
    struct raftlog_change change = {
        .remove = &id, .remove_count = 1, .nodes_max = WORLD_NODES_MAX, .is_forced = true};
    char message[400];
    raftlog_change(server->driver.log, &change, message, sizeof message);
}

/* The disks are slower than the network, so the nodes begin the epoch at different times. */
static void a_membership_change_keeps_the_leader(void)
{
    int leader = committer_node();
    for (int node = 1; node <= world_nodes(); node++) {
        set_latency(node, 5, 5);
    }
    node_set_loop_hook(leader, remove_next_node);
    committer_expect_at_most("ms without a commit in a membership change", committer_run(5), 350);
    if (committer_stats_of(leader).config_epoch != 1 || blocking_client_await_leader(1) != leader) {
        world_fail("node %d does not lead the next epoch", leader);
    }
}

static int nodes_of(const struct workload_config *setting)
{
    if (setting->nodes != 0) {
        return setting->nodes;
    }
    return setting->seed % 3 == 0 ? 5 : 3;
}

static void run(const struct workload_config *setting)
{
    static void (*const cases[])(void) = {
        slow_disks_elect_a_leader,
        a_slow_voter_is_enough,
        a_stalled_leader_gives_way,
        a_stalled_leader_gives_way_to_slow_nodes,
        a_node_that_has_recovered_helps_in_the_next_stall,
        a_node_exits_after_a_long_stall,
        a_slow_leader_gives_way_and_stays_a_follower,
        a_stalled_leader_stays_if_the_others_cannot_elect,
        a_leader_that_stalls_before_it_serves_gives_way,
        equally_slow_disks_keep_their_leader,
        erratic_disks_keep_their_leader,
    };
    enum { CASES = sizeof cases / sizeof cases[0] };
    for (int node = 1; node <= world_nodes(); node++) {
        node_boot(node);
    }
    committer_start();
    committer_run(1);

    /* Each seed begins with another case, so that all meet different leaders and logs. */
    for (uint64_t i = 0; i < CASES; i++) {
        cases[(setting->seed + i) % CASES]();
        recover();
    }
    a_membership_change_keeps_the_leader(); /* last, since it removes a node */
}

const struct workload workload_slow_disks = {.name = "slow_disks",
                                             .help = "elections and leaders with slow disks",
                                             .nodes = nodes_of,
                                             .run = run};
