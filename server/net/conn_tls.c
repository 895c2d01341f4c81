#include "server/net/conn_tls.h"

#include "rpc/base/memory.h"
#include "server/net/conn_memory.h"
#include "server/net/conn_queue.h"
#include "server/net/conn_unauth.h"
#include "server/net/conn_user.h"

static struct tls_listener *listener_of(const struct conn *conn)
{
    return &conn->conns->tls->listener[conn->listener->index];
}

void conn_tls_open(struct conn *conn, void (*stepped)(void *conn))
{
    conn->tls = memory_new(sizeof *conn->tls);
    conn->tls->stepped = stepped;
    outbox_init(&conn->tls->wire);
    conn->socket.room = TLS_READ_BYTES;
}

static void try_send_close(struct conn *conn)
{
    struct buf last = BUF_EMPTY;
    tls_session_shut(conn->tls->session);
    tls_session_write(conn->tls->session, SPAN_EMPTY, &last);
    if (last.len > 0) {
        uv_buf_t chunk = {.base = (char *)last.data, .len = last.len};
        uv_try_write((uv_stream_t *)&conn->socket.tcp, &chunk, 1);
    }
    buf_close(&last);
}

void conn_tls_close(struct conn *conn)
{
    struct conn_tls *tls = conn->tls;
    /* The client could not decrypt an alert that overtakes unsent records. */
    if (tls->handshake.is_done && outbox_is_empty(&tls->wire)) {
        try_send_close(conn);
    }
    if (tls->session != NULL) {
        tls_handshake_close(&tls->handshake, tls->session);
    }
    outbox_close(&tls->wire, &conn->conns->outbufs);
    free(tls);
    conn->tls = NULL;
}

void conn_tls_charge(struct conn *conn)
{
    struct conn_tls *tls = conn->tls;
    size_t bytes = 0;
    /* A handshake is not charged, or unauthenticated clients could exhaust the budget. */
    if (tls->handshake.is_done) {
        size_t wire = outbox_is_empty(&tls->wire) ? 0 : tls->wire_bytes;
        bytes = tls_session_buffered(tls->session) + wire;
    }
    conn_memory_subtract(conn, tls->charged);
    conn_memory_add(conn, bytes);
    tls->charged = bytes;
}

/* ---- In ---- */

/* With SASL, the connection stays unauthenticated until the SASL exchange names the user. */
static void on_established(void *ctx)
{
    struct conn *conn = ctx;
    struct span user = tls_session_user(conn->tls->session);
    if (conn->listener->has_sasl) {
        return;
    }
    if (!span_is_null(user)) {
        principal_release(conn->principal);
        conn->principal = principal_new(user, conn->address.bytes);
        conn->principal->listener = span_from_cstr(conn->listener->name);
        tls_listeners_audit(listener_of(conn), conn->principal, NULL);
    }
    conn_user_attach(conn);
}

static void report_broken(struct conn *conn)
{
    struct conns *conns = conn->conns;
    conns->counters.tls_broken++;
    log_limited(&conns->rates.tls_broken, LOG_LEVEL_WARN,
                "tls_broken listener=%s client=%s effect=closed reason=\"%s\"",
                conn->listener->name, conn->client_host, tls_session_failure(conn->tls->session));
}

enum conn_tls_status conn_tls_read(struct conn *conn, struct span *bytes)
{
    struct conn_tls *tls = conn->tls;
    /* The session begins with the first byte, so a silent connection costs no TLS memory. */
    if (tls->session == NULL) {
        tls->handshake = (struct tls_handshake){.listener = listener_of(conn),
                                                .source = conn->source,
                                                .anonymous = conn->principal,
                                                .established = on_established,
                                                .ctx = conn};
        tls->session =
            tls_handshake_begin(&tls->handshake, conn_unauth_is_flood(conn), tls->stepped);
    }

    *bytes = tls_handshake_read(&tls->handshake, tls->session, *bytes, &conn->conns->plain);
    enum tls_state state = tls_session_state(tls->session);
    if (state == TLS_FAILED || state == TLS_NOT_TLS) {
        /* A failed handshake has been reported already. */
        if (tls->handshake.is_established) {
            report_broken(conn);
        }
        return CONN_TLS_BROKEN;
    }

    conn_tls_charge(conn);
    if (tls_session_has_output(tls->session)) {
        conn_queue_add_dirty(conn);
    }
    /* An EOF that arrived while a thread had the handshake takes effect now. */
    if (tls->has_ended) {
        return conn_tls_end(conn);
    }
    return state == TLS_SHUT ? CONN_TLS_SHUT : CONN_TLS_OK;
}

/* EOF without close_notify is common, and safe because requests carry their length. If the client
 * closes before our first byte, the handshake is skipped. */
enum conn_tls_status conn_tls_end(struct conn *conn)
{
    struct conn_tls *tls = conn->tls;
    if (tls->handshake.is_done) {
        return CONN_TLS_SHUT;
    }
    tls->has_ended = tls->session != NULL && tls_handshake_may_complete(tls->session);
    return tls->has_ended ? CONN_TLS_OK : CONN_TLS_BROKEN;
}

bool conn_tls_may_read(const struct conn *conn)
{
    const struct conn_tls *tls = conn->tls;
    if (tls->has_ended) {
        return false;
    }
    return tls->session == NULL || !tls_session_is_full(tls->session);
}

/* ---- Out ---- */

bool conn_tls_can_write(const struct conn *conn)
{
    const struct conn_tls *tls = conn->tls;
    if (tls->session == NULL || !outbox_is_empty(&tls->wire)) {
        return false;
    }
    return !outbox_is_empty(&conn->outbox) || tls_session_has_output(tls->session);
}

bool conn_tls_write(struct conn *conn)
{
    struct conn_tls *tls = conn->tls;
    struct outbox_pool *pool = &conn->conns->outbufs;
    if (!conn_tls_can_write(conn)) {
        return true;
    }

    struct span chunk = outbox_peek(&conn->outbox, CONN_TLS_CHUNK_BYTES);
    struct buf *wire = outbox_buf(&tls->wire, pool);
    tls_session_write(tls->session, chunk, wire);
    tls->wire_bytes = wire->len;

    /* The plaintext counts as sent, and the budget is charged for the encrypted chunk instead. */
    outbox_skip(&conn->outbox, pool, chunk.len);
    conn_memory_sent(conn, chunk.len);
    conn_tls_charge(conn);
    if (tls_session_state(tls->session) == TLS_FAILED) {
        report_broken(conn);
        return false;
    }
    return true;
}
