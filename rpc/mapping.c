#include "rpc/mapping.h"

#include <stdlib.h>
#include <string.h>

#include "rpc/ensure.h"
#include "rpc/sanitizer.h"

/* This is more than the room that a start adds to the heap (server/system/heap.c). */
enum { BEYOND_HOLES_BYTES = 128 << 20 };

/* glibc puts a block of any size into a hole of its heap if it finds one, and copies it from there
 * when it grows. A block that is larger than the holes gets a mapping of its own, and keeps that
 * when it shrinks. */
static void *move_to_mapping(void *block, size_t bytes)
{
    void *mapped = malloc(BEYOND_HOLES_BYTES);
    if (mapped == NULL) {
        return block;
    }
    if (block != NULL) {
        memcpy(mapped, block, bytes);
    }
    free(block);
    return mapped;
}

void *mapping_grow(void *block, size_t bytes, size_t new_bytes)
{
    if (!HAS_ASAN && bytes < MAPPING_BYTES && new_bytes >= MAPPING_BYTES) {
        block = move_to_mapping(block, bytes);
    }
    block = realloc(block, new_bytes);
    ensure(block != NULL);
    return block;
}

void mapping_move_early(struct buf *buf)
{
    if (buf->len >= MAPPING_EARLY_BYTES && buf->cap < MAPPING_BYTES && buf->cap % 2 == 0 &&
        buf->len < buf->cap) {
        buf->data = realloc(HAS_ASAN ? buf->data : move_to_mapping(buf->data, buf->len), buf->cap);
        ensure(buf->data != NULL);
        buf->cap--;
    }
}
