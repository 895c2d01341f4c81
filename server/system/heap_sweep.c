#include "server/system/heap_sweep.h"

#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "server/system/heap.h"

enum {
    PERIOD_MS = 5 * 60 * 1000,
    LOOK_SMALL_MS = 5000, /* between two looks at the reserve */
    LOOK_LARGE_MS = 20,
    BLOCK_BYTES = 256 << 10,
    FREED_BLOCKS = 256 /* in one step */
};

struct heap_block {
    struct heap_block *next;
};

static void give_back(struct heap_block *block)
{
    uintptr_t page = (uintptr_t)sysconf(_SC_PAGESIZE);
    uintptr_t from = ((uintptr_t)(block + 1) + page - 1) / page * page;
    uintptr_t to = ((uintptr_t)block + BLOCK_BYTES) / page * page;
    madvise((void *)from, to - from, MADV_DONTNEED);
}

static void take_some(struct heap_sweep *sweep)
{
    for (int i = 0; i < HEAP_SWEEP_STEP_BYTES / BLOCK_BYTES; i++) {
        struct heap_block *block = heap_take_spare(BLOCK_BYTES);
        if (block == NULL) {
            sweep->has_all = true;
            return;
        }
        block->next = sweep->taken;
        sweep->taken = block;
        sweep->taken_bytes += BLOCK_BYTES;
        /* What malloc() hands out first now, it will also hand out first to the next call. */
        if (sweep->taken_bytes > HEAP_SWEEP_KEPT_BYTES) {
            give_back(block);
        }
    }
}

static void free_some(struct heap_sweep *sweep)
{
    for (int i = 0; i < FREED_BLOCKS && sweep->taken != NULL; i++) {
        struct heap_block *block = sweep->taken;
        sweep->taken = block->next;
        sweep->taken_bytes -= BLOCK_BYTES;
        free(block);
    }
    sweep->has_all = sweep->taken != NULL;
}

bool heap_sweep_step(struct heap_sweep *sweep)
{
    if (!sweep->has_all) {
        take_some(sweep);
    }
    if (sweep->has_all) {
        free_some(sweep);
    }
    return sweep->taken != NULL;
}

static void ask_in(struct heap_sweep *sweep, int64_t ms)
{
    alarm_ask(&sweep->alarm, (int64_t)uv_now(sweep->alarm.timer.loop) + ms);
}

static void on_due(void *ctx)
{
    struct heap_sweep *sweep = ctx;
    int64_t now_ms = (int64_t)uv_now(sweep->alarm.timer.loop);
    if (now_ms >= sweep->due_ms) {
        sweep->due_ms = heap_sweep_step(sweep) ? now_ms : now_ms + PERIOD_MS;
        ask_in(sweep, 1);
    } else {
        ask_in(sweep, !heap_is_large() ? LOOK_SMALL_MS : heap_fill_reserve() ? 1 : LOOK_LARGE_MS);
    }
}

void heap_sweep_open(struct heap_sweep *sweep, uv_loop_t *loop)
{
    *sweep = (struct heap_sweep){.due_ms = (int64_t)uv_now(loop) + PERIOD_MS};
    alarm_init(&sweep->alarm, loop, on_due, sweep);
    ask_in(sweep, LOOK_SMALL_MS);
}
