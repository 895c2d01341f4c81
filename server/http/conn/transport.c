#include "server/http/conn/transport.h"

#include <errno.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "server/http/conn/http_conn.h"
#include "server/http/limits.h"
#include "server/net/tls/tls_record.h"
#include "server/net/tls/tls_session.h"

void transport_open(struct http_conn *conn, int fd)
{
    conn->transport = (struct http_transport){.fd = fd, .may_read = true};
    struct epoll_event event = {.events = EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET,
                                .data.ptr = conn};
    ensure(epoll_ctl(conn->port->poll_set, EPOLL_CTL_ADD, fd, &event) == 0);
}

void transport_close(struct http_conn *conn)
{
    struct http_transport *transport = &conn->transport;
    if (transport->session != NULL) {
        tls_handshake_close(&transport->handshake, transport->session);
        buf_close(&transport->user);
    }
    /* To close the socket is not enough while another process looks at it through /proc. */
    epoll_ctl(conn->port->poll_set, EPOLL_CTL_DEL, transport->fd, NULL);
    close(transport->fd);
    buf_close(&transport->unsent);
}

/* ---- TLS ---- */

static void on_stepped(void *ctx)
{
    struct http_conn *conn = ctx;
    conn->transport.has_stepped = true;
    http_conn_schedule(conn);
}

static void on_established(void *ctx)
{
    struct http_transport *transport = &((struct http_conn *)ctx)->transport;
    struct span user = tls_session_user(transport->session);
    if (!span_is_null(user)) {
        buf_append(&transport->user, user.data, user.len);
    }
    transport->has_certificate =
        SSL_get0_peer_certificate(tls_session_ssl(transport->session)) != NULL;
}

/* Returns NULL if the port has no TLS. */
static struct tls_session *begin_tls(struct http_conn *conn)
{
    struct port *port = conn->port;
    const struct config_listener *config = port->options.listener;
    if (!config->has_tls) {
        tls_listeners_log_unexpected(config, &port->tls_mismatches, conn->source->host);
        return NULL;
    }

    struct tls_handshake *handshake = &conn->transport.handshake;
    *handshake = (struct tls_handshake){.listener = &port->env.tls->listener[config->index],
                                        .source = conn->source,
                                        .anonymous = conn->anonymous,
                                        .established = on_established,
                                        .ctx = conn};
    bool is_flood = conn->source->network->handshakes_count >= HTTP_FEW_CONNECTIONS;
    struct tls_session *session = tls_handshake_begin(handshake, is_flood, on_stepped);

    /* Health probes have no certificate, so the handshake only requests one. It is authn.c that
     * requires it. */
    SSL *ssl = tls_session_ssl(session);
    SSL_set_verify(ssl, SSL_get_verify_mode(ssl) & ~SSL_VERIFY_FAIL_IF_NO_PEER_CERT,
                   SSL_get_verify_callback(ssl));
    return session;
}

/* ---- In ---- */

/* Reads at most [max] bytes from the socket into [room]. */
static struct span receive(struct http_conn *conn, struct buf *room, size_t max)
{
    struct http_transport *transport = &conn->transport;
    room->len = 0;
    uint8_t *to = buf_reserve(room, max);
    ssize_t count = recv(transport->fd, to, max, 0);
    if (count <= 0) {
        transport->may_read = false;
        transport->is_at_end = count == 0 || errno != EAGAIN;
        return span_of(room->data, 0);
    }

    /* A short read has drained the socket, and epoll will report further bytes. It will not report
     * an EOF again that arrived together with these. */
    transport->may_read = (size_t)count == max || conn->has_hung_up;
    transport->is_at_end = false;
    return span_of(room->data, (size_t)count);
}

static bool may_receive(const struct http_transport *transport)
{
    if (!transport->may_read || transport->is_at_end) {
        return false;
    }
    /* TLS responds to some records itself, so a client that never reads must not go on sending. */
    if (transport->unsent.len > 0) {
        return false;
    }
    return transport->session == NULL || !tls_session_is_full(transport->session);
}

static struct span decrypt(struct http_conn *conn, struct span cipher)
{
    struct http_transport *transport = &conn->transport;
    transport->has_stepped = false;
    struct span plain = tls_handshake_read(&transport->handshake, transport->session, cipher,
                                           &conn->port->decrypted);
    /* Reading may have produced output, such as the next handshake message or an alert. */
    transport_write(conn, SPAN_EMPTY);
    return plain;
}

/* A Kafka request begins with its length, whose first byte is zero. Its client would take the first
 * bytes of any HTTP response for a length of 1.2 GB, and allocate that. */
static bool is_kafka(struct span first_bytes)
{
    return first_bytes.data[0] == 0;
}

static void reject_kafka(struct http_conn *conn)
{
    struct port *port = conn->port;
    log_limited(&port->kafka_clients, LOG_LEVEL_WARN,
                "kafka_unexpected listener=%s client=%s effect=closed reason=\"this port is for "
                "HTTP; Kafka clients go to port %d\"",
                port->options.name, conn->source->host, port->env.config->advertised[0].at.port);
    conn->transport.is_at_end = true;
}

static struct span read_plaintext(struct http_conn *conn, size_t max)
{
    struct http_transport *transport = &conn->transport;
    struct span bytes = SPAN_EMPTY;
    if (may_receive(transport)) {
        max = min(max, TLS_READ_BYTES);
        bytes = receive(conn, &conn->port->received, max);
    }

    /* The first bytes show whether the client speaks TLS. If the port does not, the connection
     * ends. */
    if (!transport->has_begun && tls_record_begins(bytes, TLS_RECORD_HANDSHAKE)) {
        transport->session = begin_tls(conn);
        transport->is_at_end = transport->session == NULL;
    }
    if (bytes.len > 0) {
        transport->has_begun = true;
    }

    bool has_input = bytes.len > 0 || transport->has_stepped;
    if (transport->session != NULL && has_input) {
        return decrypt(conn, bytes);
    }
    return transport->is_at_end ? SPAN_EMPTY : bytes;
}

struct span transport_read(struct http_conn *conn, size_t max)
{
    struct span bytes = read_plaintext(conn, max);
    if (bytes.len == 0 || conn->transport.has_plaintext) {
        return bytes;
    }
    if (is_kafka(bytes)) {
        reject_kafka(conn);
        return SPAN_EMPTY;
    }
    conn->transport.has_plaintext = true;
    return bytes;
}

bool transport_has_input(const struct http_transport *transport)
{
    return may_receive(transport) || transport->has_stepped;
}

bool transport_has_ended(const struct http_transport *transport)
{
    const struct tls_session *session = transport->session;
    if (session == NULL) {
        return transport->is_at_end;
    }
    if (tls_session_state(session) > TLS_OPEN) {
        return true; /* shut down by the client, or failed */
    }
    if (!transport->is_at_end) {
        return false;
    }
    /* The session may still hold a request that arrived with the end of the handshake. */
    return !transport->has_stepped && !tls_handshake_may_complete(session);
}

bool transport_has_hung_up(const struct http_transport *transport)
{
    return poll(&(struct pollfd){.fd = transport->fd, .events = POLLRDHUP}, 1, 0) > 0;
}

/* ---- Out ---- */

static void transmit(struct http_transport *transport, struct span bytes)
{
    /* Older bytes must leave first. Usually there are none, and nothing is copied. */
    struct buf before = transport->unsent;
    if (before.len > 0) {
        buf_append(&before, bytes.data, bytes.len);
        bytes = buf_span(&before);
    }

    ssize_t count = send(transport->fd, bytes.data, bytes.len, MSG_NOSIGNAL);
    size_t sent = count > 0 ? (size_t)count : 0;
    transport->is_shut = count < 0 && errno != EAGAIN;

    transport->unsent = BUF_EMPTY;
    if (sent < bytes.len && !transport->is_shut) {
        buf_append(&transport->unsent, bytes.data + sent, bytes.len - sent);
    }
    buf_close(&before);
}

void transport_write(struct http_conn *conn, struct span bytes)
{
    struct http_transport *transport = &conn->transport;
    struct buf *cipher = &conn->port->encrypted;
    if (transport->is_shut) {
        return;
    }
    if (transport->session != NULL) {
        cipher->len = 0;
        tls_session_write(transport->session, bytes, cipher);
        bytes = cipher->len > 0 ? buf_span(cipher) : SPAN_EMPTY;
    }
    if (transport->unsent.len + bytes.len > 0) {
        transmit(transport, bytes);
    }
}

bool transport_linger(struct http_conn *conn)
{
    struct http_transport *transport = &conn->transport;
    transport->has_stepped = false;
    bool needs_close_notify = transport->session != NULL && !transport->has_sent_close;
    if (needs_close_notify && !transport->is_shut) {
        transport->has_sent_close = true;
        tls_session_shut(transport->session);
        transport_write(conn, SPAN_EMPTY);
    }

    /* Input is read only to discard it. */
    if (transport->may_read && !transport->is_at_end) {
        receive(conn, &conn->port->received, TLS_READ_BYTES);
    }

    if (!transport->is_shut && transport->unsent.len == 0) {
        transport->is_shut = true;
        if (!transport->is_at_end) {
            shutdown(transport->fd, SHUT_WR);
        }
    }
    return transport->is_shut && transport->is_at_end;
}
