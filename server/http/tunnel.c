#include "server/http/tunnel.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <stdlib.h>
#include <unistd.h>

#include "rpc/ensure.h"
#include "server/http/caller.h"
#include "server/http/desk.h"
#include "server/http/limits.h"
#include "server/http/quota.h"
#include "server/http/tunnel_end.h"
#include "server/server.h"
#include "server/system/audit_log.h"
#include "server/tls/tls_record.h"

enum { RECORD_BYTES = TLS_RECORD_PLAIN_BYTES };

struct tunnel {
    struct caller *caller;
    struct tunnel_end client;
    struct tunnel_end library;
    struct tls_session *session; /* NULL: no byte has come, or is_clear */
    struct buf user;  /* a session that breaks later forgets it, but its requests may still wait */
    bool is_clear;    /* the client speaks no TLS */
    bool has_stepped; /* a thread has done a step of the handshake */
    bool is_counted;  /* the handshake has ended, well or badly */
    bool is_busy;     /* it is in port.busy_tunnels */
    TAILQ_ENTRY(tunnel) link;
};

static void line_up(struct tunnel *tunnel)
{
    if (!tunnel->is_busy) {
        tunnel->is_busy = true;
        TAILQ_INSERT_TAIL(&tunnel->caller->port->busy_tunnels, tunnel, link);
        port_wake(tunnel->caller->port);
    }
}

static void on_ready(struct port_source *source)
{
    struct tunnel_end *end = (struct tunnel_end *)source;
    end->may_read = true;
    line_up(end->tunnel);
}

static void on_stepped(void *ctx)
{
    struct tunnel *tunnel = ctx;
    struct span user = tls_session_user(tunnel->session);
    if (!span_is_null(user)) {
        buf_append(&tunnel->user, user.data, user.len);
    }
    tunnel->has_stepped = true;
    line_up(tunnel);
}

/* ---- From the client to the library ---- */

static struct tls_door *door_of(const struct port *port)
{
    return &port->server->tls.door[port->options.door->index];
}

/* A probe has no certificate. So the handshake only asks for one, and identity.c insists. */
static void begin_session(struct tunnel *tunnel)
{
    tunnel->session = tls_doors_accept(door_of(tunnel->caller->port), on_stepped, tunnel);
    if (tunnel->caller->quota->crowd->shaking_count++ >= HTTP_FEW_CONNECTIONS) {
        tls_session_set_crowded(tunnel->session);
    }
    SSL *ssl = tls_session_ssl(tunnel->session);
    SSL_set_verify(ssl, SSL_get_verify_mode(ssl) & ~SSL_VERIFY_FAIL_IF_NO_PEER_CERT,
                   SSL_get_verify_callback(ssl));
}

static void count_handshake(struct tunnel *tunnel)
{
    const struct caller *caller = tunnel->caller;
    char client[ADDRESS_TEXT_BYTES];
    address_format(&caller->quota->address, client);
    tls_doors_count(door_of(caller->port), tunnel->session, client);
    tunnel->is_counted = true;
    caller->quota->crowd->shaking_count--;
    if (tls_session_state(tunnel->session) == TLS_FAILED) {
        audit_log_write(
            &(struct audit_event){.kind = AUDIT_LOGIN,
                                  .outcome = AUDIT_FAILED,
                                  .who = caller->nobody,
                                  .door = span_from_cstr(caller->port->options.name),
                                  .action = SPAN_LITERAL("TLS"),
                                  .why = span_from_cstr(tls_session_failure(tunnel->session))});
    }
}

static struct span decrypt(struct tunnel *tunnel, struct span cipher)
{
    struct port *port = tunnel->caller->port;
    port->scratch.len = 0;
    tunnel->has_stepped = false;
    tls_session_read(tunnel->session, cipher, &port->scratch);
    if (!tunnel->is_counted && tls_session_state(tunnel->session) != TLS_SHAKING) {
        count_handshake(tunnel);
    }
    return buf_span(&port->scratch);
}

/* TLS answers some records itself, so a client that never reads must not go on sending. */
static bool takes_input(const struct tunnel *tunnel)
{
    return tunnel->library.unsent.len == 0 && tunnel->client.unsent.len < 2 * RECORD_BYTES &&
           (tunnel->session == NULL || !tls_session_is_full(tunnel->session));
}

static bool has_input_ended(const struct tunnel *tunnel)
{
    if (tunnel->session == NULL) {
        return tunnel->client.has_ended;
    }
    return tls_session_state(tunnel->session) > TLS_OPEN ||
           (tunnel->client.has_ended && !tunnel->has_stepped &&
            !(tls_session_is_busy(tunnel->session) && tls_session_has_spoken(tunnel->session)));
}

/* What comes after the library's end is read and dropped. To close a socket with unread bytes would
 * reset the connection, and the client might miss the answer that has refused its body. */
static void pass_in(struct tunnel *tunnel)
{
    uint8_t room[TLS_READ_BYTES];
    struct span bytes =
        takes_input(tunnel) ? tunnel_end_read(&tunnel->client, room, sizeof room) : SPAN_EMPTY;
    if (tunnel->library.is_shut) {
        return;
    }
    if (bytes.len > 0 && tunnel->session == NULL && !tunnel->is_clear) {
        tunnel->is_clear = !tls_record_begins(bytes, TLS_RECORD_HANDSHAKE);
        if (!tunnel->is_clear) {
            begin_session(tunnel);
        }
    }
    if (tunnel->session != NULL && (bytes.len > 0 || tunnel->has_stepped)) {
        bytes = decrypt(tunnel, bytes);
    }
    tunnel_end_write(&tunnel->library, bytes);
    if (bytes.len > 0 && tunnel->caller->connection != NULL) {
        tunnel->caller->desk->ready(tunnel->caller->desk); /* that saves a turn of the loop */
    }
    if (has_input_ended(tunnel)) {
        tunnel_end_shut(&tunnel->library);
    }
}

/* ---- From the library to the client ---- */

static void pass_out(struct tunnel *tunnel)
{
    uint8_t room[RECORD_BYTES];
    struct buf *cipher = &tunnel->caller->port->scratch;
    bool had_ended = tunnel->library.has_ended;
    struct span bytes = tunnel->client.unsent.len == 0
                            ? tunnel_end_read(&tunnel->library, room, sizeof room)
                            : SPAN_EMPTY;
    if (tunnel->session != NULL && !tunnel->client.is_shut) {
        if (tunnel->library.has_ended && !had_ended) {
            tls_session_shut(tunnel->session);
        }
        cipher->len = 0;
        tls_session_write(tunnel->session, bytes, cipher);
        bytes = buf_span(cipher);
    }
    tunnel_end_write(&tunnel->client, bytes);
    if (tunnel->library.has_ended) {
        tunnel_end_cut(&tunnel->library);
        tunnel_end_shut(&tunnel->client);
    } else if (tunnel->client.is_shut) { /* the connection is broken */
        tunnel_end_cut(&tunnel->library);
    }
}

/* ---- The tunnels of a port ---- */

static bool has_work(const struct tunnel *tunnel)
{
    const struct tunnel_end *client = &tunnel->client;
    const struct tunnel_end *library = &tunnel->library;
    return (client->may_read && !client->has_ended && takes_input(tunnel)) ||
           (library->may_read && !library->has_ended && client->unsent.len == 0);
}

static void free_tunnel(struct tunnel *tunnel)
{
    if (tunnel->session != NULL) {
        tunnel->caller->quota->crowd->shaking_count -= !tunnel->is_counted;
        tls_session_free(tunnel->session);
    }
    tunnel_end_close(&tunnel->client);
    tunnel_end_close(&tunnel->library);
    buf_close(&tunnel->user);
    caller_free(tunnel->caller);
    free(tunnel);
}

bool tunnel_run_next(struct port *port)
{
    struct tunnel *tunnel = TAILQ_FIRST(&port->busy_tunnels);
    if (tunnel == NULL) {
        return false;
    }
    TAILQ_REMOVE(&port->busy_tunnels, tunnel, link);
    tunnel->is_busy = false;
    pass_in(tunnel);
    pass_out(tunnel);
    if (tunnel->caller->connection == NULL && tunnel->client.has_ended && tunnel->client.is_shut) {
        free_tunnel(tunnel);
    } else if (has_work(tunnel)) {
        line_up(tunnel);
    }
    return true;
}

void tunnel_open(struct port *port, int fd, const struct sockaddr *from, socklen_t from_len)
{
    int on = 1;
    int buffer_bytes = RECORD_BYTES;
    int pair[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, pair) != 0) {
        close(fd);
        return;
    }
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    setsockopt(pair[0], SOL_SOCKET, SO_SNDBUF, &buffer_bytes, sizeof buffer_bytes);
    setsockopt(pair[1], SOL_SOCKET, SO_SNDBUF, &buffer_bytes, sizeof buffer_bytes);
    struct caller *caller = desk_take(port, pair[1], from, from_len);
    if (caller == NULL) {
        close(pair[0]);
        close(fd);
        return;
    }
    struct tunnel *tunnel = caller->tunnel = calloc(1, sizeof *tunnel);
    ensure(tunnel != NULL);
    tunnel->caller = caller;
    tunnel_end_init(&tunnel->client, tunnel, port, fd, on_ready);
    tunnel_end_init(&tunnel->library, tunnel, port, pair[0], on_ready);
}

void tunnel_wake(struct tunnel *tunnel)
{
    on_ready(&tunnel->library.source);
}

void tunnel_cut(struct tunnel *tunnel)
{
    tunnel_end_cut(&tunnel->client);
    tunnel_end_cut(&tunnel->library);
    line_up(tunnel);
}

bool tunnel_is_encrypted(const struct tunnel *tunnel)
{
    return !tunnel->is_clear;
}

bool tunnel_has_certificate(const struct tunnel *tunnel)
{
    return SSL_get0_peer_certificate(tls_session_ssl(tunnel->session)) != NULL;
}

struct span tunnel_user(const struct tunnel *tunnel)
{
    return buf_span(&tunnel->user);
}
