/* Connections: their requests and responses. */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <unistd.h>

#include "rpc/kafka/frame.h"
#include "server/net/conn_pipeline.h"
#include "tests/unit/server/net/fixture.h"

TestSuite(conns, .init = fixture_set_up);

Test(conns, one_request)
{
    fixture_begin();
    int fd = fixture_dial();
    fixture_send_heartbeats(fd, 7, 1);
    cr_assert_eq(fixture.started, 1);
    cr_assert_eq(fixture_next_response(fd), -1);
    fixture_respond(0);
    fixture_iteration();
    cr_assert_eq(fixture_next_response(fd), 7);
    close(fd);
    fixture_iteration();
    cr_assert_eq(fixture.conns.count, 0);
    cr_assert_eq(fixture.conns.counters.connections_closed, 1);
    fixture_end();
}

/* R12 (order on a connection). */
Test(conns, commits_run_together_and_all_else_waits)
{
    static const int16_t keys[] = {API_OffsetCommit, API_OffsetCommit, API_Heartbeat,
                                   API_OffsetCommit};
    fixture_begin();
    int fd = fixture_dial();
    fixture_call(fd, 1, 4, keys);
    cr_assert_eq(fixture.started, 2);
    fixture_respond(1);
    fixture_iteration();
    cr_assert_eq(fixture_next_response(fd), -1, "a response overtook an earlier one");
    cr_assert_eq(fixture.started, 2);
    fixture_respond(0);
    fixture_iteration();
    cr_assert_eq(fixture_next_response(fd), 1);
    cr_assert_eq(fixture_next_response(fd), 2);
    cr_assert_eq(fixture.started, 3, "the heartbeat starts, the commit behind it does not");
    fixture_respond(2);
    fixture_iteration();
    cr_assert_eq(fixture.started, 4);
    fixture_respond(3);
    fixture_iteration();
    cr_assert_eq(fixture_next_response(fd), 3);
    cr_assert_eq(fixture_next_response(fd), 4);
    close(fd);
    fixture_end();
}

/* The first of many commits gets a response last. A connection that ends sends all of them at once.
 */
static void respond_in_reverse(bool ends)
{
    enum { COMMITS = 600 };
    fixture.limits.pipeline_max = COMMITS;
    fixture_begin();
    int fd = fixture_dial();
    fixture_send_commits(fd, COMMITS);
    while (fixture.started < COMMITS) {
        fixture_iteration();
    }
    fixture_iteration();
    for (size_t i = COMMITS; i-- > 0;) {
        fixture_respond(i);
    }
    cr_assert_eq(fixture_only_conn()->pending, COMMITS - 1);
    conns_end_iteration(&fixture.conns);
    cr_assert_eq(fixture_only_conn()->pending,
                 COMMITS - 1 - CONN_REQUESTS_PER_ITERATION * CONN_RESPONSE_BATCH);
    if (ends) {
        conns_finish(&fixture.conns);
    }
    fixture_iteration();
    for (int32_t i = 0; i < COMMITS; i++) {
        cr_assert_eq(fixture_next_response(fd), i);
    }
    close(fd);
    fixture_end();
}

Test(conns, responses_that_have_waited_leave_in_portions)
{
    respond_in_reverse(false);
}

Test(conns, responses_that_have_waited_leave_before_the_end)
{
    respond_in_reverse(true);
}

Test(conns, held_response_leaves_in_time)
{
    static const int16_t fetch[] = {API_Fetch};
    fixture_begin();
    fixture.hold_ms = 60;
    int fd = fixture_dial();
    uint64_t requested_ms = uv_now(&fixture.loop);
    fixture_call(fd, 1, 1, fetch);
    int32_t id = fixture_next_response(fd);
    for (int i = 0; i < 100 && id == -1; i++) {
        fixture_run_for(1);
        id = fixture_next_response(fd);
    }
    cr_assert_eq(id, 1);
    cr_assert_geq(uv_now(&fixture.loop) - requested_ms, 60);
    close(fd);
    fixture_end();
}

Test(conns, held_response_leaves_when_a_request_waits)
{
    static const int16_t fetch[] = {API_Fetch};
    fixture_begin();
    fixture.hold_ms = 60000;
    int fd = fixture_dial();
    fixture_call(fd, 1, 1, fetch);
    cr_assert_eq(fixture_next_response(fd), -1);
    fixture_send_heartbeats(fd, 2, 1);
    cr_assert_eq(fixture_next_response(fd), 1);
    cr_assert_eq(fixture_next_response(fd), -1);
    fixture_respond(1);
    fixture_iteration();
    cr_assert_eq(fixture_next_response(fd), 2);
    /* Both in one piece. */
    static const int16_t both[] = {API_Fetch, API_Heartbeat};
    fixture_call(fd, 3, 2, both);
    cr_assert_eq(fixture_next_response(fd), 3);
    close(fd);
    fixture_end();
}

/* The Heartbeat had arrived before the Fetch was begun. */
Test(conns, fetch_is_not_held_before_a_waiting_request)
{
    static const int16_t keys[] = {API_Heartbeat, API_Fetch, API_Heartbeat};
    fixture_begin();
    fixture.hold_ms = 60000;
    int fd = fixture_dial();
    fixture_call(fd, 1, 3, keys);
    cr_assert_eq(fixture.started, 1);
    fixture_respond(0);
    fixture_iteration();
    cr_assert_eq(fixture_next_response(fd), 1);
    cr_assert_eq(fixture_next_response(fd), 2);
    cr_assert_eq(fixture.started, 3);
    close(fd);
    fixture_end();
}

Test(conns, held_responses_leave_when_the_node_stops)
{
    static const int16_t fetch[] = {API_Fetch};
    fixture_begin();
    fixture.hold_ms = 60000;
    int fd = fixture_dial();
    fixture_call(fd, 1, 1, fetch);
    conns_stop_holding(&fixture.conns);
    fixture_iteration();
    cr_assert_eq(fixture_next_response(fd), 1);
    fixture_call(fd, 2, 1, fetch);
    cr_assert_eq(fixture_next_response(fd), 2);
    conns_finish(&fixture.conns);
    fixture_iteration();
    cr_assert_eq(fixture_next_response(fd), -2);
    cr_assert_eq(fixture.conns.count, 0);
    close(fd);
    fixture_end();
}

Test(conns, rejection_comes_after_earlier_responses)
{
    static const int16_t keys[] = {API_OffsetCommit, API_Heartbeat, API_OffsetCommit};
    fixture_begin();
    fixture.rejected_key = API_Heartbeat;
    int fd = fixture_dial();
    fixture_call(fd, 1, 3, keys);
    cr_assert_eq(fixture.started, 1);
    fixture_respond(0);
    fixture_iteration();
    cr_assert_eq(fixture_next_response(fd), 1);
    cr_assert_eq(fixture_next_response(fd), -2);
    cr_assert_eq(fixture.started, 2, "nothing behind it is begun");
    cr_assert_eq(fixture.conns.count, 0);
    fixture_end();
}

/* Commits do not wait for each other, so only the rejection keeps the third one from being begun.
 */
Test(conns, no_commit_is_begun_behind_a_rejected_one)
{
    static const int16_t keys[] = {API_OffsetCommit, API_OffsetCommit};
    fixture_begin();
    int fd = fixture_dial();
    fixture_call(fd, 1, 1, keys);
    fixture.rejected_key = API_OffsetCommit;
    fixture_call(fd, 2, 2, keys);
    cr_assert_eq(fixture.started, 2);
    close(fd);
    fixture_end();
}

/* The client reads more slowly than its responses come. Responses that the socket does not take
 * stay in order and within the limit, and the node begins no further request meanwhile. */
Test(conns, slow_reader)
{
    enum { ASKED = 400 };
    fixture.limits.unsent_bytes_max = 4 * FIXTURE_LARGE_BYTES;
    fixture_begin();
    fixture.responds_at_once = true;
    int fd = fixture_dial();
    int few = 200000;
    uv_os_fd_t other_end;
    cr_assert_eq(uv_fileno((uv_handle_t *)&fixture_only_conn()->socket.tcp, &other_end), 0);
    cr_assert_eq(setsockopt(other_end, SOL_SOCKET, SO_SNDBUF, &few, sizeof few), 0);
    int32_t seen = 0;
    struct buf bytes = BUF_EMPTY;
    while (bytes.len < (size_t)ASKED * 14) {
        fixture_put_request(&bytes, API_Metadata, 2, (int32_t)bytes.len / 14 + 1);
    }
    fixture_send_all(fd, &bytes);
    buf_close(&bytes);
    fixture_iteration();
    size_t unsent = fixture_only_conn()->unsent;
    cr_assert_geq(unsent, fixture.limits.unsent_bytes_max, "the socket took it all");
    cr_assert_leq(unsent, fixture.limits.unsent_bytes_max + FIXTURE_LARGE_BYTES + 64);
    size_t requests = fixture.conns.counters.requests;
    fixture_run_for(5);
    cr_assert_eq(fixture.conns.counters.requests, requests);
    cr_assert_not(fixture_only_conn()->is_reading);
    for (int i = 0; i < 5000 && seen < ASKED; i++) {
        fixture_run_for(1);
        for (int32_t id; (id = fixture_next_response(fd)) >= 0;) {
            cr_assert_eq(id, ++seen);
        }
    }
    cr_assert_eq(seen, ASKED);
    cr_assert_eq(fixture_only_conn()->unsent, 0);
    cr_assert_eq(fixture.conns.budget.used, 0);
    cr_assert(fixture_only_conn()->is_reading);
    fixture_end();
}

/* In steady use a request needs no allocation: its struct and its buffer are used again. */
Test(conns, memory_is_reused)
{
    fixture_begin();
    int fd = fixture_dial();
    struct conn_request *first = NULL;
    struct outbuf *buffer = NULL;
    fixture.responds_at_once = true;
    for (int32_t i = 1; i <= 10; i++) {
        fixture.started = 0;
        fixture_send_heartbeats(fd, i, 1);
        cr_assert_eq(fixture_next_response(fd), i);
        if (i == 1) {
            first = fixture.conns.requests.first;
            buffer = fixture.conns.outbufs.first;
        }
        cr_assert_eq(fixture.conns.requests.first, first);
        cr_assert_eq(fixture.conns.requests.count, 1);
        cr_assert_eq(fixture.conns.outbufs.first, buffer);
        cr_assert_eq(fixture.conns.outbufs.count, 1);
        cr_assert_eq(inbox_bytes(&fixture_only_conn()->inbox), 0);
        cr_assert_null(fixture_only_conn()->outbox.first);
    }
    fixture_end();
}
