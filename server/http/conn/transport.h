/* Socket I/O and optional TLS for one HTTP connection.
 *
 * Polling is edge-triggered, so a socket is registered once and a request costs one read and one
 * write. The transport reads only when all output has been sent. It therefore buffers at most one
 * response chunk and one partial TLS record.
 *
 * On a TLS port, plaintext passes through so that the client can get an error response. */
#ifndef SERVER_HTTP_CONN_TRANSPORT_H
#define SERVER_HTTP_CONN_TRANSPORT_H

#include "rpc/base/buf.h"
#include "server/net/tls/tls_handshake.h"

struct http_conn;

struct http_transport {
    int fd;
    struct tls_session *session; /* NULL: no byte has come, or the client speaks no TLS */
    struct tls_handshake handshake;
    /* The user to which the client certificate maps. It is copied, because requests may still be
     * pending when the session fails. */
    struct buf user;
    struct buf unsent; /* what the socket has not taken yet */
    bool has_certificate;
    bool has_stepped;    /* a handshake step has finished, and the session must be read */
    bool may_read;       /* the socket may have bytes, or their end */
    bool has_begun;      /* bytes have been read */
    bool has_plaintext;  /* transport_read() has returned some */
    bool is_at_end;      /* the socket's end has been read */
    bool has_sent_close; /* close_notify was sent */
    bool is_shut;        /* nothing more will go; further bytes are dropped */
};

/* Takes ownership of [fd], and adds it to the port's epoll set. */
void transport_open(struct http_conn *conn, int fd);
void transport_close(struct http_conn *conn);

/* Reads at most [max] bytes from the socket. Returns the plaintext, which may be empty, or longer
 * by one TLS record. It is valid until the next read on any connection of the port. */
struct span transport_read(struct http_conn *conn, size_t max);
/* Sends [unsent] and then [bytes], and keeps what the socket does not take. */
void transport_write(struct http_conn *conn, struct span bytes);
/* Lingering close: shuts down the write side and discards input. Returns true when both sides have
 * ended. Closing with unread input would reset the connection, and the client might miss the
 * response that rejected its body. */
bool transport_linger(struct http_conn *conn);

/* Whether transport_read() has something to do. */
bool transport_has_input(const struct http_transport *transport);
/* Whether it will never return bytes again. */
bool transport_has_ended(const struct http_transport *transport);
/* Asks the kernel whether the client has closed its side; epoll may not have reported it yet. */
bool transport_has_hung_up(const struct http_transport *transport);

#endif
