/* How the process uses glibc's heap. With another allocator these functions do nothing. */
#ifndef SERVER_HEAP_H
#define SERVER_HEAP_H

#include <stdbool.h>
#include <stddef.h>

/* Blocks of 2 MiB get a mapping of their own, which the kernel grows without copying it. Left
 * alone, glibc would soon keep blocks of up to 32 MB in its heap, where realloc() copies them
 * within one turn. Large arenas consist of such blocks (rpc/arena.c).
 *
 * free() gives nothing of the heap back. It would give the whole free top at once, however large
 * that is, and the next large call would wait for fresh pages. heap_sweep.h does it in steps.
 *
 * free() joins a small block with its free neighbours at once. glibc would leave that to the next
 * large malloc(), which would then do in one turn what many turns have freed. */
void heap_init(void);

/* Like malloc(), but returns NULL if the heap would have to grow. [bytes] is between 64 KiB and
 * 1 MiB. */
void *heap_take_spare(size_t bytes);

/* The kernel needs a millisecond for each megabyte of fresh pages, or more. So a heap of at least
 * HEAP_LARGE_BYTES keeps about HEAP_RESERVE_BYTES free whose pages it has got already. Each call
 * gets a few of them; false: none was missing. It needs Linux 5.14. */
enum { HEAP_LARGE_BYTES = 96 << 20, HEAP_RESERVE_BYTES = 6 << 20 };
bool heap_is_large(void);
bool heap_fill_reserve(void);

/* Between these two calls the heap grows in huge pages, if the kernel has them. A start builds the
 * whole state at once, and would spend a fifth of its time on faults of small pages. A running node
 * must not ask for huge ones, since the kernel may keep it waiting while it makes one. The second
 * call gives back all that is free. */
void heap_begin_start(void);
void heap_end_start(void);

#endif
