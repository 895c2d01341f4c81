#include <arpa/inet.h>
#include <criterion/criterion.h>
#include <linux/sockios.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "server/gateway/proxy/proxy_socket.h"

/* Returns a socket whose other end waits at [*listener], where nobody accepts it. */
static int dial(int *listener)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    struct sockaddr *any = (struct sockaddr *)&address;
    *listener = socket(AF_INET, SOCK_STREAM, 0);
    cr_assert(bind(*listener, any, sizeof address) == 0 && listen(*listener, 1) == 0);
    cr_assert(getsockname(*listener, any, &(socklen_t){sizeof address}) == 0);
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    cr_assert(connect(fd, any, sizeof address) == 0);
    return fd;
}

static void ignore(void *ctx)
{
    (void)ctx;
}

/* The bytes that were to follow may turn out to be a part of a tail, which is held back. */
Test(proxy_socket, lets_the_last_packet_go_if_no_more_follows_after_all)
{
    static struct proxy_socket_context context;
    struct proxy_socket sock = {.context = &context, .on_event = ignore, .closed = ignore};
    int listener, unsent;
    cr_assert(uv_loop_init(&context.loop) == 0);
    proxy_socket_open(&sock, dial(&listener));

    proxy_socket_write(&sock, SPAN_LITERAL("response"));
    cr_assert_eq(proxy_socket_send(&sock, true), 8);
    cr_assert_eq(proxy_socket_flush(&sock), 0);
    cr_assert(ioctl(sock.fd, SIOCOUTQNSD, &unsent) == 0);
    cr_assert_eq(unsent, 0);

    proxy_socket_close(&sock);
    uv_run(&context.loop, UV_RUN_DEFAULT);
    cr_assert(uv_loop_close(&context.loop) == 0);
    close(listener);
}
