/* The memory that all connections share: memory_budget.h. */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <unistd.h>

#include "rpc/kafka/frame.h"
#include "server/net/conn_pipeline.h"
#include "server/net/conn_queue.h"
#include "server/net/conns_reaper.h"
#include "tests/unit/server/net/fixture.h"

TestSuite(conns_budget, .init = fixture_set_up);

/* Sends commits with [padding] bytes behind the part that the test looks at, in one piece. */
static void send_padded(int fd, int32_t count, size_t padding)
{
    struct buf bytes = BUF_EMPTY;
    for (int32_t i = 1; i <= count; i++) {
        size_t start = bytes.len;
        fixture_put_request(&bytes, API_OffsetCommit, 1, i);
        memset(buf_reserve(&bytes, padding), 0, padding);
        bytes.len += padding;
        buf_set_be32(&bytes, start, (uint32_t)(10 + padding));
    }
    fixture_send_all(fd, &bytes);
    buf_close(&bytes);
}

/* Clients send halves of large frames, more than the budget allows. The node first stops reading
 * from these clients, then closes the largest connection. It serves a small client all the time. */
Test(conns_budget, budget_of_half_sent_frames)
{
    fixture.limits.queued_bytes_max = 300000;
    fixture.limits.idle_ms = 400; /* a sweep every 50 ms */
    fixture_begin();
    fixture.responds_at_once = true;
    int large = fixture_dial();
    int larger = fixture_dial();
    int small = fixture_dial();
    fixture_send_part(large, 900000, 60000);
    cr_assert_eq(fixture.conns.counters.limit_budget_paused, 0);
    fixture_send_part(larger, 900000, 100000);
    fixture_send_part(larger, 900000, 100000);
    cr_assert(memory_budget_is_over(&fixture.conns.budget));
    cr_assert_gt(fixture.conns.counters.limit_budget_paused, 0);
    fixture_send_heartbeats(small, 1, 1);
    cr_assert_eq(fixture_next_response(small), 1);
    fixture_run_until_closed(larger); /* the largest holder */
    cr_assert_eq(fixture_next_response(large), -1);
    cr_assert_eq(fixture.conns.counters.limit_budget_closed, 1);
    cr_assert_not(memory_budget_is_over(&fixture.conns.budget));
    fixture_send_heartbeats(small, 2, 1);
    cr_assert_eq(fixture_next_response(small), 2);
    close(large);
    close(larger);
    close(small);
    fixture_end();
}

/* The budget is exceeded in the middle of a piece, and there is room again at its end, because
 * another connection was closed. The node then handles the rest of the piece, and does not wait for
 * the client's next byte. */
Test(conns_budget, budget_is_over_for_a_moment)
{
    fixture_begin();
    int large = fixture_dial();
    int busy = fixture_dial();
    fixture_send_part(large, 900000, 200000);
    fixture.conns.budget.max = fixture.conns.budget.used + 10000;
    send_padded(busy, 3, 17000);
    fixture_iteration();
    cr_assert_eq(fixture.conns.counters.limit_budget_paused, 1);
    cr_assert_eq(fixture_next_response(large), -2);
    cr_assert_eq(fixture.started, 3);
    cr_assert_eq(fixture.conns.paused, 0);
    close(large);
    close(busy);
    fixture_end();
}

/* If the budget is exceeded by far, the node closes connections at once. */
Test(conns_budget, budget_is_far_exceeded)
{
    fixture.limits.queued_bytes_max = 200000;
    fixture_begin();
    int large = fixture_dial();
    int larger = fixture_dial();
    fixture_send_part(large, 900000, 60000);
    fixture_send_part(larger, 900000, 200000);
    cr_assert_eq(fixture_next_response(larger), -2);
    cr_assert_eq(fixture_next_response(large), -1);
    cr_assert_eq(fixture.conns.counters.limit_budget_closed, 1);
    cr_assert_not(memory_budget_is_over(&fixture.conns.budget));
    fixture_end();
}

/* Requests that waited for another one begin together, and their responses need much more memory
 * than there is. Each response is too small to be dropped by itself. The node makes room after each
 * response, and not only after the last. */
Test(conns_budget, budget_holds_within_an_iteration)
{
    enum { REQUESTS = 30, MAX = 200000 };
    fixture.limits.pipeline_max = REQUESTS + 1;
    fixture.limits.queued_bytes_max = MAX;
    fixture.large_bytes = MEMORY_BUDGET_ALLOWANCE_BYTES - 1000;
    fixture_begin();
    int fd = fixture_dial();
    struct buf bytes = BUF_EMPTY;
    fixture_put_request(&bytes, API_Heartbeat, 1, 0);
    for (int32_t i = 1; i <= REQUESTS; i++) {
        fixture_put_request(&bytes, API_Metadata, 2, i);
    }
    fixture_send_all(fd, &bytes);
    buf_close(&bytes);
    fixture_iteration();
    cr_assert_eq(fixture.started, 1);
    fixture.responds_at_once = true;
    fixture_respond(0);
    fixture_iteration();
    cr_assert_eq(fixture.conns.counters.limit_budget_closed, 1);
    cr_assert_lt(fixture.conns.budget.peak, MAX + MAX / 8 + MEMORY_BUDGET_ALLOWANCE_BYTES);
    cr_assert_eq(fixture.conns.budget.used, 0);
    close(fd);
    fixture_end();
}

/* Large responses become ready in one iteration, in which nothing can be sent or closed yet. */
Test(conns_budget, budget_of_responses_of_one_turn)
{
    enum { CLIENTS = 12 };
    int fds[CLIENTS];
    fixture.limits.queued_bytes_max = 200000;
    fixture_begin();
    for (int i = 0; i < CLIENTS; i++) {
        fds[i] = fixture_dial();
        struct buf bytes = BUF_EMPTY;
        fixture_put_request(&bytes, API_Metadata, 2, i);
        fixture_send_all(fds[i], &bytes);
        buf_close(&bytes);
        fixture_iteration();
    }
    cr_assert_eq(fixture.started, CLIENTS);
    for (size_t i = 0; i < CLIENTS; i++) {
        fixture_respond(i);
        cr_assert_not(memory_budget_is_far_over(&fixture.conns.budget));
    }
    fixture_iteration();
    int served = 0;
    int closed = 0;
    for (int i = 0; i < CLIENTS; i++) {
        int32_t id = fixture_next_response(fds[i]);
        served += id == i;
        closed += id == -2;
    }
    cr_assert_eq(served + closed, CLIENTS);
    cr_assert_geq(served, 6);
    cr_assert_gt(closed, 0);
    cr_assert_eq(fixture.conns.counters.limit_budget_closed, (uint64_t)closed);
    cr_assert_eq(fixture.conns.budget.used, 0);
    fixture_end();
}

Test(conns_budget, budget_wakes_those_that_waited)
{
    fixture.limits.queued_bytes_max = 300000;
    fixture_begin();
    fixture.responds_at_once = true;
    int holder = fixture_dial();
    int waiter = fixture_dial();
    fixture_send_part(holder, 900000, 200000);
    fixture_send_part(waiter, 100000, 50000);
    cr_assert_gt(fixture.conns.counters.limit_budget_paused, 0);
    struct buf rest = BUF_EMPTY;
    memset(buf_reserve(&rest, 50000), 0, 50000);
    rest.len = 50000;
    fixture_put_request(&rest, API_Heartbeat, 0, 5);
    fixture_send_all(waiter, &rest);
    buf_close(&rest);
    fixture_iteration();
    cr_assert_eq(fixture.started, 0, "it is not read from");
    close(holder);
    fixture_iteration();
    /* The first request is a Produce, because all its bytes are 0. */
    cr_assert_eq(fixture.started, 2);
    cr_assert_eq(fixture.conns.paused, 0);
    fixture_end();
}

Test(conns_budget, budget_is_given_back)
{
    fixture_begin();
    int fd = fixture_dial();
    fixture_send_part(fd, 100000, 50000);
    cr_assert_gt(fixture.conns.budget.used, 50000);
    fixture_send_heartbeats(fixture_dial(), 1, 1);
    close(fd);
    fixture_iteration();
    cr_assert_lt(fixture.conns.budget.used, 5000);
    conns_close_all(&fixture.conns);
    cr_assert_gt(fixture.conns.budget.used, 0, "a running request stays on the budget");
    fixture_respond(0);
    cr_assert_eq(fixture.conns.budget.used, 0);
    fixture_end();
}

Test(conns_budget, a_closed_connection_takes_no_other_with_it)
{
    fixture_begin();
    int large = fixture_dial();
    int larger = fixture_dial();
    send_padded(large, 1, 20000);
    send_padded(larger, 1, 60000);
    while (fixture.started < 2) {
        fixture_iteration();
    }
    fixture.conns.budget.max = fixture.conns.budget.used / 2;
    conns_reaper_shed(&fixture.conns);
    cr_assert(memory_budget_is_over(&fixture.conns.budget), "its request still runs");
    cr_assert_eq(fixture_next_response(larger), -2);
    cr_assert_eq(fixture.conns.count, 1);
    close(large);
    close(larger);
    fixture_end();
    cr_assert_eq(fixture.conns.budget.abandoned, 0);
}

Test(conns_budget, a_response_counts_until_its_last_byte_is_sent)
{
    enum { BYTES = 32 << 20 }; /* more than a socket takes */
    fixture.limits.queued_bytes_max = 2 * BYTES;
    fixture_begin();
    int fd = fixture_dial();
    fixture_send_heartbeats(fd, 1, 1);
    struct buf *encoded = &fixture.running[0]->encoded;
    memset(buf_reserve(encoded, BYTES), 0, BYTES);
    encoded->len = BYTES;
    fixture_respond(0);
    fixture_iteration();
    cr_assert_lt(fixture_only_conn()->unsent, BYTES);
    cr_assert_eq(fixture.conns.budget.used, BYTES);
    close(fd);
    fixture_end();
}

/* The node begins one request of a connection while the budget is far exceeded, then makes room. It
 * must come back for the others, though their client sends nothing more. */
Test(conns_budget, requests_go_on_when_there_is_room_again)
{
    static const int16_t keys[] = {API_Heartbeat, API_OffsetCommit, API_OffsetCommit};
    fixture_begin();
    int fd = fixture_dial();
    fixture_call(fd, 1, 3, keys);
    fixture_respond(0);
    struct conn *conn = fixture_only_conn();
    conn_queue_remove_ready(conn);
    fixture.conns.budget.max = 1;
    conn_pipeline_run(conn);
    cr_assert_eq(fixture.started, 2);
    cr_assert(conn->is_ready);
    fixture.conns.budget.max = fixture.limits.queued_bytes_max;
    fixture_iteration();
    cr_assert_eq(fixture.started, 3);
    close(fd);
    fixture_end();
}
