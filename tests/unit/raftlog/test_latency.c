/* A failover waits for no tick and no handshake, and loses no message to an old connection. */
#include <criterion/criterion.h>
#include <stdio.h>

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

/* As libraft does, this dials again if the address is another one. Returns 1 if so. */
static int on_send(struct raft_io *io,
                   struct raft_io_send *request,
                   const struct raft_message *message,
                   raft_io_send_cb cb)
{
    static char address[24];
    (void)io;
    (void)request;
    (void)cb;
    bool is_other = strcmp(address, message->server_address) != 0;
    snprintf(address, sizeof address, "%s", message->server_address);
    return is_other;
}

static bool is_dialed(void)
{
    struct raft_message message = {.server_id = 2, .server_address = "2"};
    return node.io.send(&node.io, NULL, &message, NULL) == 1;
}

static void connect_to(uint64_t boot_id)
{
    static struct peer_socket socket;
    node.transport.dialed(&node, 2,
                          &(struct handshake_result){.socket = &socket, .peer.boot_id = boot_id});
}

Test(lz4_speed, a_peer_that_was_restarted_is_dialed_anew)
{
    static struct peer peer = {.id = 2, .address.port = 1, .boot_id = 1};
    node.peers = (struct peers){&peer, 1};
    node.io.send = on_send;
    node.is_closing = true; /* so that a hello has no other effect */
    raftlog_network_init(&node);
    raftlog_network_attach(&node);
    for (; peer.boot_id < 4; peer.boot_id++) {
        cr_assert(is_dialed());
        cr_assert_not(is_dialed());
        connect_to(peer.boot_id);
        cr_assert_not(is_dialed());
    }
    node.transport.find(&node, 2, &(struct dial_target){0});
    cr_assert_not(is_dialed(), "the library has noticed it by itself");
}

static unsigned preconnected; /* a bit for each id */

static int on_greeting(struct raft_io *io,
                       struct raft_io_send *request,
                       const struct raft_message *message,
                       raft_io_send_cb cb)
{
    (void)io;
    cr_assert_eq(message->type, RAFT_IO_REQUEST_VOTE_RESULT);
    cr_assert(message->request_vote_result.term == 0 && !message->request_vote_result.vote_granted);
    preconnected |= 1u << message->server_id;
    cb(request, 0);
    return 0;
}

static unsigned preconnected_as(unsigned short state)
{
    preconnected = 0;
    node.raft.state = state;
    raftlog_network_tick(&node);
    return preconnected;
}

Test(lz4_speed, a_follower_greets_the_other_followers_that_it_hears)
{
    static uv_loop_t loop;
    static struct peer peers[] = {{.id = 2, .address.port = 1, .is_known = true},
                                  {.id = 3, .address.port = 1, .is_known = true},
                                  {.id = 4, .address.port = 1},
                                  {.id = 5, .is_known = true}};
    node.loop = &loop;
    node.peers = (struct peers){peers, 4};
    node.guard.leader_id = 2;
    node.io.send = on_greeting;
    raftlog_network_attach(&node);
    cr_assert_eq(preconnected_as(RAFT_FOLLOWER), 0, "the library has not started");
    node.is_started = true;
    cr_assert_eq(preconnected_as(RAFT_FOLLOWER), 1u << 3);
    cr_assert_eq(preconnected_as(RAFT_LEADER), 0);
    node.is_closing = true;
    cr_assert_eq(preconnected_as(RAFT_FOLLOWER), 0);
}
