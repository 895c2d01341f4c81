#include "raftlog/peer/peer_receiver.h"

#include <inttypes.h>
#include <stdio.h>

#include "raftlog/bytes.h"
#include "raftlog/peer/raft_codec.h"
#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"

struct peer_receiver {
    struct peer_socket *socket;
    struct peer_frame_reader reader;
    char address[24]; /* peer_transport.h says why this is the id */
    const struct peer_receiver_events *events;
    void *ctx;

    struct raft_message message;
    uint8_t *payload; /* of that message, while it is incomplete; else NULL */
    size_t payload_len;
    size_t payload_filled;

    bool is_over;
    const char *reason;
    enum peer_message_error error;
    char bytes[PEER_RECEIVER_READ_BYTES];
};

/* Frees a message whose payload will not be completed. */
static void discard_message(struct peer_receiver *receiver)
{
    if (receiver->message.type == RAFT_IO_INSTALL_SNAPSHOT) {
        raft_configuration_close(&receiver->message.install_snapshot.conf);
    } else {
        raft_free(receiver->message.append_entries.entries);
    }
    raft_free(receiver->payload);
    receiver->payload = NULL;
}

static void on_closed(uv_handle_t *handle)
{
    struct peer_receiver *receiver = handle->data;
    if (receiver->payload != NULL) {
        discard_message(receiver);
    }
    peer_socket_free(receiver->socket);
    peer_frame_reader_close(&receiver->reader);
    receiver->events->ended(receiver->ctx, receiver->error, receiver->reason);
    free(receiver);
}

void peer_receiver_stop(struct peer_receiver *receiver, const char *reason)
{
    if (receiver->is_over) {
        return;
    }
    receiver->is_over = true;
    receiver->reason = reason;
    uv_close((uv_handle_t *)&receiver->socket->tcp, on_closed);
}

static void reject(struct peer_receiver *receiver, enum peer_message_error error)
{
    receiver->error = error;
    peer_receiver_stop(receiver, peer_message_error_text(error));
}

/* Returns the number of bytes that it has used. The checks pass a header on only when it is whole.
 */
static size_t take_header(struct peer_receiver *receiver, struct span checked)
{
    ensure(checked.len >= PEER_MESSAGE_PREAMBLE_LEN);
    uint64_t type = bytes_le64(checked.data);
    uv_buf_t header = {.base = (char *)checked.data + PEER_MESSAGE_PREAMBLE_LEN,
                       .len = bytes_le64(checked.data + sizeof type)};
    ensure(header.len <= checked.len - PEER_MESSAGE_PREAMBLE_LEN);
    receiver->message = (struct raft_message){.server_id = receiver->reader.sender.id,
                                              .server_address = receiver->address};
    ensure(uvDecodeMessage(type, &header, &receiver->message, &receiver->payload_len) == 0);

    if (receiver->payload_len == 0) {
        receiver->events->received(receiver->ctx, &receiver->message);
    } else {
        receiver->payload = raft_malloc(receiver->payload_len);
        receiver->payload_filled = 0;
        if (receiver->payload == NULL) { /* the peer chooses the size of a snapshot */
            discard_message(receiver);
            peer_receiver_stop(receiver, "out of memory");
        }
    }
    return PEER_MESSAGE_PREAMBLE_LEN + header.len;
}

/* Returns the number of bytes that it has used. */
static size_t take_payload(struct peer_receiver *receiver, struct span checked)
{
    size_t len = min(checked.len, receiver->payload_len - receiver->payload_filled);
    span_copy(receiver->payload + receiver->payload_filled, span_of(checked.data, len));
    receiver->payload_filled += len;
    if (receiver->payload_filled < receiver->payload_len) {
        return len;
    }

    struct raft_message *message = &receiver->message;
    if (message->type == RAFT_IO_INSTALL_SNAPSHOT) {
        message->install_snapshot.data.base = receiver->payload;
    } else {
        uvDecodeEntriesBatch(receiver->payload, 0, message->append_entries.entries,
                             message->append_entries.n_entries);
    }
    receiver->payload = NULL;
    receiver->events->received(receiver->ctx, message);
    return len;
}

static void take_plaintext(struct peer_receiver *receiver, struct span plain)
{
    struct buf checked = BUF_EMPTY;
    enum peer_message_error error = peer_frame_feed(&receiver->reader, plain, &checked);
    if (error != PEER_MESSAGE_OK) {
        reject(receiver, error);
    }
    for (size_t at = 0; at < checked.len && !receiver->is_over;) {
        struct span rest = span_of(checked.data + at, checked.len - at);
        if (receiver->payload == NULL) {
            at += take_header(receiver, rest);
        } else {
            at += take_payload(receiver, rest);
        }
    }
    buf_close(&checked);
}

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    (void)suggested;
    struct peer_receiver *receiver = handle->data;
    *buf = uv_buf_init(receiver->bytes, sizeof receiver->bytes);
}

static void on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
    struct peer_receiver *receiver = stream->data;
    if (n == 0) {
        return;
    }
    if (n < 0) {
        peer_receiver_stop(receiver, uv_strerror((int)n));
        return;
    }
    struct span bytes = span_of(buf->base, (size_t)n);
    if (!peer_socket_decrypt(receiver->socket, &bytes)) {
        reject(receiver, PEER_MESSAGE_BAD_RECORD);
        return;
    }
    take_plaintext(receiver, bytes);
}

struct peer_receiver *peer_receiver_start(struct peer_socket *socket,
                                          struct peer_message_sender sender,
                                          struct span leftover,
                                          const struct peer_receiver_events *events,
                                          void *ctx)
{
    struct peer_receiver *receiver = memory_new(sizeof *receiver);
    receiver->socket = socket;
    receiver->events = events;
    receiver->ctx = ctx;
    snprintf(receiver->address, sizeof receiver->address, "%" PRIu64, sender.id);
    peer_frame_reader_init(&receiver->reader, sender.id, sender.configuration);
    socket->tcp.data = receiver;

    int rv = uv_read_start(peer_socket_stream(socket), on_alloc, on_read);
    if (rv != 0) {
        peer_receiver_stop(receiver, uv_strerror(rv));
    } else {
        take_plaintext(receiver, leftover);
    }
    return receiver;
}
