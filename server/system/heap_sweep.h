/* Gives the heap's free memory back to the kernel, every five minutes and in short steps.
 *
 * malloc_trim() would do it all at once, and in another thread it would hold the lock that the loop
 * needs. So a sweep allocates blocks until the heap has no more, tells the kernel to take their
 * pages, and frees them again. It leaves HEAP_SWEEP_KEPT_BYTES for the next large call, and does
 * not reach holes that are smaller than a block. With another allocator than glibc's it does
 * nothing.
 *
 * Between two sweeps, its alarm keeps the reserve of a large heap filled (heap.h). */
#ifndef SERVER_HEAP_SWEEP_H
#define SERVER_HEAP_SWEEP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/system/alarm.h"

enum { HEAP_SWEEP_KEPT_BYTES = 16 << 20, HEAP_SWEEP_STEP_BYTES = 2 << 20 };

struct heap_sweep {
    struct alarm alarm;       /* the sweeps end when this is closed */
    struct heap_block *taken; /* the blocks that it holds */
    size_t taken_bytes;
    int64_t due_ms; /* of the next step, by the loop's clock */
    bool has_all;   /* so it frees them now */
};

/* Only the process's first thread allocates from the heap, so that one must run the loop. */
void heap_sweep_open(struct heap_sweep *sweep, uv_loop_t *loop);
/* The alarm calls this. It begins a sweep or goes on with it, and returns whether more is to do. */
bool heap_sweep_step(struct heap_sweep *sweep);

#endif
