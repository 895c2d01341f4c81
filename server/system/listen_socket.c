#include "server/system/listen_socket.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

static bool set_option(int fd, int level, int name, int value)
{
    return setsockopt(fd, level, name, &value, sizeof value) == 0;
}

static bool bind_and_listen(int fd, const struct sockaddr *address, int backlog)
{
    /* A restarted node must not wait for its old connections to leave TIME_WAIT. */
    if (!set_option(fd, SOL_SOCKET, SO_REUSEADDR, 1)) {
        return false;
    }
    if (!set_option(fd, IPPROTO_TCP, TCP_NODELAY, 1)) {
        return false;
    }
    if (address->sa_family == AF_INET6) {
        /* "::" also accepts IPv4, whatever the host's default is. */
        if (!set_option(fd, IPPROTO_IPV6, IPV6_V6ONLY, 0)) {
            return false;
        }
    }

    socklen_t len =
        address->sa_family == AF_INET ? sizeof(struct sockaddr_in) : sizeof(struct sockaddr_in6);
    if (bind(fd, address, len) != 0) {
        return false;
    }
    return listen(fd, backlog) == 0;
}

int listen_socket_at(const struct sockaddr *address, int backlog)
{
    int fd = socket(address->sa_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0) {
        return -1;
    }
    if (bind_and_listen(fd, address, backlog)) {
        return fd;
    }
    int error = errno;
    close(fd);
    errno = error;
    return -1;
}

int listen_socket_accept(int fd, struct sockaddr_storage *from)
{
    socklen_t len = sizeof *from;
    return accept4(fd, (struct sockaddr *)from, &len, SOCK_CLOEXEC | SOCK_NONBLOCK);
}

size_t listen_socket_backlog(int fd)
{
    struct tcp_info info; /* for a listening socket, tcpi_unacked is the length of the queue */
    socklen_t len = sizeof info;
    if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len) != 0) {
        return 0;
    }
    return info.tcpi_unacked;
}

void listen_socket_reset_backlog(int fd, int backlog)
{
    /* On Linux, this ends the listening and resets the queue, but keeps the socket's port. */
    (void)shutdown(fd, SHUT_RD);
    (void)listen(fd, backlog);
}

void listen_socket_close(int fd)
{
    close(fd);
}
