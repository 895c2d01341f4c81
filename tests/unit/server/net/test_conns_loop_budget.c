/* How much work a loop iteration does for connections at most. */
#include <arpa/inet.h>
#include <criterion/criterion.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include "server/net/conn.h"
#include "server/net/conn_pipeline.h"
#include "server/net/conn_queue.h"
#include "server/net/conns_reaper.h"
#include "tests/unit/server/net/fixture.h"

TestSuite(conns_loop_budget, .init = fixture_set_up);

enum { PIPELINED = 8, BUSY = LOOP_BUDGET_REQUESTS / PIPELINED, WRITTEN = LOOP_BUDGET_WRITES };

static void respond_to_all(void)
{
    for (size_t i = 0; i < fixture.started; i++) {
        if (fixture.running[i] != NULL) {
            fixture_respond(i);
        }
    }
}

/* Clients that together have as many requests in flight as an iteration begins, and one more
 * client. */
static void begin_busy(int *fds)
{
    fixture_begin();
    for (int i = 0; i <= BUSY; i++) {
        fds[i] = fixture_dial();
    }
    for (int i = 0; i < BUSY; i++) {
        fixture_send_commits(fds[i], PIPELINED);
    }
}

static void close_busy(const int *fds)
{
    for (int i = 0; i <= BUSY; i++) {
        close(fds[i]);
    }
    fixture_end();
}

Test(conns_loop_budget, an_iteration_begins_so_many_requests)
{
    int fds[BUSY + 1];
    begin_busy(fds);
    uv_run(&fixture.loop, UV_RUN_NOWAIT);
    cr_assert_eq(fixture.started, LOOP_BUDGET_REQUESTS);
    conns_end_iteration(&fixture.conns);
    conns_begin_iteration(&fixture.conns);
    cr_assert_neq(uv_backend_timeout(&fixture.loop), 0, "nothing is left to do");
    close_busy(fds);
}

Test(conns_loop_budget, a_full_iteration_leaves_further_sockets_to_the_next)
{
    int fds[BUSY + 1];
    begin_busy(fds);
    fixture_send_commits(fds[BUSY], 1);
    uv_run(&fixture.loop, UV_RUN_NOWAIT);
    cr_assert_eq(fixture.started, LOOP_BUDGET_REQUESTS);
    uv_run(&fixture.loop, UV_RUN_NOWAIT);
    cr_assert_eq(fixture.started, LOOP_BUDGET_REQUESTS, "not in this one");
    conns_end_iteration(&fixture.conns);
    conns_begin_iteration(&fixture.conns);
    uv_run(&fixture.loop, UV_RUN_ONCE);
    cr_assert_eq(fixture.started, LOOP_BUDGET_REQUESTS + 1);
    respond_to_all();
    fixture_iteration();
    cr_assert_eq(fixture_next_response(fds[BUSY]), 0);
    close_busy(fds);
}

/* The other clients have more requests, too, and stay ready. */
Test(conns_loop_budget, the_next_iteration_reads_a_skipped_socket_first)
{
    int fds[BUSY + 1];
    fixture.limits.pipeline_max = 3 * PIPELINED;
    begin_busy(fds);
    fixture_send_commits(fds[BUSY], 1);
    uv_run(&fixture.loop, UV_RUN_NOWAIT);
    cr_assert_eq(fixture.started, LOOP_BUDGET_REQUESTS);
    for (int i = 0; i < BUSY; i++) {
        fixture_send_commits(fds[i], PIPELINED);
    }
    conns_end_iteration(&fixture.conns);
    conns_begin_iteration(&fixture.conns);
    uv_run(&fixture.loop, UV_RUN_ONCE);
    cr_assert_eq(fixture.started, 2 * LOOP_BUDGET_REQUESTS);
    respond_to_all();
    conns_end_iteration(&fixture.conns);
    cr_assert_eq(fixture_next_response(fds[BUSY]), 0);
    close_busy(fds);
}

/* So many requests that the last connection's requests have been read, and half of them are
 * left. */
static void begin_beyond(int *fds)
{
    begin_busy(fds);
    uv_run(&fixture.loop, UV_RUN_NOWAIT);
    respond_to_all();
    fixture_iteration();
    fixture_send_commits(fds[BUSY], PIPELINED / 2);
    for (int i = 0; i < BUSY; i++) {
        fixture_send_commits(fds[i], PIPELINED);
    }
    uv_run(&fixture.loop, UV_RUN_NOWAIT);
    cr_assert_eq(fixture.started, 2 * LOOP_BUDGET_REQUESTS);
    cr_assert_not(fair_queue_is_empty(&fixture.conns.waiting));
}

Test(conns_loop_budget, what_was_read_waits_for_the_next_turn)
{
    int fds[BUSY + 1];
    begin_beyond(fds);
    conns_end_iteration(&fixture.conns);
    conns_begin_iteration(&fixture.conns);
    cr_assert_eq(uv_backend_timeout(&fixture.loop), 0, "whose end comes at once");
    cr_assert_eq(fixture.started, 2 * LOOP_BUDGET_REQUESTS + PIPELINED / 2);
    respond_to_all();
    fixture_iteration();
    for (int i = 0; i < BUSY; i++) {
        int32_t last = -1;
        for (int32_t id; (id = fixture_next_response(fds[i])) >= 0;) {
            last = id;
        }
        cr_assert_eq(last, PIPELINED - 1);
    }
    close_busy(fds);
}

Test(conns_loop_budget, waiting_for_an_iteration_does_not_count_as_a_full_pipeline)
{
    int fds[BUSY + 1];
    begin_beyond(fds);
    cr_assert_eq(fixture.conns.counters.limit_pipeline, 2 * BUSY - 1);
    fixture_iteration();
    close_busy(fds);
}

/* All CPU time of the thread counts, whatever it was used for. A few requests are begun even
 * if no time is left. */
Test(conns_loop_budget, a_long_iteration_begins_few_requests)
{
    enum { US = LOOP_BUDGET_US / 20 };
    int fds[BUSY + 1];
    begin_busy(fds);
    fixture.request_us = US;
    uv_run(&fixture.loop, UV_RUN_NOWAIT);
    cr_assert_eq(fixture.started, LOOP_BUDGET_US / US);
    size_t before = fixture.started;
    conns_end_iteration(&fixture.conns);
    conns_begin_iteration(&fixture.conns);
    cr_assert_gt(fixture.started, before, "who waits is served first");
    before = fixture.started;
    conns_end_iteration(&fixture.conns);
    fixture.cpu_us += LOOP_BUDGET_US; /* for example, the loop has applied entries */
    uv_run(&fixture.loop, UV_RUN_NOWAIT);
    cr_assert_lt(fixture.started, before + LOOP_BUDGET_MIN_UNITS);
    for (int i = 0; i < 20; i++) {
        fixture_iteration();
    }
    cr_assert_eq(fixture.started, LOOP_BUDGET_REQUESTS);
    close_busy(fds);
}

Test(conns_loop_budget, an_iteration_without_time_goes_on_nevertheless)
{
    int fds[BUSY + 1];
    begin_busy(fds);
    fixture.cpu_us += 10 * LOOP_BUDGET_US;
    uv_run(&fixture.loop, UV_RUN_NOWAIT);
    cr_assert_eq(fixture.started, LOOP_BUDGET_MIN_UNITS);
    respond_to_all();
    conns_end_iteration(&fixture.conns);
    cr_assert_eq(fixture.conns.loop_budget.done[LOOP_WORK_WRITE],
                 LOOP_BUDGET_MIN_UNITS / PIPELINED);
    close_busy(fds);
}

/* The alarm rings at the end of an iteration, which requests and responses may have used up. */
Test(conns_loop_budget, late_unauthenticated_are_closed_while_the_iteration_has_time)
{
    enum { UNAUTH = LOOP_BUDGET_MIN_UNITS + LOOP_BUDGET_CLOSES + 1 };
    fixture.limits.unauth_max = UNAUTH;
    fixture_begin();
    for (int i = 0; i < UNAUTH; i++) {
        fixture_dial();
    }
    struct conn *conn;
    LIST_FOREACH (conn, &fixture.conns.all, link) {
        conns_reaper_watch(conn);
    }
    struct alarm *alarm = &fixture.conns.unauth.alarm;
    fixture.cpu_us += LOOP_BUDGET_US;
    alarm->callback(alarm->ctx);
    cr_assert_eq(fixture.conns.counters.limit_unauthenticated_ms, LOOP_BUDGET_MIN_UNITS);
    conns_begin_iteration(&fixture.conns);
    alarm->callback(alarm->ctx);
    cr_assert_eq(fixture.conns.counters.limit_unauthenticated_ms,
                 LOOP_BUDGET_MIN_UNITS + LOOP_BUDGET_CLOSES);
    for (int i = 0; i < 500 && fixture.conns.count > 0; i++) { /* the alarm rings by itself */
        fixture_run_for(10);
    }
    cr_assert_eq(fixture.conns.count, 0);
    fixture_end();
}

/* Sixteen clients ask for all topics, which takes long. */
Test(conns_loop_budget, an_iteration_handles_one_costly_request)
{
    enum { CLIENTS = 16 };
    int fds[CLIENTS];
    fixture_begin();
    fixture.responds_at_once = true;
    fixture.request_us = LOOP_BUDGET_US;
    for (int i = 0; i < CLIENTS; i++) {
        fds[i] = fixture_dial();
    }
    for (int i = 0; i < CLIENTS; i++) {
        struct buf bytes = BUF_EMPTY;
        fixture_put_request(&bytes, API_Metadata, 4, i);
        fixture_send_all(fds[i], &bytes);
        buf_close(&bytes);
    }
    for (size_t iterations = 1; iterations <= CLIENTS; iterations++) {
        uv_run(&fixture.loop, UV_RUN_NOWAIT);
        cr_assert_eq(fixture.started, iterations);
        conns_end_iteration(&fixture.conns);
        conns_begin_iteration(&fixture.conns);
    }
    for (int i = 0; i < CLIENTS; i++) {
        close(fds[i]);
    }
    fixture_end();
}

/* Each client has sent only the beginning of a request, so the node can read but not begin it. */
Test(conns_loop_budget, an_iteration_reads_so_often)
{
    static int fds[LOOP_BUDGET_READS + 1];
    fixture.limits.connections_max = fixture.limits.connections_per_ip_max = LOOP_BUDGET_READS + 1;
    fixture_begin();
    for (int i = 0; i <= LOOP_BUDGET_READS; i++) {
        fds[i] = fixture_dial();
    }
    for (int i = 0; i < LOOP_BUDGET_READS; i++) {
        cr_assert_eq(send(fds[i], "", 1, 0), 1);
    }
    uv_run(&fixture.loop, UV_RUN_NOWAIT);
    cr_assert_eq(fixture.conns.loop_budget.done[LOOP_WORK_READ], LOOP_BUDGET_READS);
    conns_end_iteration(&fixture.conns);
    conns_begin_iteration(&fixture.conns);
    for (int i = 0; i <= LOOP_BUDGET_READS; i++) {
        cr_assert_eq(send(fds[i], "", 1, 0), 1);
    }
    uv_run(&fixture.loop, UV_RUN_NOWAIT);
    uv_run(&fixture.loop, UV_RUN_NOWAIT);
    cr_assert_eq(fixture.conns.loop_budget.done[LOOP_WORK_READ], LOOP_BUDGET_READS);
    conns_end_iteration(&fixture.conns);
    conns_begin_iteration(&fixture.conns);
    uv_run(&fixture.loop, UV_RUN_NOWAIT);
    cr_assert_eq(fixture.conns.loop_budget.done[LOOP_WORK_READ], 1, "the one that is left");
    for (int i = 0; i <= LOOP_BUDGET_READS; i++) {
        close(fds[i]);
    }
    fixture_end();
}

Test(conns_loop_budget, a_connection_begins_so_many)
{
    enum { SENT = 2 * CONN_REQUESTS_PER_ITERATION + 1 };
    fixture.limits.pipeline_max = SENT;
    fixture_begin();
    int fd = fixture_dial();
    fixture_send_commits(fd, SENT);
    uv_run(&fixture.loop, UV_RUN_NOWAIT);
    cr_assert_eq(fixture.started, CONN_REQUESTS_PER_ITERATION);
    conns_end_iteration(&fixture.conns);
    conns_begin_iteration(&fixture.conns);
    cr_assert_eq(fixture.started, 2 * CONN_REQUESTS_PER_ITERATION, "and so many in the next");
    conns_end_iteration(&fixture.conns);
    conns_begin_iteration(&fixture.conns);
    cr_assert_eq(fixture.started, SENT);
    close(fd);
    fixture_end();
}

static struct conn *find_waiting(void)
{
    struct conn *conn = LIST_FIRST(&fixture.conns.all);
    while (!conn->is_waiting) {
        conn = LIST_NEXT(conn, link);
    }
    return conn;
}

Test(conns_loop_budget, a_waiting_connection_overtakes_no_other)
{
    int fds[BUSY + 1];
    begin_beyond(fds);
    loop_budget_begin(&fixture.conns.loop_budget);
    conn_pipeline_run(find_waiting());
    cr_assert_eq(fixture.started, 2 * LOOP_BUDGET_REQUESTS, "only the queue lets it go on");
    close_busy(fds);
}

/* However much the other clients have sent before. */
Test(conns_loop_budget, waiting_connections_get_only_half_of_an_iteration)
{
    enum { SENT = 64 };
    int fds[BUSY + 1];
    fixture.limits.pipeline_max = SENT;
    begin_busy(fds);
    for (int i = 0; i < BUSY; i++) {
        fixture_send_commits(fds[i], SENT - PIPELINED);
    }
    for (int i = 0; fair_queue_is_empty(&fixture.conns.waiting) && i < 10; i++) {
        uv_run(&fixture.loop, UV_RUN_NOWAIT);
    }
    cr_assert_eq(fixture.started, LOOP_BUDGET_REQUESTS);
    fixture_send_commits(fds[BUSY], 1);
    conns_end_iteration(&fixture.conns);
    conns_begin_iteration(&fixture.conns);
    cr_assert_eq(fixture.started, LOOP_BUDGET_REQUESTS + LOOP_BUDGET_REQUESTS / 2);
    close_busy(fds);
}

Test(conns_loop_budget, closing_a_waiting_connection_removes_it_from_the_queue)
{
    int fds[BUSY + 1];
    begin_beyond(fds);
    conn_close(find_waiting());
    cr_assert(fair_queue_is_empty(&fixture.conns.waiting));
    cr_assert_eq(fixture.conns.count, BUSY);
    fixture_iteration();
    close_busy(fds);
}

Test(conns_loop_budget, an_iteration_writes_to_so_many)
{
    static int fds[WRITTEN + 1];
    fixture.limits.connections_max = fixture.limits.connections_per_ip_max = WRITTEN + 1;
    fixture_begin();
    for (int i = 0; i <= WRITTEN; i++) {
        fds[i] = fixture_dial();
        fixture_send_commits(fds[i], 1);
    }
    fixture_iteration();
    cr_assert_eq(fixture.started, WRITTEN + 1);
    struct conn_request *last = fixture.running[WRITTEN];
    fixture.running[WRITTEN] = NULL;
    respond_to_all();
    conns_end_iteration(&fixture.conns);
    conns_begin_iteration(&fixture.conns);
    cr_assert_not(conn_queue_has_dirty(&fixture.conns));
    for (int i = 0; i <= WRITTEN; i++) {
        fixture_send_commits(fds[i], 1);
    }
    fixture.running[WRITTEN] = last;
    fixture_iteration();
    respond_to_all();
    conns_end_iteration(&fixture.conns);
    conns_begin_iteration(&fixture.conns);
    cr_assert_eq(uv_backend_timeout(&fixture.loop), 0, "the next iteration comes at once");
    cr_assert(conn_queue_has_dirty(&fixture.conns));
    conns_end_iteration(&fixture.conns);
    conns_begin_iteration(&fixture.conns);
    cr_assert_not(conn_queue_has_dirty(&fixture.conns));
    for (int i = 0; i <= WRITTEN; i++) {
        close(fds[i]);
    }
    fixture_end();
}

static void dial_many(int *fds, int count)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_port = htons(fixture.port),
                                  .sin_addr = {htonl(INADDR_LOOPBACK)}};
    for (int i = 0; i < count; i++) {
        fds[i] = socket(AF_INET, SOCK_STREAM, 0);
        cr_assert_eq(connect(fds[i], (struct sockaddr *)&address, sizeof address), 0);
    }
}

Test(conns_loop_budget, accepts_so_many)
{
    static int fds[LOOP_BUDGET_ACCEPTS + 2];
    fixture.limits.connections_max = fixture.limits.connections_per_ip_max = 1000;
    fixture_begin();
    dial_many(fds, LOOP_BUDGET_ACCEPTS);
    uv_run(&fixture.loop, UV_RUN_NOWAIT);
    cr_assert_eq(fixture.conns.count, LOOP_BUDGET_ACCEPTS);
    cr_assert_not(fixture.conns.listener.has_deferred);
    conns_close_all(&fixture.conns);
    fixture_iteration();
    dial_many(fds, LOOP_BUDGET_ACCEPTS + 2);
    uv_run(&fixture.loop, UV_RUN_NOWAIT);
    cr_assert_eq(fixture.conns.count, LOOP_BUDGET_ACCEPTS);
    cr_assert_not(fixture.conns.listener.has_deferred, "the batch has ended");
    uv_run(&fixture.loop, UV_RUN_NOWAIT);
    cr_assert(fixture.conns.listener.has_deferred);
    uv_run(&fixture.loop, UV_RUN_NOWAIT);
    cr_assert_eq(fixture.conns.count, LOOP_BUDGET_ACCEPTS);
    conns_end_iteration(&fixture.conns);
    conns_begin_iteration(&fixture.conns);
    cr_assert_eq(fixture.conns.count, LOOP_BUDGET_ACCEPTS + 1);
    fixture_iteration();
    cr_assert_eq(fixture.conns.count, LOOP_BUDGET_ACCEPTS + 2, "others are accepted behind it");
    fixture_end();
}

Test(conns_loop_budget, a_listener_may_close_with_a_connection_held)
{
    static int fds[LOOP_BUDGET_ACCEPTS + 1];
    fixture.limits.connections_max = fixture.limits.connections_per_ip_max = 1000;
    fixture_begin();
    dial_many(fds, LOOP_BUDGET_ACCEPTS + 1);
    uv_run(&fixture.loop, UV_RUN_NOWAIT);
    cr_assert_not(fixture.conns.listener.has_deferred, "the batch has ended");
    uv_run(&fixture.loop, UV_RUN_NOWAIT);
    cr_assert(fixture.conns.listener.has_deferred);
    listener_stop(&fixture.conns.listener);
    fixture_iteration();
    cr_assert_not(fixture.conns.listener.has_deferred);
    cr_assert_eq(fixture.conns.count, LOOP_BUDGET_ACCEPTS);
    cr_assert_leq(recv(fds[LOOP_BUDGET_ACCEPTS], &(char){0}, 1, 0), 0, "it was closed");
    fixture_end();
}
