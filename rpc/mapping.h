/* Lets a large block grow without a copy, which would take about a millisecond for each megabyte.
 */
#ifndef RPC_MAPPING_H
#define RPC_MAPPING_H

#include <stddef.h>

#include "rpc/buf.h"

enum { MAPPING_BYTES = 2 << 20, MAPPING_EARLY_BYTES = 256 << 10 };

/* realloc() for a block of [bytes] that grows to [new_bytes]. It aborts instead of failing. A block
 * that reaches MAPPING_BYTES gets a mapping of its own, which the kernel can grow. */
void *mapping_grow(void *block, size_t bytes, size_t new_bytes);

/* For a buffer that is filled over many turns and may grow much further. It gets its mapping once
 * it has MAPPING_EARLY_BYTES, so no turn has to copy a megabyte into fresh pages. Its capacity is
 * odd from then on, which tells buf_grow() that it has one. */
void mapping_move_early(struct buf *buf);

#endif
