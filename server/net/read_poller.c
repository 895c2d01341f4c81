#include "server/net/read_poller.h"

#include <errno.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "rpc/base/ensure.h"

static void read_from(struct read_poller *poller, struct read_poller_socket *socket)
{
    size_t room = socket->room != 0 ? socket->room : poller->room;
    ssize_t got = recv(socket->fd, poller->buffer, room, 0);
    if (got > 0) {
        poller->events.read(poller->ctx, socket->owner, got);
    } else if (got == 0) {
        poller->events.read(poller->ctx, socket->owner, UV_EOF);
    } else if (errno != EAGAIN && errno != EINTR) {
        poller->events.read(poller->ctx, socket->owner, uv_translate_sys_error(errno));
    }
}

/* Returns where this iteration must continue. The kernel lists sockets that stay ready in the same
 * order again, so without this the last ones would never be read from. */
static int find(const struct epoll_event *ready, int count, const struct read_poller_socket *next)
{
    for (int i = 0; i < count; i++) {
        if (ready[i].data.ptr == next) {
            return i;
        }
    }
    return 0;
}

static void on_ready(uv_poll_t *poll, int status, int events)
{
    struct read_poller *poller = poll->data;
    struct epoll_event ready[READ_POLLER_SOCKETS];
    (void)events;
    ensure(status == 0);
    if (!poller->events.may_read(poller->ctx)) {
        return;
    }

    int count = epoll_wait(poller->set, ready, READ_POLLER_SOCKETS, 0);
    int first = find(ready, count, poller->next);
    poller->next = NULL;
    for (int i = 0; i < count; i++) {
        struct read_poller_socket *socket = ready[(first + i) % count].data.ptr;
        if (socket->poller == NULL) {
            continue; /* events->read() of an earlier socket has removed this one */
        }
        if (!poller->events.may_read(poller->ctx)) {
            poller->next = socket;
            return;
        }
        read_from(poller, socket);
    }
}

void read_poller_init(struct read_poller *poller,
                      uv_loop_t *loop,
                      const struct read_poller_events *events,
                      void *ctx,
                      uint8_t *buffer,
                      size_t room)
{
    poller->events = *events;
    poller->ctx = ctx;
    poller->buffer = buffer;
    poller->room = room;
    poller->next = NULL;
    poller->set = epoll_create1(EPOLL_CLOEXEC);
    ensure(poller->set >= 0);
    ensure(uv_poll_init(loop, &poller->poll, poller->set) == 0);
    poller->poll.data = poller;
    ensure(uv_poll_start(&poller->poll, UV_READABLE, on_ready) == 0);
}

void read_poller_close(struct read_poller *poller)
{
    uv_close((uv_handle_t *)&poller->poll, NULL);
    close(poller->set);
}

int read_poller_add(struct read_poller *poller, struct read_poller_socket *socket, void *owner)
{
    struct epoll_event event = {.events = EPOLLIN, .data = {.ptr = socket}};
    int failed = uv_fileno((uv_handle_t *)&socket->tcp, &socket->fd);
    if (failed != 0) {
        return failed;
    }
    if (epoll_ctl(poller->set, EPOLL_CTL_ADD, socket->fd, &event) != 0) {
        return uv_translate_sys_error(errno);
    }
    socket->poller = poller;
    socket->owner = owner;
    return 0;
}

void read_poller_remove(struct read_poller_socket *socket)
{
    struct read_poller *poller = socket->poller;
    ensure(epoll_ctl(poller->set, EPOLL_CTL_DEL, socket->fd, NULL) == 0);
    if (poller->next == socket) {
        poller->next = NULL;
    }
    socket->poller = NULL;
}
