/* A sender and a receiver at the two ends of a connection. */
#include <criterion/criterion.h>
#include <signal.h>
#include <sys/socket.h>

#include "raftlog/peer/peer_receiver.h"
#include "raftlog/peer/peer_sender.h"
#include "rpc/base/memory.h"
#include "tests/unit/rpc/leaks.h"

enum { PEER = 2, PENDING = -1, SNAPSHOT_BYTES = 4 * PEER_SENDER_WRITE_BYTES };

/* The voters, as libraft encodes them: a version, a count, and each id, address and role. */
static const uint8_t voters[] = {1, 1, 0, 0, 0, 0, 0, 0, 0, PEER, 0, 0, 0, 0, 0, 0, 0, '2', 0, 1};
static struct raft_server voter = {.id = PEER, .address = (char *)"2", .role = RAFT_VOTER};

static uv_loop_t loop;
static struct peer_sender sender;
static struct peer_receiver *receiver; /* NULL: it has ended */
static struct buf snapshot;
static int closed_count;

/* Each message has its position in these as its term. */
static struct raft_io_send requests[4];
static int statuses[4];
static unsigned received; /* the terms, as decimal digits */

static void on_sent(struct raft_io_send *request, int status)
{
    cr_assert_eq(statuses[request - requests], PENDING);
    statuses[request - requests] = status;
}

static void on_received(void *ctx, struct raft_message *message)
{
    (void)ctx;
    cr_assert_eq(message->server_id, PEER);
    cr_assert_str_eq(message->server_address, "2");
    if (message->type == RAFT_IO_REQUEST_VOTE_RESULT) {
        received = 10 * received + (unsigned)message->request_vote_result.term;
        return;
    }
    struct raft_install_snapshot *install = &message->install_snapshot;
    cr_assert_eq(message->type, RAFT_IO_INSTALL_SNAPSHOT);
    cr_assert(span_equal(span_of(install->data.base, install->data.len), buf_span(&snapshot)));
    received = 10 * received + (unsigned)install->term;
    raft_configuration_close(&install->conf);
    raft_free(install->data.base);
}

static void on_receiver_ended(void *ctx, enum peer_message_error error, const char *reason)
{
    (void)ctx;
    cr_assert_eq(error, PEER_MESSAGE_OK, "%s", reason);
    receiver = NULL;
}

static const char *end_reason = "none";

static void on_sender_ended(void *ctx, const char *reason)
{
    (void)ctx;
    end_reason = reason;
}

static void on_sender_closed(void *ctx)
{
    (void)ctx;
    closed_count++;
}

static void set_up(void)
{
    static const struct peer_sender_events events = {on_sender_ended, on_sender_closed};
    signal(SIGPIPE, SIG_IGN);
    cr_assert_eq(uv_loop_init(&loop), 0);
    peer_sender_init(&sender, &loop, &events, NULL);

    uint8_t *state = memory_alloc(SNAPSHOT_BYTES);
    uint32_t noise = 1; /* which does not compress */
    for (size_t i = 0; i < SNAPSHOT_BYTES; i++) {
        noise = noise * 1664525 + 1013904223;
        state[i] = (uint8_t)(noise >> 24);
    }
    struct log_snapshot_header header = {.index = 1};
    log_snapshot_encode(&header, span_of(state, SNAPSHOT_BYTES), &snapshot);
    free(state);
}

static void close_all(void)
{
    peer_sender_close(&sender);
    uv_run(&loop, UV_RUN_DEFAULT);
    cr_assert(closed_count == 1 && receiver == NULL);
    cr_assert_eq(uv_loop_close(&loop), 0);
    buf_close(&snapshot);
}

TestSuite(peer_sender, .init = set_up, .fini = leaks_abort);

static struct peer_socket *socket_of(int fd)
{
    struct peer_socket *socket = peer_socket_new(&loop);
    cr_assert_eq(uv_tcp_open(&socket->tcp, fd), 0);
    return socket;
}

static void connect_ends(void)
{
    static const struct peer_receiver_events events = {on_received, on_receiver_ended};
    int fds[2];
    cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, fds), 0);
    int room = 64 << 10; /* less than one write */
    cr_assert_eq(setsockopt(fds[1], SOL_SOCKET, SO_SNDBUF, &room, sizeof room), 0);
    struct peer_message_sender peer = {PEER, span_of(voters, sizeof voters)};
    receiver = peer_receiver_start(socket_of(fds[0]), peer, SPAN_EMPTY, &events, NULL);
    peer_sender_attach(&sender, socket_of(fds[1]));
}

static void send_message(unsigned term, struct raft_message message)
{
    statuses[term] = PENDING;
    peer_sender_send(&sender, &requests[term], &message, on_sent);
    cr_assert_eq(statuses[term], PENDING, "libraft still uses its request");
}

static void send_vote(unsigned term)
{
    send_message(term, (struct raft_message){.type = RAFT_IO_REQUEST_VOTE_RESULT,
                                             .request_vote_result.term = term});
}

static void send_snapshot(unsigned term)
{
    struct raft_install_snapshot install = {.term = term,
                                            .last_index = 1,
                                            .last_term = 1,
                                            .conf = {&voter, 1},
                                            .data = {snapshot.data, snapshot.len}};
    send_message(
        term, (struct raft_message){.type = RAFT_IO_INSTALL_SNAPSHOT, .install_snapshot = install});
}

static void run_until_received(unsigned term)
{
    while (statuses[term] == PENDING || received % 10 != term) {
        cr_assert_not_null(receiver);
        uv_run(&loop, UV_RUN_NOWAIT);
    }
}

static void run_until_disconnected(void)
{
    while (sender.socket != NULL || receiver != NULL) {
        uv_run(&loop, UV_RUN_NOWAIT);
    }
    uv_run(&loop, UV_RUN_NOWAIT); /* for the callbacks */
}

Test(peer_sender, messages_wait_for_a_connection_and_arrive_whole_and_in_order)
{
    send_vote(1);
    send_snapshot(2);
    uv_run(&loop, UV_RUN_NOWAIT);
    cr_assert_eq(statuses[1], PENDING);
    connect_ends();
    send_vote(3);
    run_until_received(3);
    cr_assert_eq(received, 123);
    cr_assert(statuses[1] == 0 && statuses[2] == 0 && statuses[3] == 0);
    close_all();
}

Test(peer_sender, a_new_connection_does_not_continue_a_message_that_was_cut)
{
    connect_ends();
    send_snapshot(1);
    send_vote(2);
    uv_run(&loop, UV_RUN_NOWAIT);
    peer_receiver_stop(receiver, "test");
    run_until_disconnected();
    cr_assert(statuses[1] == RAFT_NOCONNECTION && statuses[2] == RAFT_NOCONNECTION);

    connect_ends();
    send_vote(3);
    run_until_received(3);
    cr_assert_eq(received, 3);
    close_all();
}

Test(peer_sender, only_the_newest_vote_outlives_a_failed_dial)
{
    send_vote(1);
    send_vote(2);
    send_snapshot(3);
    peer_sender_keep_only_votes(&sender);
    connect_ends();
    run_until_received(2);
    cr_assert_eq(received, 2);
    cr_assert(statuses[1] == RAFT_NOCONNECTION && statuses[3] == RAFT_NOCONNECTION);
    close_all();
}

/* As libraft sends a TimeoutNow. */
Test(peer_sender, a_message_needs_no_callback)
{
    struct raft_message vote = {.type = RAFT_IO_REQUEST_VOTE_RESULT, .request_vote_result.term = 1};
    connect_ends();
    peer_sender_send(&sender, &requests[1], &vote, NULL);
    send_vote(2);
    run_until_received(2);
    cr_assert_eq(received, 12);
    close_all();
}

Test(peer_sender, a_closed_connection_is_noticed_without_a_message)
{
    connect_ends();
    peer_receiver_stop(receiver, "test");
    run_until_disconnected();
    cr_assert_str_eq(end_reason, "the receiver closed it");
    close_all();
}

Test(peer_sender, closing_during_a_write_calls_every_callback)
{
    connect_ends();
    send_snapshot(1);
    send_vote(2);
    cr_assert(sender.is_writing);
    close_all();
    cr_assert(statuses[1] == RAFT_NOCONNECTION && statuses[2] == RAFT_NOCONNECTION);
    cr_assert_eq(received, 0);
}
