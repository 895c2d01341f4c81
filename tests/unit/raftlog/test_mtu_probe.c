/* What a node concludes from its probes. jepsen/nemesis/test_mtu.py has real networks. */
#include <criterion/criterion.h>

#include "tests/unit/raftlog/leader.h"

static struct peer peers[4];

/* This is node 1. The peers have no addresses, so the tests decide what becomes of the probes. */
static void set_up_cluster(size_t nodes)
{
    leader_set_up();
    log_.loop->time += 10000;
    log_.options.node_id = 1;
    config_epoch_add(&log_.epoch, &(struct config_epoch_node){.id = 1});
    for (size_t i = 0; i + 1 < nodes; i++) {
        peers[i] = (struct peer){.id = i + 2};
    }
    log_.peers = (struct peers){.items = peers, .count = nodes - 1};
    raftlog_mtu_probe_tick(&log_);
}

/* Lets seconds pass. [paths] has a letter for each peer: e echoes the probes, s responds only to
 * status requests, and - is silent. */
static enum peer_status_mtu pass_seconds(unsigned seconds, const char *paths)
{
    for (unsigned second = 0; second < seconds; second++) {
        uint64_t now_ms = uv_now(log_.loop);
        for (size_t i = 0; paths[i] != '\0'; i++) {
            struct mtu_probe_path *path = &log_.mtu_probe.paths[i];
            if (paths[i] != '-') {
                peers[i].alive_at_ms = now_ms;
            }
            path->awaits_echo = paths[i] != 'e';
            if (paths[i] == 'e') {
                path->passed_ms = now_ms;
                path->overtaken = 0;
            }
        }
        log_.loop->time += 1000;
        raftlog_mtu_probe_tick(&log_);
    }
    return raftlog_mtu_probe_verdict(&log_);
}

Test(mtu_probe, reports_a_black_hole_at_the_limit_and_once)
{
    set_up_cluster(3);
    cr_assert_eq(pass_seconds(1, "ee"), PEER_STATUS_MTU_OK);
    cr_assert_eq(pass_seconds(MTU_PROBE_OVERTAKEN_MAX - 1, "ss"), PEER_STATUS_MTU_UNKNOWN);
    cr_assert_str_empty(leader_seen.lines);
    cr_assert_eq(pass_seconds(1, "ss"), PEER_STATUS_MTU_BLACK_HOLE);
    cr_assert_not_null(strstr(leader_seen.lines, "raftlog_large_packets_lost peers=2"));
    leader_seen.lines[0] = '\0';
    cr_assert_eq(pass_seconds(60, "ss"), PEER_STATUS_MTU_BLACK_HOLE);
    cr_assert_eq(pass_seconds(1, "es"), PEER_STATUS_MTU_OK);
    cr_assert_str_eq(leader_seen.lines, "raftlog_large_packets_recovered peers=1\n");
}

Test(mtu_probe, blames_only_a_node_without_a_majority)
{
    set_up_cluster(5);
    cr_assert_eq(pass_seconds(60, "eess"), PEER_STATUS_MTU_OK);
    cr_assert_eq(pass_seconds(60, "esss"), PEER_STATUS_MTU_BLACK_HOLE);
    cr_assert_eq(pass_seconds(60, "es--"), PEER_STATUS_MTU_BLACK_HOLE);
    cr_assert_eq(pass_seconds(60, "s---"), PEER_STATUS_MTU_UNKNOWN, "the quorum is lost anyway");
}

Test(mtu_probe, holds_nothing_against_silent_peers)
{
    set_up_cluster(3);
    cr_assert_eq(pass_seconds(60, "e-"), PEER_STATUS_MTU_OK);
    cr_assert_eq(pass_seconds(60, "--"), PEER_STATUS_MTU_UNKNOWN);
    for (int round = 0; round < 10; round++) {
        pass_seconds(MTU_PROBE_OVERTAKEN_MAX - 1, "ss");
        pass_seconds(3, "--");
    }
    cr_assert_str_empty(leader_seen.lines);
}

Test(mtu_probe, gives_a_returning_peer_time_to_echo)
{
    set_up_cluster(3);
    cr_assert_eq(pass_seconds(60, "s-"), PEER_STATUS_MTU_BLACK_HOLE);
    cr_assert_eq(pass_seconds(1, "ss"), PEER_STATUS_MTU_UNKNOWN, "the first peer may be at fault");
}

Test(mtu_probe, forgets_a_removed_peer)
{
    set_up_cluster(3);
    pass_seconds(60, "ss");
    peers[1].id = 4;
    raftlog_mtu_probe_tick(&log_);
    cr_assert_eq(log_.mtu_probe.paths[1].node_id, 4);
    cr_assert_eq(raftlog_mtu_probe_verdict(&log_), PEER_STATUS_MTU_UNKNOWN);
}
