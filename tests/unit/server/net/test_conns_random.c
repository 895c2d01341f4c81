/* No connection is forgotten. Requests arrive in pieces of any size, and get responses in any
 * order; some responses are held, and some connections are cut. Clients read when they like, and
 * the iterations of the loop have little time. Whenever the loop would sleep, there must be nothing
 * that it could do. In the end each client has all its responses. */
#include <criterion/criterion.h>
#include <errno.h>
#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "server/net/conn_queue.h"
#include "tests/unit/server/net/fixture.h"

TestSuite(conns_random);

enum { LIVES = 60, CLIENTS = 12, REQUESTS = 70, STEPS = 400, QUIET_TURNS = 3 };

struct client {
    int fd; /* -1: it has gone */
    struct buf out;
    size_t sent;
    int32_t awaited[REQUESTS]; /* correlation ids, in order */
    int32_t awaited_count;
    int32_t received;
};

static struct client clients[CLIENTS];
static uint64_t chance;
static uv_prepare_t prepare;
static uv_check_t check;
/* iterations in a row in which nobody did anything and the loop would have slept */
static int quiet_turns;

static uint32_t pick(uint32_t below)
{
    chance = chance * 6364136223846793005U + 1442695040888963407U;
    return (uint32_t)(chance >> 33) % below;
}

/* ---- The loop, run as server.c runs it ---- */

static void on_check(uv_check_t *handle)
{
    (void)handle;
    conns_end_iteration(&fixture.conns);
}

static bool has_event(void)
{
    struct pollfd backend = {.fd = uv_backend_fd(&fixture.loop), .events = POLLIN};
    return poll(&backend, 1, 0) > 0;
}

/* Whether something is still on its way: a response that waits for its timer, or for room at the
 * client. */
static bool is_under_way(void)
{
    const struct conn *conn;
    LIST_FOREACH (conn, &fixture.conns.all, link) {
        int unheard = 0;
        ioctl(conn->socket.fd, SIOCOUTQ, &unheard);
        if (unheard > 0 || conn->outbox.writing != NULL) {
            return true;
        }
    }
    return deadlines_next(&fixture.conns.holds) != INT64_MAX;
}

static void on_prepare(uv_prepare_t *handle)
{
    const struct conns *conns = &fixture.conns;
    (void)handle;
    conns_end_iteration(&fixture.conns);
    conns_begin_iteration(&fixture.conns);
    if (uv_backend_timeout(&fixture.loop) == 0) {
        quiet_turns = 0;
        return;
    }
    cr_assert(TAILQ_EMPTY(&conns->ready));
    cr_assert_not(conn_queue_has_dirty(conns));
    cr_assert(fair_queue_is_empty(&conns->waiting));
    cr_assert_not(conns->listener.has_deferred);
    cr_assert(conns->paused == 0 || memory_budget_is_over(&conns->budget));
    quiet_turns = is_under_way() || has_event() ? 0 : quiet_turns + 1;
}

static void begin_life(uint64_t seed)
{
    chance = seed;
    memset(&fixture, 0, sizeof fixture);
    fixture_set_up();
    fixture.limits.pipeline_max = 1 + pick(12);
    fixture.limits.unsent_bytes_max = 1000 + pick(100000);
    fixture.limits.queued_bytes_max = seed % 2 == 0 ? 1 << 24 : 150000 + pick(500000);
    fixture.request_us = pick(400);
    fixture.hold_ms = (int32_t)pick(3);
    fixture_begin();
    uv_prepare_init(&fixture.loop, &prepare);
    uv_prepare_start(&prepare, on_prepare);
    uv_check_init(&fixture.loop, &check);
    uv_check_start(&check, on_check);
}

static void end_life(void)
{
    uv_close((uv_handle_t *)&prepare, NULL);
    uv_close((uv_handle_t *)&check, NULL);
    fixture_end();
}

/* ---- Clients ---- */

static void begin_client(struct client *client)
{
    static const int16_t keys[] = {API_Heartbeat,    API_OffsetCommit, API_OffsetCommit,
                                   API_OffsetCommit, API_Fetch,        API_Metadata};
    *client = (struct client){.fd = fixture_dial(), .out = BUF_EMPTY};
    setsockopt(client->fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    for (int32_t id = 0; id < REQUESTS; id++) {
        int16_t key = keys[pick(sizeof keys / sizeof keys[0])];
        fixture_put_request(&client->out, key, key == API_Fetch ? 4 : 1, id);
        client->awaited[client->awaited_count++] = id;
    }
}

static void leave(struct client *client)
{
    close(client->fd);
    inbox_close(&fixture.received[client->fd]);
    client->fd = -1;
}

static void send_some(struct client *client, size_t most)
{
    size_t left = client->out.len - client->sent;
    size_t len = left < most ? left : most;
    ssize_t sent = len == 0 ? 0
                            : send(client->fd, client->out.data + client->sent, len,
                                   MSG_DONTWAIT | MSG_NOSIGNAL);
    client->sent += sent > 0 ? (size_t)sent : 0;
}

static void receive_some(struct client *client, int32_t most)
{
    for (int32_t id; most > 0 && (id = fixture_next_response(client->fd)) != -1; most--) {
        if (id == -2) {
            cr_assert_gt(fixture.conns.counters.limit_budget_closed, 0,
                         "cut off: %s; idle %llu, oversized %llu", strerror(errno),
                         (unsigned long long)fixture.conns.counters.limit_idle,
                         (unsigned long long)fixture.conns.counters.limit_request_bytes);
            leave(client);
            return;
        }
        cr_assert_lt(client->received, client->awaited_count);
        cr_assert_eq(id, client->awaited[client->received++]);
        quiet_turns = 0;
    }
}

static void respond_to_some(uint32_t one_in)
{
    for (size_t i = 0; i < fixture.started; i++) {
        if (fixture.running[i] != NULL && pick(one_in) == 0) {
            fixture_respond(i);
            quiet_turns = 0;
        }
    }
}

static void step(void)
{
    struct client *client = &clients[pick(CLIENTS)];
    fixture.responds_at_once = pick(3) == 0;
    fixture.cpu_us += pick(3) == 0 ? pick(5000) : 0;
    if (client->fd >= 0) {
        send_some(client, pick(4) == 0 ? 14 * 20 : pick(40));
    }
    if (client->fd >= 0 && pick(3) == 0) {
        receive_some(client, (int32_t)pick(10));
    }
    if (client->fd >= 0 && pick(2000) == 0) {
        leave(client);
    }
    if (pick(4) == 0) {
        respond_to_some(1 + pick(4));
    }
    if (pick(2) == 0) {
        uv_run(&fixture.loop, UV_RUN_NOWAIT);
    }
}

/* All clients send and read what is left, until the loop has nothing to do. */
static void settle(void)
{
    for (quiet_turns = 0; quiet_turns < QUIET_TURNS;) {
        for (int i = 0; i < CLIENTS; i++) {
            if (clients[i].fd >= 0) {
                send_some(&clients[i], SIZE_MAX);
                receive_some(&clients[i], INT32_MAX);
            }
        }
        respond_to_some(1);
        uv_run(&fixture.loop, UV_RUN_NOWAIT);
    }
}

Test(conns_random, nobody_is_forgotten)
{
    int complete = 0;
    signal(SIGPIPE, SIG_IGN); /* as signal_handlers.c does */
    for (uint64_t seed = 1; seed <= LIVES; seed++) {
        begin_life(seed);
        for (int i = 0; i < CLIENTS; i++) {
            begin_client(&clients[i]);
        }
        for (int i = 0; i < STEPS; i++) {
            step();
        }
        settle();
        for (int i = 0; i < CLIENTS; i++) {
            struct client *client = &clients[i];
            if (client->fd >= 0) {
                cr_assert_eq(client->received, client->awaited_count,
                             "seed %llu: client %d has %d of %d responses",
                             (unsigned long long)seed, i, client->received, client->awaited_count);
                complete++;
                leave(client);
            }
            buf_close(&client->out);
        }
        end_life();
    }
    cr_assert_gt(complete, LIVES * CLIENTS / 2, "%d", complete);
}
