/* TLS on a connection of a port.
 *
 *   client <--- TCP ---> tunnel (tls/tls_session.h) <--- socket pair ---> libmicrohttpd
 *
 * The library could speak TLS itself, but with another implementation than the listeners have, and
 * with handshakes in the loop. It is told the client's address, and sees the client's end of input
 * as that of the socket pair. So all else in this folder works as it does without TLS.
 *
 * A tunnel reads from one side only while the other side takes what it has read. So it holds less
 * than 100 KiB, and the socket pair as much again. Tunnels that have work take turns with the
 * desks.
 *
 * Bytes that are no TLS pass as they are, so that the client can be told what is wrong. */
#ifndef SERVER_HTTP_TUNNEL_H
#define SERVER_HTTP_TUNNEL_H

#include <stdbool.h>
#include <sys/socket.h>

#include "rpc/span.h"

struct port;
struct tunnel;

/* Takes over a new connection, and gives it a desk and a caller. */
void tunnel_open(struct port *port, int fd, const struct sockaddr *from, socklen_t from_len);
/* Works for the tunnel that has waited longest. Returns false if none has work. This frees a tunnel
 * and its caller when both the library and the client have ended. */
bool tunnel_run_next(struct port *port);

/* The library has written an answer, or has closed its socket. */
void tunnel_wake(struct tunnel *tunnel);
/* Ends both sides, and drops what was not sent. */
void tunnel_cut(struct tunnel *tunnel);

/* These tell of a connection whose request has arrived. */
bool tunnel_is_encrypted(const struct tunnel *tunnel);
bool tunnel_has_certificate(const struct tunnel *tunnel);
/* The name that the client's certificate stands for, or null. */
struct span tunnel_user(const struct tunnel *tunnel);

#endif
