#include "server/ctl/work/channel.h"

#include <linux/sockios.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "rpc/base/buf.h"
#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "server/ctl/work/children.h"
#include "server/ctl/work/socket_file.h"
#include "server/system/log/log.h"

/* The kernel doubles it. A start that is in the socket can no longer be taken back. */
constexpr int SEND_BUFFER_BYTES = 32768;

static const char second_connection[] =
    "the command has connected to ROSTER_SOCKET before. The usual cause is a server that forks, "
    "and connects in each of its processes; connect in only one";
static const char foreign_connection[] =
    "only a process that the command has started may connect to ROSTER_SOCKET. Run rosterctl work "
    "in the container of the command";

struct channel {
    uv_pipe_t listener;
    uv_pipe_t *connection; /* null while the state is CHANNEL_LISTENING */
    enum channel_state state;
    struct socket_file file;
    pid_t shim;

    struct lines lines;
    lines_callback *on_line;
    void *ctx;

    uv_write_t request;
    struct buf writing; /* of the request; empty if there is none */
    struct buf queue;
    uint64_t put_bytes;
    uint64_t read_bytes;
    bool is_ended;
};

static char read_buffer[64 * 1024];

static int fd_of(const uv_pipe_t *pipe)
{
    uv_os_fd_t fd;
    ensure(uv_fileno((const uv_handle_t *)pipe, &fd) == 0);
    return fd;
}

static void free_handle(uv_handle_t *handle)
{
    free(handle);
}

/* ---- Lines ---- */

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    (void)handle;
    (void)suggested;
    *buf = uv_buf_init(read_buffer, sizeof read_buffer);
}

static void take_bytes(struct channel *channel, size_t count)
{
    lines_put(&channel->lines, span_of(read_buffer, count), channel->on_line, channel->ctx);
}

static void on_read(uv_stream_t *connection, ssize_t count, const uv_buf_t *buf)
{
    struct channel *channel = connection->data;
    (void)buf;
    if (count < 0) {
        uv_read_stop(connection);
        channel->state = CHANNEL_LOST;
    } else {
        take_bytes(channel, (size_t)count);
    }
}

void channel_drain(struct channel *channel)
{
    if (channel->connection == nullptr) {
        return;
    }
    int fd = fd_of(channel->connection);
    shutdown(fd, SHUT_RD); /* a process that was handed the other end must not keep us here */
    for (;;) {
        ssize_t count = recv(fd, read_buffer, sizeof read_buffer, MSG_DONTWAIT);
        if (count <= 0) {
            break;
        }
        take_bytes(channel, (size_t)count);
    }
    lines_finish(&channel->lines, channel->on_line, channel->ctx);
}

/* ---- Connections ---- */

/* 0 if the peer is outside our PID namespace. */
static pid_t peer_of(const uv_pipe_t *connection)
{
    struct ucred peer = {0};
    socklen_t len = sizeof peer;
    getsockopt(fd_of(connection), SOL_SOCKET, SO_PEERCRED, &peer, &len);
    return peer.pid;
}

static bool is_admitted(const struct channel *channel, pid_t peer)
{
    /* Older releases of gVisor name the caller instead of the peer. The secret must do there. */
    return peer == getpid() || children_may_descend(peer, channel->shim);
}

static void reject(uv_pipe_t *connection, pid_t peer, const char *reason)
{
    static struct log_rate rate;
    log_limited(&rate, LOG_LEVEL_ERROR, "connection_rejected pid=%d reason=\"%s\"", (int)peer,
                reason);
    char event[256];
    int len =
        snprintf(event, sizeof event, "{\"event\": \"rejected\", \"reason\": \"%s\"}\n", reason);
    uv_buf_t bytes = uv_buf_init(event, (unsigned)len);
    uv_try_write((uv_stream_t *)connection, &bytes, 1);
    uv_close((uv_handle_t *)connection, free_handle);
}

static void adopt(struct channel *channel, uv_pipe_t *connection)
{
    int bytes = SEND_BUFFER_BYTES;
    channel->connection = connection;
    channel->state = CHANNEL_CONNECTED;
    connection->data = channel;
    uv_send_buffer_size((uv_handle_t *)connection, &bytes);
    uv_read_start((uv_stream_t *)connection, on_alloc, on_read);
    if (channel->is_ended) {
        shutdown(fd_of(connection), SHUT_WR);
    }
}

static void on_connection(uv_stream_t *listener, int status)
{
    struct channel *channel = listener->data;
    if (status < 0) {
        return; /* the process sees its connection end */
    }
    uv_pipe_t *connection = memory_new(sizeof *connection);
    ensure(uv_pipe_init(listener->loop, connection, 0) == 0);
    ensure(uv_accept(listener, (uv_stream_t *)connection) == 0);
    pid_t peer = peer_of(connection);
    if (!is_admitted(channel, peer)) {
        reject(connection, peer, foreign_connection);
    } else if (channel->state != CHANNEL_LISTENING) {
        reject(connection, peer, second_connection);
    } else {
        adopt(channel, connection);
    }
}

struct channel *channel_new(uv_loop_t *loop, lines_callback *on_line, void *ctx, int *error)
{
    struct socket_file file;
    int fd = socket_file_open(&file);
    if (fd < 0) {
        *error = uv_translate_sys_error(-fd);
        return nullptr;
    }
    struct channel *channel = memory_new(sizeof *channel);
    *channel = (struct channel){.file = file, .on_line = on_line, .ctx = ctx};
    ensure(uv_pipe_init(loop, &channel->listener, 0) == 0);
    ensure(uv_pipe_open(&channel->listener, fd) == 0);
    ensure(uv_listen((uv_stream_t *)&channel->listener, SOMAXCONN, on_connection) == 0);
    channel->listener.data = channel;
    return channel;
}

static void on_listener_closed(uv_handle_t *listener)
{
    struct channel *channel = listener->data;
    lines_close(&channel->lines);
    buf_close(&channel->writing);
    buf_close(&channel->queue);
    free(channel);
}

/* The listener comes last, since closing the connection ends a write that uses the channel. */
static void on_connection_closed(uv_handle_t *connection)
{
    struct channel *channel = connection->data;
    free(connection);
    uv_close((uv_handle_t *)&channel->listener, on_listener_closed);
}

void channel_free(struct channel *channel)
{
    socket_file_close(&channel->file);
    if (channel->connection != nullptr) {
        uv_close((uv_handle_t *)channel->connection, on_connection_closed);
    } else {
        uv_close((uv_handle_t *)&channel->listener, on_listener_closed);
    }
}

const char *channel_path(const struct channel *channel)
{
    return channel->file.path;
}

void channel_admit(struct channel *channel, pid_t shim)
{
    channel->shim = shim;
}

enum channel_state channel_state(const struct channel *channel)
{
    return channel->state;
}

/* ---- Events ---- */

static int append(const char *bytes, size_t len, void *queue)
{
    buf_append(queue, bytes, len);
    return 0;
}

uint64_t channel_put(struct channel *channel, json_t *event)
{
    size_t old_len = channel->queue.len;
    /* ASCII is read alike in every locale, and some readers would end a line at U+2028. */
    ensure(json_dump_callback(event, append, &channel->queue, JSON_ENSURE_ASCII) == 0);
    json_decref(event);
    buf_put_u8(&channel->queue, '\n');
    channel->put_bytes += channel->queue.len - old_len;
    return channel->put_bytes;
}

static void on_written(uv_write_t *request, int status)
{
    struct channel *channel = request->handle->data;
    channel->writing.len = 0;
    if (status < 0) {
        channel->state = CHANNEL_LOST;
    }
}

/* The kernel counts the memory of what is unread, which is more than its bytes. Where it cannot
 * tell, all that is written counts as read. */
static uint64_t count_read_bytes(const struct channel *channel)
{
    int in_socket = 0;
    ioctl(fd_of(channel->connection), SIOCOUTQ, &in_socket);
    uint64_t unread = channel->queue.len + (uint64_t)in_socket +
                      uv_stream_get_write_queue_size((const uv_stream_t *)channel->connection);
    return max(channel->read_bytes, channel->put_bytes - min(unread, channel->put_bytes));
}

void channel_flush(struct channel *channel)
{
    if (channel->state != CHANNEL_CONNECTED || channel->is_ended) {
        return;
    }
    if (channel->read_bytes < channel->put_bytes) {
        channel->read_bytes = count_read_bytes(channel);
    }
    if (channel->writing.len > 0 || channel->queue.len == 0) {
        return;
    }
    struct buf empty = channel->writing;
    channel->writing = channel->queue;
    channel->queue = empty;
    uv_buf_t bytes = uv_buf_init((char *)channel->writing.data, (unsigned)channel->writing.len);
    uv_stream_t *connection = (uv_stream_t *)channel->connection;
    int error = uv_write(&channel->request, connection, &bytes, 1, on_written);
    if (error != 0) {
        channel->state = CHANNEL_LOST;
    }
}

bool channel_end(struct channel *channel)
{
    bool is_written = channel->writing.len + channel->queue.len == 0;
    bool may_end = is_written || channel->state == CHANNEL_LOST;
    if (may_end && !channel->is_ended) {
        channel->is_ended = true;
        if (channel->connection != nullptr) {
            shutdown(fd_of(channel->connection), SHUT_WR);
        }
    }
    return channel->is_ended;
}

bool channel_is_full(const struct channel *channel)
{
    return channel->writing.len + channel->queue.len >= CHANNEL_QUEUE_BYTES;
}

bool channel_is_neglected(const struct channel *channel)
{
    bool has_events = channel->state == CHANNEL_CONNECTED && channel->put_bytes > 0;
    return has_events && count_read_bytes(channel) == 0;
}

void channel_note_read(struct channel *channel, uint64_t bytes)
{
    channel->read_bytes = max(channel->read_bytes, bytes);
}

uint64_t channel_read_bytes(const struct channel *channel)
{
    return channel->read_bytes;
}
