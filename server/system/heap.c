#include "server/system/heap.h"

#include <malloc.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

enum {
    MAPPED_BYTES = 2 << 20,
    TOP_PAD_BYTES = 128 << 10, /* glibc's default */
    /* A node with a small state touches no huge page, since these begin behind that many bytes. */
    SMALL_BYTES = 2 << 20,
    START_BYTES = 96 << 20 /* only what a start touches becomes memory; see rpc/mapping.c */
};

static uintptr_t huge_from;

void heap_init(void)
{
    mallopt(M_MMAP_THRESHOLD, MAPPED_BYTES);
    mallopt(M_TRIM_THRESHOLD, -1);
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
