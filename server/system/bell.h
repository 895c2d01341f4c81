/* A bell lets any thread wake an event loop, which then takes what that thread has left for it.
 *
 * It is an eventfd. With a uv_async_t, libuv 1.44 makes the loop spin until the ringing thread has
 * run again, so the main loop would wait for a thread of lower priority. */
#ifndef SERVER_SYSTEM_BELL_H
#define SERVER_SYSTEM_BELL_H

#include <stdbool.h>
#include <uv.h>

struct bell {
    int fd;
    uv_poll_t poll;
    bool (*take)(void *ctx);
    void *ctx;
    int per_turn;
};

/* After a ring, [loop] calls take() until it returns false, which means that nothing was left. It
 * does so at most [per_turn] times in a turn, and goes on in the next. */
void bell_init(struct bell *bell,
               uv_loop_t *loop,
               bool (*take)(void *ctx),
               void *ctx,
               int per_turn);
/* Nobody may ring any more. The loop must run once more. */
void bell_close(struct bell *bell);
/* Any thread may call this. */
void bell_ring(struct bell *bell);

#endif
