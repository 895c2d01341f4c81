/* Reads from sockets, but only from a limited number in each turn of the loop.
 *
 * libuv would read from every ready socket before it does anything else, and ten thousand may be
 * ready. So these sockets are in an epoll set of their own (epoll(7)), and the loop sees the whole
 * set as one descriptor. Sockets that a turn has no time for stay ready, and the next turn
 * continues with them. */
#ifndef SERVER_INTAKE_H
#define SERVER_INTAKE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

enum { INTAKE_SOCKETS = 256 }; /* sockets that one turn looks at */

struct intake_events {
    /* Whether the turn has time to read from another socket. */
    bool (*may_read)(void *ctx);
    /* Handles [got] bytes in the buffer. If [got] is below 0, it is a libuv error: the connection
     * has ended. This function may remove any socket from the intake. */
    void (*read)(void *ctx, void *owner, ssize_t got);
};

struct intake {
    uv_poll_t poll;
    int set;
    struct intake_events events;
    void *ctx;
    uint8_t *buffer;
    size_t room;
    struct intake_socket *next; /* the last turn had no time for it and those after it, or NULL */
};

/* Part of a struct of its owner, who opens and closes the socket. */
struct intake_socket {
    uv_tcp_t tcp;
    struct intake *intake; /* NULL: the intake does not read from this socket */
    void *owner;
    size_t room; /* the most bytes of one read; 0: what the buffer holds */
    int fd;
};

/* events->read() must use or copy all bytes in [buffer] before it returns. */
void intake_init(struct intake *intake,
                 uv_loop_t *loop,
                 const struct intake_events *events,
                 void *ctx,
                 uint8_t *buffer,
                 size_t room);
/* No socket may be in the intake. The loop must run once more afterwards. */
void intake_close(struct intake *intake);

/* Begins to read from the socket. Returns 0 or a libuv error. */
int intake_add(struct intake *intake, struct intake_socket *socket, void *owner);
/* Stops reading from the socket. Call this before the socket is closed. */
void intake_remove(struct intake_socket *socket);

#endif
