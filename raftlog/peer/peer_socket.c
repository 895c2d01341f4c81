#include "raftlog/peer/peer_socket.h"

#include <linux/pkt_sched.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"

struct peer_socket *peer_socket_new(uv_loop_t *loop)
{
    struct peer_socket *socket = memory_new(sizeof *socket);
    ensure(uv_tcp_init(loop, &socket->tcp) == 0);
    return socket;
}

static void end_session(struct peer_socket *socket)
{
    if (socket->session != NULL) {
        socket->tls->close(socket->session);
        socket->session = NULL;
    }
}

void peer_socket_free(struct peer_socket *socket)
{
    end_session(socket);
    buf_close(&socket->plain);
    free(socket);
}

static void on_closed(uv_handle_t *handle)
{
    peer_socket_free((struct peer_socket *)handle);
}

void peer_socket_close(struct peer_socket *socket)
{
    end_session(socket); /* at once, so that no step of its handshake reports back */
    uv_close((uv_handle_t *)&socket->tcp, on_closed);
}

bool peer_socket_decrypt(struct peer_socket *socket, struct span *bytes)
{
    if (socket->params.protection == RAFTLOG_PLAIN) {
        return true;
    }
    socket->plain.len = 0;
    bool ok = socket->tls->decrypt(socket->session, *bytes, &socket->plain);
    *bytes = buf_span(&socket->plain);
    return ok;
}

struct buf peer_socket_encrypt(struct peer_socket *socket, struct buf plain)
{
    if (socket->params.protection == RAFTLOG_PLAIN) {
        return plain;
    }
    struct buf wire = BUF_EMPTY;
    socket->tls->encrypt(socket->session, buf_span(&plain), &wire);
    buf_close(&plain);
    return wire;
}

struct write {
    uv_write_t request;
    struct buf bytes;
    void (*written)(void *ctx, int status);
    void *ctx;
};

static void on_written(uv_write_t *request, int status)
{
    struct write *write = (struct write *)request;
    buf_close(&write->bytes);
    if (write->written != NULL) {
        write->written(write->ctx, status);
    }
    free(write);
}

void peer_socket_write(uv_stream_t *stream,
                       struct buf bytes,
                       void (*written)(void *ctx, int status),
                       void *ctx)
{
    struct write *write = memory_alloc(sizeof *write);
    *write = (struct write){.bytes = bytes, .written = written, .ctx = ctx};
    uv_buf_t buf = uv_buf_init((char *)bytes.data, (unsigned)bytes.len);
    /* Trying first saves a system call: after each uv_write(), libuv registers a stream that it
     * reads with epoll again. If the try fails, uv_write() reports the error. */
    int tried = uv_try_write(stream, &buf, 1);
    size_t sent = (size_t)max(tried, 0);
    if (sent == buf.len) {
        on_written(&write->request, 0);
        return;
    }

    buf = uv_buf_init(buf.base + sent, (unsigned)(buf.len - sent));
    int rv = uv_write(&write->request, stream, &buf, 1, on_written);
    if (rv != 0) {
        on_written(&write->request, rv);
    }
}

void peer_socket_tune(struct peer_socket *socket)
{
    uv_tcp_t *tcp = &socket->tcp;
    uv_os_fd_t fd = -1;
    if (uv_fileno((const uv_handle_t *)tcp, &fd) != 0) {
        return;
    }
    unsigned timeout_ms = PEER_SOCKET_USER_TIMEOUT_MS;
    /* Nagle's algorithm with delayed ACKs would stall small Raft messages for tens of
     * milliseconds. */
    uv_tcp_nodelay(tcp, 1);
    uv_tcp_keepalive(tcp, 1, PEER_SOCKET_KEEPALIVE_IDLE_S);
    /* Without this timeout, a node would keep sending to an unreachable peer for many minutes. */
    setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout_ms, sizeof timeout_ms);
    setsockopt(fd, SOL_SOCKET, SO_PRIORITY, &(int){TC_PRIO_INTERACTIVE}, sizeof(int));
}

size_t peer_socket_segment_bytes(const struct peer_socket *socket)
{
    uv_os_fd_t fd = -1;
    int bytes = 0;
    if (uv_fileno((const uv_handle_t *)&socket->tcp, &fd) != 0) {
        return 0;
    }
    if (getsockopt(fd, IPPROTO_TCP, TCP_MAXSEG, &bytes, &(socklen_t){sizeof bytes}) != 0) {
        return 0;
    }
    return (size_t)bytes;
}
