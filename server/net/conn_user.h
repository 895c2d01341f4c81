/* Counts the connections of each user (max.connections.per.user).
 *
 * A connection counts from its first request after the login. So a client over the limit sees a
 * closed connection and tries again; a failed login would end some clients for good. */
#ifndef SERVER_CONN_USER_H
#define SERVER_CONN_USER_H

#include "server/net/conn_state.h"

/* Call this before each request. Returns false if the user has too many connections. */
bool conn_user_admits(struct conn *conn);
/* The connection closes. */
void conn_user_forget(struct conn *conn);

#endif
