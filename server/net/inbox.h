/* The input buffer of a connection: reassembles length-prefixed frames.
 *
 * Bytes arrive in chunks in the loop's shared read buffer. A complete frame is copied out of its
 * chunk, and a partial one is buffered here. Memory grows with the bytes received, never with the
 * length that a frame claims. An idle connection has no buffer. */
#ifndef SERVER_INBOX_H
#define SERVER_INBOX_H

#include <stddef.h>

#include "rpc/base/buf.h"
#include "rpc/base/span.h"
#include "rpc/kafka/frame.h"

struct inbox {
    struct buf kept;
    size_t at; /* the bytes of [kept] before this place are used */
};

void inbox_init(struct inbox *inbox);
void inbox_close(struct inbox *inbox);

/* Moves the next frame, with its length prefix, into [frame], which must be empty (it may own
 * memory). Uses the kept bytes first, then those of [chunk], and advances [chunk].
 *
 * - FRAME_INCOMPLETE: the inbox has kept all of [chunk], which is now empty.
 * - FRAME_INVALID: the caller must close the connection. */
enum frame_status inbox_next(struct inbox *inbox,
                             struct span *chunk,
                             size_t size_max,
                             struct buf *frame);

/* Whether the kept bytes contain a whole frame. */
bool inbox_has_next(const struct inbox *inbox, size_t size_max);

/* Keeps the rest of a chunk when no further frame may be taken now. */
void inbox_keep(struct inbox *inbox, struct span rest);

static inline bool inbox_is_empty(const struct inbox *inbox)
{
    return inbox->at == inbox->kept.len;
}

/* The memory that the inbox holds. */
static inline size_t inbox_bytes(const struct inbox *inbox)
{
    return inbox->kept.cap;
}

#endif
