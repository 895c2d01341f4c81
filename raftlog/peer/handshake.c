#include "raftlog/peer/handshake.h"

#include <openssl/crypto.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>

#include "raftlog/bytes.h"
#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"

enum { READ_BYTES = 4096, LENGTH_LEN = 4, DETAIL_BYTES = 160 };

/* What is awaited from the other side. */
enum stage { STAGE_OPENING, STAGE_PREAUTH, STAGE_TLS, STAGE_MESSAGE };

struct handshake {
    uv_timer_t timer;
    struct peer_socket *socket;
    enum hello_role role;
    uint64_t peer_id; /* the node that a dialer expects, ... */
    const char *host; /* ... and its host */
    const struct handshake_self *self;
    handshake_cb done;
    void *ctx;
    struct hello_opening ours;
    struct hello_opening theirs;
    struct hello_transcript transcript;
    struct buf secret; /* a copy; empty until it is known which one counts */
    enum stage stage;
    bool is_over;
    struct buf in; /* in STAGE_MESSAGE it is decrypted */
    char bytes[READ_BYTES];
};

static void free_handshake(uv_handle_t *timer)
{
    struct handshake *handshake = timer->data;
    buf_close(&handshake->in);
    buf_close(&handshake->secret);
    buf_close(&handshake->transcript.binding);
    buf_close(&handshake->transcript.message);
    free(handshake);
}

static void finish(struct handshake *handshake, struct handshake_result *result)
{
    if (handshake->is_over) {
        return;
    }
    handshake->is_over = true;
    uv_read_stop(peer_socket_stream(handshake->socket));
    bool ok = result->status == HELLO_OK && result->error == 0;
    if (ok && !security_params_are_current(&handshake->socket->params, handshake->self->security)) {
        result->error = UV_ECONNABORTED; /* a reload has come in between */
        ok = false;
    }
    if (ok) {
        result->socket = handshake->socket;
    } else {
        peer_socket_close(handshake->socket);
    }
    handshake->socket = NULL;
    if (handshake->done != NULL) {
        handshake->done(handshake->ctx, result);
    }
    uv_close((uv_handle_t *)&handshake->timer, free_handshake);
}

static void fail(struct handshake *handshake, enum hello_status status)
{
    finish(handshake, &(struct handshake_result){.status = status});
}

static void fail_io(struct handshake *handshake, int error)
{
    /* The peer's timeout may expire before ours, and shows here as the end of the connection. */
    bool is_closed = error == UV_EOF || error == UV_ECONNRESET;
    bool has_responded = handshake->stage != STAGE_OPENING;
    bool is_stalled = error == UV_ETIMEDOUT || (is_closed && has_responded);
    finish(handshake, &(struct handshake_result){.error = error, .is_stalled = is_stalled});
}

static void fail_tls(struct handshake *handshake)
{
    const struct peer_socket *socket = handshake->socket;
    char detail[DETAIL_BYTES];
    snprintf(detail, sizeof detail, "%s", socket->tls->failure(socket->session));
    finish(handshake, &(struct handshake_result){.status = HELLO_BAD_TLS, .detail = detail});
}

bool handshake_is_preauthenticated(const struct handshake *handshake)
{
    return handshake->secret.len > 0;
}

void handshake_cancel(struct handshake *handshake)
{
    handshake->done = NULL;
    fail_io(handshake, UV_ECANCELED);
}

static void on_timeout(uv_timer_t *timer)
{
    fail_io(timer->data, UV_ETIMEDOUT);
}

/* ---- Sending. If it fails, so does reading, and that ends the handshake. ---- */

static void send_plain(struct handshake *handshake, struct span plain)
{
    struct buf bytes = BUF_EMPTY;
    buf_append(&bytes, plain.data, plain.len);
    peer_socket_write(peer_socket_stream(handshake->socket), bytes, NULL, NULL);
}

static void send_opening(struct handshake *handshake)
{
    uint8_t *mine = handshake->role == HELLO_DIALER ? handshake->transcript.dialer
                                                    : handshake->transcript.acceptor;
    hello_encode_opening(&handshake->ours, mine);
    send_plain(handshake, span_of(mine, HELLO_OPENING_LEN));
}

static void send_message(struct handshake *handshake, uint64_t peer_id, enum hello_status status)
{
    struct hello hello = {.node_id = 0};
    if (status == HELLO_OK) {
        handshake->self->describe(handshake->self->ctx, peer_id, &hello);
        hello.peer_id = peer_id;
    }
    struct buf bytes = BUF_EMPTY;
    hello_encode(handshake->role, buf_span(&handshake->secret), &handshake->transcript, status,
                 &hello, &bytes);
    if (handshake->role == HELLO_DIALER) {
        /* The acceptor's proof will cover this message. */
        buf_append(&handshake->transcript.message, bytes.data + LENGTH_LEN, bytes.len - LENGTH_LEN);
    }
    struct buf encrypted = peer_socket_encrypt(handshake->socket, bytes);
    peer_socket_write(peer_socket_stream(handshake->socket), encrypted, NULL, NULL);
}

/* ---- The messages ---- */

static void choose_secret(struct handshake *handshake, struct span secret)
{
    buf_append(&handshake->secret, secret.data, secret.len);
    security_params_set_secret(&handshake->socket->params, secret);
}

/* Whether the peer's certificate names the host of the node that it claims to be. */
static bool is_named(const struct handshake *handshake, const struct hello *hello)
{
    const struct peer_socket *socket = handshake->socket;
    struct span host = handshake->self->host_of(handshake->self->ctx, hello);
    return socket->tls->names(socket->session, config_epoch_address_of(host, 0).host);
}

/* Validates the peer's hello. */
static enum hello_status validate(const struct handshake *handshake, const struct hello *hello)
{
    if (hello->has_other_cut) {
        return HELLO_BAD_VERSION;
    }
    enum hello_status status = handshake->self->validate(handshake->self->ctx, hello);
    if (status != HELLO_OK) {
        return status;
    }
    if (handshake->role == HELLO_DIALER) {
        return hello->node_id == handshake->peer_id ? HELLO_OK : HELLO_WRONG_NODE;
    }
    /* TLS could not check the dialer's name, since only its hello says which node it claims to
     * be. */
    bool has_certificate = handshake->socket->params.protection == RAFTLOG_BY_CERTIFICATES;
    if (has_certificate && !is_named(handshake, hello)) {
        return HELLO_WRONG_NAME;
    }
    return HELLO_OK;
}

/* Without a preauth token, every secret must be tried on the dialer's message. */
static enum hello_status decode(struct handshake *handshake,
                                struct span message,
                                struct hello *hello,
                                enum hello_status *peer_result)
{
    enum hello_role sender = handshake->role == HELLO_DIALER ? HELLO_ACCEPTOR : HELLO_DIALER;
    const struct hello_transcript *transcript = &handshake->transcript;
    if (handshake->secret.len > 0) {
        return hello_decode(sender, buf_span(&handshake->secret), transcript, message, hello,
                            peer_result);
    }
    const struct raftlog_security *security = handshake->self->security;
    for (size_t i = 0; i < security->secrets_count; i++) {
        enum hello_status status =
            hello_decode(sender, security->secrets[i], transcript, message, hello, peer_result);
        if (status != HELLO_BAD_PROOF) {
            choose_secret(handshake, security->secrets[i]);
            return status;
        }
    }
    return HELLO_BAD_PROOF;
}

static void take_message(struct handshake *handshake, size_t len)
{
    struct span message = span_of(handshake->in.data + LENGTH_LEN, len);
    struct handshake_result result = {.purpose = handshake->theirs.purpose};
    enum hello_status peer_result = HELLO_OK;
    result.status = decode(handshake, message, &result.peer, &peer_result);
    if (result.status == HELLO_OK && peer_result != HELLO_OK) {
        result.status = peer_result;
        result.is_theirs = true;
    } else if (result.status == HELLO_OK) {
        result.status = validate(handshake, &result.peer);
        /* The dialer has proved that it knows the secret, so it may learn why it is rejected. */
        if (handshake->role == HELLO_ACCEPTOR) {
            buf_append(&handshake->transcript.message, message.data, message.len);
            send_message(handshake, result.peer.node_id, result.status);
        }
    }
    size_t end = LENGTH_LEN + len;
    result.leftover = span_of(handshake->in.data + end, handshake->in.len - end);
    finish(handshake, &result);
}

static void receive_message(struct handshake *handshake, struct span bytes)
{
    if (!peer_socket_decrypt(handshake->socket, &bytes)) {
        fail_tls(handshake);
        return;
    }
    buf_append(&handshake->in, bytes.data, bytes.len);
    if (handshake->in.len < LENGTH_LEN) {
        return;
    }
    size_t len = bytes_be32(handshake->in.data);
    if (len > HELLO_MESSAGE_MAX) {
        fail(handshake, HELLO_MALFORMED);
    } else if (handshake->in.len - LENGTH_LEN >= len) {
        take_message(handshake, len);
    }
}

static void begin_messages(struct handshake *handshake)
{
    handshake->stage = STAGE_MESSAGE;
    if (handshake->role == HELLO_DIALER) {
        send_message(handshake, handshake->peer_id, HELLO_OK);
    }
    /* The peer's message may have arrived already, together with the previous stage's bytes. */
    receive_message(handshake, span_of(handshake->bytes, 0));
}

/* ---- TLS ---- */

static int start_reading(struct handshake *handshake);

static void on_stepped(void *ctx, enum raftlog_tls_step step, struct span wire)
{
    struct handshake *handshake = ctx;
    const struct peer_socket *socket = handshake->socket;
    if (wire.len > 0) {
        send_plain(handshake, wire);
    }
    int rv = start_reading(handshake);
    if (step == RAFTLOG_TLS_FAILED) {
        fail_tls(handshake);
    } else if (rv != 0) {
        fail_io(handshake, rv);
    } else if (step == RAFTLOG_TLS_DONE) {
        uint8_t binding[RAFTLOG_KEY_LEN];
        socket->tls->bind(socket->session, binding);
        buf_append(&handshake->transcript.binding, binding, sizeof binding);
        begin_messages(handshake);
    }
}

/* Runs one step of the TLS handshake. It is asynchronous, so reading pauses until on_stepped(). */
static void shake(struct handshake *handshake, struct span wire)
{
    uv_read_stop(peer_socket_stream(handshake->socket));
    handshake->socket->tls->shake(handshake->socket->session, wire, on_stepped, handshake);
}

static void begin_tls(struct handshake *handshake)
{
    struct peer_socket *socket = handshake->socket;
    if (!security_params_are_current(&socket->params, handshake->self->security)) {
        fail_io(handshake, UV_ECONNABORTED); /* a reload may have taken the certificate away */
        return;
    }
    uint8_t key[RAFTLOG_KEY_LEN];
    hello_derive(HELLO_TLS_KEY, buf_span(&handshake->secret), &handshake->transcript, key);
    socket->tls = handshake->self->security->tls;
    socket->session =
        socket->tls->open(socket->tls->ctx, handshake->host,
                          socket->params.protection == RAFTLOG_BY_SECRET ? key : NULL);
    handshake->stage = STAGE_TLS;
    uint64_t timeout_ms = max(handshake->self->timeout_ms, HANDSHAKE_TLS_TIMEOUT_MS_MIN);
    uv_timer_start(&handshake->timer, on_timeout, timeout_ms, 0);
    shake(handshake, buf_span(&handshake->in));
    handshake->in.len = 0;
}

/* ---- Openings and pre-authentication ---- */

static void drop_front(struct buf *in, size_t len)
{
    in->len -= len;
    memmove(in->data, in->data + len, in->len);
}

static void take_preauth(struct handshake *handshake)
{
    const struct raftlog_security *security = handshake->self->security;
    for (size_t i = 0; i < security->secrets_count; i++) {
        uint8_t preauth[RAFTLOG_KEY_LEN];
        hello_derive(HELLO_PREAUTH, security->secrets[i], &handshake->transcript, preauth);
        if (CRYPTO_memcmp(preauth, handshake->in.data, sizeof preauth) == 0) {
            drop_front(&handshake->in, sizeof preauth);
            choose_secret(handshake, security->secrets[i]);
            begin_tls(handshake);
            return;
        }
    }
    fail(handshake, HELLO_BAD_PROOF);
}

static enum hello_status take_opening(struct handshake *handshake)
{
    bool is_dialer = handshake->role == HELLO_DIALER;
    uint8_t *at = is_dialer ? handshake->transcript.acceptor : handshake->transcript.dialer;
    memcpy(at, handshake->in.data, HELLO_OPENING_LEN);
    drop_front(&handshake->in, HELLO_OPENING_LEN);
    enum hello_status status = hello_decode_opening(at, &handshake->theirs);
    if (status != HELLO_OK) {
        return status;
    }
    if (!is_dialer) {
        handshake->ours.purpose = handshake->theirs.purpose;
        send_opening(handshake);
    } else if (handshake->theirs.purpose != handshake->ours.purpose) {
        return HELLO_MALFORMED;
    }
    struct security_params *params = &handshake->socket->params;
    params->theirs = handshake->theirs.offer;
    return security_params_negotiate(handshake->ours.offer, params->theirs, &params->protection);
}

/* Both openings are known: continues with the stage that they have negotiated. */
static void follow_opening(struct handshake *handshake)
{
    bool is_dialer = handshake->role == HELLO_DIALER;
    /* A node dials with its first secret and accepts any, so secrets can be rotated node by
     * node. */
    if (is_dialer) {
        choose_secret(handshake, handshake->self->security->secrets[0]);
    }
    if (handshake->socket->params.protection == RAFTLOG_PLAIN) {
        begin_messages(handshake);
    } else if (is_dialer) {
        uint8_t preauth[RAFTLOG_KEY_LEN];
        hello_derive(HELLO_PREAUTH, buf_span(&handshake->secret), &handshake->transcript, preauth);
        send_plain(handshake, span_of(preauth, sizeof preauth));
        begin_tls(handshake);
    } else {
        handshake->stage = STAGE_PREAUTH;
    }
}

static void receive_opening(struct handshake *handshake, struct span bytes)
{
    buf_append(&handshake->in, bytes.data, bytes.len);
    if (handshake->stage == STAGE_OPENING && handshake->in.len >= HELLO_OPENING_LEN) {
        enum hello_status status = take_opening(handshake);
        if (status != HELLO_OK) {
            fail(handshake, status);
            return;
        }
        follow_opening(handshake);
    }
    if (handshake->stage == STAGE_PREAUTH && handshake->in.len >= RAFTLOG_KEY_LEN) {
        take_preauth(handshake);
    }
}

/* ---- The connection ---- */

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    (void)suggested;
    struct handshake *handshake = handle->data;
    *buf = uv_buf_init(handshake->bytes, sizeof handshake->bytes);
}

static void on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
    struct handshake *handshake = stream->data;
    if (n < 0) {
        fail_io(handshake, (int)n);
    } else if (handshake->stage == STAGE_MESSAGE) {
        receive_message(handshake, span_of(buf->base, (size_t)n));
    } else if (handshake->stage == STAGE_TLS) {
        shake(handshake, span_of(buf->base, (size_t)n));
    } else {
        receive_opening(handshake, span_of(buf->base, (size_t)n));
    }
}

static int start_reading(struct handshake *handshake)
{
    return uv_read_start(peer_socket_stream(handshake->socket), on_alloc, on_read);
}

static struct handshake *start(struct peer_socket *socket,
                               enum hello_role role,
                               const struct handshake_self *self,
                               handshake_cb done,
                               void *ctx)
{
    struct handshake *handshake = memory_new(sizeof *handshake);
    *handshake = (struct handshake){.socket = socket,
                                    .role = role,
                                    .self = self,
                                    .done = done,
                                    .ctx = ctx,
                                    .ours = {.version = HELLO_VERSION}};
    ensure(getrandom(handshake->ours.nonce, HELLO_NONCE_LEN, 0) == HELLO_NONCE_LEN);
    handshake->ours.offer = security_params_offer(self->security);
    ensure(uv_timer_init(socket->tcp.loop, &handshake->timer) == 0);
    handshake->timer.data = handshake;
    socket->tcp.data = handshake;
    socket->params.role = role;
    uint64_t timeout_ms = max(self->timeout_ms, HANDSHAKE_TIMEOUT_MS_MIN);
    if (start_reading(handshake) != 0) {
        timeout_ms = 0; /* fail in the next iteration, since [done] must not be called from here */
    }
    uv_timer_start(&handshake->timer, on_timeout, timeout_ms, 0);
    return handshake;
}

struct handshake *handshake_dial(struct peer_socket *socket,
                                 enum hello_purpose purpose,
                                 uint64_t peer_id,
                                 const char *host,
                                 const struct handshake_self *self,
                                 handshake_cb done,
                                 void *ctx)
{
    struct handshake *handshake = start(socket, HELLO_DIALER, self, done, ctx);
    handshake->ours.purpose = purpose;
    handshake->peer_id = peer_id;
    handshake->host = host;
    send_opening(handshake);
    return handshake;
}

struct handshake *handshake_accept(struct peer_socket *socket,
                                   const struct handshake_self *self,
                                   handshake_cb done,
                                   void *ctx)
{
    return start(socket, HELLO_ACCEPTOR, self, done, ctx);
}
