/* Frees large allocations in libuv's thread pool, because unmapping them would block the event loop
 * for milliseconds. */
#ifndef SERVER_SYSTEM_TASKS_LAZY_FREE_H
#define SERVER_SYSTEM_TASKS_LAZY_FREE_H

#include <uv.h>

#include "rpc/base/arena.h"
#include "rpc/base/buf.h"

/* Less than this is freed at once. */
enum { LAZY_FREE_BYTES = 1 << 20 };

/* These do what buf_close() and arena_close() do. */
void lazy_free_buf(uv_loop_t *loop, struct buf *buf);
void lazy_free_arena(uv_loop_t *loop, struct arena *arena);

#endif
