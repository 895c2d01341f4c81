/* Lets a large block grow without a copy, which would take about a millisecond for each megabyte.
 */
#ifndef RPC_MAPPING_H
#define RPC_MAPPING_H

#include <stddef.h>

/* realloc() for a block of [bytes] that grows to [new_bytes]. It aborts instead of failing. A block
 * that reaches 2 MiB gets a mapping of its own, which the kernel can grow. */
void *mapping_grow(void *block, size_t bytes, size_t new_bytes);

#endif
