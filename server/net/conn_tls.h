/* TLS between a connection's socket and its inbox and outbox, which hold plain bytes as ever.
 *
 * All that arrives is decrypted at once, so a connection that is not read from keeps no request
 * where nobody would look for it. Replies are encrypted a piece at a time, when the socket has
 * taken the piece before. The budget counts that piece, and a record that is not whole yet. What a
 * handshake holds is limited by max.connections.unauthenticated, so that strangers cannot use up
 * the budget; what an idle session holds is limited by max.connections. */
#ifndef SERVER_CONN_TLS_H
#define SERVER_CONN_TLS_H

#include "server/net/conn_state.h"

enum { CONN_TLS_PIECE_BYTES = 60 << 10 }; /* encrypted, it fits a buffer of 64 KiB */

struct conn_tls {
    void (*stepped)(void *conn);
    struct tls_session *session; /* NULL: no byte has come yet */
    struct outbox wire;          /* encrypted bytes on their way to the socket */
    size_t wire_bytes;
    size_t charged;
    bool is_greeted; /* the handshake has ended, well or not */
    bool has_ended;  /* the client has closed its side while a thread had the handshake */
};

/* stepped() must call conn_tls_read() with no bytes. */
void conn_tls_open(struct conn *conn, void (*stepped)(void *conn));
/* Says goodbye, or why the handshake has failed, if the socket takes that at once. */
void conn_tls_close(struct conn *conn);

enum conn_tls_news { CONN_TLS_GOES_ON, CONN_TLS_SHUT, CONN_TLS_BROKEN };

/* Turns the bytes that have arrived into plain ones, which are valid until the next call. When the
 * handshake ends, the connection gets its principal. */
enum conn_tls_news conn_tls_read(struct conn *conn, struct span *bytes);
/* The client has closed its side of the socket. */
enum conn_tls_news conn_tls_end(struct conn *conn);
/* Whether the handshake allows to read from the socket. */
bool conn_tls_may_read(const struct conn *conn);

/* Whether conn_tls_write() would put bytes on the wire. */
bool conn_tls_can_write(const struct conn *conn);
/* Encrypts the next piece, if the wire is empty. Returns false if the session is broken. */
bool conn_tls_write(struct conn *conn);
/* Call this when the socket has taken bytes of the wire. */
void conn_tls_charge(struct conn *conn);

#endif
