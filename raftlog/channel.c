#include "raftlog/channel.h"

#include "raftlog/bytes.h"
#include "raftlog/network.h"
#include "raftlog/peer/close_first.h"
#include "raftlog/raftlog_state.h"
#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"

enum {
    LENGTH_LEN = 4,
    READ_BYTES = 8 << 10, /* libuv reads up to 32 times in an iteration */
    KEPT_BYTES = 1 << 20  /* a larger input buffer is freed once it is empty */
};

struct raftlog_channel {
    LIST_ENTRY(raftlog_channel) link;
    const struct raftlog_channel_events *events;
    void *ctx;
    struct dial *dial;          /* while it is connecting */
    struct peer_socket *socket; /* afterwards */
    int close_first;
    bool is_closed;
    uv_timer_t flusher;
    struct buf in, out;
    size_t message_at; /* where the last message of [out] begins */
    char bytes[READ_BYTES];
};

/* If the write fails, so does reading, which closes the channel. */
static void flush(uv_timer_t *timer)
{
    struct raftlog_channel *channel = timer->data;
    if (channel->socket != NULL && channel->out.len > 0) {
        struct buf encrypted = peer_socket_encrypt(channel->socket, channel->out);
        peer_socket_write(peer_socket_stream(channel->socket), encrypted, NULL, NULL);
        channel->out = BUF_EMPTY;
    }
}

struct buf *raftlog_channel_begin(struct raftlog_channel *channel)
{
    channel->message_at = channel->out.len;
    buf_put_be32(&channel->out, 0);
    return &channel->out;
}

void raftlog_channel_send(struct raftlog_channel *channel)
{
    size_t at = channel->message_at;
    buf_set_be32(&channel->out, at, (uint32_t)(channel->out.len - at - LENGTH_LEN));
    /* The first queued message schedules the write, which later ones then share. */
    if (at == 0) {
        ensure(uv_timer_start(&channel->flusher, flush, 0, 0) == 0);
    }
}

/* Returns false if a message is invalid. */
static bool deliver(struct raftlog_channel *channel, struct span bytes)
{
    struct buf *in = &channel->in;
    size_t at = 0;
    buf_append(in, bytes.data, bytes.len);
    /* The callback may close the channel, which is freed only after this function has returned. */
    while (!channel->is_closed && in->len - at >= LENGTH_LEN) {
        size_t len = bytes_be32(in->data + at);
        if (len > RAFTLOG_CHANNEL_MESSAGE_BYTES) {
            return false;
        }
        if (in->len - at - LENGTH_LEN < len) {
            break;
        }
        struct span message = span_of(in->data + at + LENGTH_LEN, len);
        if (!channel->events->received(channel->ctx, message)) {
            return false;
        }
        at += LENGTH_LEN + len;
    }

    /* Keep an incomplete message for the next read. */
    in->len -= at;
    if (in->len == 0 && in->cap > KEPT_BYTES) {
        buf_close(in);
    } else if (at > 0) {
        memmove(in->data, in->data + at, in->len);
    }
    return true;
}

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    struct raftlog_channel *channel = handle->data;
    (void)suggested;
    *buf = uv_buf_init(channel->bytes, sizeof channel->bytes);
}

static void on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
    struct raftlog_channel *channel = stream->data;
    if (n < 0) {
        raftlog_channel_close(channel);
        return;
    }
    struct span bytes = span_of(buf->base, (size_t)n);
    if (!peer_socket_decrypt(channel->socket, &bytes)) {
        raftlog_channel_close(channel);
        return;
    }
    if (!deliver(channel, bytes)) {
        raftlog_channel_close(channel);
    }
}

static void on_handshake(void *ctx, const struct handshake_result *result)
{
    struct raftlog_channel *channel = ctx;
    channel->dial = NULL;
    channel->socket = result->socket;
    if (channel->socket == NULL) {
        raftlog_channel_close(channel);
        return;
    }
    channel->socket->tcp.data = channel;
    channel->close_first = close_first_open(&channel->socket->tcp, CLOSE_FIRST_LINK);
    flush(&channel->flusher); /* what was queued while connecting */
    if (uv_read_start(peer_socket_stream(channel->socket), on_alloc, on_read) != 0) {
        raftlog_channel_close(channel);
        return;
    }
    /* The first messages may have arrived in the same read as the end of the handshake. */
    if (!deliver(channel, result->leftover)) {
        raftlog_channel_close(channel);
    }
}

static struct raftlog_channel *new_channel(struct raftlog *log,
                                           const struct raftlog_channel_events *events)
{
    struct raftlog_channel *channel = memory_new(sizeof *channel);
    ensure(uv_timer_init(log->loop, &channel->flusher) == 0);
    channel->flusher.data = channel;
    channel->events = events;
    LIST_INSERT_HEAD(&log->channels, channel, link);
    return channel;
}

struct raftlog_channel *raftlog_channel_dial_for(struct raftlog *log,
                                                 int purpose,
                                                 uint64_t node_id,
                                                 const struct raftlog_channel_events *events,
                                                 void *ctx)
{
    struct dial_target target;
    if (log->is_closing || !raftlog_network_find(log, node_id, &target)) {
        return NULL;
    }
    struct raftlog_channel *channel = new_channel(log, events);
    channel->ctx = ctx;
    channel->dial = dial_start(log->loop, &target, (enum hello_purpose)purpose, &log->self,
                               on_handshake, channel);
    return channel;
}

struct raftlog_channel *raftlog_channel_dial(struct raftlog *log,
                                             uint64_t node_id,
                                             const struct raftlog_channel_events *events,
                                             void *ctx)
{
    return raftlog_channel_dial_for(log, HELLO_CHANNEL, node_id, events, ctx);
}

size_t raftlog_channel_segment_bytes(const struct raftlog_channel *channel)
{
    if (channel->socket == NULL) {
        return 0;
    }
    return peer_socket_segment_bytes(channel->socket);
}

void raftlog_channel_listen(struct raftlog *log, struct raftlog_channel_acceptor acceptor)
{
    log->acceptor = acceptor;
}

void raftlog_channel_accept(struct raftlog *log,
                            const struct raftlog_channel_acceptor *acceptor,
                            const struct handshake_result *result)
{
    if (acceptor->accepted == NULL) {
        peer_socket_close(result->socket);
        return;
    }
    struct raftlog_channel *channel = new_channel(log, acceptor->events);
    channel->ctx = acceptor->accepted(acceptor->ctx, channel);
    on_handshake(channel, result);
}

static void free_channel(uv_handle_t *handle)
{
    struct raftlog_channel *channel = handle->data;
    buf_close(&channel->in);
    buf_close(&channel->out);
    free(channel);
}

void raftlog_channel_close(struct raftlog_channel *channel)
{
    if (channel->is_closed) {
        return;
    }
    channel->is_closed = true;
    LIST_REMOVE(channel, link);
    if (channel->dial != NULL) {
        dial_cancel(channel->dial);
    } else if (channel->socket != NULL) {
        flush(&channel->flusher);
        close_first_close(channel->close_first);
        peer_socket_close(channel->socket);
    }
    uv_close((uv_handle_t *)&channel->flusher, free_channel);
    bool was_connected = channel->socket != NULL;
    channel->events->closed(channel->ctx, was_connected);
}

static bool has_outdated_security(const struct raftlog *log, const struct raftlog_channel *channel)
{
    return channel->socket != NULL &&
           !security_params_are_current(&channel->socket->params, &log->options.security);
}

void raftlog_channel_revalidate(struct raftlog *log)
{
    struct raftlog_channel *next = LIST_FIRST(&log->channels);
    while (next != NULL) {
        struct raftlog_channel *channel = next;
        next = LIST_NEXT(channel, link);
        if (log->is_closing || has_outdated_security(log, channel)) {
            raftlog_channel_close(channel);
        }
    }
}
