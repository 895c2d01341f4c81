/* How many connections the peer listener accepts until peer_listener_poll(), on real sockets. */
#include <criterion/criterion.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include "raftlog/peer/peer_listener.h"

static uv_loop_t loop;
static const struct raftlog_security security = {.mode = RAFTLOG_TLS_NEVER};
static const struct handshake_self self = {.security = &security, .timeout_ms = 3600000};
static struct peer_listener listener = {.self = &self};
static int clients[PEER_LISTENER_BACKLOG];
static size_t clients_count;

static void set_up(void)
{
    cr_assert_eq(uv_loop_init(&loop), 0);
    cr_assert_eq(peer_listener_open(&listener, &loop, "127.0.0.1", 0), 0);
}

static void on_closed(void *ctx)
{
    (void)ctx;
}

static void tear_down(void)
{
    peer_listener_close(&listener, on_closed);
    uv_run(&loop, UV_RUN_DEFAULT);
    cr_assert_eq(uv_loop_close(&loop), 0);
    for (size_t i = 0; i < clients_count; i++) {
        close(clients[i]);
    }
}

TestSuite(peer_listener, .init = set_up, .fini = tear_down, .timeout = 600);

/* For a listening socket, Linux reports the length of its backlog in tcpi_unacked. */
static size_t backlog_length(void)
{
    uv_os_fd_t fd;
    struct tcp_info info;
    socklen_t info_len = sizeof info;
    cr_assert_eq(uv_fileno((uv_handle_t *)&listener.tcp, &fd), 0);
    cr_assert_eq(getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &info_len), 0);
    return info.tcpi_unacked;
}

static void fill_backlog(size_t count)
{
    struct sockaddr_in address;
    int address_len = sizeof address;
    cr_assert_eq(uv_tcp_getsockname(&listener.tcp, (struct sockaddr *)&address, &address_len), 0);
    for (size_t i = 0; i < count; i++) {
        int fd = socket(AF_INET, SOCK_STREAM, 0);
        cr_assert_eq(connect(fd, (struct sockaddr *)&address, sizeof address), 0);
        clients[clients_count++] = fd;
    }
    /* connect() may return before the listener's side has seen the last packet. */
    while (backlog_length() < count) {
        usleep(1000);
    }
}

/* libuv 1.44 offers the whole backlog in one run of the loop, and later versions one connection. */
static void offer_backlog(void)
{
    for (size_t i = 0; i < PEER_LISTENER_BACKLOG; i++) {
        uv_run(&loop, UV_RUN_NOWAIT);
    }
}

Test(peer_listener, accepts_up_to_the_limit_at_once)
{
    fill_backlog(PEER_LISTENER_ACCEPTS_MAX);
    offer_backlog();
    cr_assert_eq(listener.pending_count, PEER_LISTENER_ACCEPTS_MAX);
}

Test(peer_listener, defers_one_more_and_then_resumes)
{
    fill_backlog(PEER_LISTENER_ACCEPTS_MAX + 1);
    offer_backlog();
    cr_assert_eq(listener.pending_count, PEER_LISTENER_ACCEPTS_MAX);

    peer_listener_poll(&listener);
    cr_assert_eq(listener.pending_count, PEER_LISTENER_ACCEPTS_MAX + 1);

    fill_backlog(1);
    offer_backlog();
    cr_assert_eq(listener.pending_count, PEER_LISTENER_ACCEPTS_MAX + 2);
}
