/* Wakes an event loop from another thread, through an eventfd.
 *
 * uv_async_t is unsuitable: in libuv 1.44 the loop spins until the sending thread runs again, which
 * is a priority inversion if that thread has a lower priority. */
#ifndef SERVER_SYSTEM_TASKS_WAKEUP_H
#define SERVER_SYSTEM_TASKS_WAKEUP_H

#include <uv.h>

struct wakeup {
    int fd;
    uv_poll_t poll;
    bool (*consume)(void *ctx);
    void *ctx;
    int batch_max;
};

/* After wakeup_send(), [loop] calls consume() until it returns false, at most [batch_max] times per
 * iteration. */
void wakeup_init(struct wakeup *wakeup,
                 uv_loop_t *loop,
                 bool (*consume)(void *ctx),
                 void *ctx,
                 int batch_max);
/* All senders must have stopped. The loop must run once more to close the handle. */
void wakeup_close(struct wakeup *wakeup);
/* Thread-safe. */
void wakeup_send(struct wakeup *wakeup);

#endif
