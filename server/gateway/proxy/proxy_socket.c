#include "server/gateway/proxy/proxy_socket.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "server/net/tls/tls_record.h"

static bool would_block(void)
{
    return errno == EAGAIN || errno == EINTR;
}

/* Setting TCP_NODELAY also flushes a corked packet; see tcp(7). */
static void send_at_once(const struct proxy_socket *sock)
{
    setsockopt(sock->fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
}

/* ---- Events ---- */

static void on_poll(uv_poll_t *poll, int status, int events)
{
    struct proxy_socket *sock = poll->data;
    if (status < 0) { /* libuv stopped polling; the next read or write gets the error */
        events = UV_READABLE | UV_WRITABLE | UV_DISCONNECT;
        sock->watched = 0;
    }
    sock->is_readable = (events & UV_READABLE) != 0;
    sock->is_writable = (events & UV_WRITABLE) != 0;
    if ((events & UV_DISCONNECT) != 0) {
        sock->has_hung_up = true;
    }
    sock->on_event(sock->ctx);
}

static bool can_take_input(const struct proxy_socket *sock)
{
    if (sock->has_ended) {
        return false;
    }
    return sock->tls == NULL || !tls_session_is_full(sock->tls);
}

void proxy_socket_watch(struct proxy_socket *sock, bool reads, bool writes)
{
    int events = 0;
    if (reads && can_take_input(sock)) {
        events |= UV_READABLE;
    }
    if (writes || proxy_socket_has_backlog(sock)) {
        events |= UV_WRITABLE;
    }
    /* A hang-up that is known would be reported again in every loop iteration. */
    if (!sock->has_hung_up) {
        events |= UV_DISCONNECT;
    }

    if (sock->fd >= 0 && events != sock->watched) {
        sock->watched = events;
        ensure(uv_poll_start(&sock->poll, events, on_poll) == 0);
    }
}

void proxy_socket_open(struct proxy_socket *sock, int fd)
{
    *sock = (struct proxy_socket){.context = sock->context,
                                  .on_event = sock->on_event,
                                  .closed = sock->closed,
                                  .ctx = sock->ctx,
                                  .fd = fd,
                                  .read_size = PROXY_READ_BYTES_MIN};
    send_at_once(sock);
    ensure(uv_poll_init(&sock->context->loop, &sock->poll, fd) == 0);
    sock->poll.data = sock;
}

static void on_closed(uv_handle_t *poll)
{
    struct proxy_socket *sock = poll->data;
    sock->closed(sock->ctx);
}

void proxy_socket_close(struct proxy_socket *sock)
{
    if (sock->tls != NULL) {
        tls_session_shut(sock->tls);
        proxy_socket_flush(sock);
        tls_session_free(sock->tls);
        sock->tls = NULL;
    }
    if (sock->pipe.held > 0) {
        pipe_pool_release(&sock->context->pipes, &sock->pipe);
    }
    buf_close(&sock->in);
    buf_close(&sock->out);
    uv_close((uv_handle_t *)&sock->poll, on_closed);
    /* With unread bytes, the kernel would reset the connection and drop what it has not sent. */
    recv(sock->fd, sock->context->cipher, sizeof sock->context->cipher, MSG_TRUNC);
    close(sock->fd);
    sock->fd = -1;
}

void proxy_socket_reset_at_close(int fd)
{
    setsockopt(fd, SOL_SOCKET, SO_LINGER, &(struct linger){.l_onoff = 1}, sizeof(struct linger));
}

void proxy_socket_reset(struct proxy_socket *sock)
{
    if (sock->tls != NULL) {
        tls_session_free(sock->tls);
        sock->tls = NULL;
    }
    proxy_socket_reset_at_close(sock->fd);
    proxy_socket_close(sock);
}

/* ---- Input ---- */

/* Here and in proxy_socket_write(), reserving space for all TLS records avoids reallocation. */
static void decrypt(struct proxy_socket *sock, size_t len)
{
    if (len > TLS_RECORD_PLAIN_BYTES) {
        buf_reserve(&sock->in, len + 2 * TLS_RECORD_PLAIN_BYTES);
    }
    tls_session_read(sock->tls, span_of(sock->context->cipher, len), &sock->in);
    if (tls_session_state(sock->tls) > TLS_OPEN) {
        sock->has_ended = true;
        sock->has_hung_up = true;
    }
}

static void on_stepped(void *ctx)
{
    struct proxy_socket *sock = ctx;
    decrypt(sock, 0);
    sock->on_event(sock->ctx);
}

void proxy_socket_start_tls(struct proxy_socket *sock, SSL *ssl, bool is_crowded)
{
    sock->tls = tls_session_new(ssl, &sock->context->handshakes, on_stepped, sock);
    if (is_crowded) {
        tls_session_set_low_priority(sock->tls);
    }
    decrypt(sock, 0);
}

/* Handles the result of recv() or splice(), and returns the bytes read. */
static size_t after_read(struct proxy_socket *sock, ssize_t got)
{
    sock->is_readable = false;
    bool has_failed = got < 0 && !would_block();
    if (got == 0 || has_failed) {
        sock->has_ended = true;
        sock->has_hung_up = true;
    }
    return got < 0 ? 0 : (size_t)got;
}

size_t proxy_socket_receive(struct proxy_socket *sock)
{
    if (!sock->is_readable || sock->has_ended) {
        return 0;
    }
    if (sock->context->is_short_of_memory || proxy_socket_is_handshaking(sock)) {
        sock->read_size = PROXY_READ_BYTES_MIN;
    }

    /* Ciphertext is decrypted at once, so all sockets of the thread share one buffer for it. */
    uint8_t *to = sock->context->cipher;
    if (sock->tls == NULL) {
        to = buf_reserve(&sock->in, sock->read_size);
    }
    ssize_t result = recv(sock->fd, to, sock->read_size, 0);
    size_t got = after_read(sock, result);
    if (sock->tls == NULL) {
        sock->in.len += got;
    } else if (got > 0) {
        decrypt(sock, got);
    }
    if (got == sock->read_size && sock->read_size < PROXY_READ_BYTES_MAX) {
        sock->read_size =
            sock->read_size < PROXY_READ_BYTES_MIN ? PROXY_READ_BYTES_MIN : 2 * sock->read_size;
    }
    return got;
}

/* Shrinks the buffer to the remainder, so that an idle connection holds no memory. */
void proxy_socket_consume(struct proxy_socket *sock, size_t len)
{
    /* A frame that is being buffered is not copied after each read. */
    bool is_well_filled = sock->in.len > 0 && sock->in.len >= sock->in.cap / 4;
    if (len == 0 && is_well_filled) {
        return;
    }
    struct buf left = BUF_EMPTY;
    if (len < sock->in.len) {
        buf_append(&left, sock->in.data + len, sock->in.len - len);
    }
    buf_close(&sock->in);
    sock->in = left;
}

static bool can_splice(const struct proxy_socket *from, const struct proxy_socket *to)
{
    if (from->tls != NULL || to->tls != NULL) {
        return false;
    }
    /* Spliced bytes would overtake those that have been read already. */
    if (from->in.len > 0) {
        return false;
    }
    return from->is_readable && !to->has_write_failed;
}

bool proxy_socket_splice(struct proxy_socket *from, struct proxy_socket *to, size_t *len)
{
    /* The read after a splice is small, so keep splicing even a short remainder. */
    bool has_spliced = from->read_size == PROXY_READ_BYTES_HEAD;
    size_t min_len = has_spliced ? PROXY_READ_BYTES_HEAD : PROXY_SPLICE_BYTES_MIN;
    if (*len < min_len || !can_splice(from, to)) {
        return false;
    }
    if (!pipe_pool_acquire(&to->context->pipes, &to->pipe)) {
        return false;
    }
    size_t limit = min(*len, to->pipe.size);
    ssize_t result = splice(from->fd, NULL, to->pipe.write_end, NULL, limit, SPLICE_F_NONBLOCK);
    to->pipe.held = after_read(from, result);
    *len = to->pipe.held;
    if (*len == 0) {
        pipe_pool_release(&to->context->pipes, &to->pipe);
    }
    from->read_size = PROXY_READ_BYTES_HEAD;
    return true;
}

static int unread_bytes(const struct proxy_socket *sock)
{
    int unread = 0;
    ioctl(sock->fd, FIONREAD, &unread);
    return unread;
}

bool proxy_socket_has_more(struct proxy_socket *sock)
{
    sock->is_readable = sock->tls == NULL && unread_bytes(sock) > 0;
    return sock->is_readable;
}

void proxy_socket_expect(struct proxy_socket *sock, size_t len, bool is_alone)
{
    size_t coalesce_bytes = is_alone ? len / PROXY_COALESCE_PARTS : len;
    sock->coalesce_bytes = min(coalesce_bytes, PROXY_COALESCE_BYTES_MAX);
}

/* Must not exceed the bytes still to arrive. TLS may have buffered part of a record. */
static int bytes_to_coalesce(const struct proxy_socket *sock, size_t left)
{
    size_t here = sock->in.len + (sock->tls == NULL ? 0 : TLS_READ_BYTES);
    size_t coming = left > here ? left - here : 0;
    size_t len = min(coming, sock->coalesce_bytes);
    if (len < PROXY_COALESCE_BYTES_MIN) {
        return 0;
    }
    return unread_bytes(sock) < PROXY_COALESCE_BYTES_MIN ? (int)len : 0; /* drain first */
}

void proxy_socket_coalesce(struct proxy_socket *sock, size_t left)
{
    int len = bytes_to_coalesce(sock, left);
    if (len != sock->low_water) {
        sock->low_water = len;
        setsockopt(sock->fd, SOL_SOCKET, SO_RCVLOWAT, &len, sizeof len);
    }
}

/* ---- Output ---- */

/* Returns how many of [len] bytes were sent or can be discarded. */
static size_t after_write(struct proxy_socket *sock, ssize_t sent, size_t len)
{
    if (sent < 0 && !would_block()) {
        sock->has_write_failed = true;
    }
    if (sock->has_write_failed) {
        return len;
    }
    return sent < 0 ? 0 : (size_t)sent;
}

static size_t send_bytes(struct proxy_socket *sock, const uint8_t *bytes, size_t len, bool has_more)
{
    int flags = MSG_NOSIGNAL | (has_more ? MSG_MORE : 0);
    ssize_t result = send(sock->fd, bytes, len, flags);
    return after_write(sock, result, len);
}

void proxy_socket_write(struct proxy_socket *sock, struct span plain)
{
    if (sock->tls != NULL) {
        if (plain.len > TLS_RECORD_PLAIN_BYTES) {
            buf_reserve(&sock->out, plain.len + TLS_RECORD_PLAIN_BYTES);
        }
        tls_session_write(sock->tls, plain, &sock->out);
        return;
    }

    /* A large write goes straight to the socket, which saves a copy. Small ones are collected. */
    size_t sent = 0;
    if (plain.len >= PROXY_SPLICE_BYTES_MIN && !proxy_socket_has_backlog(sock)) {
        sent = send_bytes(sock, plain.data, plain.len, /* has_more */ false);
    }
    if (sent < plain.len) {
        buf_append(&sock->out, plain.data + sent, plain.len - sent);
    }
}

static size_t flush_pipe(struct proxy_socket *sock, bool has_more)
{
    struct pipe *pipe = &sock->pipe;
    unsigned flags = SPLICE_F_NONBLOCK | (has_more ? SPLICE_F_MORE : 0);
    ssize_t result = splice(pipe->read_end, NULL, sock->fd, NULL, pipe->held, flags);
    size_t sent = after_write(sock, result, 0);
    pipe->held -= sent;
    if (pipe->held == 0 || sock->has_write_failed) {
        pipe_pool_release(&sock->context->pipes, pipe);
    }
    return sent;
}

static size_t send_waiting(struct proxy_socket *sock, bool has_more)
{
    if (sock->tls != NULL) {
        tls_session_write(sock->tls, SPAN_EMPTY, &sock->out);
    }
    /* The pipe has the older bytes, so the buffer waits until it is empty. */
    size_t piped = 0;
    if (sock->pipe.held > 0) {
        piped = flush_pipe(sock, has_more);
    }
    if (sock->pipe.held > 0 || sock->out.len == 0) {
        return piped;
    }
    size_t sent =
        send_bytes(sock, sock->out.data + sock->sent, sock->out.len - sock->sent, has_more);
    sock->sent += sent;
    if (sock->sent == sock->out.len) {
        buf_close(&sock->out);
        sock->sent = 0;
    }
    return piped + sent;
}

size_t proxy_socket_send(struct proxy_socket *sock, bool has_more)
{
    size_t sent = send_waiting(sock, has_more);
    /* Any bytes sent without [has_more] have flushed the corked packet already. */
    bool must_uncork = sock->is_corked && !has_more;
    if (must_uncork && sent == 0) {
        send_at_once(sock);
    }
    sock->is_corked = has_more;
    return sent;
}

size_t proxy_socket_flush(struct proxy_socket *sock)
{
    return proxy_socket_send(sock, false);
}

void proxy_socket_shutdown(struct proxy_socket *sock)
{
    if (sock->is_shut) {
        return;
    }
    if (sock->tls != NULL) {
        tls_session_shut(sock->tls);
        proxy_socket_flush(sock);
    }
    shutdown(sock->fd, SHUT_WR);
    sock->is_shut = true;
}

/* ---- Accessors ---- */

bool proxy_socket_has_backlog(const struct proxy_socket *sock)
{
    return sock->pipe.held > 0 || sock->out.len > 0;
}

bool proxy_socket_is_handshaking(const struct proxy_socket *sock)
{
    return sock->tls != NULL && tls_session_state(sock->tls) == TLS_HANDSHAKING;
}

const char *proxy_socket_failure(const struct proxy_socket *sock)
{
    if (sock->tls == NULL || tls_session_state(sock->tls) < TLS_FAILED) {
        return NULL;
    }
    return tls_session_failure(sock->tls);
}

size_t proxy_socket_memory(const struct proxy_socket *sock)
{
    size_t bytes = sock->in.cap + sock->out.cap;
    if (sock->tls != NULL) {
        bytes += tls_session_buffered(sock->tls);
    }
    return bytes;
}
