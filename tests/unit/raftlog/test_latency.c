/* A failover waits for no tick and no handshake, and loses no message to an old connection. */
#include <criterion/criterion.h>

#include "raftlog/guard/guard_rules.h"
#include "raftlog/network.h"
#include "raftlog/raftlog_state.h"

static struct raftlog node;

static void on_received(struct raft_io *io, struct raft_message *message)
{
    (void)io;
    (void)message;
}

static raft_time on_time(struct raft_io *io)
{
    (void)io;
    return 0;
}

/* Node 2 responds to the leader. Returns whether libraft may send to it at once. */
static bool may_send_after(raft_index rejected, unsigned short state, raft_term serving_term)
{
    struct raft_server servers[] = {{.id = 1}, {.id = 2}};
    struct raft_progress progress[] = {{.last_send = 99}, {.state = state, .last_send = 99}};
    struct raft raft = {.data = &node.guard,
                        .id = 1,
                        .state = RAFT_LEADER,
                        .current_term = 5,
                        .configuration = {servers, 2}};
    raft.leader_state.progress = progress;
    node.io.data = &raft;
    node.io.time = on_time;
    node.guard = (struct guard){.raft = &raft,
                                .io = &node.io,
                                .recv = on_received,
                                .rules = GUARD_ALL,
                                .leader_id = 1,
                                .leading_term = 5,
                                .barrier_term = 5,
                                .serving_term = serving_term};
    struct raft_message response = {.type = RAFT_IO_APPEND_ENTRIES_RESULT,
                                    .server_id = 2,
                                    .append_entries_result = {.term = 5, .rejected = rejected}};
    guard_network_receive(&node.io, &response);
    node.io.data = NULL;
    node.guard.raft = NULL;
    cr_assert_eq(progress[0].last_send, 99);
    return progress[1].last_send == 0;
}

Test(lz4_speed, a_new_leader_responds_to_a_rejection_at_once)
{
    cr_assert(may_send_after(7, 0, 0));
    cr_assert_not(may_send_after(0, 0, 0), "no rejection");
    cr_assert_not(may_send_after(7, 2, 0), "a snapshot is on its way");
    cr_assert_not(may_send_after(7, 0, 5), "it serves already");
}

static int ticks;

static void on_tick(struct raft_io *io)
{
    (void)io;
    ticks++;
}

Test(lz4_speed, a_follower_learns_of_a_commit_once_when_it_has_the_entry)
{
    struct raft_server servers[] = {{.id = 1, .role = RAFT_VOTER},
                                    {.id = 2, .role = RAFT_VOTER},
                                    {.id = 3, .role = RAFT_VOTER}};
    struct raft_progress progress[] = {{.state = 1, .match_index = 8, .last_send = 99},
                                       {.state = 1, .match_index = 8, .last_send = 99},
                                       {.state = 1, .match_index = 7, .last_send = 99}};
    struct raft raft = {.id = 1,
                        .state = RAFT_LEADER,
                        .current_term = 5,
                        .commit_index = 8,
                        .configuration = {servers, 3}};
    raft.leader_state.progress = progress;
    node.guard = (struct guard){.raft = &raft,
                                .tick = on_tick,
                                .rules = GUARD_ALL,
                                .leader_id = 1,
                                .leading_term = 5,
                                .barrier_term = 5,
                                .serving_term = 5};
    raftlog_broadcast_commit(&node);
    guard_broadcast_commit(&node.guard);
    guard_broadcast_commit(&node.guard);
    cr_assert(ticks == 1 && progress[1].last_send == 0 && progress[2].last_send == 99);
    progress[1].last_send = 99;
    progress[2].match_index = 8;
    guard_broadcast_commit(&node.guard);
    cr_assert(ticks == 2 && progress[1].last_send == 99 && progress[2].last_send == 0);
    cr_assert_eq(node.guard.commit_unsent, 0);

    raft.state = RAFT_FOLLOWER;
    raftlog_broadcast_commit(&node);
    guard_broadcast_commit(&node.guard);
    cr_assert(ticks == 2 && node.guard.commit_unsent == 0);
    node.guard.raft = NULL;
}

static unsigned dialed; /* a bit for each id */

/* The transport asks this when it wants a connection. */
static bool on_find(void *ctx, uint64_t node_id, struct dial_target *target)
{
    (void)ctx;
    (void)target;
    dialed |= 1u << node_id;
    return false;
}

static unsigned disconnects;

void __real_peer_transport_disconnect(struct peer_transport *transport,
                                      uint64_t id,
                                      const char *why);
void __wrap_peer_transport_disconnect(struct peer_transport *transport,
                                      uint64_t id,
                                      const char *why);
void __wrap_peer_transport_disconnect(struct peer_transport *transport,
                                      uint64_t id,
                                      const char *why)
{
    disconnects++;
    __real_peer_transport_disconnect(transport, id, why);
}

static unsigned dialed_by_tick_as(unsigned short state)
{
    dialed = 0;
    node.raft.state = state;
    raftlog_network_tick(&node);
    return dialed;
}

static void open_network(struct peer *peers, size_t count)
{
    static uv_loop_t loop;
    cr_assert_eq(uv_loop_init(&loop), 0);
    node.loop = &loop;
    node.peers = (struct peers){peers, count};
    for (size_t i = 0; i < count; i++) {
        peers[i].last_seen_ms = uv_now(&loop);
    }
    raftlog_network_init(&node);
    node.transport.find = on_find;
}

Test(lz4_speed, the_connection_to_a_peer_that_was_restarted_is_given_up)
{
    static struct peer peer = {
        .id = 2, .address.port = 1, .is_known = true, .boot_id = 1, .connected_boot_id = 1};
    open_network(&peer, 1);
    node.is_started = true;
    dialed_by_tick_as(RAFT_FOLLOWER);
    cr_assert_eq(disconnects, 0);
    peer.boot_id = 2;
    dialed_by_tick_as(RAFT_FOLLOWER);
    cr_assert_eq(disconnects, 1);
    dialed_by_tick_as(RAFT_FOLLOWER);
    cr_assert_eq(disconnects, 1, "the next connection is kept");

    static struct raft_io_send request;
    struct raft_message vote = {.type = RAFT_IO_REQUEST_VOTE_RESULT, .server_id = 2};
    peer.connected_boot_id = 1;
    raftlog_network_attach(&node);
    cr_assert_eq(node.io.send(&node.io, &request, &vote, NULL), 0);
    cr_assert_eq(disconnects, 2, "also before a message");
}

Test(lz4_speed, a_follower_dials_the_other_followers_that_it_hears)
{
    static struct peer peers[] = {{.id = 2, .address.port = 1, .is_known = true},
                                  {.id = 3, .address.port = 1, .is_known = true},
                                  {.id = 4, .address.port = 1},
                                  {.id = 5, .is_known = true}};
    open_network(peers, 4);
    node.guard.leader_id = 2;
    cr_assert_eq(dialed_by_tick_as(RAFT_FOLLOWER), 0, "the library has not started");
    node.is_started = true;
    cr_assert_eq(dialed_by_tick_as(RAFT_FOLLOWER), 1u << 3);
    cr_assert_eq(dialed_by_tick_as(RAFT_LEADER), 0);
    node.is_closing = true;
    cr_assert_eq(dialed_by_tick_as(RAFT_FOLLOWER), 0);
}
