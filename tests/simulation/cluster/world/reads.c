/* R37 (confirmed reads): reads write one entry a second at most, and a deposed leader serves none.
 * Random faults rarely leave a deposed leader in office, so these cases do it on purpose. */
#include "server/server.h"
#include "tests/simulation/cluster/world/committer.h"
#include "tests/simulation/cluster/world/disk.h"
#include "tests/simulation/cluster/world/network.h"
#include "tests/simulation/cluster/world/node.h"
#include "tests/simulation/cluster/world/workload.h"

constexpr int READS = 20;

/* Call it right after a commit. */
static void expect_reads_without_entries(int leader)
{
    uint64_t batches = committer_stats_of(leader).batches_submitted;
    for (int i = 0; i < READS; i++) {
        if (!committer_fetch(leader)) {
            world_fail("node %d has rejected a read", leader);
        }
    }
    uint64_t written = committer_stats_of(leader).batches_submitted - batches;
    committer_expect_at_most("entries for reads", (int64_t)written, 0);
}

static void a_minority_may_be_down(void)
{
    int leader = committer_node();
    for (int i = 1; i <= world_nodes() / 2; i++) {
        node_kill((leader + i - 1) % world_nodes() + 1);
    }
    expect_reads_without_entries(leader);
}

static void a_stalled_leader_reads_and_gives_way_at_its_first_write(void)
{
    int leader = committer_node();
    disk_set_speed(leader,
                   &(struct disk_speed){.min_us = 5 * WORLD_SECOND, .max_us = 5 * WORLD_SECOND});
    expect_reads_without_entries(leader);
    committer_expect_at_most("ms without a commit", committer_run(3), 1000);
    if (committer_node() == leader) {
        world_fail("node %d still leads", leader);
    }
    disk_set_speed(leader, &disk_speed_default);
}

static void reads_test_the_disks_once_a_second(void)
{
    constexpr int64_t SECONDS = 5;
    int leader = committer_node();
    uint64_t batches = committer_stats_of(leader).batches_submitted;
    int64_t end_us = world_now_us() + SECONDS * WORLD_SECOND;
    while (world_now_us() < end_us) {
        if (!committer_fetch(leader)) {
            world_fail("node %d has rejected a read", leader);
        }
        world_run_until(world_now_us() + 20 * WORLD_MS);
    }
    int64_t written = (int64_t)(committer_stats_of(leader).batches_submitted - batches);
    committer_expect_at_most("entries for reads", written, SECONDS + 1);
    committer_expect_at_most("seconds without an entry", SECONDS - written, 1);
}

static int await_successor(int old)
{
    int64_t end_us = world_now_us() + 10 * WORLD_SECOND;
    while (world_now_us() < end_us) {
        world_step(end_us);
        for (int node = 1; node <= world_nodes(); node++) {
            if (node != old && driver_is_leading(&node_server(node)->driver)) {
                return node;
            }
        }
    }
    world_fail("node %d has no successor", old);
}

/* The leader's machine pauses with its clocks, so it cannot tell that time has passed. */
static void read_from_deposed_leader(bool is_cut_off)
{
    int old = committer_node();
    expect_reads_without_entries(old);
    node_freeze(old, true);
    committer_turn_to(await_successor(old));
    committer_run(1);
    if (is_cut_off) {
        network_partition(1U << old);
    }
    node_thaw(old);
    if (!driver_is_leading(&node_server(old)->driver)) {
        world_fail("node %d knows that it is deposed", old);
    }
    if (committer_fetch(old)) {
        world_fail("the deposed node %d has served a read", old);
    }
}

static void a_deposed_leader_gets_no_answers(void)
{
    read_from_deposed_leader(true);
}

static void a_deposed_leader_gets_answers_of_a_later_term(void)
{
    read_from_deposed_leader(false);
}

static void recover(void)
{
    network_heal(false);
    for (int node = 1; node <= world_nodes(); node++) {
        node_boot(node);
    }
    committer_run(20);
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
        a_minority_may_be_down,
        a_stalled_leader_reads_and_gives_way_at_its_first_write,
        reads_test_the_disks_once_a_second,
        a_deposed_leader_gets_no_answers,
        a_deposed_leader_gets_answers_of_a_later_term,
    };
    constexpr size_t count = sizeof cases / sizeof cases[0];
    for (int node = 1; node <= world_nodes(); node++) {
        node_boot(node);
    }
    committer_start();
    committer_run(3);
    for (uint64_t i = 0; i < count; i++) {
        cases[(setting->seed + i) % count]();
        recover();
    }
}

const struct workload workload_reads = {.name = "reads",
                                        .help = "reads without entries, and deposed leaders",
                                        .nodes = nodes_of,
                                        .run = run};
