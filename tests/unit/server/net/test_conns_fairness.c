/* When the loop does not keep up, clients take turns. In each test a stranger keeps many
 * connections busy, and the user "ann" has one at the same address. */
#include <criterion/criterion.h>
#include <unistd.h>

#include "server/net/conn_pipeline.h"
#include "server/net/conn_queue.h"
#include "server/net/conn_unauth.h"
#include "server/net/conns_reaper.h"
#include "tests/unit/server/net/fixture.h"

enum { STRANGERS = READ_POLLER_SOCKETS + 100, REQUEST_US = LOOP_BUDGET_TURN_US / 2 };

static int strangers[STRANGERS], ann_fd;
static struct conn *ann;
static size_t begun;      /* requests of strangers */
static size_t before_ann; /* [begun] when a request of ann began last */
static size_t begun_by_ann;

static void on_request(void *ctx, struct conn_request *request)
{
    static const struct heartbeat_response response;
    (void)ctx;
    if (request->conn == ann) {
        before_ann = begun;
        begun_by_ann++;
    } else {
        begun++;
    }
    fixture.cpu_us += fixture.request_us;
    request->api = api_find(API_Heartbeat);
    request->req = (struct request){.api_key = API_Heartbeat, .arena = &request->arena};
    conn_response(request, &response);
}

static void begin(void)
{
    fixture_set_up();
    fixture.limits.connections_max = fixture.limits.connections_per_ip_max = STRANGERS + 1;
    fixture.limits.unauth_max = STRANGERS;
    fixture.limits.unauth_timeout_ms = fixture.limits.idle_ms = 3600000;
    fixture.limits.queued_bytes_max = 1 << 30;
    fixture.receiver = on_request;
    fixture_begin();
    for (int i = 0; i < STRANGERS; i++) {
        strangers[i] = fixture_dial();
    }
    ann_fd = fixture_dial();
    fixture_log_in("ann");
    ann = LIST_FIRST(&fixture.conns.all);
}

TestSuite(conns_fairness, .init = begin, .fini = fixture_end);

static void flood(size_t requests_each)
{
    for (int i = 0; i < STRANGERS; i++) {
        fixture_send_commits(strangers[i], requests_each);
    }
}

static void iterate(void)
{
    uv_run(&fixture.loop, UV_RUN_NOWAIT);
    conns_end_iteration(&fixture.conns);
    conns_begin_iteration(&fixture.conns);
}

static void iterate_until_ann_has_begun(size_t count)
{
    for (int i = 0; begun_by_ann < count; i++) {
        cr_assert_lt(i, 10000, "ann is never served");
        iterate();
    }
}

/* The first iteration finds only strangers. The second finds ann, who waits for one turn. */
Test(conns_fairness, clients_take_turns_at_being_read_from)
{
    enum { PER_ITERATION = LOOP_BUDGET_US / REQUEST_US };
    fixture.request_us = REQUEST_US;
    flood(1);
    fixture_send_commits(ann_fd, 1);
    iterate_until_ann_has_begun(1);
    cr_assert_eq(before_ann, PER_ITERATION + LOOP_BUDGET_TURN_US / REQUEST_US);
}

/* Every socket is read from once, although the kernel lists only some at a time. */
Test(conns_fairness, no_connection_of_a_client_is_passed_over)
{
    fixture.request_us = LOOP_BUDGET_US;
    flood(1);
    for (int i = 0; i < STRANGERS; i++) {
        iterate();
        fixture_send_commits(strangers[0], 1);
    }
    iterate();
    struct conn *conn;
    LIST_FOREACH (conn, &fixture.conns.all, link) {
        cr_assert(conn == ann || conn->has_received);
    }
}

Test(conns_fairness, clients_take_turns_at_beginning_requests)
{
    enum { PIPELINED = 20 * CONN_REQUESTS_PER_ITERATION };
    flood(PIPELINED);
    while (begun < STRANGERS * 2 * CONN_REQUESTS_PER_ITERATION) {
        iterate();
    }

    /* The last of her requests has to wait for a later iteration. */
    fixture.request_us = LOOP_BUDGET_TURN_US / CONN_REQUESTS_PER_ITERATION + 1;
    fixture_send_commits(ann_fd, CONN_REQUESTS_PER_ITERATION + 1);
    iterate_until_ann_has_begun(1);
    size_t before_first = before_ann;
    iterate_until_ann_has_begun(CONN_REQUESTS_PER_ITERATION + 1);
    cr_assert_leq(before_ann - before_first, LOOP_BUDGET_REQUESTS);
}

Test(conns_fairness, costly_waiting_requests_leave_time_for_reads)
{
    flood(20 * CONN_REQUESTS_PER_ITERATION);
    while (begun < STRANGERS * 2 * CONN_REQUESTS_PER_ITERATION) {
        iterate();
    }

    /* Fewer requests than half of an iteration's would now take all of its time. */
    fixture.request_us = LOOP_BUDGET_US / (2 * CONN_REQUESTS_PER_ITERATION) + 1;
    iterate();
    fixture_send_commits(ann_fd, 1);
    iterate();
    cr_assert_eq(begun_by_ann, 1);
}

/* Other work takes all time of each iteration, so that it sends only a few responses. */
Test(conns_fairness, clients_take_turns_at_getting_responses)
{
    flood(1);
    fixture_send_commits(ann_fd, 1);
    while (begun_by_ann == 0) {
        uv_run(&fixture.loop, UV_RUN_NOWAIT);
        conns_begin_iteration(&fixture.conns);
    }
    fixture.cpu_us += LOOP_BUDGET_US;
    conns_end_iteration(&fixture.conns);
    cr_assert_eq(fixture.conns.loop_budget.done[LOOP_WORK_WRITE], LOOP_BUDGET_MIN_UNITS);
    cr_assert_eq(ann->unsent, 0);
}

Test(conns_fairness, a_turn_has_several_responses)
{
    struct conn *conn;
    LIST_FOREACH (conn, &fixture.conns.all, link) {
        if (conn != ann) {
            conn_queue_add_dirty(conn);
        }
    }
    conn_queue_add_dirty(ann);
    conn_queue_carry_dirty_over(&fixture.conns);
    for (int i = 0; i < LOOP_BUDGET_TURN_WRITES; i++) {
        cr_assert_neq(conn_queue_pop_dirty(&fixture.conns), ann);
    }
    cr_assert_eq(conn_queue_pop_dirty(&fixture.conns), ann);
}

/* The strangers are unauthenticated, and the first of them is the oldest. */
static void watch_strangers(void)
{
    struct conn *newest_first[STRANGERS];
    struct conn *conn = ann;
    for (int i = 0; i < STRANGERS; i++) {
        conn = LIST_NEXT(conn, link);
        newest_first[i] = conn;
    }
    for (int i = STRANGERS - 1; i >= 0; i--) {
        conns_reaper_watch(newest_first[i]);
    }
}

Test(conns_fairness, unauthenticated_connections_hold_only_a_part_of_the_memory)
{
    enum { FITTING = 25, SENT = 30000, EXCESS = 32768 - MEMORY_BUDGET_ALLOWANCE_BYTES };
    fixture.conns.budget.max = FITTING * EXCESS * 100 / CONN_UNAUTH_BUDGET_PERCENT;
    watch_strangers();
    fixture_send_part(ann_fd, 2 * SENT, SENT);
    for (int i = 0; i < FITTING; i++) {
        fixture_send_part(strangers[i], 2 * SENT, SENT);
    }
    cr_assert_eq(fixture.conns.unauth.bytes, FITTING * EXCESS);
    cr_assert_eq(fixture.conns.count, STRANGERS + 1);

    fixture_send_part(strangers[FITTING], 2 * SENT, SENT);
    cr_assert_eq(fixture.conns.count, STRANGERS);
    cr_assert_eq(fixture_next_response(strangers[0]), -2);

    for (int i = FITTING + 1; i < STRANGERS; i++) {
        fixture_send_part(strangers[i], 2 * SENT, SENT);
    }
    cr_assert_eq(fixture.conns.count, FITTING + 1);
    cr_assert_eq(fixture.conns.counters.limit_budget_paused, 0);
    cr_assert(ann->is_reading);
}

Test(conns_fairness, only_connections_that_hold_much_memory_are_closed_for_it)
{
    enum { SENT = 30000 };
    fixture.conns.budget.max = 1 << 20;
    watch_strangers();
    const struct conn *oldest = TAILQ_FIRST(&fixture.conns.unauth.all);
    for (int i = 1; i < STRANGERS; i++) {
        fixture_send_part(strangers[i], 2 * SENT, SENT);
    }
    cr_assert_eq(fixture_next_response(strangers[1]), -2);
    cr_assert_eq(TAILQ_FIRST(&fixture.conns.unauth.all), oldest);
}

Test(conns_fairness, unauthenticated_connections_count_as_few_clients)
{
    struct addresses clients;
    size_t count = 0;
    addresses_init(&clients);
    conns_close_all(&fixture.conns);
    for (uint32_t i = 0; i < STRANGERS; i++) {
        close(strangers[i]);
        strangers[i] = fixture_dial_from(INADDR_LOOPBACK + i);
        struct conn *conn = LIST_FIRST(&fixture.conns.all);
        conns_reaper_watch(conn);
        if (addresses_count(&clients, &conn->socket.client) == 0) {
            count++;
        }
        addresses_add(&clients, &conn->socket.client);
    }
    cr_assert_eq(count, CONN_UNAUTH_CLIENTS);
    addresses_close(&clients);
}

Test(conns_fairness, the_log_names_a_network_with_so_many_steps)
{
    struct log_rate lines = {0};
    log_set_level(LOG_LEVEL_WARN);
    for (int i = 1; i < SOURCES_FLOOD_STEPS; i++) {
        sources_count_flood_step(ann->source, "A", &lines, SOURCES_FLOOD_MS);
    }
    cr_assert_eq(lines.lines, 0);
    sources_count_flood_step(ann->source, "A", &lines, 2 * SOURCES_FLOOD_MS - 1);
    cr_assert_eq(lines.lines, 1);
}

Test(conns_fairness, only_steps_beyond_those_of_a_login_count_as_a_flood)
{
    int fd = strangers[0];
    const struct source_network *network = ann->source->network;
    watch_strangers();
    fixture_send_commits(ann_fd, 2 * CONN_UNAUTH_LOGIN_STEPS);
    fixture_send_commits(fd, CONN_UNAUTH_LOGIN_STEPS - 1); /* the read is a step, too */
    fixture_iteration();
    cr_assert_eq(network->flood_steps, 0);

    fixture_send_all(fd, &(struct buf){.data = (uint8_t[]){0}, .len = 1});
    fixture_iteration();
    cr_assert_eq(network->flood_steps, 1);

    close(strangers[1]);
    fixture_iteration();
    cr_assert_eq(network->flood_steps, 2, "a connection that ends without a login");
}
