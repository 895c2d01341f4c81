#include "server/net/read_poller.h"

#include <errno.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "rpc/base/ensure.h"
#include "server/core/containers/deadline.h"
#include "server/net/loop_budget.h"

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

/* Reads from the sockets that have had to wait, as far as this iteration has time. */
static void serve_backlog(struct read_poller *poller)
{
    struct fair_queue *backlog = &poller->backlog;
    while (!fair_queue_is_empty(backlog) && poller->events.may_read(poller->ctx)) {
        struct fair_queue_entry *entry = fair_queue_take(backlog);
        int64_t began_us = poller->events.now_us(poller->ctx);
        read_from(poller, container_of(entry, struct read_poller_socket, in_backlog));
        int64_t used_us = poller->events.now_us(poller->ctx) - began_us;
        fair_queue_charge(backlog, used_us, LOOP_BUDGET_TURN_US);
    }
}

/* A socket in the backlog stays ready, so the loop keeps calling this until the backlog is empty.
 * The kernel moves the sockets that it has listed to the end of its list. A new one is therefore
 * found after a few iterations, however many are ready. */
static void on_ready(uv_poll_t *poll, int status, int events)
{
    struct read_poller *poller = poll->data;
    struct epoll_event ready[READ_POLLER_SOCKETS];
    (void)events;
    ensure(status == 0);

    int count = epoll_wait(poller->set, ready, READ_POLLER_SOCKETS, 0);
    for (int i = 0; i < count; i++) {
        struct read_poller_socket *socket = ready[i].data.ptr;
        if (socket->poller == NULL) {
            continue; /* events->read() of an earlier socket has removed this one */
        }
        if (socket->in_backlog.flow != NULL) {
            continue;
        }
        /* The backlog costs a lookup, so a node that keeps up does not use it. */
        if (fair_queue_is_empty(&poller->backlog) && poller->events.may_read(poller->ctx)) {
            read_from(poller, socket);
        } else {
            fair_queue_push(&poller->backlog, socket->client.bytes, &socket->in_backlog);
        }
    }
    serve_backlog(poller);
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
    fair_queue_init(&poller->backlog);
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
    fair_queue_close(&poller->backlog);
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
    fair_queue_remove(&poller->backlog, &socket->in_backlog);
    socket->poller = NULL;
}
