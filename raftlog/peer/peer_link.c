#include "raftlog/peer/peer_link.h"

#include "raftlog/bytes.h"
#include "raftlog/peer/close_first.h"
#include "raftlog/peer/peer_socket.h"
#include "rpc/base/memory.h"

enum { LENGTH_LEN = 4 };

static void on_closed(uv_handle_t *handle)
{
    struct peer_link *link = handle->data;
    link->ended(link);
    buf_close(&link->in);
    peer_socket_free(link->socket);
    free(link);
}

void peer_link_stop(struct peer_link *link)
{
    if (!link->is_over) {
        link->is_over = true;
        close_first_close(link->close_first);
        uv_close((uv_handle_t *)&link->socket->tcp, on_closed);
    }
}

/* Takes every whole message from the buffer. */
static void take_messages(struct peer_link *link)
{
    size_t at = 0;
    while (!link->is_over && link->in.len - at >= LENGTH_LEN) {
        size_t len = bytes_be32(link->in.data + at);
        if (len > PEER_STATUS_LEN_MAX) {
            peer_link_stop(link);
            return;
        }
        if (link->in.len - at - LENGTH_LEN < len) {
            break;
        }
        struct peer_status status;
        if (!peer_status_decode(span_of(link->in.data + at + LENGTH_LEN, len), &status)) {
            peer_link_stop(link);
            return;
        }
        at += LENGTH_LEN + len;
        link->received(link, &status);
    }
    if (!link->is_over && at > 0) {
        link->in.len -= at;
        memmove(link->in.data, link->in.data + at, link->in.len);
    }
}

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    (void)suggested;
    struct peer_link *link = handle->data;
    *buf = uv_buf_init(link->bytes, sizeof link->bytes);
}

static void on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
    struct peer_link *link = stream->data;
    if (link->is_over) {
        return;
    }
    if (n < 0) {
        peer_link_stop(link);
        return;
    }
    struct span received = span_of(buf->base, (size_t)n);
    if (!peer_socket_decrypt(link->socket, &received)) {
        peer_link_stop(link);
        return;
    }
    buf_append(&link->in, received.data, received.len);
    take_messages(link);
}

static void on_written(void *ctx, int status)
{
    if (status != 0) {
        peer_link_stop(ctx);
    }
}

void peer_link_send(struct peer_link *link, const struct peer_status *status)
{
    if (link->is_over) {
        return;
    }
    if (uv_stream_get_write_queue_size(peer_socket_stream(link->socket)) >
        PEER_LINK_BEHIND_BYTES_MAX) {
        peer_link_stop(link);
        return;
    }
    struct buf bytes = BUF_EMPTY;
    peer_status_encode(status, &bytes);
    struct buf encrypted = peer_socket_encrypt(link->socket, bytes);
    peer_socket_write(peer_socket_stream(link->socket), encrypted, on_written, link);
}

struct peer_link *peer_link_start(struct peer_socket *socket,
                                  uint64_t node_id,
                                  struct span leftover,
                                  void (*received)(struct peer_link *, const struct peer_status *),
                                  void (*ended)(struct peer_link *),
                                  void *owner)
{
    struct peer_link *link = memory_new(sizeof *link);
    *link = (struct peer_link){.socket = socket,
                               .node_id = node_id,
                               .received = received,
                               .ended = ended,
                               .owner = owner,
                               .in = BUF_EMPTY};
    link->close_first = close_first_open(&socket->tcp, CLOSE_FIRST_LINK);
    socket->tcp.data = link;
    buf_append(&link->in, leftover.data, leftover.len); /* is taken with what is read next */
    if (uv_read_start(peer_socket_stream(socket), on_alloc, on_read) != 0) {
        peer_link_stop(link);
    }
    return link;
}
