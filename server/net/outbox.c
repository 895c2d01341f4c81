#include "server/net/outbox.h"

#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "server/system/tasks/lazy_free.h"

void outbox_pool_init(struct outbox_pool *pool, uv_loop_t *loop)
{
    *pool = (struct outbox_pool){.loop = loop};
}

static void free_buffer(struct outbox_pool *pool, struct outbuf *buffer)
{
    lazy_free_buf(pool->loop, &buffer->bytes);
    free(buffer);
}

void outbox_pool_close(struct outbox_pool *pool)
{
    while (pool->first != NULL) {
        struct outbuf *buffer = pool->first;
        pool->first = buffer->next;
        free_buffer(pool, buffer);
    }
    pool->count = 0;
}

struct outbuf *outbox_pool_acquire(struct outbox_pool *pool)
{
    struct outbuf *buffer = pool->first;
    if (buffer != NULL) {
        pool->first = buffer->next;
        pool->count--;
        return buffer;
    }
    buffer = memory_alloc(sizeof *buffer);
    buffer->bytes = BUF_EMPTY;
    return buffer;
}

void outbox_pool_release(struct outbox_pool *pool, struct outbuf *buffer)
{
    if (buffer == NULL) {
        return;
    }
    if (pool->count >= OUTBOX_POOL_BUFFERS || buffer->bytes.cap > OUTBOX_POOL_BUFFER_BYTES) {
        free_buffer(pool, buffer);
        return;
    }
    buffer->bytes.len = 0;
    buffer->next = pool->first;
    pool->first = buffer;
    pool->count++;
}

void outbox_init(struct outbox *outbox)
{
    *outbox = (struct outbox){0};
}

void outbox_close(struct outbox *outbox, struct outbox_pool *pool)
{
    outbox_drop(outbox, pool);
    outbox_init(outbox);
}

static struct outbuf *take_first(struct outbox *outbox)
{
    struct outbuf *buffer = outbox->first;
    outbox->first = buffer->next;
    if (outbox->first == NULL) {
        outbox->last = NULL;
    }
    return buffer;
}

static void release_first(struct outbox *outbox, struct outbox_pool *pool)
{
    struct outbuf *buffer = take_first(outbox);
    outbox_pool_release(pool, buffer);
}

static void push(struct outbox *outbox, struct outbuf *buffer)
{
    buffer->next = NULL;
    buffer->sent = 0;
    if (outbox->last == NULL) {
        outbox->first = buffer;
    } else {
        outbox->last->next = buffer;
    }
    outbox->last = buffer;
}

size_t outbox_drop(struct outbox *outbox, struct outbox_pool *pool)
{
    size_t len = 0;
    while (outbox->first != NULL) {
        len += outbox->first->bytes.len - outbox->first->sent;
        release_first(outbox, pool);
    }
    return len;
}

struct buf *outbox_buf(struct outbox *outbox, struct outbox_pool *pool)
{
    if (outbox->last == NULL || outbox->last->bytes.len >= OUTBOX_CHUNK_BYTES) {
        struct outbuf *buffer = outbox_pool_acquire(pool);
        push(outbox, buffer);
    }
    return &outbox->last->bytes;
}

void outbox_add(struct outbox *outbox, struct outbox_pool *pool, struct outbuf *buffer)
{
    if (buffer->bytes.len > OUTBOX_POOL_BUFFER_BYTES) {
        push(outbox, buffer);
        return;
    }

    /* Small responses are copied together, so that they leave in one write. */
    struct buf *out = outbox_buf(outbox, pool);
    buf_append(out, buffer->bytes.data, buffer->bytes.len);
    outbox_pool_release(pool, buffer);
}

static uv_buf_t next_chunk(const struct outbuf *buffer, size_t max)
{
    size_t len = buffer->bytes.len - buffer->sent;
    return (uv_buf_t){.base = (char *)buffer->bytes.data + buffer->sent, .len = min(len, max)};
}

struct span outbox_peek(const struct outbox *outbox, size_t max)
{
    if (outbox->first == NULL) {
        return SPAN_EMPTY;
    }
    uv_buf_t chunk = next_chunk(outbox->first, max);
    return span_of(chunk.base, chunk.len);
}

void outbox_skip(struct outbox *outbox, struct outbox_pool *pool, size_t len)
{
    struct outbuf *buffer = outbox->first;
    if (buffer == NULL) {
        return;
    }
    buffer->sent += len;
    if (buffer->sent == buffer->bytes.len) {
        release_first(outbox, pool);
    }
}

ssize_t outbox_flush(struct outbox *outbox,
                     struct outbox_pool *pool,
                     uv_stream_t *stream,
                     uv_write_cb written)
{
    if (!outbox_can_flush(outbox)) {
        return 0;
    }

    struct outbuf *buffer = outbox->first;
    uv_buf_t chunk = next_chunk(buffer, OUTBOX_CHUNK_BYTES);
    int taken = uv_try_write(stream, &chunk, 1);
    if (taken < 0 && taken != UV_EAGAIN) {
        return taken;
    }

    size_t done = taken < 0 ? 0 : (size_t)taken;
    buffer->sent += done;
    if (buffer->sent == buffer->bytes.len) {
        release_first(outbox, pool);
    } else if (done < chunk.len) {
        /* The socket is full. libuv gets a small piece, whose callback tells when there is room
         * again. */
        chunk = next_chunk(buffer, OUTBOX_WAITING_BYTES);
        buffer->write.data = stream->data;
        int failed = uv_write(&buffer->write, stream, &chunk, 1, written);
        if (failed != 0) {
            buffer->sent -= done; /* the caller will not count these bytes as sent */
            return failed;
        }
        buffer->sent += chunk.len;
        buffer->left = chunk.len;
        outbox->writing = take_first(outbox);
    }
    return (ssize_t)done;
}

size_t outbox_written(struct outbox *outbox, struct outbox_pool *pool)
{
    ensure(outbox->writing != NULL);
    struct outbuf *buffer = outbox->writing;
    size_t left = buffer->left;
    if (buffer->sent == buffer->bytes.len) {
        outbox_pool_release(pool, buffer);
    } else {
        /* The rest of the buffer goes back to the front, ahead of later responses. */
        buffer->next = outbox->first;
        outbox->first = buffer;
        if (outbox->last == NULL) {
            outbox->last = buffer;
        }
    }
    outbox->writing = NULL;
    return left;
}

struct outbuf *outbox_of_write(uv_write_t *write)
{
    return (struct outbuf *)(void *)((char *)write - offsetof(struct outbuf, write));
}
