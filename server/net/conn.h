/* The life cycle of one Kafka client connection.
 *
 * A client may half-close the connection right after its last requests, such as a commit and a
 * leave. The node still executes them in order, sends the responses while the socket accepts them,
 * and then closes. JoinGroup and SyncGroup can wait minutes for other members, so a half-close
 * abandons them. After a reset (RST), the node closes at once and drops the requests that have not
 * started. */
#ifndef SERVER_CONN_H
#define SERVER_CONN_H

#include "server/net/conn_state.h"

/* Takes ownership of accepted->fd. */
struct conn *conn_open(struct conns *conns, const struct listener_conn *accepted);
/* Begins to read from the connection. */
void conn_start(struct conn *conn);
/* Handles [got] bytes in conns->read_buffer. If [got] is below 0, the client has closed its side or
 * the connection is broken. */
void conn_read(struct conn *conn, ssize_t got);
/* Continues with the requests of a connection that was marked ready, or ends it. */
void conn_resume(struct conn *conn);
/* Sends the responses that are in the outbox, as far as the socket takes them. */
void conn_flush(struct conn *conn);
/* Stops reading, and closes the connection after its responses have left. */
void conn_end(struct conn *conn);
/* Closes the connection at once. Requests that are running still get a response later, but nobody
 * receives the responses. */
void conn_close(struct conn *conn);

#endif
