#include "server/net/intake.h"

#include <errno.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "rpc/ensure.h"

static void read_from(struct intake *intake, struct intake_socket *socket)
{
    size_t room = socket->room != 0 ? socket->room : intake->room;
    ssize_t got = recv(socket->fd, intake->buffer, room, 0);
    if (got > 0) {
        intake->events.read(intake->ctx, socket->owner, got);
    } else if (got == 0) {
        intake->events.read(intake->ctx, socket->owner, UV_EOF);
    } else if (errno != EAGAIN && errno != EINTR) {
        intake->events.read(intake->ctx, socket->owner, uv_translate_sys_error(errno));
    }
}

/* Returns where this turn must continue. The kernel lists sockets that stay ready in the same order
 * again, so without this the last ones would never be read from. */
static int find(const struct epoll_event *ready, int count, const struct intake_socket *next)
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
    struct intake *intake = poll->data;
    struct epoll_event ready[INTAKE_SOCKETS];
    (void)events;
    ensure(status == 0);
    if (!intake->events.may_read(intake->ctx)) {
        return;
    }
    int count = epoll_wait(intake->set, ready, INTAKE_SOCKETS, 0);
    int first = find(ready, count, intake->next);
    intake->next = NULL;
    for (int i = 0; i < count; i++) {
        struct intake_socket *socket = ready[(first + i) % count].data.ptr;
        if (socket->intake == NULL) {
            continue; /* events->read() of an earlier socket has removed this one */
        }
        if (!intake->events.may_read(intake->ctx)) {
            intake->next = socket;
            return;
        }
        read_from(intake, socket);
    }
}

void intake_init(struct intake *intake,
                 uv_loop_t *loop,
                 const struct intake_events *events,
                 void *ctx,
                 uint8_t *buffer,
                 size_t room)
{
    intake->events = *events;
    intake->ctx = ctx;
    intake->buffer = buffer;
    intake->room = room;
    intake->next = NULL;
    intake->set = epoll_create1(EPOLL_CLOEXEC);
    ensure(intake->set >= 0);
    ensure(uv_poll_init(loop, &intake->poll, intake->set) == 0);
    intake->poll.data = intake;
    ensure(uv_poll_start(&intake->poll, UV_READABLE, on_ready) == 0);
}

void intake_close(struct intake *intake)
{
    uv_close((uv_handle_t *)&intake->poll, NULL);
    close(intake->set);
}

int intake_add(struct intake *intake, struct intake_socket *socket, void *owner)
{
    struct epoll_event event = {.events = EPOLLIN, .data = {.ptr = socket}};
    int failed = uv_fileno((uv_handle_t *)&socket->tcp, &socket->fd);
    if (failed != 0) {
        return failed;
    }
    if (epoll_ctl(intake->set, EPOLL_CTL_ADD, socket->fd, &event) != 0) {
        return uv_translate_sys_error(errno);
    }
    socket->intake = intake;
    socket->owner = owner;
    return 0;
}

void intake_remove(struct intake_socket *socket)
{
    struct intake *intake = socket->intake;
    ensure(epoll_ctl(intake->set, EPOLL_CTL_DEL, socket->fd, NULL) == 0);
    intake->next = intake->next == socket ? NULL : intake->next;
    socket->intake = NULL;
}
