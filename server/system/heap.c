#include "server/system/heap.h"

#include <malloc.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#ifndef MADV_POPULATE_WRITE /* older headers lack it */
#define MADV_POPULATE_WRITE 23
#endif

enum {
    MAPPED_BYTES = 2 << 20,
    RESERVE_BLOCKS = 4,
    FILLED_BYTES = 128 << 10,  /* in one step */
    TOP_PAD_BYTES = 128 << 10, /* glibc's default */
    /* A node with a small state touches no huge page, since these begin behind that many bytes. */
    SMALL_BYTES = 2 << 20,
    START_BYTES = 96 << 20 /* only what a start touches becomes memory; see rpc/mapping.c */
};

static uintptr_t huge_from;
static uintptr_t heap_from;
static uintptr_t filled_to; /* the reserve has its pages up to this address */

void heap_init(void)
{
    heap_from = (uintptr_t)sbrk(0);
    mallopt(M_MMAP_THRESHOLD, MAPPED_BYTES);
    mallopt(M_TRIM_THRESHOLD, -1);
    mallopt(M_MXFAST, 0);
}

void *heap_take_spare(size_t bytes)
{
    uintptr_t end = (uintptr_t)sbrk(0);
    void *block = malloc(bytes);
    /* The heap lies behind the program's variables. */
    if ((uintptr_t)block > (uintptr_t)&huge_from && (uintptr_t)block + bytes <= end &&
        (uintptr_t)sbrk(0) == end) {
        return block;
    }
    mallopt(M_TRIM_THRESHOLD, 0); /* the free top is little more than what the heap has grown by */
    free(block);
    mallopt(M_TRIM_THRESHOLD, -1);
    return NULL;
}

bool heap_is_large(void)
{
    return (uintptr_t)sbrk(0) >= heap_from + HEAP_LARGE_BYTES;
}

/* The heap grows unless it has the reserve free, at its top or in large holes. */
static void make_room(void)
{
    void *volatile blocks[RESERVE_BLOCKS];
    for (int i = 0; i < RESERVE_BLOCKS; i++) {
        blocks[i] = malloc(HEAP_RESERVE_BYTES / RESERVE_BLOCKS);
    }
    for (int i = 0; i < RESERVE_BLOCKS; i++) {
        free(blocks[i]);
    }
}

bool heap_fill_reserve(void)
{
    if (filled_to >= (uintptr_t)sbrk(0)) {
        make_room();
    }
    uintptr_t end = (uintptr_t)sbrk(0);
    uintptr_t from = (end - 2 * HEAP_RESERVE_BYTES) / FILLED_BYTES * FILLED_BYTES;
    from = filled_to > from ? filled_to : from;
    filled_to = from + FILLED_BYTES < end ? from + FILLED_BYTES : end;
    if (from < end) { /* this changes no byte, so the memory may be in use */
        madvise((void *)from, filled_to - from, MADV_POPULATE_WRITE);
    }
    return from < end;
}

static void advise(int advice)
{
    uintptr_t end = (uintptr_t)sbrk(0);
    if (end > huge_from) {
        madvise((void *)huge_from, end - huge_from, advice);
    }
}

void heap_begin_start(void)
{
    huge_from = ((uintptr_t)sbrk(0) / SMALL_BYTES + 2) * SMALL_BYTES;
    mallopt(M_TOP_PAD, START_BYTES);
    void *volatile block = malloc(MAPPED_BYTES / 2); /* the heap grows for it, and by the pad */
    mallopt(M_TOP_PAD, TOP_PAD_BYTES);
    free(block);
    advise(MADV_HUGEPAGE);
}

void heap_end_start(void)
{
    advise(MADV_NOHUGEPAGE);
    malloc_trim(0);
}
