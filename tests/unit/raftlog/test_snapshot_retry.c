/* G15 (snapshot retry): node 1 leads, and has begun to read a snapshot for node 2. */
#include <criterion/criterion.h>

#include "raftlog/guard/guard_rules.h"

enum { HEARTBEAT_MS = 50, WAIT_MS = HEARTBEAT_MS * GUARD_SNAPSHOT_RETRY_HEARTBEATS };
enum { FOLLOWER_INDEX = 25, SNAPSHOT_INDEX = 27, LEADER_INDEX = 28 };

static struct raft_server servers[] = {{.id = 1}, {.id = 2}};
static struct raft_progress progress[2];
static struct raft raft;
static struct raft_io io;
static struct guard guard;
static raft_time now_ms = 1000;
static struct raft_io_send *sending;
static struct raft_io_send *completed;

static raft_time on_time(struct raft_io *from)
{
    (void)from;
    return now_ms;
}

static void on_received(struct raft_io *from, struct raft_message *message)
{
    (void)from, (void)message;
}

static int on_send(struct raft_io *from,
                   struct raft_io_send *request,
                   const struct raft_message *message,
                   raft_io_send_cb cb)
{
    (void)from, (void)message;
    sending = request;
    sending->cb = cb;
    return 0;
}

static void on_completed(struct raft_io_send *request, int status)
{
    cr_assert_eq(status, 0);
    completed = request;
}

static void set_up(void)
{
    progress[1] = (struct raft_progress){.state = GUARD_PROGRESS_SNAPSHOT,
                                         .snapshot_index = SNAPSHOT_INDEX,
                                         .snapshot_last_send = now_ms};
    raft = (struct raft){.data = &guard,
                         .id = 1,
                         .state = RAFT_LEADER,
                         .heartbeat_timeout = HEARTBEAT_MS,
                         .configuration = {servers, 2},
                         .leader_state.progress = progress};
    io = (struct raft_io){.data = &raft, .time = on_time};
    guard = (struct guard){.raft = &raft,
                           .io = &io,
                           .original.send = on_send,
                           .recv = on_received,
                           .rules = GUARD_ALL,
                           .leader_id = 1};
    raft.current_term = guard.leading_term = guard.barrier_term = guard.ready_term = 5;
    guard_network_attach(&guard);
}

TestSuite(snapshot_retry, .init = set_up);

/* Whether libraft gets this response of node 2 as a rejection of the snapshot. */
static bool retries_after(raft_index rejected, raft_index last_index)
{
    struct raft_message response = {
        .type = RAFT_IO_APPEND_ENTRIES_RESULT,
        .server_id = 2,
        .append_entries_result = {.term = 5, .rejected = rejected, .last_log_index = last_index}};
    guard_network_receive(&io, &response);
    return response.append_entries_result.rejected == SNAPSHOT_INDEX;
}

static void send_slowly(void)
{
    static struct raft_io_send request;
    struct raft_message message = {
        .type = RAFT_IO_INSTALL_SNAPSHOT, .server_id = 2, .server_address = "2"};
    cr_assert_eq(io.send(&io, &request, &message, on_completed), 0);
    now_ms += 10 * WAIT_MS;
    cr_assert_not(retries_after(LEADER_INDEX, FOLLOWER_INDEX), "it is still being sent");
    sending->cb(sending, 0);
    cr_assert_eq(completed, &request);
}

Test(snapshot_retry, each_attempt_waits_for_responses_that_were_in_flight)
{
    for (int attempt = 0; attempt < 2; attempt++) {
        progress[1].snapshot_last_send = now_ms;
        send_slowly();
        now_ms += WAIT_MS - 1;
        cr_assert_not(retries_after(LEADER_INDEX, FOLLOWER_INDEX));
        now_ms++;
        cr_assert(retries_after(LEADER_INDEX, FOLLOWER_INDEX));
    }
}

Test(snapshot_retry, a_slow_installation_is_not_interrupted)
{
    send_slowly();
    now_ms += 10 * WAIT_MS;
    cr_assert_not(retries_after(LEADER_INDEX, 0), "it is being installed");
    cr_assert_not(retries_after(0, SNAPSHOT_INDEX), "the acknowledgement");
    progress[1].state = GUARD_PROGRESS_PROBE;
    cr_assert_not(retries_after(LEADER_INDEX, SNAPSHOT_INDEX), "a later rejection");
}
