/* A listener with two endpoints on the loopback interface. */
#include <criterion/criterion.h>
#include <errno.h>
#include <poll.h>
#include <sys/resource.h>
#include <unistd.h>

#include "server/net/listener.h"

static const struct config_listener configs[] = {{.name = "A"}, {.name = "B"}};
static uv_loop_t loop;
static struct listener listener;
static uint64_t used_up, failed;
static char order[16]; /* the endpoint of each accepted connection */
static size_t capacity;

static bool on_accept(void *ctx, const struct listener_conn *conn)
{
    (void)ctx;
    if (strlen(order) == capacity) {
        return false;
    }
    order[strlen(order)] = conn->config->name[0];
    close(conn->fd);
    return true;
}

static void set_up(void)
{
    static const struct endpoint at = {.host = "127.0.0.1"};
    char message[256];
    cr_assert_eq(uv_loop_init(&loop), 0);
    for (size_t i = 0; i < 2; i++) {
        struct listener_spec spec = {&configs[i], &at, 16, "", ""};
        cr_assert(listener_bind(&listener, &spec, message, sizeof message), "%s", message);
    }
    listener_start(&listener, &loop,
                   (struct listener_protocol){on_accept, NULL, &used_up, &failed});
}

static void tear_down(void)
{
    listener_stop(&listener);
    uv_run(&loop, UV_RUN_DEFAULT);
    cr_assert_eq(uv_loop_close(&loop), 0);
}

/* Returns the last connection. */
static int connect_to(const char *endpoints)
{
    int fd = -1;
    for (; *endpoints != '\0'; endpoints++) {
        struct sockaddr_in address;
        socklen_t len = sizeof address;
        getsockname(listener.sockets[*endpoints - 'A'].fd, (struct sockaddr *)&address, &len);
        fd = socket(AF_INET, SOCK_STREAM, 0);
        cr_assert_eq(connect(fd, (struct sockaddr *)&address, len), 0);
    }
    return fd;
}

TestSuite(listener, .init = set_up, .fini = tear_down);

Test(listener, endpoints_share_a_limit_round_robin)
{
    connect_to("AAAABB");
    for (capacity = 0; capacity <= 6; capacity++) {
        listener_resume(&listener);
        uv_run(&loop, UV_RUN_NOWAIT);
        cr_assert_eq(listener.is_paused, capacity < 6);
    }
    cr_assert_str_eq(order, "ABABAA");
}

Test(listener, resets_waiting_connections_without_a_free_descriptor)
{
    struct rlimit files;
    capacity = 1;
    int client = connect_to("ABB");
    cr_assert_eq(getrlimit(RLIMIT_NOFILE, &files), 0);
    setrlimit(RLIMIT_NOFILE, &(struct rlimit){3, files.rlim_max});
    uv_run(&loop, UV_RUN_NOWAIT);
    setrlimit(RLIMIT_NOFILE, &files);
    cr_assert_eq(poll(&(struct pollfd){.fd = client, .events = POLLIN}, 1, 10000), 1);
    cr_assert_eq(recv(client, order, 1, 0), -1);
    cr_assert_eq(errno, ECONNRESET);
    cr_assert(used_up == 1 && failed == 0);

    connect_to("A");
    listener_resume(&listener);
    cr_assert_not(listener.is_polling);
    while (order[0] == '\0') {
        cr_assert(uv_run(&loop, UV_RUN_ONCE));
    }
}
