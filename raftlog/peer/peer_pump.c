#include "raftlog/peer/peer_pump.h"

#include <raft.h>
#include <sys/socket.h>
#include <unistd.h>

#include "raftlog/peer/peer_socket.h"
#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"

struct peer_pump {
    uv_pipe_t near;
    struct peer_socket *socket;
    uv_stream_t *source; /* one of these two is [near], the other the socket */
    uv_stream_t *sink;
    uint64_t peer_id;
    struct peer_frame_reader reader;
    peer_pump_ended_cb ended;
    void *ctx;
    const char *reason;
    enum peer_message_error error;
    int closed_count; /* of the two handles */
    bool is_over;
    bool is_reading;
    char bytes[PEER_PUMP_READ_BYTES];
};

/* A handle reports its last writes just before it is closed, so the pump must outlive both. */
static void on_closed(uv_handle_t *handle)
{
    struct peer_pump *pump = handle->data;
    pump->closed_count++;
    if (pump->closed_count < 2) {
        return;
    }
    peer_socket_free(pump->socket);
    pump->ended(pump->ctx, pump->peer_id, pump->error, pump->reason);
    peer_frame_reader_close(&pump->reader);
    free(pump);
}

void peer_pump_stop(struct peer_pump *pump, const char *reason)
{
    if (pump->is_over) {
        return;
    }
    pump->is_over = true;
    pump->reason = reason;
    uv_close((uv_handle_t *)&pump->socket->tcp, on_closed);
    uv_close((uv_handle_t *)&pump->near, on_closed);
}

static void start_reading(struct peer_pump *pump);

static void on_written(void *ctx, int status)
{
    struct peer_pump *pump = ctx;
    if (pump->is_over) {
        return;
    }
    if (status != 0) {
        peer_pump_stop(pump, uv_strerror(status));
    } else if (!pump->is_reading &&
               uv_stream_get_write_queue_size(pump->sink) <= PEER_PUMP_BEHIND_BYTES_MAX / 2) {
        start_reading(pump);
    }
}

/* Takes ownership of [bytes]. */
static void pass_on(struct peer_pump *pump, struct buf bytes)
{
    peer_socket_write(pump->sink, bytes, on_written, pump);
    if (!pump->is_over && uv_stream_get_write_queue_size(pump->sink) > PEER_PUMP_BEHIND_BYTES_MAX) {
        pump->is_reading = false;
        uv_read_stop(pump->source);
    }
}

static void feed(struct peer_pump *pump, struct span in)
{
    struct buf out = BUF_EMPTY;
    pump->error = peer_frame_feed(&pump->reader, in, &out);
    if (pump->error != PEER_MESSAGE_OK) {
        buf_close(&out);
        peer_pump_stop(pump, peer_message_error_text(pump->error));
    } else if (out.len > 0) {
        pass_on(pump, out);
    }
}

static void take(struct peer_pump *pump, struct span bytes)
{
    bool is_from_libraft = pump->source == (uv_stream_t *)&pump->near;
    if (is_from_libraft) {
        struct buf plain = BUF_EMPTY;
        buf_append(&plain, bytes.data, bytes.len);
        struct buf encrypted = peer_socket_encrypt(pump->socket, plain);
        pass_on(pump, encrypted);
    } else if (!peer_socket_decrypt(pump->socket, &bytes)) {
        pump->error = PEER_MESSAGE_BAD_RECORD;
        peer_pump_stop(pump, peer_message_error_text(pump->error));
    } else if (bytes.len > 0) {
        feed(pump, bytes);
    }
}

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    (void)suggested;
    struct peer_pump *pump = handle->data;
    *buf = uv_buf_init(pump->bytes, sizeof pump->bytes);
}

static void on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
    struct peer_pump *pump = stream->data;
    if (pump->is_over) {
        return;
    }
    if (n < 0) {
        peer_pump_stop(pump, uv_strerror((int)n));
    } else if (n > 0) {
        take(pump, span_of(buf->base, (size_t)n));
    }
}

/* The receiver never writes, so this only detects that it has closed the connection. */
static void on_sink_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
    (void)buf;
    struct peer_pump *pump = stream->data;
    if (n < 0 && !pump->is_over) {
        peer_pump_stop(pump, "the receiver closed it");
    }
}

static void start_reading(struct peer_pump *pump)
{
    pump->is_reading = true;
    int rv = uv_read_start(pump->source, on_alloc, on_read);
    if (rv != 0) {
        peer_pump_stop(pump, uv_strerror(rv));
    }
}

static uv_stream_t *open_far(uv_loop_t *loop, int fd)
{
    uv_pipe_t *far = raft_malloc(sizeof *far);
    ensure(far != NULL);
    ensure(uv_pipe_init(loop, far, 0) == 0);
    ensure(uv_pipe_open(far, fd) == 0);
    return (uv_stream_t *)far;
}

struct peer_pump *peer_pump_start(struct peer_socket *socket,
                                  uint64_t peer_id,
                                  struct span configuration,
                                  struct span leftover,
                                  uv_stream_t **far,
                                  peer_pump_ended_cb ended,
                                  void *ctx)
{
    uv_os_sock_t fds[2];
    if (uv_socketpair(SOCK_STREAM, 0, fds, UV_NONBLOCK_PIPE, UV_NONBLOCK_PIPE) != 0) {
        peer_socket_close(socket);
        return NULL;
    }
    struct peer_pump *pump = memory_new(sizeof *pump);
    bool is_outbound = socket->params.role == HELLO_DIALER;
    pump->socket = socket;
    pump->source = is_outbound ? (uv_stream_t *)&pump->near : peer_socket_stream(socket);
    pump->sink = is_outbound ? peer_socket_stream(socket) : (uv_stream_t *)&pump->near;
    pump->peer_id = peer_id;
    pump->ended = ended;
    pump->ctx = ctx;
    peer_frame_reader_init(&pump->reader, peer_id, configuration);
    ensure(uv_pipe_init(socket->tcp.loop, &pump->near, 0) == 0);
    ensure(uv_pipe_open(&pump->near, fds[0]) == 0);
    pump->near.data = pump;
    socket->tcp.data = pump;
    *far = open_far(socket->tcp.loop, fds[1]);

    uv_read_start(pump->sink, on_alloc, on_sink_read);
    start_reading(pump);
    /* The handshake has already decrypted [leftover], so it bypasses take(). */
    bool has_input = !is_outbound && leftover.len > 0;
    if (has_input && !pump->is_over) {
        feed(pump, leftover);
    }
    return pump;
}
