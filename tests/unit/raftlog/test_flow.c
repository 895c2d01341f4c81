/* G19 (flow control): node 1 leads, and sends entries to node 2. The test plays libraft and the
 * transport. The workload slow_links of the cluster simulation has the real ones. */
#include <criterion/criterion.h>

#include "raftlog/guard/guard_rules.h"

enum { TERM = 5, LAST_INDEX = 100, NOW_MS = 1000, SENT_MAX = 8 };
enum { FULL = GUARD_CHUNK_BYTES_MAX };

static struct raft_server servers[] = {{.id = 1}, {.id = 2}, {.id = 3}};
static struct raft_progress progress[3];
static struct raft raft;
static struct raft_io io;
static struct guard guard;
static struct raft_io_send *sent[SENT_MAX];
static int sent_count;
static int ticks;

static raft_time on_time(struct raft_io *from)
{
    (void)from;
    return NOW_MS;
}

static void on_tick(struct raft_io *from)
{
    (void)from;
    ticks++;
}

static int on_send(struct raft_io *from,
                   struct raft_io_send *request,
                   const struct raft_message *message,
                   raft_io_send_cb cb)
{
    (void)from, (void)message;
    request->cb = cb;
    sent[sent_count++] = request;
    return 0;
}

static void on_completed(struct raft_io_send *request, int status)
{
    (void)request, (void)status;
}

static void set_up(void)
{
    /* libraft assumes that the message which it has passed reaches to the end of its log. */
    progress[1] = (struct raft_progress){
        .state = GUARD_PROGRESS_PIPELINE, .match_index = 10, .next_index = LAST_INDEX + 1};
    raft = (struct raft){.data = &guard,
                         .id = 1,
                         .state = RAFT_LEADER,
                         .configuration = {servers, 3},
                         .leader_state.progress = progress};
    io = (struct raft_io){.data = &raft, .time = on_time};
    guard = (struct guard){.raft = &raft,
                           .io = &io,
                           .original.send = on_send,
                           .tick = on_tick,
                           .rules = GUARD_ALL,
                           .chunk_entries_max = GUARD_CHUNK_ENTRIES_MAX,
                           .leader_id = 1};
    raft.current_term = guard.leading_term = guard.barrier_term = TERM;
    guard_network_attach(&guard);
}

TestSuite(flow, .init = set_up);

/* Offers the entries after index 10, each of [bytes]. Returns whether the transport gets them. */
static bool offer(raft_id to, unsigned count, size_t bytes)
{
    static struct raft_io_send requests[SENT_MAX];
    struct raft_entry entries[] = {{.buf.len = bytes}, {.buf.len = bytes}, {.buf.len = bytes}};
    struct raft_message message = {
        .type = RAFT_IO_APPEND_ENTRIES,
        .server_id = to,
        .server_address = "",
        .append_entries = {
            .term = TERM, .prev_log_index = 10, .entries = entries, .n_entries = count}};
    int before = sent_count;
    int rv = io.send(&io, &requests[sent_count], &message, on_completed);
    cr_assert_eq(rv, sent_count > before ? 0 : RAFT_NOCONNECTION);
    return rv == 0;
}

static void complete(int position, int status)
{
    sent[position]->cb(sent[position], status);
}

Test(flow, small_messages_add_up_to_a_full_one)
{
    cr_assert(offer(2, 1, FULL - 1));
    cr_assert(offer(2, 1, 1));
    cr_assert_not(offer(2, 1, 1));
    cr_assert_not(offer(2, 0, 0), "not even a heartbeat");
    cr_assert_eq(progress[1].last_send, NOW_MS, "libraft waits before it tries again");
    complete(0, 0);
    cr_assert(offer(2, 0, 0));
    complete(1, 0);
    cr_assert_eq(progress[1].next_index, LAST_INDEX + 1, "nothing was left out");
    cr_assert_eq(ticks, 0);
}

Test(flow, a_follower_waits_only_for_its_own_messages)
{
    cr_assert(offer(2, 1, FULL));
    cr_assert(offer(3, 0, 0));
    servers[1].id = 4;
    cr_assert(offer(4, 0, 0), "it has replaced node 2");
    complete(0, 0);
    cr_assert_eq(progress[1].next_index, LAST_INDEX + 1);
}

Test(flow, the_next_message_begins_with_the_first_entry_that_was_left_out)
{
    progress[1].last_send = NOW_MS;
    cr_assert(offer(2, 3, FULL / 2));
    complete(0, 0);
    cr_assert_eq(progress[1].next_index, 13);
    cr_assert(ticks == 1 && progress[1].last_send == 0, "it is sent at once");
}

Test(flow, acknowledged_entries_are_not_sent_again)
{
    cr_assert(offer(2, 3, FULL / 2));
    progress[1].match_index = 20;
    complete(0, 0);
    cr_assert_eq(progress[1].next_index, 21);
}

Test(flow, nothing_follows_a_probe_a_failure_or_a_message_of_an_earlier_term)
{
    cr_assert(offer(2, 3, FULL));
    complete(0, RAFT_IOERR);

    cr_assert(offer(2, 3, FULL));
    progress[1].state = GUARD_PROGRESS_PROBE;
    complete(1, 0);

    progress[1].state = GUARD_PROGRESS_PIPELINE;
    cr_assert(offer(2, 3, FULL));
    raft.current_term++;
    complete(2, 0);
    cr_assert(ticks == 0 && progress[1].next_index == LAST_INDEX + 1);
}
