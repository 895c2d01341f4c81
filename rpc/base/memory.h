/* Allocation. These functions abort if memory is exhausted. Release their results with free(). */
#ifndef RPC_BASE_MEMORY_H
#define RPC_BASE_MEMORY_H

#include <stdlib.h>

#include "rpc/base/span.h"

/* Reallocates an array of [count] entries of [size] bytes, if necessary, to fit one more. The
 * capacity is a function of the count, so the caller does not store it. */
void *memory_grow(void *array, int32_t count, size_t size);
/* Returns a copy that can be passed to memory_grow(); NULL if [count] is 0. */
void *memory_copy_array(const void *array, int32_t count, size_t size);

/* Returns uninitialized memory. */
void *memory_alloc(size_t size);
/* These two return zeroed memory. */
void *memory_new(size_t size);
void *memory_new_array(size_t count, size_t size);
void *memory_resize(void *memory, size_t size);
void *memory_copy(const void *from, size_t size); /* NULL for size 0 */
char *memory_strdup(const char *text);

/* Copies [bytes] to [*at], advances it, and returns the copy. A null span stays null. */
static inline struct span memory_put(uint8_t **at, struct span bytes)
{
    struct span copy = span_is_null(bytes) ? SPAN_NULL : span_of(*at, bytes.len);
    if (bytes.len > 0) {
        span_copy(*at, bytes);
        *at += bytes.len;
    }
    return copy;
}

#endif
