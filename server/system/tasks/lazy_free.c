#include "server/system/tasks/lazy_free.h"

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"

struct lazy_free {
    uv_work_t work;
    struct buf buf;
    struct arena arena;
};

static void run(uv_work_t *work)
{
    struct lazy_free *lazy_free = work->data;
    buf_close(&lazy_free->buf);
    arena_close(&lazy_free->arena);
}

static void after(uv_work_t *work, int status)
{
    ensure(status == 0); /* nobody cancels this work */
    free(work->data);
}

static void start(uv_loop_t *loop, struct lazy_free what)
{
    struct lazy_free *lazy_free = memory_alloc(sizeof *lazy_free);
    *lazy_free = what;
    lazy_free->work.data = lazy_free;
    ensure(uv_queue_work(loop, &lazy_free->work, run, after) == 0);
}

void lazy_free_buf(uv_loop_t *loop, struct buf *buf)
{
    if (buf->cap < LAZY_FREE_BYTES) {
        buf_close(buf);
        return;
    }
    start(loop, (struct lazy_free){.buf = *buf});
    *buf = BUF_EMPTY;
}

void lazy_free_arena(uv_loop_t *loop, struct arena *arena)
{
    if (arena->held < LAZY_FREE_BYTES) {
        arena_close(arena);
        return;
    }
    start(loop, (struct lazy_free){.arena = *arena});
    arena_init(arena, arena->limit);
}
