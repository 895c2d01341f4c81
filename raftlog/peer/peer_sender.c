#include "raftlog/peer/peer_sender.h"

#include "raftlog/peer/raft_codec.h"
#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"

struct outgoing_message {
    STAILQ_ENTRY(outgoing_message) link;
    struct raft_io_send *request;
    raft_io_send_cb cb;
    unsigned type;
    int status;
    uv_buf_t *parts;
    unsigned parts_count;
    unsigned next_part; /* with [next_byte]: the first byte that no write has taken */
    size_t next_byte;
};

/* ---- Completing messages ---- */

/* The callbacks may send more. Those messages are for a later call, or a follower's whole backlog
 * would be sent in one iteration. */
static void call_back(struct peer_sender *sender)
{
    struct outgoing_message *message = STAILQ_FIRST(&sender->complete);
    STAILQ_INIT(&sender->complete);
    while (message != NULL) {
        struct outgoing_message *next = STAILQ_NEXT(message, link);
        raft_free(message->parts[0].base);
        raft_free(message->parts);
        if (message->cb != NULL) {
            message->cb(message->request, message->status);
        }
        free(message);
        message = next;
    }
}

static void write_waiting(struct peer_sender *sender);

static void on_next_iteration(uv_idle_t *idle)
{
    struct peer_sender *sender = idle->data;
    uv_idle_stop(idle);
    call_back(sender);
    write_waiting(sender);
}

static void complete_all(struct peer_sender *sender, struct peer_sender_queue *queue, int status)
{
    struct outgoing_message *message;
    STAILQ_FOREACH(message, queue, link)
    {
        message->status = status;
    }
    STAILQ_CONCAT(&sender->complete, queue);
    uv_idle_start(&sender->next_iteration, on_next_iteration);
}

void peer_sender_drop(struct peer_sender *sender, const char *reason)
{
    complete_all(sender, &sender->writing, RAFT_NOCONNECTION);
    complete_all(sender, &sender->waiting, RAFT_NOCONNECTION);
    if (sender->socket != NULL) {
        peer_socket_close(sender->socket);
        sender->socket = NULL;
        sender->events->ended(sender->ctx, reason);
    }
}

static const struct outgoing_message *newest_waiting(const struct peer_sender *sender,
                                                     unsigned type)
{
    const struct outgoing_message *newest = NULL;
    const struct outgoing_message *message;
    STAILQ_FOREACH(message, &sender->waiting, link)
    {
        if (message->type == type) {
            newest = message;
        }
    }
    return newest;
}

void peer_sender_keep_only_votes(struct peer_sender *sender)
{
    ensure(sender->socket == NULL);
    const struct outgoing_message *request = newest_waiting(sender, RAFT_IO_REQUEST_VOTE);
    const struct outgoing_message *vote = newest_waiting(sender, RAFT_IO_REQUEST_VOTE_RESULT);
    struct peer_sender_queue kept = STAILQ_HEAD_INITIALIZER(kept);
    struct peer_sender_queue dropped = STAILQ_HEAD_INITIALIZER(dropped);
    while (!STAILQ_EMPTY(&sender->waiting)) {
        struct outgoing_message *message = STAILQ_FIRST(&sender->waiting);
        STAILQ_REMOVE_HEAD(&sender->waiting, link);
        struct peer_sender_queue *to = message == request || message == vote ? &kept : &dropped;
        STAILQ_INSERT_TAIL(to, message, link);
    }
    STAILQ_CONCAT(&sender->waiting, &kept);
    complete_all(sender, &dropped, RAFT_NOCONNECTION);
}

/* libuv cancels a write only as it finishes closing the socket, and the sender must outlive that.
 */
static void maybe_closed(struct peer_sender *sender)
{
    if (sender->is_idle_closed && !sender->is_writing) {
        call_back(sender);
        sender->events->closed(sender->ctx);
    }
}

/* ---- Writing ---- */

static void on_written(void *ctx, int status)
{
    struct peer_sender *sender = ctx;
    sender->is_writing = false;
    if (sender->socket == NULL) { /* its messages were dropped with the connection */
        maybe_closed(sender);
    } else if (status != 0) {
        peer_sender_drop(sender, uv_strerror(status));
    } else {
        complete_all(sender, &sender->writing, 0);
    }
}

/* Appends as much of the message as one write has room for. Returns whether that was its end. */
static bool take_bytes(struct outgoing_message *message, struct buf *plain)
{
    for (; message->next_part < message->parts_count; message->next_part++) {
        const uv_buf_t *part = &message->parts[message->next_part];
        size_t len = min(part->len - message->next_byte, PEER_SENDER_WRITE_BYTES - plain->len);
        buf_append(plain, part->base + message->next_byte, len);
        message->next_byte += len;
        if (message->next_byte < part->len) {
            return false;
        }
        message->next_byte = 0;
    }
    return true;
}

static void write_waiting(struct peer_sender *sender)
{
    if (sender->socket == NULL || sender->is_writing || STAILQ_EMPTY(&sender->waiting)) {
        return;
    }
    struct buf plain = BUF_EMPTY;
    while (!STAILQ_EMPTY(&sender->waiting)) {
        struct outgoing_message *message = STAILQ_FIRST(&sender->waiting);
        if (!take_bytes(message, &plain)) {
            break;
        }
        STAILQ_REMOVE_HEAD(&sender->waiting, link);
        STAILQ_INSERT_TAIL(&sender->writing, message, link);
    }

    struct buf wire = peer_socket_encrypt(sender->socket, plain);
    sender->is_writing = true;
    peer_socket_write(peer_socket_stream(sender->socket), wire, on_written, sender);
}

void peer_sender_send(struct peer_sender *sender,
                      struct raft_io_send *request,
                      const struct raft_message *message,
                      raft_io_send_cb cb)
{
    struct outgoing_message *outgoing = memory_alloc(sizeof *outgoing);
    *outgoing = (struct outgoing_message){.request = request, .cb = cb, .type = message->type};
    ensure(uvEncodeMessage(message, &outgoing->parts, &outgoing->parts_count) == 0);

    /* An iteration's first message leaves at once, and the others share the next write. */
    bool is_first = STAILQ_EMPTY(&sender->waiting) && STAILQ_EMPTY(&sender->complete);
    STAILQ_INSERT_TAIL(&sender->waiting, outgoing, link);
    if (is_first) {
        write_waiting(sender);
    }
}

/* ---- The connection ---- */

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    (void)suggested;
    struct peer_sender *sender = handle->data;
    *buf = uv_buf_init(sender->ignored, sizeof sender->ignored);
}

/* The receiver never writes. Reading shows that it is gone before a message is lost to it. */
static void on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
    (void)buf;
    if (n < 0) {
        peer_sender_drop(stream->data, "the receiver closed it");
    }
}

void peer_sender_attach(struct peer_sender *sender, struct peer_socket *socket)
{
    /* A handshake takes several iterations, so the last connection's write has been cancelled. */
    ensure(sender->socket == NULL && !sender->is_writing);
    sender->socket = socket;
    socket->tcp.data = sender;
    int rv = uv_read_start(peer_socket_stream(socket), on_alloc, on_read);
    if (rv != 0) {
        peer_sender_drop(sender, uv_strerror(rv));
    }
    write_waiting(sender);
}

void peer_sender_init(struct peer_sender *sender,
                      uv_loop_t *loop,
                      const struct peer_sender_events *events,
                      void *ctx)
{
    *sender = (struct peer_sender){.events = events, .ctx = ctx};
    STAILQ_INIT(&sender->waiting);
    STAILQ_INIT(&sender->writing);
    STAILQ_INIT(&sender->complete);
    ensure(uv_idle_init(loop, &sender->next_iteration) == 0);
    sender->next_iteration.data = sender;
}

static void on_idle_closed(uv_handle_t *handle)
{
    struct peer_sender *sender = handle->data;
    sender->is_idle_closed = true;
    maybe_closed(sender);
}

void peer_sender_close(struct peer_sender *sender)
{
    peer_sender_drop(sender, "closing");
    uv_close((uv_handle_t *)&sender->next_iteration, on_idle_closed);
}
