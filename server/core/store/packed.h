/* Bytes with many member ids in them, kept in about half the room. Such an id ends in a UUID, which
 * needs 16 bytes instead of 36, and what stands between two of them mostly repeats. The packed form
 * never leaves memory. */
#ifndef SERVER_CORE_STORE_PACKED_H
#define SERVER_CORE_STORE_PACKED_H

#include "rpc/buf.h"

/* Appends the packed form to [out]. */
void packed_write(struct span bytes, struct buf *out);
/* Writes to [to] as many bytes as packed_write() was given. */
void packed_read(struct span packed, uint8_t *to);

#endif
