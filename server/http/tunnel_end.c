#include "server/http/tunnel_end.h"

#include <errno.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "rpc/ensure.h"

void tunnel_end_init(struct tunnel_end *end,
                     struct tunnel *tunnel,
                     struct port *port,
                     int fd,
                     void (*ready)(struct port_source *source))
{
    *end = (struct tunnel_end){.source = {ready}, .tunnel = tunnel, .port = port, .fd = fd};
    port_watch(port, fd, EPOLLIN | EPOLLET, &end->source);
}

void tunnel_end_close(struct tunnel_end *end)
{
    epoll_ctl(end->port->poll_set, EPOLL_CTL_DEL, end->fd, NULL);
    close(end->fd);
    buf_close(&end->unsent);
}

struct span tunnel_end_read(struct tunnel_end *end, uint8_t *bytes, size_t most)
{
    if (!end->may_read || end->has_ended) {
        return SPAN_EMPTY;
    }
    ssize_t count = recv(end->fd, bytes, most, 0);
    end->may_read = count > 0;
    end->has_ended = count == 0 || (count < 0 && errno != EAGAIN);
    return count > 0 ? span_of(bytes, (size_t)count) : SPAN_EMPTY;
}

static void await_room(struct tunnel_end *end, bool waits)
{
    struct epoll_event event = {.events = EPOLLIN | EPOLLET | (waits ? EPOLLOUT : 0),
                                .data.ptr = &end->source};
    ensure(epoll_ctl(end->port->poll_set, EPOLL_CTL_MOD, end->fd, &event) == 0);
}

/* Returns the rest. */
static struct span send_some(struct tunnel_end *end, struct span bytes)
{
    ssize_t count = send(end->fd, bytes.data, bytes.len, MSG_NOSIGNAL);
    if (count < 0) {
        end->is_shut = errno != EAGAIN;
        return end->is_shut ? SPAN_EMPTY : bytes;
    }
    return span_of(bytes.data + count, bytes.len - (size_t)count);
}

void tunnel_end_write(struct tunnel_end *end, struct span bytes)
{
    struct buf before = end->unsent;
    if (end->is_shut || before.len + bytes.len == 0) {
        return;
    }
    if (before.len > 0) {
        buf_append(&before, bytes.data, bytes.len);
        bytes = buf_span(&before);
    }
    struct span rest = send_some(end, bytes);
    end->unsent = BUF_EMPTY;
    if (rest.len > 0) {
        buf_append(&end->unsent, rest.data, rest.len);
    }
    if ((rest.len > 0) != (before.len > 0)) {
        await_room(end, rest.len > 0);
    }
    buf_close(&before);
}

void tunnel_end_shut(struct tunnel_end *end)
{
    if (!end->is_shut && end->unsent.len == 0) {
        end->is_shut = true;
        shutdown(end->fd, SHUT_WR);
    }
}

void tunnel_end_cut(struct tunnel_end *end)
{
    if (!end->has_ended || !end->is_shut) {
        end->has_ended = end->is_shut = true;
        buf_close(&end->unsent);
        shutdown(end->fd, SHUT_RDWR);
    }
}
