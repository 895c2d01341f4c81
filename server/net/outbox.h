/* The output buffer of a connection: batches the responses of one loop iteration into one write.
 *
 * Buffers are pooled, so an idle connection owns none and the steady state allocates nothing. A
 * large response is written in chunks over several iterations. If the socket is full, a small libuv
 * write signals when it is writable again. */
#ifndef SERVER_OUTBOX_H
#define SERVER_OUTBOX_H

#include <stddef.h>
#include <uv.h>

#include "rpc/base/buf.h"

struct outbuf {
    struct buf bytes;
    struct outbuf *next; /* the list of the outbox, or of the pool */
    size_t sent;         /* bytes that the socket or libuv has got */
    size_t left;         /* of these, what libuv has still to write */
    uv_write_t write;
};

enum {
    OUTBOX_CHUNK_BYTES = 128 << 10,  /* of one write */
    OUTBOX_WAITING_BYTES = 16384,    /* of a libuv write, which bypasses the loop budget */
    OUTBOX_POOL_BUFFERS = 256,       /* buffers that the pool keeps */
    OUTBOX_POOL_BUFFER_BYTES = 16384 /* larger buffers are freed */
};

struct outbox_pool {
    uv_loop_t *loop;
    struct outbuf *first;
    size_t count;
};

void outbox_pool_init(struct outbox_pool *pool, uv_loop_t *loop);
void outbox_pool_close(struct outbox_pool *pool);
struct outbuf *outbox_pool_acquire(struct outbox_pool *pool);
void outbox_pool_release(struct outbox_pool *pool,
                         struct outbuf *buffer); /* [buffer] may be NULL. */

struct outbox {
    struct outbuf *first, *last; /* responses that wait; NULL: there are none */
    struct outbuf *writing;      /* what libuv is writing; NULL: nothing */
};

void outbox_init(struct outbox *outbox);
/* Returns the buffers with waiting responses to the pool. The buffer that libuv writes comes back
 * by its callback. */
void outbox_close(struct outbox *outbox, struct outbox_pool *pool);

/* Drops the waiting responses, and returns how many bytes they had. */
size_t outbox_drop(struct outbox *outbox, struct outbox_pool *pool);

/* Returns the buffer to which the next response must be appended. */
struct buf *outbox_buf(struct outbox *outbox, struct outbox_pool *pool);

/* Appends responses that are in a buffer from the pool. The outbox takes the buffer. */
void outbox_add(struct outbox *outbox, struct outbox_pool *pool, struct outbuf *buffer);
/* Whether outbox_flush() would write. */
static inline bool outbox_can_flush(const struct outbox *outbox)
{
    return outbox->first != NULL && outbox->writing == NULL;
}
static inline bool outbox_is_empty(const struct outbox *outbox)
{
    return outbox->first == NULL && outbox->writing == NULL;
}

/* Bytes that the socket has taken, of the buffer whose end it has not taken yet. */
static inline size_t outbox_sent_kept(const struct outbox *outbox)
{
    if (outbox->writing != NULL) {
        return outbox->writing->sent - outbox->writing->left;
    }
    return outbox->first == NULL ? 0 : outbox->first->sent;
}

/* For a caller that sends the responses in another way than by outbox_flush(): the next bytes, at
 * most [max], and that it has taken [len] of these. */
struct span outbox_peek(const struct outbox *outbox, size_t max);
void outbox_skip(struct outbox *outbox, struct outbox_pool *pool, size_t len);

/* Writes a piece of the responses, unless a write is in progress. Returns the number of bytes that
 * the socket took at once. If that is negative, the connection is broken, and the responses are
 * still in the outbox.
 *
 * If the socket is full, libuv writes some more and then calls [written], whose write->data is the
 * stream's data. That function must call outbox_written(), or, if the outbox has been closed,
 * return the buffer to the pool. */
ssize_t outbox_flush(struct outbox *outbox,
                     struct outbox_pool *pool,
                     uv_stream_t *stream,
                     uv_write_cb written);

/* Ends a write. Returns the number of bytes that were left to libuv. */
size_t outbox_written(struct outbox *outbox, struct outbox_pool *pool);

/* Returns the buffer of a write request. */
struct outbuf *outbox_of_write(uv_write_t *write);

#endif
