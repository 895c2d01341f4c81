/* Reads from sockets, but only from a limited number in each loop iteration.
 *
 * libuv would read from every ready socket before it does anything else, and ten thousand may be
 * ready. So these sockets are in an epoll set of their own (epoll(7)), and the loop sees the whole
 * set as one descriptor. Sockets that an iteration has no time for wait in a backlog, in which
 * clients take turns. */
#ifndef SERVER_NET_READ_POLLER_H
#define SERVER_NET_READ_POLLER_H

#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "server/net/addresses.h"
#include "server/system/tasks/fair_queue.h"

enum { READ_POLLER_SOCKETS = 256 }; /* sockets that one iteration looks at */

struct read_poller_events {
    /* Whether the iteration has time to read from another socket. */
    bool (*may_read)(void *ctx);
    /* Handles [got] bytes in the buffer. If [got] is below 0, it is a libuv error: the connection
     * has ended. This function may remove any socket from the poller. */
    void (*read)(void *ctx, void *owner, ssize_t got);
    /* A monotonic clock, which measures a client's turn. */
    int64_t (*now_us)(void *ctx);
};

struct read_poller {
    uv_poll_t poll;
    int set;
    struct read_poller_events events;
    void *ctx;
    uint8_t *buffer;
    size_t room;
    struct fair_queue backlog;
};

/* Part of a struct of its owner, who opens and closes the socket. */
struct read_poller_socket {
    uv_tcp_t tcp;
    struct read_poller *poller; /* NULL: the poller does not read from this socket */
    void *owner;
    size_t room; /* the most bytes of one read; 0: what the buffer holds */
    int fd;
    struct address client; /* its key in fair queues, which the owner sets */
    struct fair_queue_entry in_backlog;
};

/* events->read() must use or copy all bytes in [buffer] before it returns. */
void read_poller_init(struct read_poller *poller,
                      uv_loop_t *loop,
                      const struct read_poller_events *events,
                      void *ctx,
                      uint8_t *buffer,
                      size_t room);
/* No socket may be in the poller. The loop must run once more afterwards. */
void read_poller_close(struct read_poller *poller);

/* Begins to read from the socket. Returns 0 or a libuv error. */
int read_poller_add(struct read_poller *poller, struct read_poller_socket *socket, void *owner);
/* Stops reading from the socket. Call this before the socket is closed. */
void read_poller_remove(struct read_poller_socket *socket);

#endif
