/* R18 (lost disks): nodes remember what the others have acknowledged, and tell them. */
#include <criterion/criterion.h>
#include <errno.h>
#include <signal.h>

#include "directory.h"
#include "raftlog/raftlog_state.h"
#include "raftlog/replication/leadership.h"
#include "raftlog/startup/start.h"
#include "status.h"
#include "syncs.h"

static struct raftlog log_;
static struct peer peer;

static void on_fatal(void *ctx, const char *message)
{
    (void)ctx;
    (void)message;
    directory_remove();
}

static void set_up(void)
{
    static const struct raftlog_events events = {.fatal = on_fatal};
    log_.report.events = &events;
    log_.loop = uv_default_loop();
    log_.is_started = true;
    log_.options.node_id = 1;
    log_.startup.join_state = HELLO_VOTER;
    peer = (struct peer){.id = 2};
    log_.peers = (struct peers){.items = &peer, .count = 1};
}

TestSuite(acked_index, .init = set_up);

/* Entries that are not committed may still be truncated. */
Test(acked_index, is_of_committed_entries_alone)
{
    static struct raft_server servers[] = {{.id = 1}, {.id = 2}};
    static struct raft_progress progress[] = {{.match_index = 9}, {.match_index = 8}};
    struct peer_status status;
    log_.raft.state = RAFT_LEADER;
    log_.raft.configuration = (struct raft_configuration){.servers = servers, .n = 2};
    log_.raft.leader_state.progress = progress;
    log_.raft.commit_index = 6;
    raftlog_peer_exchange_fill_status(&log_, 2, &status);
    cr_assert_eq(status.acked_index, 6);
    log_.raft.commit_index = 9;
    raftlog_peer_exchange_fill_status(&log_, 2, &status);
    cr_assert_eq(status.acked_index, 8);
    log_.raft.state = RAFT_FOLLOWER;
    log_.raft.commit_index = 0;
    raftlog_peer_exchange_fill_status(&log_, 2, &status);
    cr_assert_eq(status.acked_index, 8, "also when another node leads");
}

static void deliver(uint64_t acked_index)
{
    directory_new();
    snprintf(log_.data.dir, sizeof log_.data.dir, "%s", directory);
    log_.raft.last_stored = 10;
    status_deliver(
        &log_, 2, &(struct peer_status){.join_state = HELLO_VOTER, .acked_index = acked_index}, -1);
}

Test(acked_index, of_what_is_there)
{
    deliver(10);
    cr_assert_eq(peer.join_state, HELLO_VOTER);
    directory_remove();
}

Test(acked_index, of_one_entry_more_ends_the_process, .signal = SIGABRT)
{
    deliver(11);
}

int __wrap_raft_start(struct raft *raft);

int __wrap_raft_start(struct raft *raft)
{
    raft->state = RAFT_FOLLOWER;
    return 0;
}

static void on_log(void *ctx, enum raftlog_level level, const char *line)
{
    (void)ctx;
    (void)level;
    (void)line;
}

/* Until a voter has heard from all what they remember of it, it may have lost a vote with its
 * entries. */
Test(acked_index, of_all_others_is_asked_before_the_first_vote)
{
    static const struct raftlog_events events = {.log = on_log};
    static const struct raftlog_peer all[] = {{.id = 1}, {.id = 2}};
    char message[100];
    log_.report.events = &events;
    log_.is_started = false;
    log_.options.peers = all;
    log_.options.peers_count = 2;
    log_.guard.raft = &log_.raft;
    cr_assert_eq(uv_timer_init(log_.loop, &log_.votes_release), 0);
    cr_assert(raftlog_start_advance(&log_, message, sizeof message));
    cr_assert(log_.is_started);
    cr_assert(log_.guard.hold_votes);
    status_deliver(&log_, 2, &(struct peer_status){.join_state = HELLO_VOTER}, -1);
    cr_assert_not(log_.guard.hold_votes);
}

/* L8 (torn truncation): a start that finds the note must find the files as they were. */
Test(acked_index, of_a_truncation_comes_after_the_files)
{
    directory_new();
    snprintf(log_.data.raft_dir, sizeof log_.data.raft_dir, "%s", directory);
    cr_assert_eq(truncation_open(&log_.truncation, directory), 0);
    syncs_fail(directory);
    cr_assert_eq(raftlog_leadership_events.truncating(&log_, 7), -EIO);
    cr_assert_eq(log_.truncation.index, 0);
    syncs_fail(NULL);
    cr_assert_eq(raftlog_leadership_events.truncating(&log_, 7), 0);
    cr_assert_eq(log_.truncation.index, 7);
    truncation_close(&log_.truncation);
    directory_remove();
}
