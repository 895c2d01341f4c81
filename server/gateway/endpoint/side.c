#include "server/gateway/endpoint/side.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "rpc/ensure.h"
#include "server/tls/tls_record.h"

static bool must_wait(void)
{
    return errno == EAGAIN || errno == EINTR;
}

/* This also sends a packet that the kernel has kept for more bytes (tcp(7)). */
static void send_at_once(const struct side *side)
{
    setsockopt(side->fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
}

/* ---- Events ---- */

static void on_poll(uv_poll_t *poll, int status, int events)
{
    struct side *side = poll->data;
    if (status < 0) { /* libuv has stopped the poll. A read or a write will meet the error. */
        events = UV_READABLE | UV_WRITABLE | UV_DISCONNECT;
        side->watched = 0;
    }
    side->is_readable = (events & UV_READABLE) != 0;
    side->is_writable = (events & UV_WRITABLE) != 0;
    side->has_hung_up |= (events & UV_DISCONNECT) != 0;
    side->stirred(side->ctx);
}

void side_watch(struct side *side, bool reads, bool writes)
{
    reads = reads && !side->has_ended && (side->tls == NULL || !tls_session_is_full(side->tls));
    int events = (reads ? UV_READABLE : 0) | (writes || side_is_behind(side) ? UV_WRITABLE : 0) |
                 (side->has_hung_up ? 0 : UV_DISCONNECT);
    if (side->fd >= 0 && events != side->watched) {
        side->watched = events;
        ensure(uv_poll_start(&side->poll, events, on_poll) == 0);
    }
}

void side_open(struct side *side, int fd)
{
    *side = (struct side){.sides = side->sides,
                          .stirred = side->stirred,
                          .closed = side->closed,
                          .ctx = side->ctx,
                          .fd = fd,
                          .room = RELAY_READ_BYTES_MIN};
    send_at_once(side);
    ensure(uv_poll_init(&side->sides->loop, &side->poll, fd) == 0);
    side->poll.data = side;
}

static void on_closed(uv_handle_t *poll)
{
    struct side *side = poll->data;
    side->closed(side->ctx);
}

void side_close(struct side *side)
{
    if (side->tls != NULL) {
        tls_session_shut(side->tls);
        side_flush(side);
        tls_session_free(side->tls);
        side->tls = NULL;
    }
    if (side->pipe.held > 0) {
        pipes_give(&side->sides->pipes, &side->pipe);
    }
    buf_close(&side->in);
    buf_close(&side->out);
    uv_close((uv_handle_t *)&side->poll, on_closed);
    /* With unread bytes, the kernel would reset the connection and drop what it has not sent. */
    recv(side->fd, side->sides->cipher, sizeof side->sides->cipher, MSG_TRUNC);
    close(side->fd);
    side->fd = -1;
}

void side_reset_at_close(int fd)
{
    setsockopt(fd, SOL_SOCKET, SO_LINGER, &(struct linger){.l_onoff = 1}, sizeof(struct linger));
}

void side_reset(struct side *side)
{
    if (side->tls != NULL) {
        tls_session_free(side->tls);
        side->tls = NULL;
    }
    side_reset_at_close(side->fd);
    side_close(side);
}

/* ---- In ---- */

/* Here and in side_put(), room for all records spares the copies of a buffer that grows. */
static void decrypt(struct side *side, size_t len)
{
    if (len > TLS_RECORD_PLAIN_BYTES) {
        buf_reserve(&side->in, len + 2 * TLS_RECORD_PLAIN_BYTES);
    }
    tls_session_read(side->tls, span_of(side->sides->cipher, len), &side->in);
    if (tls_session_state(side->tls) > TLS_OPEN) {
        side->has_ended = side->has_hung_up = true;
    }
}

static void on_stepped(void *ctx)
{
    struct side *side = ctx;
    decrypt(side, 0);
    side->stirred(side->ctx);
}

void side_secure(struct side *side, SSL *ssl, bool is_crowded)
{
    side->tls = tls_session_new(ssl, &side->sides->handshakes, on_stepped, side);
    if (is_crowded) {
        tls_session_set_crowded(side->tls);
    }
    decrypt(side, 0);
}

/* Returns the number of bytes that a read or a splice has got. */
static size_t note_read(struct side *side, ssize_t got)
{
    side->is_readable = false;
    if (got == 0 || (got < 0 && !must_wait())) {
        side->has_ended = side->has_hung_up = true;
    }
    return got < 0 ? 0 : (size_t)got;
}

size_t side_receive(struct side *side)
{
    if (!side->is_readable || side->has_ended) {
        return 0;
    }
    if (side->sides->is_short_of_memory || side_is_shaking(side)) {
        side->room = RELAY_READ_BYTES_MIN;
    }
    uint8_t *to = side->tls != NULL ? side->sides->cipher : buf_reserve(&side->in, side->room);
    size_t got = note_read(side, recv(side->fd, to, side->room, 0));
    if (side->tls == NULL) {
        side->in.len += got;
    } else if (got > 0) {
        decrypt(side, got);
    }
    if (got == side->room && side->room < RELAY_READ_BYTES_MAX) {
        side->room = side->room < RELAY_READ_BYTES_MIN ? RELAY_READ_BYTES_MIN : 2 * side->room;
    }
    return got;
}

/* What is left moves into a buffer of its size, so that an idle connection holds nothing. */
void side_consume(struct side *side, size_t len)
{
    if (len == 0 && side->in.len > 0 && side->in.len >= side->in.cap / 4) {
        return;
    }
    struct buf left = BUF_EMPTY;
    if (len < side->in.len) {
        buf_append(&left, side->in.data + len, side->in.len - len);
    }
    buf_close(&side->in);
    side->in = left;
}

bool side_splice(struct side *from, struct side *to, size_t *len)
{
    /* After a splice the next read would be small, so even a short rest is spliced. */
    bool has_spliced = from->room == RELAY_READ_BYTES_HEAD;
    size_t least = has_spliced ? RELAY_READ_BYTES_HEAD : RELAY_SPLICE_BYTES_MIN;
    if (*len < least || !from->is_readable || from->in.len > 0 ||
        from->tls != NULL || to->tls != NULL || to->is_deaf ||
        !pipes_take(&to->sides->pipes, &to->pipe)) {
        return false;
    }
    size_t most = *len < to->pipe.size ? *len : to->pipe.size;
    *len = to->pipe.held =
        note_read(from, splice(from->fd, NULL, to->pipe.write_end, NULL, most, SPLICE_F_NONBLOCK));
    if (*len == 0) {
        pipes_give(&to->sides->pipes, &to->pipe);
    }
    from->room = RELAY_READ_BYTES_HEAD;
    return true;
}

static int unread_bytes(const struct side *side)
{
    int unread = 0;
    ioctl(side->fd, FIONREAD, &unread);
    return unread;
}

bool side_has_more(struct side *side)
{
    side->is_readable = side->tls == NULL && unread_bytes(side) > 0;
    return side->is_readable;
}

void side_expect(struct side *side, size_t len, bool is_alone)
{
    size_t part = is_alone ? len / RELAY_GATHER_PARTS : len;
    side->part = part < RELAY_GATHER_BYTES_MAX ? part : RELAY_GATHER_BYTES_MAX;
}

/* Never more than must still come. TLS may hold the beginning of a record. */
static int bytes_to_gather(const struct side *side, size_t left)
{
    size_t here = side->in.len + (side->tls == NULL ? 0 : TLS_READ_BYTES);
    size_t coming = left > here ? left - here : 0;
    size_t len = coming < side->part ? coming : side->part;
    if (len < RELAY_GATHER_BYTES_MIN) {
        return 0;
    }
    return unread_bytes(side) < RELAY_GATHER_BYTES_MIN ? (int)len : 0; /* a part may take turns */
}

void side_gather(struct side *side, size_t left)
{
    int len = bytes_to_gather(side, left);
    if (len != side->low_water) {
        side->low_water = len;
        setsockopt(side->fd, SOL_SOCKET, SO_RCVLOWAT, &len, sizeof len);
    }
}

/* ---- Out ---- */

/* Returns how many of [len] bytes need not be sent again. */
static size_t note_write(struct side *side, ssize_t sent, size_t len)
{
    side->is_deaf |= sent < 0 && !must_wait();
    return side->is_deaf ? len : sent < 0 ? 0 : (size_t)sent;
}

static size_t send_bytes(struct side *side, const uint8_t *bytes, size_t len, bool has_more)
{
    int flags = MSG_NOSIGNAL | (has_more ? MSG_MORE : 0);
    return note_write(side, send(side->fd, bytes, len, flags), len);
}

void side_put(struct side *side, struct span plain)
{
    if (side->tls != NULL) {
        if (plain.len > TLS_RECORD_PLAIN_BYTES) {
            buf_reserve(&side->out, plain.len + TLS_RECORD_PLAIN_BYTES);
        }
        tls_session_write(side->tls, plain, &side->out);
        return;
    }
    bool goes_first = plain.len >= RELAY_SPLICE_BYTES_MIN && !side_is_behind(side);
    size_t sent = goes_first ? send_bytes(side, plain.data, plain.len, false) : 0;
    if (sent < plain.len) {
        buf_append(&side->out, plain.data + sent, plain.len - sent);
    }
}

static size_t flush_pipe(struct side *side, bool has_more)
{
    struct pipe *pipe = &side->pipe;
    unsigned flags = SPLICE_F_NONBLOCK | (has_more ? SPLICE_F_MORE : 0);
    ssize_t result = splice(pipe->read_end, NULL, side->fd, NULL, pipe->held, flags);
    size_t sent = note_write(side, result, 0);
    pipe->held -= sent;
    if (pipe->held == 0 || side->is_deaf) {
        pipes_give(&side->sides->pipes, pipe);
    }
    return sent;
}

static size_t send_waiting(struct side *side, bool has_more)
{
    if (side->tls != NULL) {
        tls_session_write(side->tls, SPAN_EMPTY, &side->out);
    }
    size_t piped = side->pipe.held > 0 ? flush_pipe(side, has_more) : 0;
    if (side->pipe.held > 0 || side->out.len == 0) {
        return piped;
    }
    size_t sent =
        send_bytes(side, side->out.data + side->sent, side->out.len - side->sent, has_more);
    side->sent += sent;
    if (side->sent == side->out.len) {
        buf_close(&side->out);
        side->sent = 0;
    }
    return piped + sent;
}

size_t side_send(struct side *side, bool has_more)
{
    size_t sent = send_waiting(side, has_more);
    if (side->is_corked && !has_more && sent == 0) {
        send_at_once(side);
    }
    side->is_corked = has_more;
    return sent;
}

size_t side_flush(struct side *side)
{
    return side_send(side, false);
}

void side_shut(struct side *side)
{
    if (side->is_shut) {
        return;
    }
    if (side->tls != NULL) {
        tls_session_shut(side->tls);
        side_flush(side);
    }
    shutdown(side->fd, SHUT_WR);
    side->is_shut = true;
}

/* ---- Questions ---- */

bool side_is_behind(const struct side *side)
{
    return side->pipe.held > 0 || side->out.len > 0;
}

bool side_is_shaking(const struct side *side)
{
    return side->tls != NULL && tls_session_state(side->tls) == TLS_SHAKING;
}

const char *side_failure(const struct side *side)
{
    bool has_failed = side->tls != NULL && tls_session_state(side->tls) >= TLS_FAILED;
    return has_failed ? tls_session_failure(side->tls) : NULL;
}

size_t side_held(const struct side *side)
{
    return side->in.cap + side->out.cap + (side->tls == NULL ? 0 : tls_session_held(side->tls));
}
