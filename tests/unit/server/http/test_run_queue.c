/* The order in which an HTTP port serves its connections. The times are inputs. */
#include <criterion/criterion.h>

#include "server/core/containers/deadline.h"
#include "server/http/conn/run_queue.h"
#include "server/http/limits.h"

enum { CONNS_MAX = 200 };

struct client {
    enum run_class class;
    uint8_t host;    /* the last byte of its address */
    int64_t step_us; /* what each step of its connections costs */
    int64_t used_us;
};

/* A connection that always has more work. */
struct busy_conn {
    struct run_entry entry;
    struct client *client;
};

static struct run_queue queue;
static struct busy_conn conns[CONNS_MAX];
static size_t conns_count;

static void set_up(void)
{
    run_queue_init(&queue);
}

static void tear_down(void)
{
    for (size_t i = 0; i < conns_count; i++) {
        run_queue_remove(&queue, &conns[i].entry);
    }
    cr_assert(run_queue_is_empty(&queue));
    run_queue_close(&queue);
}

TestSuite(run_queue, .init = set_up, .fini = tear_down);

static void push(struct busy_conn *conn)
{
    uint8_t address[PRINCIPAL_ADDRESS_BYTES] = {[10] = 0xff, 0xff, 10, 0, 0, conn->client->host};
    run_queue_push(&queue, &conn->entry, conn->client->class, address);
}

static void connect_client(struct client *client, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct busy_conn *conn = &conns[conns_count++];
        conn->client = client;
        push(conn);
    }
}

/* Returns the client whose connection has run. */
static struct client *step(void)
{
    struct busy_conn *conn = container_of(run_queue_pop(&queue), struct busy_conn, entry);
    push(conn);
    run_queue_charge(&queue, conn->client->step_us);
    conn->client->used_us += conn->client->step_us;
    return conn->client;
}

static void run_for(int64_t total_us)
{
    while (total_us > 0) {
        total_us -= step()->step_us;
    }
}

Test(run_queue, clients_share_time_whatever_their_connections_and_steps)
{
    struct client greedy = {RUN_ANONYMOUS, .host = 1, .step_us = HTTP_TURN_US / 2};
    struct client modest = {RUN_ANONYMOUS, .host = 2, .step_us = HTTP_TURN_US / 100};
    connect_client(&greedy, 150);
    connect_client(&modest, 2);
    run_for(20 * HTTP_TURN_US);
    cr_assert_eq(greedy.used_us, 10 * HTTP_TURN_US);
    cr_assert_eq(modest.used_us, 10 * HTTP_TURN_US);
}

Test(run_queue, neither_class_starves_the_other)
{
    struct client user = {RUN_LOGGED_IN, .host = 1, .step_us = 10};
    struct client stranger = {RUN_ANONYMOUS, .host = 1, .step_us = 100};
    connect_client(&stranger, 100);
    connect_client(&user, 2);
    run_for((HTTP_LOGGED_IN_WEIGHT + 1) * 1000);
    cr_assert_eq(user.used_us, HTTP_LOGGED_IN_WEIGHT * 1000);
    cr_assert_eq(stranger.used_us, 1000);
}

Test(run_queue, a_class_that_has_run_alone_owes_nothing)
{
    struct client user = {RUN_LOGGED_IN, .host = 1, .step_us = 10};
    struct client stranger = {RUN_ANONYMOUS, .host = 2, .step_us = 10};
    connect_client(&user, 2);
    run_for(1000000);
    connect_client(&stranger, 2);
    cr_assert_eq(step(), &stranger);
    cr_assert_eq(step(), &user);
}

Test(run_queue, a_resumed_connection_goes_first)
{
    struct client user = {RUN_LOGGED_IN, .host = 1};
    struct client resumed = {RUN_RESUMED, .host = 2};
    connect_client(&user, 2);
    connect_client(&resumed, 1);
    cr_assert_eq(step(), &resumed);
}
